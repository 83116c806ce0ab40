//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
)

// TestThirdRegionCannotRaiseARefundAsAnotherKind: Fuzhou lists the ID of Shanghai's refund as a leg or a return.
func TestThirdRegionCannotRaiseARefundAsAnotherKind(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{ledger.ObligationLeg, ledger.ObligationReturn} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			runLostRegion(t, inBook, true, func(w *lostRegion) {
				p, err := w.Regions[shanghai].MakePayment(w.t.Context(), w.child, "visit", "100.00")
				w.must(err)
				w.takeBackup()
				w.confirmPayment(shanghai, p.PaymentID)
				id := w.wantRefunded(shanghai, p.PaymentID, "back", 30_00) + "/" + holdOf(p.PaymentID)
				w.changeLanes(fuzhou, w.Bus.Cut)
				w.recoverWithOldPeer(shanghai)
				w.acceptBoth()
				listed := ledger.Obligation{Kind: kind, ID: id, State: "done", Amount: 100_00}
				var here *ledger.Obligation
				w.must(w.Regions[beijing].ReadState(func(v ledger.View) error {
					here, err = v.Counterpart(fuzhou, listed)
					return err
				}))
				epoch := w.linkRecord(beijing, fuzhou).Out.Epoch
				w.put(beijing, &ledger.ReportSource{Generation: 1, Source: fuzhou})
				w.put(beijing, &ledger.ReportDifferences{
					Peer: fuzhou, Epoch: epoch, Listed: true, Compared: true, PeerCompared: true,
					Differences: []ledger.Difference{*ledger.CompareObligations(here, &listed)},
				})
				w.put(beijing, &ledger.AcceptDifferences{Peer: fuzhou, Epoch: epoch})
				w.skipped.Add(int64(time.Hour))
				passTime(time.Minute)
				w.wantSpent(beijing, 70_00, 0)
			})
		})
	}
}
