//go:build integration

package recovery_test

// This file settles and reverses requests whose payment, closing or reversal a restore has lost.

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

func wantSettled(w *restoretest.LostRegion, bill client.PaymentRequest, result string) client.Settlement {
	w.T.Helper()
	s := connectCashier(w).Settle(w.T.Context(), bill)
	if s.Result != result {
		w.T.Fatalf("settle: %+v; want %s", s, result)
	}
	return s
}

func wantReversed(w *restoretest.LostRegion, bill client.PaymentRequest) client.Settlement {
	w.T.Helper()
	s := connectCashier(w).Reverse(w.T.Context(), bill)
	if s.Result != client.ResultReversed || s.RelativesPaid != "0.00" {
		w.T.Fatalf("reverse: %+v", s)
	}
	return s
}

// wantBothPending expects that neither call has a result, and that both say why.
func wantBothPending(w *restoretest.LostRegion, bill client.PaymentRequest, reason string) {
	w.T.Helper()
	c := connectCashier(w)
	if s := c.Settle(w.T.Context(), bill); s.Final || s.Reason != reason {
		w.T.Errorf("settle of %s: %+v; want %s", bill.RequestID, s, reason)
	}
	if s := c.Reverse(w.T.Context(), bill); s.Final || s.Reason != reason {
		w.T.Errorf("reverse of %s: %+v; want %s", bill.RequestID, s, reason)
	}
}

// newNamedBill returns a request for 100.00 whose bill has the same ID.
func newNamedBill(w *restoretest.LostRegion, who regiontest.Person, id string) client.PaymentRequest {
	bill := w.Regions[beijing].PaymentRequest(who, id, "100.00")
	bill.RequestID = id
	return bill
}

// TestLostReversalRefundsOnce: the restore loses four reversals. The payer is in Beijing or in Shanghai,
// and the payment is in the backup or is lost too. Each payer also has a bill that stays paid.
func TestLostReversalRefundsOnce(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InCoreWithNotes, true, func(w *restoretest.LostRegion) {
		bills := []client.PaymentRequest{
			newNamedBill(w, w.Son, "kept-here"), newNamedBill(w, w.Niece, "kept-there"),
			newNamedBill(w, w.Son, "lost-here"), newNamedBill(w, w.Niece, "lost-there"),
		}
		wantSettled(w, newNamedBill(w, w.Son, "paid-here"), client.ResultPaid)
		wantSettled(w, newNamedBill(w, w.Niece, "paid-there"), client.ResultPaid)
		for i, bill := range bills {
			if i == 2 {
				w.TakeBackup()
			}
			wantSettled(w, bill, client.ResultPaid)
		}
		for _, bill := range bills {
			wantReversed(w, bill)
		}
		w.RecoverFully()
		for _, bill := range bills {
			p := wantReversed(w, bill).Payment
			list, err := connectCashier(w).Refunds(w.T.Context(), p.PaymentID)
			if err != nil || len(list.Refunds) != 1 || p.Refunded != "100.00" {
				w.T.Errorf("%s has refunded %s with %+v: %v", bill.RequestID, p.Refunded, list.Refunds, err)
			}
			wantSettled(w, bill, client.ResultReversed)
		}
		w.WantSpent(beijing, 100_00, 0)
		w.WantSpent(shanghai, 100_00, 0)
		w.WantAlarms()
	})
}

// TestLostClosingIsClosedAgain: the restore loses a pause and the closings of two requests, so both could
// pay. The platform reverses one before its late retry arrives, and the other one afterward.
func TestLostClosingIsClosedAgain(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InCoreWithNotes, true, func(w *restoretest.LostRegion) {
		early, late := newNamedBill(w, w.Niece, "early"), newNamedBill(w, w.Niece, "late")
		w.TakeBackup()
		pauseBeijing(w)
		wantSettled(w, early, client.ResultNotPaid)
		wantSettled(w, late, client.ResultNotPaid)
		w.RecoverFully()
		wantReversed(w, early)
		wantSettled(w, early, client.ResultReversed)
		if _, err := connectCashier(w).CreatePayment(w.T.Context(), early); codeOf(err) != "request_closed" {
			w.T.Errorf("the released call gets %v", err)
		}
		wantSettled(w, late, client.ResultPaid)
		w.WantSpent(shanghai, 100_00, 0)
		wantReversed(w, late)
		w.WantSpent(shanghai, 0, 0)
	})
}

