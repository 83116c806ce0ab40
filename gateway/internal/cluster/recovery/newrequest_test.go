//go:build integration

package recovery_test

import (
	"strings"
	"testing"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestLostWalletOfAnUnknownPayerIsNotFundedTwice: the backup does not know the payer at all.
func TestLostWalletOfAnUnknownPayerIsNotFundedTwice(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		w.TakeBackup()
		kin, _ := w.AddFamily(regiontest.WithLimit("500.00"))
		w.Pay(beijing, kin, "lost", "400.00")
		w.RecoverFully()
		payer := regiontest.NewEmployee(string(beijing), "赵国强", 41, 0)
		id, err := w.Regions[beijing].MakeGrant(w.T.Context(), payer, kin, regiontest.WithLimit("500.00"))
		w.Must(err)
		wantOffered(w, kin, id, "100.00")
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestLostRefundIsNotRepeatedByANewRequest: an equal refund is rejected until the original one is retried.
func TestLostRefundIsNotRepeatedByANewRequest(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		paid := w.Pay(beijing, w.Son, "paid", "100.00")
		w.TakeBackup()
		first := w.WantRefunded(beijing, paid, "first", 30_00)
		w.RecoverFully()
		_, err := w.Refund(beijing, paid, "second", 30_00)
		w.WantCode(err, code.PossibleDuplicate)
		w.WantAlarms("possible_duplicate " + first)
		w.WantRefunded(beijing, paid, "first", 30_00)
		w.WantSpent(beijing, 70_00, 0)
		w.WantRefunded(beijing, paid, "third", 30_00)
		w.WantSpent(beijing, 40_00, 0)
		w.WantAlarms()
	}, restoretest.InCoreWithNotes)
}

// TestOtherWalletAfterALostOneKeepsTheMinimumBalance: the father may share 1000.00, and a lost
// wallet has spent 900.00. He creates a wallet for another relative before the platform sends the lost one again.
func TestOtherWalletAfterALostOneKeepsTheMinimumBalance(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		letFatherShare(w, 1000_00)
		kin, bind := prepareGrant(w, regiontest.WithLimit("900.00"))
		w.TakeBackup()
		bind()
		w.Pay(shanghai, kin, "lost", "900.00")
		w.RecoverFully()
		_, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, w.Niece, regiontest.WithLimit("1000.00"))
		w.WantCode(err, code.RetainedFloor)
	}, restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestLostWalletDoesNotBlockAnotherPayersTopUp: the core system names the grant of every hold.
func TestLostWalletDoesNotBlockAnotherPayersTopUp(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id := makeWallet(w, "1000.00")
		w.TakeBackup()
		w.Pay(shanghai, w.Niece, "own", "50.00")
		kin, _ := w.AddFamily(regiontest.WithLimit("500.00"))
		w.Pay(shanghai, kin, "lost", "400.00")
		w.RecoverFully()
		wantLeft(w, id, "950.00")
		_, _, err := w.Regions[beijing].Service.CreateTopUp(w.T.Context(), regiontest.RequestKey("more"), id, 200_00)
		w.Must(err)
	}, restoretest.InCoreWithNotes)
}

// TestResolvedAlarmKeepsAReplacementLimited: only an attribution shows whose money it was.
func TestResolvedAlarmKeepsAReplacementLimited(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		kin, bind := prepareGrant(w, regiontest.WithLimit("1000.00"))
		w.TakeBackup()
		bind()
		paid := w.Pay(beijing, kin, "lost", "900.00")
		w.RecoverFully()
		id, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, kin, regiontest.WithLimit("1000.00"))
		w.Must(err)
		wantOffered(w, kin, id, "100.00")
		w.Put(beijing, &ledger.ResolveAlarm{
			What: ledger.AlarmUnattributed, ID: regiontest.HoldOf(paid), Reason: "seen", By: "li",
		})
		wantOffered(w, kin, id, "100.00")
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestResolvedEqualRefundFollowsTheManual: the rejected request stays rejected, because it is known not to
// be the original one. The original returns the recovered refund, and a new refund moves money.
func TestResolvedEqualRefundFollowsTheManual(t *testing.T) {
	for _, reason := range []string{"duplicate, confirmed by the hospital", "same"} {
		t.Run(strings.Split(reason, ",")[0], func(t *testing.T) {
			restoretest.Run(t, restoretest.InCoreWithNotes, true, func(w *restoretest.LostRegion) {
				paid := w.Pay(beijing, w.Son, "paid", "100.00")
				w.TakeBackup()
				first := w.WantRefunded(beijing, paid, "first", 30_00)
				w.RecoverFully()
				_, err := w.Refund(beijing, paid, "again", 30_00)
				w.WantCode(err, code.PossibleDuplicate)
				w.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmPossibleDuplicate, ID: first, Reason: reason, By: "li"})
				_, err = w.Refund(beijing, paid, "again", 30_00)
				w.WantCode(err, code.PossibleDuplicate)
				w.WantRefunded(beijing, paid, "first", 30_00)
				w.WantSpent(beijing, 70_00, 0)
				w.WantRefunded(beijing, paid, "new", 30_00)
				w.WantSpent(beijing, 40_00, 0)
			})
		})
	}
}

