//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// declineEmergency returns an emergency payment of 100.00 for a patient without grants, and that patient.
func declineEmergency(w *restoretest.LostRegion) (string, regiontest.Person) {
	kin := regiontest.NewResident(string(fuzhou), "王小芳", 60)
	w.Must(w.Regions[fuzhou].OpenAccounts(w.T.Context(), kin))
	p, err := w.Regions[beijing].MakePayment(w.T.Context(), kin, "emergency", "100.00",
		func(f *client.PaymentRequest) { f.Purpose = "emergency" })
	w.Must(err)
	return p.PaymentID, kin
}

func completeEmergency(w *restoretest.LostRegion, id string) error {
	_, _, err := w.Regions[beijing].Service.Complete(w.T.Context(), regiontest.RequestKey("complete"), id,
		client.Completion{Confirm: client.ConfirmAuto})
	passTime(2 * time.Second)
	return err
}

// TestRefundOfACompletionsLostLeg: an emergency is declined before the backup. Its completion takes 60.00
// from the aunt and 40.00 from the father's Book, which loses that leg and its refund.
func TestRefundOfACompletionsLostLeg(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
		id, kin := declineEmergency(w)
		first, err := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, kin, withPaymentLimit("60.00"))
		w.Must(err)
		w.CreateGrant(beijing, w.Father, kin)
		putFirst(w, kin, first)
		w.TakeBackup()
		w.Must(completeEmergency(w, id))
		w.WantRefunded(beijing, id, "back", 30_00)
		w.WantSpent(shanghai, 60_00, 0)
		w.WantSpent(beijing, 10_00, 0)
		w.RecoverFully()
		wantIncomplete(w, id)
		w.WantCode(completeEmergency(w, id), code.WrongState)
		_, err = w.Refund(beijing, id, "back", 30_00)
		w.WantCode(err, code.PossibleDuplicate)
		w.WantSpent(shanghai, 60_00, 0)
	})
}

