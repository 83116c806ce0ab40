//go:build integration

package exchange_test

import (
	"strings"
	"testing"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestLostWalletOfAnUnknownPayerIsNotFundedTwice: the backup does not know the payer at all.
func TestLostWalletOfAnUnknownPayerIsNotFundedTwice(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		w.takeBackup()
		kin, _ := w.addFamily(withLimit("500.00"))
		w.pay(beijing, kin, "lost", "400.00")
		w.recoverFully()
		payer := regiontest.NewEmployee(string(beijing), "赵国强", 41, 0)
		id, err := w.Regions[beijing].MakeGrant(w.t.Context(), payer, kin, withLimit("500.00"))
		w.must(err)
		w.wantOffered(kin, id, "100.00")
	}, inPlainCore, inCoreWithNotes)
}

// TestLostRefundIsNotRepeatedByANewRequest: an equal refund is rejected until the original one is retried.
func TestLostRefundIsNotRepeatedByANewRequest(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		paid := w.pay(beijing, w.son, "paid", "100.00")
		w.takeBackup()
		first := w.wantRefunded(beijing, paid, "first", 30_00)
		w.recoverFully()
		_, err := w.refund(beijing, paid, "second", 30_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.wantAlarms("possible_duplicate " + first)
		w.wantRefunded(beijing, paid, "first", 30_00)
		w.wantSpent(beijing, 70_00, 0)
		w.wantRefunded(beijing, paid, "third", 30_00)
		w.wantSpent(beijing, 40_00, 0)
		w.wantAlarms()
	}, inCoreWithNotes)
}

// TestOtherWalletAfterALostOneKeepsTheMinimumBalance: the father may share 1000.00, and a lost
// wallet has spent 900.00. He creates a wallet for another relative before the platform sends the lost one again.
func TestOtherWalletAfterALostOneKeepsTheMinimumBalance(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		w.letFatherShare(1000_00)
		kin, bind := w.prepareGrant(withLimit("900.00"))
		w.takeBackup()
		bind()
		w.pay(shanghai, kin, "lost", "900.00")
		w.recoverFully()
		_, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, w.niece, withLimit("1000.00"))
		w.wantCode(err, code.RetainedFloor)
	}, inBook, inPlainCore, inCoreWithNotes)
}

// TestLostWalletDoesNotBlockAnotherPayersTopUp: the core system names the grant of every hold.
func TestLostWalletDoesNotBlockAnotherPayersTopUp(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		id := w.makeWallet("1000.00")
		w.takeBackup()
		w.pay(shanghai, w.niece, "own", "50.00")
		kin, _ := w.addFamily(withLimit("500.00"))
		w.pay(shanghai, kin, "lost", "400.00")
		w.recoverFully()
		w.wantLeft(id, "950.00")
		_, _, err := w.Regions[beijing].Service.CreateTopUp(w.t.Context(), regiontest.RequestKey("more"), id, 200_00)
		w.must(err)
	}, inCoreWithNotes)
}

// TestResolvedAlarmKeepsAReplacementLimited: only an attribution shows whose money it was.
func TestResolvedAlarmKeepsAReplacementLimited(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		kin, bind := w.prepareGrant(withLimit("1000.00"))
		w.takeBackup()
		bind()
		paid := w.pay(beijing, kin, "lost", "900.00")
		w.recoverFully()
		id, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, kin, withLimit("1000.00"))
		w.must(err)
		w.wantOffered(kin, id, "100.00")
		w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: holdOf(paid), Reason: "seen", By: "li"})
		w.wantOffered(kin, id, "100.00")
	}, inPlainCore, inCoreWithNotes)
}

