package node

import (
	"context"
	"log/slog"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/fsm/ledger"
)

// TestUnreadableKeyFolder: gongji_keys_reached is 0 while the keys cannot be reloaded, although they still work.
func TestUnreadableKeyFolder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ring := &failingRing{}
		n := &Node{keys: ring, guard: &keyGuard{}, registry: prometheus.NewRegistry(), ledger: new(ledger.Ledger)}
		n.deps.Logger, n.deps.Clock, n.deps.Random = slog.New(slog.DiscardHandler), time.Now, func([]byte) {}
		n.cfg.Crypto.VariableTime = true
		if err := n.openAudit(); err != nil {
			t.Fatal(err)
		}
		if err := n.registerKeyMetrics(emm.New()); err != nil {
			t.Fatal(err)
		}
		for want, fault := range []error{os.ErrPermission, nil} {
			ring.fault = fault
			ctx, cancel := context.WithTimeout(t.Context(), (looksPerReload+1)*keysEvery)
			_ = n.monitorKeys(ctx)
			cancel()
			n.reportOutage(t.Context(), nil)
			got := -1
			families, err := n.registry.Gather()
			for _, f := range families {
				if f.GetName() == "gongji_keys_reached" {
					got = int(f.GetMetric()[0].GetGauge().GetValue())
				}
			}
			if err != nil || got != want {
				t.Errorf("after a reload that returned %v, the metric is %d: %v", fault, got, err)
			}
		}
	})
}
