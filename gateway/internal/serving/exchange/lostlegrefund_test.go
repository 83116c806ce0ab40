//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// declineEmergency returns an emergency payment of 100.00 for a patient without grants, and that patient.
func (w *lostRegion) declineEmergency() (string, regiontest.Person) {
	kin := regiontest.NewResident(string(fuzhou), "王小芳", 60)
	w.must(w.Regions[fuzhou].OpenAccounts(w.t.Context(), kin))
	p, err := w.Regions[beijing].MakePayment(w.t.Context(), kin, "emergency", "100.00",
		func(f *client.PaymentRequest) { f.Purpose = "emergency" })
	w.must(err)
	return p.PaymentID, kin
}

func (w *lostRegion) completeEmergency(id string) error {
	_, _, err := w.Regions[beijing].Service.Complete(w.t.Context(), regiontest.RequestKey("complete"), id,
		client.Completion{Confirm: client.ConfirmAuto})
	passTime(2 * time.Second)
	return err
}

// TestRefundOfACompletionsLostLeg: an emergency is declined before the backup. Its completion takes 60.00
// from the aunt and 40.00 from the father's Book, which loses that leg and its refund.
func TestRefundOfACompletionsLostLeg(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inBook, true, func(w *lostRegion) {
		id, kin := w.declineEmergency()
		first, err := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, kin, withPaymentLimit("60.00"))
		w.must(err)
		w.createGrant(beijing, w.father, kin)
		w.putFirst(kin, first)
		w.takeBackup()
		w.must(w.completeEmergency(id))
		w.wantRefunded(beijing, id, "back", 30_00)
		w.wantSpent(shanghai, 60_00, 0)
		w.wantSpent(beijing, 10_00, 0)
		w.recoverFully()
		w.wantIncomplete(id)
		w.wantCode(w.completeEmergency(id), code.WrongState)
		_, err = w.refund(beijing, id, "back", 30_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.wantSpent(shanghai, 60_00, 0)
	})
}

// TestRefundOfACompletionWaitsForAnUnknownLeg: the completion's second leg and its refund are known only
// to Shanghai, which is unreachable when the refund is repeated.
func TestRefundOfACompletionWaitsForAnUnknownLeg(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		id, kin := w.declineEmergency()
		first, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, kin, withPaymentLimit("60.00"))
		w.must(err)
		w.createGrant(shanghai, w.aunt, kin)
		w.putFirst(kin, first)
		w.takeBackup()
		w.must(w.completeEmergency(id))
		w.wantRefunded(beijing, id, "back", 30_00)
		w.wantSpent(shanghai, 10_00, 0)
		w.recoverWithout(shanghai)
		_, err = w.refund(beijing, id, "back", 30_00)
		w.wantCode(err, code.RegionRecovering)
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		w.wantRefunded(beijing, id, "back", 30_00)
		w.wantSpent(shanghai, 10_00, 0)
		w.wantSpent(beijing, 60_00, 0)
	}, inPlainCore, inCoreWithNotes)
}

// TestRefundOfALostMiddleLeg: the father pays 30.00, the aunt 30.00 and an uncle in Fuzhou 40.00. The aunt's leg
// is lost with its refund. The other legs seem to cover the whole payment.
func TestRefundOfALostMiddleLeg(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		ctx, uncle := w.t.Context(), regiontest.NewEmployee(string(fuzhou), "赵国强", 50, openingBalance)
		w.must(w.Regions[fuzhou].OpenAccounts(ctx, uncle))
		w.letFatherShare(30_00)
		second, err := w.Regions[shanghai].MakeGrant(ctx, w.aunt, w.child, withPaymentLimit("30.00"))
		w.must(err)
		w.createGrant(fuzhou, uncle, w.child)
		w.putFirst(w.child, w.toChild, second)
		var id string
		w.loseWithShanghai(func() {
			id = w.pay(beijing, w.child, "lost", "100.00")
			w.wantRefunded(beijing, id, "first", 40_00)
			w.wantRefunded(beijing, id, "second", 20_00)
			w.wantSpent(beijing, 30_00, 0)
		})
		w.wantIncomplete(id)
		_, err = w.refund(beijing, id, "second", 20_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.wantSpent(beijing, 30_00, 0)
	}, inPlainCore, inCoreWithNotes)
}

