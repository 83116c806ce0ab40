package fitness_test

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/fitness"
)

// TestHangingProbe: a mount that hangs delays no status, starts no second call, and becomes a failure.
func TestHangingProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		released := make(chan struct{})
		m := fitness.NewMonitor("bj1", slog.New(slog.DiscardHandler), &fitness.Probe{
			Step: "backup", Run: func(context.Context, fitness.Report) {
				if calls.Add(1) > 1 {
					<-released
				}
			},
		})
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		m.Run(ctx)
		m.Refresh(ctx, 0, 0)
		if found := m.ListFindings(); m.Close() != nil || calls.Load() != 2 || len(found) != 1 || !found[0].Failed {
			t.Errorf("%d calls have found %v", calls.Load(), found)
		}
		close(released)
	})
}

// TestMerge: equal findings of several nodes are one line.
func TestMerge(t *testing.T) {
	got := fitness.Merge([]admin.Finding{
		{Node: "b", Step: "kafka", Seen: "password"},
		{Step: "staff", Seen: "1"},
		{Node: "a", Step: "kafka", Seen: "password"},
		{Node: "c", Step: "kafka", Seen: "broker"},
		{Node: "b", Step: "kafka", Seen: "password"},
	})
	want := []admin.Finding{{Step: "kafka", Seen: "a, b: password; c: broker"}, {Step: "staff", Seen: "1"}}
	if !slices.Equal(got, want) {
		t.Error(got)
	}
}
