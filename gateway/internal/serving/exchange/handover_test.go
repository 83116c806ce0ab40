package exchange_test

import (
	"context"
	"testing"
	"time"

	"gongji/gateway/internal/simtest/regiontest"
)

// TestCutWaits: a hand-over ends a wait for a silent peer without an error; afterwards waits last again.
func TestCutWaits(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		p.requestHold()
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		time.AfterFunc(time.Second, func() { p.sh.Exchange.CutWaits(true) })
		if err := p.sh.Exchange.WaitForAcks(ctx, beijing); err != nil || ctx.Err() != nil {
			t.Errorf("cut: %v, %v", err, ctx.Err())
		}
		p.sh.Exchange.CutWaits(false)
		if err := p.sh.Exchange.WaitForAcks(ctx, beijing); err != nil || ctx.Err() == nil {
			t.Errorf("afterwards it ends early: %v", err)
		}
	})
}
