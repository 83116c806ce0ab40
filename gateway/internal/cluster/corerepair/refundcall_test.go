package corerepair_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"gongji/adapters"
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
					w.loseCaptureUnderRefund(keepsHold)
				})
			})
		}
	}
}

func (w *world) loseCaptureUnderRefund(keepsHold bool) {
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
	w.repair(time.Time{})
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
