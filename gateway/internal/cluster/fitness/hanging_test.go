package fitness_test

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/internal/cluster/fitness"
)

// A follower's backup mount hangs. It ranks as impaired, but must remain an heir for a leader that cannot pay.
func TestHangingProbeHasAResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs, mount := 0, make(chan struct{})
		m := fitness.NewMonitor("n", slog.New(slog.DiscardHandler), &fitness.Probe{
			Step: "backup", Run: func(context.Context, fitness.Report) {
				if runs++; runs > 1 {
					<-mount
				}
			},
		})
		defer close(mount)
		for range 2 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			m.Refresh(ctx, 0, 0)
			cancel()
		}
		if !m.Hangs() || !m.IsComplete() {
			t.Error("after an hour the node is still untested, so yield never chooses it")
		}
	})
}
