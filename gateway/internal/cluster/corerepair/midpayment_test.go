package corerepair_test

import (
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/consensus/consensustest"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
)

// TestSiteBackupDuringALocalPayment: the gateway's backup has only the request, and the database's backup
// has nothing of it. The retry is declined without a debit, and a new request pays the bill once.
func TestSiteBackupDuringALocalPayment(t *testing.T) {
	t.Parallel()
	withWorld(t, adaptertest.SimOptions{Notes: true}, 1, func(w *world) {
		w.pay(0, 1_00)
		database, _ := w.backUp()
		w.pay(0, 2_00)
		var own consensustest.Backup
		w.core.intercept(func(string, string) error {
			own = w.home.Group.Backup()
			return nil
		})
		send := func(key ledger.Request) client.Payment {
			request := w.home.PaymentRequest(w.patients[0], "bill-1", "100.00")
			request.Confirm = client.ConfirmAuto
			p, _, err := w.leaderOf(beijing).Service.CreatePayment(w.t.Context(), key, request)
			w.must(err)
			passTime(time.Second)
			return w.readPayment(p.PaymentID)
		}
		first := w.key()
		send(first)
		w.wantBalance(opening - 103_00)
		w.core.intercept(nil)

		w.core.Restore(database)
		w.restoreGateway(own)
		w.beginRecovery()
		w.finishRecovery()
		w.repair(time.Time{})
		if p := send(first); p.Status != client.PaymentDeclined || p.Declines[0].Code != "region_unreachable" {
			w.t.Fatalf("the retry gets %+v", p)
		}
		w.wantBalance(opening - 3_00)
		if p := send(w.key()); p.Status != client.PaymentCaptured {
			w.t.Fatalf("the new request gets %+v", p)
		}
		passTime(time.Hour)
		w.wantBalance(opening - 103_00)
	})
}
