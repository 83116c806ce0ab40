//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestThirdRegionCannotRaiseARefundAsAnotherKind: Fuzhou lists the ID of Shanghai's refund as a leg or a return.
func TestThirdRegionCannotRaiseARefundAsAnotherKind(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{ledger.ObligationLeg, ledger.ObligationReturn} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
				p, err := w.Regions[shanghai].MakePayment(w.T.Context(), w.Child, "visit", "100.00")
				w.Must(err)
				w.TakeBackup()
				w.ConfirmPayment(shanghai, p.PaymentID)
				id := w.WantRefunded(shanghai, p.PaymentID, "back", 30_00) + "/" + regiontest.HoldOf(p.PaymentID)
				w.ChangeLanes(fuzhou, w.Bus.Cut)
				recoverWithOldPeer(w, shanghai)
				acceptBoth(w)
				listed := ledger.Obligation{Kind: kind, ID: id, State: "done", Amount: 100_00}
				var here *ledger.Obligation
				w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
					here, err = v.Counterpart(fuzhou, listed)
					return err
				}))
				epoch := w.LinkRecord(beijing, fuzhou).Out.Epoch
				w.Put(beijing, &ledger.ReportSource{Generation: 1, Source: fuzhou})
				w.Put(beijing, &ledger.ReportDifferences{
					Peer: fuzhou, Epoch: epoch, Listed: true, Compared: true, PeerCompared: true,
					Differences: []ledger.Difference{*ledger.CompareObligations(here, &listed)},
				})
				w.Put(beijing, &ledger.AcceptDifferences{Peer: fuzhou, Epoch: epoch})
				w.Skipped.Add(int64(time.Hour))
				passTime(time.Minute)
				w.WantSpent(beijing, 70_00, 0)
			})
		})
	}
}
