//go:build integration

package recovery_test

import (
	"testing"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestLateBackingHoldIsReported: an old node places a backing hold after the recovery. The wallet cannot
// spend that money, the daily comparison reports the hold, and its release in the core system leaves the wallet whole.
func TestLateBackingHoldIsReported(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		id := makeWallet(w, "100.00")
		w.TakeBackup()
		w.RecoverFully()
		call := adapters.Call{Ref: ledger.FormatReserveRef(id, 2)}
		_, err := w.Sim.Hold(w.T.Context(), call, regiontest.CorePersonOf(w.Father), 25_00, 0)
		w.Must(err)
		w.WantDayAgrees()
		w.WantAlarms("hold_forgotten " + call.Ref)
		wantLeft(w, id, "100.00")
		w.Must(w.Sim.Release(w.T.Context(), call, call.Ref))
		w.WantSpent(beijing, 0, 100_00)
		w.Pay(shanghai, w.Niece, "after", "100.00")
		wantLeft(w, id, "0.00")
		w.WantSpent(beijing, 100_00, 0)
	})
}
