//go:build integration

package recovery_test

// This file settles bills whose result is easy to state wrongly.

import (
	"errors"
	"sync"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

func withBillClient(t *testing.T, kind string, act func(w *restoretest.LostRegion, c *client.Client)) {
	t.Helper()
	restoretest.Run(t, kind, true, func(w *restoretest.LostRegion) { act(w, connectCashier(w)) })
}

func wantBillResult(w *restoretest.LostRegion, s client.Settlement, result string) {
	w.T.Helper()
	if s.Result != result {
		w.T.Fatalf("the result is %s (%s) with %q in cash, want %s: %v", s.Result, s.Reason, s.CashDue, result, s.Cause)
	}
}

// TestCompletedEmergencyIsNotCash: a program settles its stored request again after the completion.
func TestCompletedEmergencyIsNotCash(t *testing.T) {
	t.Parallel()
	withBillClient(t, restoretest.InBook, func(w *restoretest.LostRegion, c *client.Client) {
		who := regiontest.NewResident(string(fuzhou), "赵小兰", 42)
		w.Must(w.Regions[fuzhou].OpenAccounts(w.T.Context(), who))
		bill := newCashierBill(w, who)
		bill.Purpose = "emergency"
		s := c.Settle(w.T.Context(), bill)
		wantBillResult(w, s, client.ResultNotPaid)
		w.CreateGrant(shanghai, w.Aunt, who)
		regiontest.PassTime(2 * time.Second)
		_, err := c.Complete(w.T.Context(), s.Payment.PaymentID,
			client.Completion{RequestID: "complete", Confirm: client.ConfirmAuto})
		w.Must(err)
		w.WantSpent(shanghai, 100_00, 0)
		if s = c.Settle(w.T.Context(), bill); s.State == client.NotPaid {
			w.T.Errorf("the relative has paid %s, but the client says to collect %s", s.Payment.Captured, s.CashDue)
		}
	})
}

// TestReleasedProgramSeesBillPaid: a released program reads bill_paid from the cause.
func TestReleasedProgramSeesBillPaid(t *testing.T) {
	t.Parallel()
	withBillClient(t, restoretest.InBook, func(w *restoretest.LostRegion, c *client.Client) {
		bill := newCashierBill(w, w.Son)
		wantBillResult(w, c.Settle(w.T.Context(), bill), client.ResultPaid)
		bill.RequestID = "again"
		s := c.Settle(w.T.Context(), bill)
		if e, ok := errors.AsType[*client.ProblemError](s.Cause); !ok || e.Problem.BillPaid != "100.00" {
			w.T.Errorf("the state is %s, and the cause is %v", s.State, s.Cause)
		}
	})
}

// TestRebilling: a padded ID, a partial refund and a shortfall do not keep a bill from ending.
func TestRebilling(t *testing.T) {
	t.Parallel()
	withBillClient(t, restoretest.InRecordedCore, func(w *restoretest.LostRegion, c *client.Client) {
		bill := newCashierBill(w, w.Son)
		confirmWithShortfall(w, bill, "100.00")
		w.Rec.AnswerWith(nil)
		padded := newCashierBill(w, w.Son)
		padded.RequestID, padded.Bill.ID = "padded", "bill  "
		wantBillResult(w, c.Settle(w.T.Context(), padded), client.ResultAlreadyPaid)
		wantBillResult(w, c.Reverse(w.T.Context(), bill), client.ResultReversed)
		padded.RequestID = "again"
		s := c.Settle(w.T.Context(), padded)
		wantBillResult(w, s, client.ResultPaid)
		w.WantRefunded(beijing, s.Payment.PaymentID, "part", 30_00)
		bill.RequestID = "late"
		wantBillResult(w, c.Settle(w.T.Context(), bill), client.ResultAlreadyPaid)
		wantBillResult(w, c.Reverse(w.T.Context(), padded), client.ResultReversed)
		w.WantSpent(beijing, 0, 0)
	})
}

func newPremiumBill(w *restoretest.LostRegion, id string) client.PaymentRequest {
	bill := w.Regions[beijing].PaymentRequest(w.Niece, id, "400.00")
	bill.RequestID, bill.Purpose = id, "resident_premium"
	bill.Institution = client.Institution{Code: "T" + string(beijing) + "00001", Kind: "tax"}
	return bill
}

// TestDeclinedPremiumEnds: two requests race, and the one that the home admits is then canceled.
func TestDeclinedPremiumEnds(t *testing.T) {
	t.Parallel()
	withBillClient(t, restoretest.InBook, func(w *restoretest.LostRegion, c *client.Client) {
		bills := []client.PaymentRequest{newPremiumBill(w, "first"), newPremiumBill(w, "second")}
		held := make([]bool, len(bills))
		lane := federation.Lane{From: fuzhou, To: beijing}
		w.Bus.Cut(lane) // Both look-ups reach the home before either payment exists.
		var calls sync.WaitGroup
		for i := range bills {
			calls.Go(func() {
				p, _ := c.CreatePayment(w.T.Context(), bills[i])
				held[i] = p.Status == client.PaymentHeld
			})
		}
		regiontest.PassTime(100 * time.Millisecond)
		w.Bus.Mend(lane)
		calls.Wait()
		if held[1] {
			bills[0], bills[1] = bills[1], bills[0]
		}
		wantBillResult(w, c.Reverse(w.T.Context(), bills[0]), client.ResultReversed)
		regiontest.PassTime(5 * time.Minute)
		w.WantSpent(shanghai, 0, 0)
		s := c.Settle(w.T.Context(), bills[1])
		if s.Payment == nil || s.Payment.Status != client.PaymentDeclined {
			w.T.Fatalf("the requests have not raced: %+v", s)
		}
		// A payer's region declines with the same code if it has paid the premium at a former home, so no cash is due.
		wantBillResult(w, s, client.ResultAlreadyPaid)
		wantBillResult(w, c.Settle(w.T.Context(), newPremiumBill(w, "third")), client.ResultPaid)
	})
}
