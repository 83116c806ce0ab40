//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// postOpenDebt loses a grant with an open hold of 900.00. Operators resolve its alarm and post the amount. It returns
// the payment, and a function that sends the grant's request again.
func postOpenDebt(w *restoretest.LostRegion) (string, func() string) {
	at := w.Regions[shanghai]
	kin, bind := prepareGrant(w, limitYear)
	w.TakeBackup()
	bind()
	form := at.PaymentRequest(kin, "visit", "900.00")
	p, _, err := at.Service.CreatePayment(w.T.Context(), regiontest.RequestKey("lost"), form)
	w.Must(err)
	w.RecoverFully()
	held := regiontest.HoldOf(p.PaymentID)
	w.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: held, Reason: "posted", By: "li"})
	if refused := postEntry(w, ledger.EntrySpend, 900_00); refused != "" {
		w.T.Fatalf("the entry is rejected: %s", refused)
	}
	return p.PaymentID, bind
}

func confirmAmount(w *restoretest.LostRegion, at federation.Region, id string, amount *money.Amount) {
	_, _, err := w.Regions[at].Service.Confirm(w.T.Context(), regiontest.RequestKey("confirm"), id, amount, time.Second)
	w.Must(err)
	passTime(5 * time.Second)
}

// wantCorrection checks the amount by which operators are asked to correct their entry for a payment's hold.
func wantCorrection(w *restoretest.LostRegion, payment string, amount money.Amount) {
	w.T.Helper()
	w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		a, err := v.Alarm(ledger.AlarmRecoveryIncomplete, regiontest.HoldOf(payment))
		if a == nil || !a.IsOpen() || a.Amount != amount {
			w.T.Errorf("the alarm is %+v; want it open with %s", a, amount)
		}
		return err
	}))
}

// TestPartialCaptureOfAPostedDebt: the hospital confirms 300.00 of the posted 900.00.
func TestPartialCaptureOfAPostedDebt(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id, bind := postOpenDebt(w)
		confirmAmount(w, shanghai, id, new(money.Amount(300_00)))
		wantCorrection(w, id, 600_00)
		bind()
		passTime(time.Minute)
		w.WantSpent(beijing, 1200_00, 0)
		wantCorrection(w, id, 900_00)
	}, restoretest.InBook)
}

// TestAttributionOfAPostedDebt: the capture opens hold_unattributed again, and operators name a grant.
func TestAttributionOfAPostedDebt(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id, _ := postOpenDebt(w)
		confirmAmount(w, shanghai, id, nil)
		w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(id), GrantID: w.ToChild})
		w.WantSpent(beijing, 1800_00, 0)
		wantCorrection(w, id, 900_00)
	}, restoretest.InBook)
}

// TestSecondDebitAfterAReopenedAlarm: the hospital confirms a posted hold, and the platform then sends the
// lost grant again.
func TestSecondDebitAfterAReopenedAlarm(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id, bind := postOpenDebt(w)
		confirmAmount(w, shanghai, id, nil)
		bind()
		passTime(time.Minute)
		w.WantSpent(beijing, 1800_00, 0)
		w.WantAlarms("recovery_incomplete " + regiontest.HoldOf(id))
	}, restoretest.InBook)
}

// TestReleaseOfAPostedDebtRaisesAnAlarm: the hospital never confirms a posted hold.
func TestReleaseOfAPostedDebtRaisesAnAlarm(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id, _ := postOpenDebt(w)
		_, _, err := w.Regions[shanghai].Service.Cancel(w.T.Context(), regiontest.RequestKey("cancel"), id)
		w.Must(err)
		passTime(time.Minute)
		w.WantAlarms("recovery_incomplete " + regiontest.HoldOf(id))
	}, restoretest.InBook)
}

// TestAlarmShowsTheSecondDebit: 800.00 of 900.00 were refunded before operators posted the remaining 100.00.
func TestAlarmShowsTheSecondDebit(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		kin, bind := prepareGrant(w, limitYear)
		w.TakeBackup()
		bind()
		paid := w.Pay(shanghai, kin, "lost", "900.00")
		w.RecoverFully()
		w.WantRefunded(shanghai, paid, "back", 800_00)
		w.Put(beijing, &ledger.ResolveAlarm{
			What: ledger.AlarmUnattributed, ID: regiontest.HoldOf(paid), Reason: "posted", By: "li",
		})
		postEntry(w, ledger.EntrySpend, 100_00)
		bind()
		w.WantSpent(beijing, 200_00, 0)
		wantCorrection(w, paid, 100_00)
	}, restoretest.InBook)
}

// TestPostedDebtAfterASecondRestore: the backup has the operators' entry, but not what makes it wrong.
func TestPostedDebtAfterASecondRestore(t *testing.T) {
	t.Parallel()
	for how, excess := range map[string]money.Amount{"cancel": 900_00, "part": 600_00, "refund": 200_00} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
				id, _ := postOpenDebt(w)
				w.TakeBackup()
				switch how {
				case "part":
					confirmAmount(w, shanghai, id, new(900_00-excess))
				case "refund":
					confirmAmount(w, shanghai, id, nil)
					w.WantRefunded(shanghai, id, "back", excess)
				default:
					_, _, err := w.Regions[shanghai].Service.Cancel(w.T.Context(), regiontest.RequestKey("cancel"), id)
					w.Must(err)
					passTime(5 * time.Second)
				}
				w.Skipped.Add(int64(25 * time.Hour)) // Peers follow only one recovery a day automatically.
				passTime(30 * time.Second)
				w.RecoverFully()
				passTime(time.Minute)
				w.WantSpent(beijing, 900_00, 0)
				wantCorrection(w, id, excess)
			})
		})
	}
}
