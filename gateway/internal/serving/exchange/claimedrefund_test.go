//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
)

// TestClaimedRefundIsMadeWhileItsOriginIsPendingAgain: operators have accepted Shanghai's claims of a capture
// and its refund. They attribute the hold after a second restore, while Shanghai is unreachable.
func TestClaimedRefundIsMadeWhileItsOriginIsPendingAgain(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inBook, true, func(w *lostRegion) {
		w.takeBackup()
		lost := w.pay(shanghai, w.child, "lost", "70.00")
		w.wantRefunded(shanghai, lost, "back", 5_00)
		w.recoverWithOldPeer(shanghai)
		w.acceptBoth()
		w.skipped.Add(int64(25 * time.Hour))
		passTime(time.Minute)
		w.takeBackup()
		w.recoverWithout(shanghai)
		w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(lost), GrantID: w.toChild})
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		w.acceptBoth()
		w.wantSettled()
		w.wantSpent(beijing, 65_00, 0)
		w.wantAlarms()
	})
}

// TestClaimedRefundOfAnOpenHoldIsMadeOnce: the day agrees after the capture, and a further refund gets the rest.
func TestClaimedRefundOfAnOpenHoldIsMadeOnce(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		p, err := w.Regions[shanghai].MakePayment(w.t.Context(), w.child, "visit", "100.00")
		w.must(err)
		w.takeBackup()
		w.confirmPayment(shanghai, p.PaymentID)
		w.wantRefunded(shanghai, p.PaymentID, "first", 30_00)
		w.wantRefunded(shanghai, p.PaymentID, "second", 20_00)
		w.recoverWithOldPeer(shanghai)
		w.acceptBoth()
		w.skipped.Add(int64(time.Hour))
		passTime(time.Minute)
		w.wantSpent(beijing, 50_00, 0)
		w.wantRefunded(shanghai, p.PaymentID, "rest", 50_00)
		w.wantSpent(beijing, 0, 0)
		w.wantAlarms()
		w.wantDayAgrees()
	}, inBook, inPlainCore)
}

// TestThirdRegionCannotRaiseAClaimedRefund: Fuzhou knows the IDs of Shanghai's hold and refund, and claims more.
func TestThirdRegionCannotRaiseAClaimedRefund(t *testing.T) {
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
		epoch := w.linkRecord(beijing, fuzhou).Out.Epoch
		w.put(beijing, &ledger.ReportSource{Generation: 1, Source: fuzhou})
		w.put(beijing, &ledger.ReportDifferences{
			Peer: fuzhou, Epoch: epoch, Listed: true, Compared: true, PeerCompared: true,
			Differences: []ledger.Difference{{Kind: ledger.ObligationReturn, ID: id, There: "done", AmountThere: 100_00}},
		})
		w.put(beijing, &ledger.AcceptDifferences{Peer: fuzhou, Epoch: epoch})
		w.skipped.Add(int64(time.Hour))
		passTime(time.Minute)
		w.wantSpent(beijing, 70_00, 0)
		w.wantAlarms("recovery_incomplete " + string(fuzhou) + "/" + id)
	})
}
