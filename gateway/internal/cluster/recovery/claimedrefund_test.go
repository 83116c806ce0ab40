//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestClaimedRefundIsMadeWhileItsOriginIsPendingAgain: operators have accepted Shanghai's claims of a capture
// and its refund. They attribute the hold after a second restore, while Shanghai is unreachable.
func TestClaimedRefundIsMadeWhileItsOriginIsPendingAgain(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		lost := w.Pay(shanghai, w.Child, "lost", "70.00")
		w.WantRefunded(shanghai, lost, "back", 5_00)
		recoverWithOldPeer(w, shanghai)
		acceptBoth(w)
		w.Skipped.Add(int64(25 * time.Hour))
		passTime(time.Minute)
		w.TakeBackup()
		recoverWithout(w, shanghai)
		w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(lost), GrantID: w.ToChild})
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		acceptBoth(w)
		w.WantSettled()
		w.WantSpent(beijing, 65_00, 0)
		w.WantAlarms()
	})
}

// TestClaimedRefundOfAnOpenHoldIsMadeOnce: the day agrees after the capture, and a further refund gets the rest.
func TestClaimedRefundOfAnOpenHoldIsMadeOnce(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		p, err := w.Regions[shanghai].MakePayment(w.T.Context(), w.Child, "visit", "100.00")
		w.Must(err)
		w.TakeBackup()
		w.ConfirmPayment(shanghai, p.PaymentID)
		w.WantRefunded(shanghai, p.PaymentID, "first", 30_00)
		w.WantRefunded(shanghai, p.PaymentID, "second", 20_00)
		recoverWithOldPeer(w, shanghai)
		acceptBoth(w)
		w.Skipped.Add(int64(time.Hour))
		passTime(time.Minute)
		w.WantSpent(beijing, 50_00, 0)
		w.WantRefunded(shanghai, p.PaymentID, "rest", 50_00)
		w.WantSpent(beijing, 0, 0)
		w.WantAlarms()
		w.WantDayAgrees()
	}, restoretest.InBook, restoretest.InPlainCore)
}

// TestThirdRegionCannotRaiseAClaimedRefund: Fuzhou knows the IDs of Shanghai's hold and refund, and claims more.
func TestThirdRegionCannotRaiseAClaimedRefund(t *testing.T) {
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
		epoch := w.LinkRecord(beijing, fuzhou).Out.Epoch
		w.Put(beijing, &ledger.ReportSource{Generation: 1, Source: fuzhou})
		w.Put(beijing, &ledger.ReportDifferences{
			Peer: fuzhou, Epoch: epoch, Listed: true, Compared: true, PeerCompared: true,
			Differences: []ledger.Difference{{Kind: ledger.ObligationReturn, ID: id, There: "done", AmountThere: 100_00}},
		})
		w.Put(beijing, &ledger.AcceptDifferences{Peer: fuzhou, Epoch: epoch})
		w.Skipped.Add(int64(time.Hour))
		passTime(time.Minute)
		w.WantSpent(beijing, 70_00, 0)
		w.WantAlarms("recovery_incomplete " + string(fuzhou) + "/" + id)
	})
}