// TestReverseOfRecoveredPayment: a changed request neither refunds the recovered payment nor closes its
// ID. The unchanged one refunds it.
func TestReverseOfRecoveredPayment(t *testing.T) {
	t.Parallel()
	withRecoveredBill(t, func(w *restoretest.LostRegion, c *client.Client, bill client.PaymentRequest) {
		otherAmount, otherBill, invalid := bill, bill, bill
		otherAmount.Amount, otherBill.Bill.ID, invalid.Purpose = "90.00", "a third bill", "unknown"
		for _, changed := range []client.PaymentRequest{otherAmount, otherBill, invalid} {
			if s := c.Reverse(w.T.Context(), changed); s.Final || s.Reason != "conflict" {
				w.T.Errorf("the changed request gets %+v", s)
			}
		}
		w.WantSpent(beijing, 100_00, 0)
		if s := wantReversed(w, bill); s.Payment == nil || !s.Payment.Recovered {
			w.T.Errorf("the result does not have the recovered payment: %+v", s)
		}
		w.WantSpent(beijing, 0, 0)
		w.WantSpent(shanghai, 100_00, 0)
	})
}

// TestRecoveredPaymentWithAnotherConfirm: POST /v1/payments has made each lost payment. Settle and reverse
// find it with every value of confirm.
func TestRecoveredPaymentWithAnotherConfirm(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InCoreWithNotes, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		var bills []client.PaymentRequest
		var ids []string
		for _, modes := range [][2]string{{"auto", ""}, {"auto", "manual"}, {"manual", "auto"}, {"", "auto"}} {
			for _, call := range []string{"settle", "reverse"} {
				bill := newNamedBill(w, w.Niece, call+"-"+modes[0]+"-"+modes[1])
				bill.Confirm = modes[0]
				p, err := connectCashier(w).CreatePayment(w.T.Context(), bill)
				w.Must(err)
				bill.Confirm = modes[1]
				bills, ids = append(bills, bill), append(ids, p.PaymentID)
			}
		}
		w.RecoverFully()
		var spent money.Amount
		for i, bill := range bills {
			var s client.Settlement
			if i%2 == 0 {
				s = wantSettled(w, bill, client.ResultPaid)
				spent += 100_00
			} else {
				s = wantReversed(w, bill)
			}
			if s.Payment == nil || s.Payment.PaymentID != ids[i] {
				w.T.Errorf("%s gets %+v, want the payment %s", bill.RequestID, s.Payment, ids[i])
			}
		}
		w.WantSpent(shanghai, spent, 0)
	})
}

// TestBillsWaitForTheRecovery: both calls are pending during a recovery, and while Shanghai, whose payer
// has paid, is not compared. That includes a request that a rule rejects. Nothing is closed meanwhile.
func TestBillsWaitForTheRecovery(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InCoreWithNotes, true, func(w *restoretest.LostRegion) {
		kept, lost, rejected := newNamedBill(w, w.Niece, "kept"), newNamedBill(w, w.Niece, "lost"), newRejectedBill(w)
		wantSettled(w, kept, client.ResultPaid)
		w.TakeBackup()
		wantSettled(w, lost, client.ResultPaid)
		wantReversed(w, kept)
		w.ChangeLanes(shanghai, w.Bus.Cut)
		w.RestoreBeijing()
		for _, step := range []func(){func() {}, w.Begin} {
			step()
			for _, bill := range []client.PaymentRequest{kept, lost, rejected} {
				wantBothPending(w, bill, "region_recovering")
			}
		}
		w.Finish()
		wantBothPending(w, lost, "region_recovering")
		wantBothPending(w, rejected, "region_recovering")
		if s := connectCashier(w).Reverse(w.T.Context(), kept); s.Final {
			w.T.Errorf("the lost refund is not known yet, but reverse gets %+v", s)
		}
		w.ChangeLanes(shanghai, w.Bus.Mend)
		regiontest.PassTime(time.Minute)
		w.WantSettled()
		wantSettled(w, lost, client.ResultPaid)
		wantSettled(w, rejected, client.ResultNotPaid)
		wantReversed(w, kept)
		w.WantSpent(shanghai, 100_00, 0)
		w.WantAlarms()
	})
}
