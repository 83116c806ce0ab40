package service_test

import (
	"sync"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestFinishedPaymentIsNotOverdueWhileVisitRegionIsDown: the payer's region has nothing left to do for a hold
// that was captured, refunded or released.
func TestFinishedPaymentIsNotOverdueWhileVisitRegionIsDown(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		child, payers := w.newFamily()
		w.makeGrant(payers[0], child)
		auto := func(r *client.PaymentRequest) { r.Confirm = client.ConfirmAuto }
		paid, refunded := w.makePayment(w.sh, child, "50.00", auto), w.makePayment(w.sh, child, "20.00", auto)
		cancelled := w.makePayment(w.sh, child, "7.00")
		letPass(time.Second)
		if _, err := w.giveBack(refunded, "20.00"); err != nil {
			t.Fatal(err)
		}
		if _, _, err := w.sh.Service.Cancel(t.Context(), w.nextKey(), cancelled.PaymentID); err != nil {
			t.Fatal(err)
		}
		w.cutPair(shanghai, beijing)
		letPass(time.Minute)
		w.wantFound(w.bj, byID(paid.PaymentID), "unknown, taken 50.00, done, 310000 no_answer")
		w.wantFound(w.bj, byID(refunded.PaymentID), "unknown, unknown 20.00, done, 310000 no_answer")
		w.wantFound(w.bj, byID(cancelled.PaymentID), "unknown, unknown 0.00, done, 310000 no_answer")
		w.wantFound(w.sh, byID(paid.PaymentID), "captured, taken 50.00, done, 110000 no_answer")
		w.wantWork(w.bj)
		w.wantWork(w.sh)
	})
}

// TestFinishedPaymentIsNotOverdueWhilePayerRegionIsDown: a payment that ended without a silent region is listed
// until that region confirms the release, but it has no deadline.
func TestFinishedPaymentIsNotOverdueWhilePayerRegionIsDown(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{ListsPairs: true}, func(_ *testing.T, w *testFederation) {
		child, payers := w.newFamily()
		w.makeGrant(payers[0], child)
		w.makeGrant(payers[2], child, func(g *client.GrantRequest) { g.PerPaymentLimit = "50.00" })
		w.cutPair(shanghai, beijing)
		change := func(r *client.PaymentRequest) { r.Confirm, r.AllowPartial = client.ConfirmAuto, new(false) }
		var paid client.Payment
		var both sync.WaitGroup // A later payment would not ask a region that has been found silent.
		both.Go(func() {
			var err error
			if paid, err = w.sh.MakePayment(w.t.Context(), child, "other-visit", "50.00", change); err != nil {
				w.t.Error(err)
			}
		})
		letPass(100 * time.Millisecond) // The list of work shows the older payment first.
		declined := w.makePayment(w.sh, child, "60.00", change)
		both.Wait()
		letPass(time.Minute)
		const waits = "release_unconfirmed gateway 110000"
		w.wantFound(w.sh, byID(paid.PaymentID), "captured, taken 50.00, "+waits+", 110000 no_answer")
		w.wantFound(w.sh, byID(declined.PaymentID), "declined, none 0.00, "+waits+", 110000 no_answer")
		w.wantWork(w.sh, "payment 50.00 "+waits, "payment 60.00 "+waits)
	})
}