// TestLostWalletTakesNothingFromAnotherPayersTopUp: every hold names its grant, so none can have spent the
// father's lost top-up. The other payer's wallet is never sent again.
func TestLostWalletTakesNothingFromAnotherPayersTopUp(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id := makeWallet(w, "1000.00")
		topUp := func() {
			_, _, err := w.Regions[beijing].Service.CreateTopUp(w.T.Context(), regiontest.RequestKey("more"), id, 200_00)
			w.Must(err)
		}
		w.TakeBackup()
		w.Pay(shanghai, w.Niece, "own", "50.00")
		topUp()
		kin, _ := w.AddFamily(regiontest.WithLimit("500.00"))
		paid := w.Pay(shanghai, kin, "lost", "400.00")
		w.RecoverFully()
		w.Put(beijing, &ledger.ResolveAlarm{
			What: ledger.AlarmUnattributed, ID: regiontest.HoldOf(paid), Reason: "seen", By: "li",
		})
		topUp()
		passTime(5 * time.Second)
		wantLeft(w, id, "1150.00")
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestPartlyLostRefundIsNotRepeated: the Book has lost its leg of a payment and of the refund, so the
// recovered refund is smaller than its request. Operators have already resolved its alarm for another request.
func TestPartlyLostRefundIsNotRepeated(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		first, err := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, w.Child, withPaymentLimit("150.00"))
		w.Must(err)
		putFirst(w, w.Child, first)
		w.TakeBackup()
		paid := w.Pay(beijing, w.Child, "lost", "180.00")
		id := w.WantRefunded(beijing, paid, "back", 80_00)
		w.WantSpent(shanghai, 100_00, 0)
		w.RecoverFully()
		_, err = w.Refund(beijing, paid, "other", 50_00)
		w.WantCode(err, code.PossibleDuplicate)
		w.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmPossibleDuplicate, ID: id, Reason: "another", By: "li"})
		_, err = w.Refund(beijing, paid, "back", 80_00)
		w.WantCode(err, code.PossibleDuplicate)
		w.WantSpent(shanghai, 100_00, 0)
	}, restoretest.InBook)
}

// TestRefundOfALostLegIsNotTakenFromAnother: the Book has lost its leg of a payment, and a refund
// that came only from that leg. The platform sends both again.
func TestRefundOfALostLegIsNotTakenFromAnother(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		first, err := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, w.Child, withPaymentLimit("150.00"))
		w.Must(err)
		putFirst(w, w.Child, first)
		w.TakeBackup()
		paid := w.Pay(beijing, w.Child, "lost", "180.00")
		w.WantRefunded(beijing, paid, "back", 30_00)
		w.WantSpent(shanghai, 150_00, 0)
		w.RecoverFully()
		_, err = w.Request(beijing, w.Child, "lost", "180.00")
		w.Must(err)
		_, err = w.Refund(beijing, paid, "back", 30_00)
		w.WantCode(err, code.PossibleDuplicate)
		w.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmRecoveryIncomplete, ID: paid, Reason: "checked", By: "li"})
		_, err = w.Refund(beijing, paid, "back", 30_00)
		w.WantCode(err, code.PossibleDuplicate)
		w.WantSpent(shanghai, 150_00, 0)
		w.WantRefunded(beijing, paid, "new", 20_00)
	}, restoretest.InBook)
}
