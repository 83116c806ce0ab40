package corerepair_test

import (
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestSiteBackupDuringABillWithTwoPayers: the gateway's backup has only the request, and the database's
// backup has nothing of it. Shanghai knows the second leg. The first leg must be debited again, or have an alarm.
func TestSiteBackupDuringABillWithTwoPayers(t *testing.T) {
	t.Parallel()
	loseBillWithTwoPayers(t, true)
}

// TestSiteBackupBeforeABillWithTwoPayers: neither backup has anything of the bill.
func TestSiteBackupBeforeABillWithTwoPayers(t *testing.T) {
	t.Parallel()
	loseBillWithTwoPayers(t, false)
}

func loseBillWithTwoPayers(t *testing.T, keepsRequest bool) {
	t.Helper()
	withWorld(t, adaptertest.SimOptions{Notes: true}, 1, func(w *world) {
		second := regiontest.NewEmployee(string(shanghai), "Second", 71, opening)
		w.must(w.Regions[shanghai].OpenAccounts(w.t.Context(), second))
		_, err := w.Regions[shanghai].MakeGrant(w.t.Context(), second, w.patients[0])
		w.must(err)
		w.pay(0, 1_00)
		database, _ := w.backUp()
		w.pay(0, 2_00)
		own := w.home.Group.Backup()
		w.core.intercept(func(string, string) error {
			if keepsRequest {
				own = w.home.Group.Backup()
			}
			w.core.intercept(nil)
			return nil
		})
		key := w.key()
		send := func() client.Payment {
			request := w.home.PaymentRequest(w.patients[0], "bill-1", "3497.00")
			request.Confirm = client.ConfirmAuto
			p, _, err := w.leaderOf(beijing).Service.CreatePayment(w.t.Context(), key, request)
			if err != nil && !keepsRequest { // The retry may have to wait for operators, who need an alarm.
				return client.Payment{Status: err.Error()}
			}
			w.must(err)
			passTime(time.Second)
			return w.readPayment(p.PaymentID)
		}
		first := send()
		if first.Captured != "3497.00" || len(first.Legs) != 2 {
			w.t.Fatalf("the payment is %+v", first)
		}
		want := w.readBalance()

		w.core.Restore(database)
		w.restoreGateway(own)
		w.beginRecovery()
		w.finishRecovery()
		w.repair(time.Time{})
		retry := send()
		passTime(time.Hour)
		if keepsRequest && w.alarms(ledger.AlarmRecoveryIncomplete)[first.PaymentID] != 2997_00 {
			w.t.Errorf("the alarms are %v", w.listAlarms())
		}
		if w.readBalance() != want && len(w.listAlarms())+len(w.openItems()) == 0 {
			w.t.Errorf("%s were paid, but the retry is %s with %s, and the balance is %s, want %s, with no alarm",
				first.Captured, retry.Status, retry.Captured, w.readBalance(), want)
		}
	})
}