// TestRefundOfACompletionWaitsForAnUnknownLeg: the completion's second leg and its refund are known only
// to Shanghai, which is unreachable when the refund is repeated.
func TestRefundOfACompletionWaitsForAnUnknownLeg(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id, kin := declineEmergency(w)
		first, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, kin, withPaymentLimit("60.00"))
		w.Must(err)
		w.CreateGrant(shanghai, w.Aunt, kin)
		putFirst(w, kin, first)
		w.TakeBackup()
		w.Must(completeEmergency(w, id))
		w.WantRefunded(beijing, id, "back", 30_00)
		w.WantSpent(shanghai, 10_00, 0)
		recoverWithout(w, shanghai)
		_, err = w.Refund(beijing, id, "back", 30_00)
		w.WantCode(err, code.RegionRecovering)
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		w.WantRefunded(beijing, id, "back", 30_00)
		w.WantSpent(shanghai, 10_00, 0)
		w.WantSpent(beijing, 60_00, 0)
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestRefundOfALostMiddleLeg: the father pays 30.00, the aunt 30.00 and an uncle in Fuzhou 40.00. The aunt's leg
// is lost with its refund. The other legs seem to cover the whole payment.
func TestRefundOfALostMiddleLeg(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		ctx, uncle := w.T.Context(), regiontest.NewEmployee(string(fuzhou), "赵国强", 50, restoretest.OpeningBalance)
		w.Must(w.Regions[fuzhou].OpenAccounts(ctx, uncle))
		letFatherShare(w, 30_00)
		second, err := w.Regions[shanghai].MakeGrant(ctx, w.Aunt, w.Child, withPaymentLimit("30.00"))
		w.Must(err)
		w.CreateGrant(fuzhou, uncle, w.Child)
		putFirst(w, w.Child, w.ToChild, second)
		var id string
		loseWithShanghai(w, func() {
			id = w.Pay(beijing, w.Child, "lost", "100.00")
			w.WantRefunded(beijing, id, "first", 40_00)
			w.WantRefunded(beijing, id, "second", 20_00)
			w.WantSpent(beijing, 30_00, 0)
		})
		wantIncomplete(w, id)
		_, err = w.Refund(beijing, id, "second", 20_00)
		w.WantCode(err, code.PossibleDuplicate)
		w.WantSpent(beijing, 30_00, 0)
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// shareWithAunt returns a story in which the father pays 60.00 and the aunt 40.00, of which 30.00 are refunded to her.
func shareWithAunt(w *restoretest.LostRegion, id *string) func() {
	letFatherShare(w, 60_00)
	w.CreateGrant(shanghai, w.Aunt, w.Child)
	putFirst(w, w.Child, w.ToChild)
	return func() {
		*id = w.Pay(beijing, w.Child, "lost", "100.00")
		w.WantRefunded(beijing, *id, "back", 30_00)
	}
}

// TestSharedLossSurvivesASecondRestore: Beijing is restored again from the same backup, after Shanghai has
// finished its recovery.
func TestSharedLossSurvivesASecondRestore(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		var id string
		loseWithShanghai(w, shareWithAunt(w, &id))
		w.Skipped.Add(int64(25 * time.Hour)) // so that the peers follow without operators
		passTime(time.Minute)
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		passTime(time.Minute)
		acceptBoth(w)
		w.WantSettled()
		_, err := w.Request(beijing, w.Child, "lost", "100.00")
		w.Must(err)
		wantIncomplete(w, id)
		_, err = w.Refund(beijing, id, "back", 30_00)
		w.WantCode(err, code.PossibleDuplicate)
		w.WantSpent(beijing, 60_00, 0)
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestSharedLossInEitherOrder: one region finishes its recovery before the other one begins.
func TestSharedLossInEitherOrder(t *testing.T) {
	t.Parallel()
	for name, shanghaiFirst := range map[string]bool{"beijing first": false, "shanghai first": true} {
		t.Run(name, func(t *testing.T) {
			withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
				var id string
				story := shareWithAunt(w, &id)
				w.Put(shanghai, &ledger.NameHistory{ID: "other"})
				w.TakeBackup()
				other := w.Regions[shanghai].Group.Backup()
				story()
				w.Must(w.Restore(w.T.Context(), shanghai, other.Then(ledger.EncodeCommand(&ledger.Restored{}))))
				w.RestoreBeijing()
				if !shanghaiFirst {
					w.Begin()
					w.Finish()
					passTime(time.Minute)
					_, err := w.Refund(beijing, id, "back", 30_00)
					w.WantCode(err, code.RegionRecovering)
				}
				w.Put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[shanghai].Exchange.NewEpoch()})
				passTime(30 * time.Second)
				w.Put(shanghai, &ledger.FinishRecovery{Generation: 1})
				passTime(time.Minute)
				if shanghaiFirst {
					w.Begin()
					w.Finish()
					passTime(time.Minute)
				}
				acceptBoth(w)
				w.WantSettled()
				_, err := w.Refund(beijing, id, "back", 30_00)
				w.WantCode(err, code.PossibleDuplicate)
			}, restoretest.InPlainCore)
		})
	}
}

// TestRefundIsPossibleAfterTheRetryShowsNoLostLeg: a first refund comes before the retry of a payment that the
// father has paid alone. The retry proves that no leg is lost. The rejected request stays rejected, because the
// platform may have replaced it.
func TestRefundIsPossibleAfterTheRetryShowsNoLostLeg(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		var id string
		loseWithShanghai(w, func() { id = w.Pay(beijing, w.Son, "lost", "100.00") })
		_, err := w.Refund(beijing, id, "back", 30_00)
		w.WantCode(err, code.PossibleDuplicate)
		w.Pay(beijing, w.Son, "lost", "100.00")
		w.WantRefunded(beijing, id, "replacement", 30_00)
		_, err = w.Refund(beijing, id, "back", 30_00)
		w.WantCode(err, code.PossibleDuplicate)
		w.WantSpent(beijing, 70_00, 0)
	}, restoretest.InCoreWithNotes)
}
