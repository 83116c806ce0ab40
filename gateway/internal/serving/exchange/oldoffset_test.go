//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestBackupFromLongAfterTheChangeover: an idle pair changed over a week before the backup, and its entry
// is pruned. Its link still has the offset of its pair topic, but the inbox shows all that the peer has paid.
func TestBackupFromLongAfterTheChangeover(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		w.Put(beijing, &ledger.Deliver{Peer: shanghai, NextOffset: 256})
		w.Skipped.Add(int64(7 * 24 * time.Hour))
		passTime(time.Minute)
		w.TakeBackup()
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		if got := w.Regions[beijing].Ledger.InForce().History.Opaque; len(got) > 0 {
			w.T.Errorf("these peers hold back all requests: %v", got)
		}
		if _, err := w.Request(beijing, w.Son, "new", "1.00"); err != nil {
			w.T.Errorf("a new local bill: %v", err)
		}
	})
}
