package corerepair_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
)

// refundingCore lets a test act when a refund arrives.
type refundingCore struct{ *faultyCore }

func (c refundingCore) Refund(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	if err := c.runBefore("refund", call.Ref); err != nil {
		return err
	}
	return c.SimCore.Refund(ctx, call, hold, amount)
}

// TestLossDuringARefundCall: the core system shows the capture, and loses it before the refund arrives.
func TestLossDuringARefundCall(t *testing.T) {
	t.Parallel()
	for _, remembers := range []bool{false, true} {
		for _, keepsHold := range []bool{false, true} {
			t.Run(fmt.Sprintf("remembers rejections %t, keeps the hold %t", remembers, keepsHold), func(t *testing.T) {
				t.Parallel()
				claims := adapters.Capabilities{NativeHolds: true, RemembersRefusals: remembers, ReleaseIsFinal: true}
				withCore(t, claims, func(c *faultyCore) adapters.Core { return refundingCore{c} }, func(w *world) {
					id := w.loseCaptureUnderRefund(keepsHold)
					w.repair(time.Time{})
					w.wantRefundCredited(id)
				})
			})
		}
	}
}

// TestSecondRepairAfterALossDuringARefundCall: the first repair cannot debit the account, so the rejected refund
// reduces the debt. The second repair takes the whole debit, and the core system still remembers its rejection.
func TestSecondRepairAfterALossDuringARefundCall(t *testing.T) {
	t.Parallel()
	claims := adapters.Capabilities{NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true}
	withCore(t, claims, func(c *faultyCore) adapters.Core { return refundingCore{c} }, func(w *world) {
		id := w.loseCaptureUnderRefund(false)
		w.setStatus(w.payers[0], adapters.StatusSuspended)
		w.repair(time.Time{})
		if passTime(10 * time.Minute); len(w.alarms(ledger.AlarmCoreLacks)) != 1 {
			t.Fatalf("the first repair leaves the alarms %v", w.listAlarms())
		}
		w.setStatus(w.payers[0], adapters.StatusNormal)
		w.repair(time.Time{})
		w.wantRefundCredited(id)
	})
}

// TestRejectionWithoutALossFailsTheRefund: a repair from before the request explains no rejection.
func TestRejectionWithoutALossFailsTheRefund(t *testing.T) {
	t.Parallel()
	withRememberingCore(t, func(w *world) {
		id := w.pay(0, 400_00)
		w.repair(time.Time{})
		w.core.intercept(func(string, string) error { return &adapters.RefusedError{Reason: adapters.ReasonAbove} })
		if r := w.refund(id, 100_00); r.Status != client.RefundFailed || len(w.openItems()) > 0 {
			w.t.Errorf("the refund is %+v, with the items %v", r, w.openItems())
		}
	})
}

// loseCaptureUnderRefund returns the ID of a payment of 400.00, of which 100.00 are being refunded.
func (w *world) loseCaptureUnderRefund(keepsHold bool) string {
	backup, _ := w.backUp()
	id := w.hold(0, 400_00)
	if keepsHold {
		backup, _ = w.backUp()
	}
	w.confirm(id, 400_00)
	passTime(time.Minute)
	w.core.intercept(func(string, string) error {
		w.core.intercept(nil)
		w.core.Restore(backup)
		return nil
	})
	w.refund(id, 100_00)
	if passTime(time.Minute); !w.isStopped() {
		w.t.Fatal("the loss is not noticed")
	}
	return id
}

// wantRefundCredited returns the refund first if it has become a suspense item.
func (w *world) wantRefundCredited(id string) {
	passTime(10 * time.Minute)
	if got := w.readPayment(id).Legs[0].Refunded; got != "100.00" {
		w.t.Fatalf("the platform is told that %s are refunded; the alarms are %v", got, w.listAlarms())
	}
	for _, item := range w.openItems() {
		_, err := w.home.Put(w.t.Context(), &ledger.SettleIrregular{Item: item, End: ledger.EndReturned})
		w.must(err)
	}
	passTime(time.Minute)
	w.wantBalance(opening - 300_00)
	if alarms := w.wantAccounts(); alarms > 0 || len(w.openItems()) > 0 || w.isStopped() {
		w.t.Errorf("%d alarms and the items %v remain", alarms, w.openItems())
	}
}
