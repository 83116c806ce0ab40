//go:build integration

package exchange_test

import (
	"testing"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/ledger"
)

// TestLateBackingHoldIsReported: an old node places a backing hold after the recovery. The wallet cannot
// spend that money, the daily comparison reports the hold, and its release in the core system leaves the wallet whole.
func TestLateBackingHoldIsReported(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		id := w.makeWallet("100.00")
		w.takeBackup()
		w.recoverFully()
		call := adapters.Call{Ref: ledger.FormatReserveRef(id, 2)}
		_, err := w.sim.Hold(w.t.Context(), call, corePersonOf(w.father), 25_00, 0)
		w.must(err)
		w.wantDayAgrees()
		w.wantAlarms("hold_forgotten " + call.Ref)
		w.wantLeft(id, "100.00")
		w.must(w.sim.Release(w.t.Context(), call, call.Ref))
		w.wantSpent(beijing, 0, 100_00)
		w.pay(shanghai, w.niece, "after", "100.00")
		w.wantLeft(id, "0.00")
		w.wantSpent(beijing, 100_00, 0)
	})
}
