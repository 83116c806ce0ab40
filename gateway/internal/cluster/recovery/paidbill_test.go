//go:build integration

package recovery_test

// This file settles bills that have a recovered payment. A platform no longer retries a payment that had a result, so
// such a payment never gets its bill's ID back.

import (
	"testing"

	"gongji/gateway/client"
	"gongji/gateway/internal/simtest/restoretest"
)

// withRecoveredBill settles a bill after the backup, and restores Beijing.
func withRecoveredBill(t *testing.T, act func(*restoretest.LostRegion, *client.Client, client.PaymentRequest)) {
	t.Helper()
	restoretest.Run(t, restoretest.InCoreWithNotes, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		wantSettlement(w, newCashierBill(w, w.Niece), client.Paid)
		bill := w.Regions[beijing].PaymentRequest(w.Son, "other bill", "100.00")
		bill.RequestID = "second"
		wantSettlement(w, bill, client.Paid)
		w.RecoverFully()
		w.WantSpent(beijing, 100_00, 0)
		act(w, connectCashier(w), bill)
	})
}

// TestRecoveredBillIsNotCollectedAgain: a paid bill that comes again under a new request ID is not
// collected again, as without a restore, even if a business rule would reject it now.
func TestRecoveredBillIsNotCollectedAgain(t *testing.T) {
	t.Parallel()
	withRecoveredBill(t, func(w *restoretest.LostRegion, c *client.Client, bill client.PaymentRequest) {
		bill.RequestID = "again"
		wantSettlement(w, bill, client.Pending)
		pauseBeijing(w)
		bill.RequestID = "paused"
		wantSettlement(w, bill, client.Pending)
		if s := c.Settle(w.T.Context(), bill); s.Result != client.ResultAlreadyPaid || s.OthersPaid != "100.00" {
			w.T.Errorf("100.00 is captured, but the cashier is told: %+v", s)
		}
	})
}

// TestQuoteOfRecoveredBill: a quote rejects a paid bill, as the payment does.
func TestQuoteOfRecoveredBill(t *testing.T) {
	t.Parallel()
	withRecoveredBill(t, func(w *restoretest.LostRegion, c *client.Client, bill client.PaymentRequest) {
		if got, err := c.Quote(w.T.Context(), bill); codeOf(err) != "amount_exceeds_self_borne" {
			w.T.Errorf("the quote is %s with %s: %v", got.Status, got.Held, err)
		}
	})
}

// TestGivingUpOnRecoveredBill gives up as the guide of release 0.5.0 says. The cashier has
// missed the result, and a search does not find the recovered payment. That guide must not allow cash.
func TestGivingUpOnRecoveredBill(t *testing.T) {
	t.Parallel()
	withRecoveredBill(t, func(w *restoretest.LostRegion, c *client.Client, bill client.PaymentRequest) {
		ctx := w.T.Context()
		info, err := c.Info(ctx)
		w.Must(err)
		found, err := c.SearchPayments(ctx, client.PaymentSearch{BillID: bill.Bill.ID})
		w.Must(err)
		if !info.Recovering && bill.VisitDate > info.LostUntil && len(found.Payments) == 0 {
			w.T.Errorf("100.00 is captured, but the guide allows cash after %+v", info)
		}
	})
}
