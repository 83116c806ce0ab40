//go:build integration

package recovery_test

// This file restores a region whose backup has a reversal that is still waiting.

import (
	"fmt"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestWaitingReversalAcrossARestore: the backup has a reversal that waits for its capture or its refund.
// The payer gets the money back once, whether or not the lost part of the log had refunded it.
func TestWaitingReversalAcrossARestore(t *testing.T) {
	t.Parallel()
	for _, purpose := range []string{"outpatient", "resident_premium"} {
		for n := range 4 {
			isCaptured, isRefunded := n&1 != 0, n&2 != 0
			t.Run(fmt.Sprint(purpose, " captured ", isCaptured, " refunded ", isRefunded), func(t *testing.T) {
				t.Parallel()
				withBillClient(t, restoretest.InBook, func(w *restoretest.LostRegion, _ *client.Client) {
					bill := newCashierBill(w, w.Niece)
					if purpose != "outpatient" {
						bill = newPremiumBill(w, "first")
					}
					restoreWaitingReversal(w, bill, isCaptured, isRefunded)
				})
			})
		}
	}
}

func restoreWaitingReversal(w *restoretest.LostRegion, bill client.PaymentRequest, isCaptured, isRefunded bool) {
	c, lane := connectCashier(w), federation.Lane{From: beijing, To: shanghai}
	_, err := c.CreatePayment(w.T.Context(), bill)
	w.Must(err)
	if isCaptured {
		wantBillResult(w, c.Settle(w.T.Context(), bill), client.ResultPaid)
	}
	w.Bus.Cut(lane)
	wantBillResult(w, c.Settle(w.T.Context(), bill), client.ResultPaid)
	wantBillResult(w, c.Reverse(w.T.Context(), bill), client.ResultPending)
	w.TakeBackup()
	w.Bus.Mend(lane)
	if isRefunded {
		regiontest.PassTime(time.Minute)
		w.WantSpent(shanghai, 0, 0)
	}
	w.RecoverFully()
	c = connectCashier(w)
	wantBillResult(w, c.Reverse(w.T.Context(), bill), client.ResultReversed)
	regiontest.PassTime(10 * time.Minute)
	w.WantSpent(shanghai, 0, 0)
	bill.RequestID = "again"
	wantBillResult(w, c.Settle(w.T.Context(), bill), client.ResultPaid)
}