// shareWithAunt returns a story in which the father pays 60.00 and the aunt 40.00, of which 30.00 are refunded to her.
func (w *lostRegion) shareWithAunt(id *string) func() {
	w.letFatherShare(60_00)
	w.createGrant(shanghai, w.aunt, w.child)
	w.putFirst(w.child, w.toChild)
	return func() {
		*id = w.pay(beijing, w.child, "lost", "100.00")
		w.wantRefunded(beijing, *id, "back", 30_00)
	}
}

// TestSharedLossSurvivesASecondRestore: Beijing is restored again from the same backup, after Shanghai has
// finished its recovery.
func TestSharedLossSurvivesASecondRestore(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		var id string
		w.loseWithShanghai(w.shareWithAunt(&id))
		w.skipped.Add(int64(25 * time.Hour)) // so that the peers follow without operators
		passTime(time.Minute)
		w.restore()
		w.begin()
		w.finish()
		passTime(time.Minute)
		w.acceptBoth()
		w.wantSettled()
		_, err := w.request(beijing, w.child, "lost", "100.00")
		w.must(err)
		w.wantIncomplete(id)
		_, err = w.refund(beijing, id, "back", 30_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.wantSpent(beijing, 60_00, 0)
	}, inPlainCore, inCoreWithNotes)
}

// TestSharedLossInEitherOrder: one region finishes its recovery before the other one begins.
func TestSharedLossInEitherOrder(t *testing.T) {
	t.Parallel()
	for name, shanghaiFirst := range map[string]bool{"beijing first": false, "shanghai first": true} {
		t.Run(name, func(t *testing.T) {
			withLostAccounts(t, func(w *lostRegion, _ string) {
				var id string
				story := w.shareWithAunt(&id)
				w.put(shanghai, &ledger.NameHistory{ID: "other"})
				w.takeBackup()
				other := w.Regions[shanghai].Group.Backup()
				story()
				w.must(w.Restore(w.t.Context(), shanghai, other.Then(ledger.EncodeCommand(&ledger.Restored{}))))
				w.restore()
				if !shanghaiFirst {
					w.begin()
					w.finish()
					passTime(time.Minute)
					_, err := w.refund(beijing, id, "back", 30_00)
					w.wantCode(err, code.RegionRecovering)
				}
				w.put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[shanghai].Exchange.NewEpoch()})
				passTime(30 * time.Second)
				w.put(shanghai, &ledger.FinishRecovery{Generation: 1})
				passTime(time.Minute)
				if shanghaiFirst {
					w.begin()
					w.finish()
					passTime(time.Minute)
				}
				w.acceptBoth()
				w.wantSettled()
				_, err := w.refund(beijing, id, "back", 30_00)
				w.wantCode(err, code.PossibleDuplicate)
			}, inPlainCore)
		})
	}
}

// TestRefundIsPossibleAfterTheRetryShowsNoLostLeg: a first refund comes before the retry of a payment that the
// father has paid alone. The retry proves that no leg is lost. The rejected request stays rejected, because the
// platform may have replaced it.
func TestRefundIsPossibleAfterTheRetryShowsNoLostLeg(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		var id string
		w.loseWithShanghai(func() { id = w.pay(beijing, w.son, "lost", "100.00") })
		_, err := w.refund(beijing, id, "back", 30_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.pay(beijing, w.son, "lost", "100.00")
		w.wantRefunded(beijing, id, "replacement", 30_00)
		_, err = w.refund(beijing, id, "back", 30_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.wantSpent(beijing, 70_00, 0)
	}, inCoreWithNotes)
}
