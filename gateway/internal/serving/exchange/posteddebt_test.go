//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// postOpenDebt loses a grant with an open hold of 900.00. Operators resolve its alarm and post the amount. It returns
// the payment, and a function that sends the grant's request again.
func (w *lostRegion) postOpenDebt() (string, func() string) {
	at := w.Regions[shanghai]
	kin, bind := w.prepareGrant(limitYear)
	w.takeBackup()
	bind()
	form := at.PaymentRequest(kin, "visit", "900.00")
	p, _, err := at.Service.CreatePayment(w.t.Context(), regiontest.RequestKey("lost"), form)
	w.must(err)
	w.recoverFully()
	held := holdOf(p.PaymentID)
	w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: held, Reason: "posted", By: "li"})
	if refused := w.postEntry(ledger.EntrySpend, 900_00); refused != "" {
		w.t.Fatalf("the entry is rejected: %s", refused)
	}
	return p.PaymentID, bind
}

func (w *lostRegion) confirmAmount(at federation.Region, id string, amount *money.Amount) {
	_, _, err := w.Regions[at].Service.Confirm(w.t.Context(), regiontest.RequestKey("confirm"), id, amount, time.Second)
	w.must(err)
	passTime(5 * time.Second)
}

// wantCorrection checks the amount by which operators are asked to correct their entry for a payment's hold.
func (w *lostRegion) wantCorrection(payment string, amount money.Amount) {
	w.t.Helper()
	w.must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		a, err := v.Alarm(ledger.AlarmRecoveryIncomplete, holdOf(payment))
		if a == nil || !a.IsOpen() || a.Amount != amount {
			w.t.Errorf("the alarm is %+v; want it open with %s", a, amount)
		}
		return err
	}))
}

// TestPartialCaptureOfAPostedDebt: the hospital confirms 300.00 of the posted 900.00.
func TestPartialCaptureOfAPostedDebt(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		id, bind := w.postOpenDebt()
		w.confirmAmount(shanghai, id, new(money.Amount(300_00)))
		w.wantCorrection(id, 600_00)
		bind()
		passTime(time.Minute)
		w.wantSpent(beijing, 1200_00, 0)
		w.wantCorrection(id, 900_00)
	}, inBook)
}

// TestAttributionOfAPostedDebt: the capture opens hold_unattributed again, and operators name a grant.
func TestAttributionOfAPostedDebt(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		id, _ := w.postOpenDebt()
		w.confirmAmount(shanghai, id, nil)
		w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(id), GrantID: w.toChild})
		w.wantSpent(beijing, 1800_00, 0)
		w.wantCorrection(id, 900_00)
	}, inBook)
}

// TestSecondDebitAfterAReopenedAlarm: the hospital confirms a posted hold, and the platform then sends the
// lost grant again.
func TestSecondDebitAfterAReopenedAlarm(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		id, bind := w.postOpenDebt()
		w.confirmAmount(shanghai, id, nil)
		bind()
		passTime(time.Minute)
		w.wantSpent(beijing, 1800_00, 0)
		w.wantAlarms("recovery_incomplete " + holdOf(id))
	}, inBook)
}

// TestReleaseOfAPostedDebtRaisesAnAlarm: the hospital never confirms a posted hold.
func TestReleaseOfAPostedDebtRaisesAnAlarm(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		id, _ := w.postOpenDebt()
		_, _, err := w.Regions[shanghai].Service.Cancel(w.t.Context(), regiontest.RequestKey("cancel"), id)
		w.must(err)
		passTime(time.Minute)
		w.wantAlarms("recovery_incomplete " + holdOf(id))
	}, inBook)
}

// TestAlarmShowsTheSecondDebit: 800.00 of 900.00 were refunded before operators posted the remaining 100.00.
func TestAlarmShowsTheSecondDebit(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		kin, bind := w.prepareGrant(limitYear)
		w.takeBackup()
		bind()
		paid := w.pay(shanghai, kin, "lost", "900.00")
		w.recoverFully()
		w.wantRefunded(shanghai, paid, "back", 800_00)
		w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: holdOf(paid), Reason: "posted", By: "li"})
		w.postEntry(ledger.EntrySpend, 100_00)
		bind()
		w.wantSpent(beijing, 200_00, 0)
		w.wantCorrection(paid, 100_00)
	}, inBook)
}

// TestPostedDebtAfterASecondRestore: the backup has the operators' entry, but not what makes it wrong.
func TestPostedDebtAfterASecondRestore(t *testing.T) {
	t.Parallel()
	for how, excess := range map[string]money.Amount{"cancel": 900_00, "part": 600_00, "refund": 200_00} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			runLostRegion(t, inBook, true, func(w *lostRegion) {
				id, _ := w.postOpenDebt()
				w.takeBackup()
				switch how {
				case "part":
					w.confirmAmount(shanghai, id, new(900_00-excess))
				case "refund":
					w.confirmAmount(shanghai, id, nil)
					w.wantRefunded(shanghai, id, "back", excess)
				default:
					_, _, err := w.Regions[shanghai].Service.Cancel(w.t.Context(), regiontest.RequestKey("cancel"), id)
					w.must(err)
					passTime(5 * time.Second)
				}
				w.skipped.Add(int64(25 * time.Hour)) // Peers follow only one recovery a day automatically.
				passTime(30 * time.Second)
				w.recoverFully()
				passTime(time.Minute)
				w.wantSpent(beijing, 900_00, 0)
				w.wantCorrection(id, excess)
			})
		})
	}
}
