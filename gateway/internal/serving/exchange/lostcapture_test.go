//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
)

// TestRefundOfALegWhoseCaptureIsLost: the backup has a held payment, 60.00 of the aunt and 40.00 of the father.
// His Book loses the capture and a refund of 30.00. The repeated refund must not go to the aunt.
func TestRefundOfALegWhoseCaptureIsLost(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inBook, true, func(w *lostRegion) {
		first, err := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, w.child, withPaymentLimit("60.00"))
		w.must(err)
		w.putFirst(w.child, first)
		f := w.Regions[beijing].PaymentRequest(w.child, "visit", "100.00")
		f.Confirm = client.ConfirmManual
		id := w.sendPayment("held", f).PaymentID
		w.takeBackup()
		w.confirmPayment(beijing, id)
		w.wantRefunded(beijing, id, "back", 30_00)
		w.wantSpent(shanghai, 60_00, 0)
		w.wantSpent(beijing, 10_00, 0)
		w.recoverFully()
		w.wantIncomplete(id)
		_, err = w.refund(beijing, id, "back", 30_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.wantSpent(shanghai, 60_00, 0)
	})
}

// TestRefundOfALegWhoseCaptureBothRegionsLost: both backups have a held payment, 60.00 of the father and 40.00
// of the aunt. Her capture and her refund are lost.
func TestRefundOfALegWhoseCaptureBothRegionsLost(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		w.shareWithAunt(new(string))
		f := w.Regions[beijing].PaymentRequest(w.child, "visit", "100.00")
		f.Confirm = client.ConfirmManual
		id := w.sendPayment("held", f).PaymentID
		w.loseWithShanghai(func() {
			w.confirmPayment(beijing, id)
			w.wantRefunded(beijing, id, "back", 30_00)
			w.wantSpent(beijing, 60_00, 0)
		})
		_, err := w.refund(beijing, id, "back", 30_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.wantSpent(beijing, 60_00, 0)
	}, inPlainCore, inCoreWithNotes)
}

// TestCompletionsLostLegIsReportedInEitherOrder: a completion takes 60.00 from the father and 40.00 from
// the aunt, whose leg both regions lose. Beijing finishes its recovery before Shanghai begins.
func TestCompletionsLostLegIsReportedInEitherOrder(t *testing.T) {
	t.Parallel()
	for name, together := range map[string]bool{"together": true, "beijing first": false} {
		t.Run(name, func(t *testing.T) {
			withLostAccounts(t, func(w *lostRegion, _ string) {
				id, kin := w.declineEmergency()
				first, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, kin, withPaymentLimit("60.00"))
				w.must(err)
				w.createGrant(shanghai, w.aunt, kin)
				w.putFirst(kin, first)
				story := func() {
					w.must(w.completeEmergency(id))
					w.wantSpent(shanghai, 40_00, 0)
				}
				if together {
					w.loseWithShanghai(story)
				} else {
					w.loseBeforeShanghai(story)
				}
				w.wantSpent(shanghai, 0, 0)
				w.wantCode(w.completeEmergency(id), code.WrongState)
				w.wantIncomplete(id)
			}, inCoreWithNotes)
		})
	}
}

// loseBeforeShanghai is loseWithShanghai, but Beijing finishes its recovery before Shanghai begins.
func (w *lostRegion) loseBeforeShanghai(story func()) {
	w.put(shanghai, &ledger.NameHistory{ID: "other"})
	w.takeBackup()
	other := w.Regions[shanghai].Group.Backup()
	story()
	w.must(w.Restore(w.t.Context(), shanghai, other.Then(ledger.EncodeCommand(&ledger.Restored{}))))
	w.restore()
	w.begin()
	w.finish()
	passTime(time.Minute)
	w.put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[shanghai].Exchange.NewEpoch()})
	passTime(30 * time.Second)
	w.put(shanghai, &ledger.FinishRecovery{Generation: 1})
	passTime(time.Minute)
	w.acceptBoth()
	w.wantSettled()
}

// TestPaymentOfAnEarlierRecoveryIsRefunded: a partial payment was recovered and retried. The backup of a later
// restore has all of it, so it cannot have lost a leg.
func TestPaymentOfAnEarlierRecoveryIsRefunded(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		w.letFatherShare(60_00)
		f := w.Regions[beijing].PaymentRequest(w.son, "visit", "100.00")
		f.AllowPartial, f.Confirm = new(true), client.ConfirmAuto
		w.takeBackup()
		id := w.sendPayment("lost", f).PaymentID
		w.recoverFully()
		w.sendPayment("lost", f)
		w.wantRefunded(beijing, id, "first", 10_00)
		w.wantAlarms()
		w.skipped.Add(int64(25 * time.Hour))
		passTime(time.Minute)
		w.loseWithShanghai(func() {})
		w.wantRefunded(beijing, id, "second", 5_00)
		w.wantAlarms()
	}, inCoreWithNotes)
}

// TestClaimedRefundFollowsALostCapture: Shanghai cannot prove a capture and its refund, and the backup has only
// the hold. The refund is credited when Shanghai has repeated its decision.
func TestClaimedRefundFollowsALostCapture(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inBook, true, func(w *lostRegion) {
		p, err := w.Regions[shanghai].MakePayment(w.t.Context(), w.child, "visit", "100.00")
		w.must(err)
		w.takeBackup()
		w.confirmPayment(shanghai, p.PaymentID)
		w.wantRefunded(shanghai, p.PaymentID, "back", 30_00)
		w.recoverWithOldPeer(shanghai)
		w.acceptBoth()
		w.skipped.Add(int64(time.Hour))
		passTime(time.Minute)
		w.wantSpent(beijing, 70_00, 0)
		w.wantAlarms()
	})
}