// TestResolvedEqualRefundFollowsTheManual: the rejected request stays rejected, because it is known not to
// be the original one. The original returns the recovered refund, and a new refund moves money.
func TestResolvedEqualRefundFollowsTheManual(t *testing.T) {
	for _, reason := range []string{"duplicate, confirmed by the hospital", "same"} {
		t.Run(strings.Split(reason, ",")[0], func(t *testing.T) {
			runLostRegion(t, inCoreWithNotes, true, func(w *lostRegion) {
				paid := w.pay(beijing, w.son, "paid", "100.00")
				w.takeBackup()
				first := w.wantRefunded(beijing, paid, "first", 30_00)
				w.recoverFully()
				_, err := w.refund(beijing, paid, "again", 30_00)
				w.wantCode(err, code.PossibleDuplicate)
				w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmPossibleDuplicate, ID: first, Reason: reason, By: "li"})
				_, err = w.refund(beijing, paid, "again", 30_00)
				w.wantCode(err, code.PossibleDuplicate)
				w.wantRefunded(beijing, paid, "first", 30_00)
				w.wantSpent(beijing, 70_00, 0)
				w.wantRefunded(beijing, paid, "new", 30_00)
				w.wantSpent(beijing, 40_00, 0)
			})
		})
	}
}

// TestLostWalletTakesNothingFromAnotherPayersTopUp: every hold names its grant, so none can have spent the
// father's lost top-up. The other payer's wallet is never sent again.
func TestLostWalletTakesNothingFromAnotherPayersTopUp(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		id := w.makeWallet("1000.00")
		topUp := func() {
			_, _, err := w.Regions[beijing].Service.CreateTopUp(w.t.Context(), regiontest.RequestKey("more"), id, 200_00)
			w.must(err)
		}
		w.takeBackup()
		w.pay(shanghai, w.niece, "own", "50.00")
		topUp()
		kin, _ := w.addFamily(withLimit("500.00"))
		paid := w.pay(shanghai, kin, "lost", "400.00")
		w.recoverFully()
		w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: holdOf(paid), Reason: "seen", By: "li"})
		topUp()
		passTime(5 * time.Second)
		w.wantLeft(id, "1150.00")
	}, inPlainCore, inCoreWithNotes)
}

// TestPartlyLostRefundIsNotRepeated: the Book has lost its leg of a payment and of the refund, so the
// recovered refund is smaller than its request. Operators have already resolved its alarm for another request.
func TestPartlyLostRefundIsNotRepeated(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		first, err := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, w.child, withPaymentLimit("150.00"))
		w.must(err)
		w.putFirst(w.child, first)
		w.takeBackup()
		paid := w.pay(beijing, w.child, "lost", "180.00")
		id := w.wantRefunded(beijing, paid, "back", 80_00)
		w.wantSpent(shanghai, 100_00, 0)
		w.recoverFully()
		_, err = w.refund(beijing, paid, "other", 50_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmPossibleDuplicate, ID: id, Reason: "another", By: "li"})
		_, err = w.refund(beijing, paid, "back", 80_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.wantSpent(shanghai, 100_00, 0)
	}, inBook)
}

// TestRefundOfALostLegIsNotTakenFromAnother: the Book has lost its leg of a payment, and a refund
// that came only from that leg. The platform sends both again.
func TestRefundOfALostLegIsNotTakenFromAnother(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		first, err := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, w.child, withPaymentLimit("150.00"))
		w.must(err)
		w.putFirst(w.child, first)
		w.takeBackup()
		paid := w.pay(beijing, w.child, "lost", "180.00")
		w.wantRefunded(beijing, paid, "back", 30_00)
		w.wantSpent(shanghai, 150_00, 0)
		w.recoverFully()
		_, err = w.request(beijing, w.child, "lost", "180.00")
		w.must(err)
		_, err = w.refund(beijing, paid, "back", 30_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmRecoveryIncomplete, ID: paid, Reason: "checked", By: "li"})
		_, err = w.refund(beijing, paid, "back", 30_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.wantSpent(shanghai, 150_00, 0)
		w.wantRefunded(beijing, paid, "new", 20_00)
	}, inBook)
}
