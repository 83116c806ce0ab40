//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestRefundOfALegWhoseCaptureIsLost: the backup has a held payment, 60.00 of the aunt and 40.00 of the father.
// His Book loses the capture and a refund of 30.00. The repeated refund must not go to the aunt.
func TestRefundOfALegWhoseCaptureIsLost(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
		first, err := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, w.Child, withPaymentLimit("60.00"))
		w.Must(err)
		putFirst(w, w.Child, first)
		f := w.Regions[beijing].PaymentRequest(w.Child, "visit", "100.00")
		f.Confirm = client.ConfirmManual
		id := sendPayment(w, "held", f).PaymentID
		w.TakeBackup()
		w.ConfirmPayment(beijing, id)
		w.WantRefunded(beijing, id, "back", 30_00)
		w.WantSpent(shanghai, 60_00, 0)
		w.WantSpent(beijing, 10_00, 0)
		w.RecoverFully()
		wantIncomplete(w, id)
		_, err = w.Refund(beijing, id, "back", 30_00)
		w.WantCode(err, code.PossibleDuplicate)
		w.WantSpent(shanghai, 60_00, 0)
	})
}

// TestRefundOfALegWhoseCaptureBothRegionsLost: both backups have a held payment, 60.00 of the father and 40.00
// of the aunt. Her capture and her refund are lost.
func TestRefundOfALegWhoseCaptureBothRegionsLost(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		shareWithAunt(w, new(string))
		f := w.Regions[beijing].PaymentRequest(w.Child, "visit", "100.00")
		f.Confirm = client.ConfirmManual
		id := sendPayment(w, "held", f).PaymentID
		loseWithShanghai(w, func() {
			w.ConfirmPayment(beijing, id)
			w.WantRefunded(beijing, id, "back", 30_00)
			w.WantSpent(beijing, 60_00, 0)
		})
		_, err := w.Refund(beijing, id, "back", 30_00)
		w.WantCode(err, code.PossibleDuplicate)
		w.WantSpent(beijing, 60_00, 0)
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestCompletionsLostLegIsReportedInEitherOrder: a completion takes 60.00 from the father and 40.00 from
// the aunt, whose leg both regions lose. Beijing finishes its recovery before Shanghai begins.
func TestCompletionsLostLegIsReportedInEitherOrder(t *testing.T) {
	t.Parallel()
	for name, together := range map[string]bool{"together": true, "beijing first": false} {
		t.Run(name, func(t *testing.T) {
			withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
				id, kin := declineEmergency(w)
				first, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, kin, withPaymentLimit("60.00"))
				w.Must(err)
				w.CreateGrant(shanghai, w.Aunt, kin)
				putFirst(w, kin, first)
				story := func() {
					w.Must(completeEmergency(w, id))
					w.WantSpent(shanghai, 40_00, 0)
				}
				if together {
					loseWithShanghai(w, story)
				} else {
					loseBeforeShanghai(w, story)
				}
				w.WantSpent(shanghai, 0, 0)
				w.WantCode(completeEmergency(w, id), code.WrongState)
				wantIncomplete(w, id)
			}, restoretest.InCoreWithNotes)
		})
	}
}

// loseBeforeShanghai is loseWithShanghai, but Beijing finishes its recovery before Shanghai begins.
func loseBeforeShanghai(w *restoretest.LostRegion, story func()) {
	w.Put(shanghai, &ledger.NameHistory{ID: "other"})
	w.TakeBackup()
	other := w.Regions[shanghai].Group.Backup()
	story()
	w.Must(w.Restore(w.T.Context(), shanghai, other.Then(ledger.EncodeCommand(&ledger.Restored{}))))
	w.RestoreBeijing()
	w.Begin()
	w.Finish()
	passTime(time.Minute)
	w.Put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[shanghai].Exchange.NewEpoch()})
	passTime(30 * time.Second)
	w.Put(shanghai, &ledger.FinishRecovery{Generation: 1})
	passTime(time.Minute)
	acceptBoth(w)
	w.WantSettled()
}

// TestPaymentOfAnEarlierRecoveryIsRefunded: a partial payment was recovered and retried. The backup of a later
// restore has all of it, so it cannot have lost a leg.
func TestPaymentOfAnEarlierRecoveryIsRefunded(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		letFatherShare(w, 60_00)
		f := w.Regions[beijing].PaymentRequest(w.Son, "visit", "100.00")
		f.AllowPartial, f.Confirm = new(true), client.ConfirmAuto
		w.TakeBackup()
		id := sendPayment(w, "lost", f).PaymentID
		w.RecoverFully()
		sendPayment(w, "lost", f)
		w.WantRefunded(beijing, id, "first", 10_00)
		w.WantAlarms()
		w.Skipped.Add(int64(25 * time.Hour))
		passTime(time.Minute)
		loseWithShanghai(w, func() {})
		w.WantRefunded(beijing, id, "second", 5_00)
		w.WantAlarms()
	}, restoretest.InCoreWithNotes)
}

// TestClaimedRefundFollowsALostCapture: Shanghai cannot prove a capture and its refund, and the backup has only
// the hold. The refund is credited when Shanghai has repeated its decision.
func TestClaimedRefundFollowsALostCapture(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
		p, err := w.Regions[shanghai].MakePayment(w.T.Context(), w.Child, "visit", "100.00")
		w.Must(err)
		w.TakeBackup()
		w.ConfirmPayment(shanghai, p.PaymentID)
		w.WantRefunded(shanghai, p.PaymentID, "back", 30_00)
		recoverWithOldPeer(w, shanghai)
		acceptBoth(w)
		w.Skipped.Add(int64(time.Hour))
		passTime(time.Minute)
		w.WantSpent(beijing, 70_00, 0)
		w.WantAlarms()
	})
}
