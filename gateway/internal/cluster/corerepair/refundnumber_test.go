package corerepair_test

import (
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/consensus/consensustest"
	"gongji/gateway/internal/fsm/ledger"
)

// TestLostSiteReusesNoRefundID: a site loses the first refund that follows an earlier recovery. The two
// generations alone would skip to the same number.
func TestLostSiteReusesNoRefundID(t *testing.T) {
	t.Parallel()
	withWorld(t, adaptertest.SimOptions{Notes: true}, 1, func(w *world) {
		restore := func(own consensustest.Backup, generation uint64) {
			w.restoreGateway(own)
			_, err := w.home.Put(w.t.Context(), &ledger.BeginRecovery{Generation: generation, Epoch: w.home.Exchange.NewEpoch()})
			w.must(err)
			passTime(time.Minute)
			_, err = w.home.Put(w.t.Context(), &ledger.FinishRecovery{Generation: generation})
			w.must(err)
			passTime(time.Minute)
		}
		id := w.tryHold(beijing, 0, 100_00)
		w.confirm(id, 100_00)
		restore(w.home.Group.Backup(), 1)

		database, own := w.core.Backup(), w.home.Group.Backup()
		lost := w.refund(id, 10_00)
		w.core.Restore(database)
		restore(own, 33)
		w.repair(time.Time{})
		if next := w.refund(id, 20_00); lost.Status != "done" || next.Status != "done" || next.RefundID == lost.RefundID {
			w.t.Errorf("the lost refund is %+v, and the next one %+v", lost, next)
		}
		w.wantBalance(opening - 80_00)
	})
}
