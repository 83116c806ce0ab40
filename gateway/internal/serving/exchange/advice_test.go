//go:build integration

package exchange_test

// This file follows the advice that the manual gives to platforms, and checks the money that results.

import (
	"fmt"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestOnlyCashDueIsCollected follows docs/reference/errors.md: a decline does not mean that the bill is unpaid.
func TestOnlyCashDueIsCollected(t *testing.T) {
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		_, err := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, w.child)
		w.must(err)
		passTime(time.Second)
		w.rec.answerWith(func(_, _ string) error { return adapters.ErrUnavailable })
		p, err := w.request(fuzhou, w.child, "bill", "100.00")
		if err != nil || len(p.Declines) == 0 || p.Captured != "100.00" || p.CashDue != "0.00" {
			w.t.Errorf("want a decline and no cash due: %+v, %v", p, err)
		}
	})
}

// TestOnlyFailedLegsAreRefundedAgain follows "Refund a payment" in docs/api.md.
func TestOnlyFailedLegsAreRefundedAgain(t *testing.T) {
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		ctx := w.t.Context()
		first, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece,
			func(g *client.GrantRequest) { g.PerPaymentLimit = "120.00" })
		w.must(err)
		_, _, err = w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.niece.Person, Grants: []string{first}})
		w.must(err)
		passTime(time.Second)
		id := w.pay(fuzhou, w.niece, "bill", "150.00")
		w.rec.answerWith(func(kind, _ string) error {
			if kind == "refund" {
				return &adapters.RefusedError{Reason: adapters.ReasonIdentity}
			}
			return nil
		})
		r, err := w.refund(fuzhou, id, "refund-1", 50_00)
		w.must(err)
		legs := map[string]string{}
		for _, leg := range r.Legs {
			legs[leg.Status] = leg.Amount
		}
		if r.Status != "failed" || legs["done"] != "30.00" || legs["failed"] != "20.00" {
			w.t.Fatalf("want a failed refund with one leg that is done: %+v", r)
		}
		w.rec.answerWith(nil)
		w.wantRefunded(fuzhou, id, "refund-2", 20_00)
		if p, _ := w.Regions[fuzhou].Service.Payment(ctx, id); p.Refunded != "50.00" {
			w.t.Errorf("a refund of 50.00 has returned %s", p.Refunded)
		}
		w.wantSpent(beijing, 100_00, 0)
		w.wantSpent(shanghai, 0, 0)
	})
}

// TestTopUpIsResentBeforeItsPayment follows "After a restore" in docs/api.md, also while a peer that has used
// the same account is not compared.
func TestTopUpIsResentBeforeItsPayment(t *testing.T) {
	for _, kind := range []string{inBook, inPlainCore, inCoreWithNotes} {
		for _, pending := range []bool{false, true} {
			t.Run(fmt.Sprint(kind, "/pending=", pending), func(t *testing.T) {
				runLostRegion(t, kind, true, func(w *lostRegion) { resendTopUpAndPayment(w, pending) })
			})
		}
	}
}

func resendTopUpAndPayment(w *lostRegion, pending bool) {
	ctx := w.t.Context()
	_, _, err := w.Regions[beijing].Service.RevokeGrant(ctx, regiontest.RequestKey("end"), w.toSon)
	w.must(err)
	id, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.son, withLimit("10.00"))
	w.must(err)
	passTime(time.Second)
	w.takeBackup()
	topUp := func() error {
		_, _, failed := w.Regions[beijing].Service.CreateTopUp(ctx, regiontest.RequestKey("top-up"), id, 200_00)
		return failed
	}
	w.must(topUp())
	paid := w.pay(beijing, w.son, "bill", "150.00")
	w.pay(fuzhou, w.child, "far", "20.00")
	if pending {
		w.recoverWithout(fuzhou)
	} else {
		w.recoverFully()
	}

	followAdvice := func() {
		if tooEarly := topUp(); tooEarly != nil {
			w.wantCode(tooEarly, code.RegionRecovering)
			if _, failed := w.Regions[beijing].Service.Payment(w.t.Context(), paid); failed == nil {
				w.pay(beijing, w.son, "bill", "150.00")
			}
		}
	}
	followAdvice()
	w.changeLanes(fuzhou, w.Bus.Mend)
	passTime(3 * time.Minute)
	followAdvice()
	w.must(topUp())
	w.pay(beijing, w.son, "bill", "150.00")
	passTime(time.Minute)
	if g, failed := w.Regions[beijing].Service.Grant(ctx, id); failed != nil || g.LimitLeft != "60.00" {
		w.t.Errorf("the wallet has %s instead of 60.00: %v", g.LimitLeft, failed)
	}
	w.wantSpent(beijing, 170_00, 60_00)
}

// TestRevocationIsResentAfterItsPayment: the recovery report and docs/api.md give this order. If the
// revocation came before the payment's result, the retry would be declined.
func TestRevocationIsResentAfterItsPayment(t *testing.T) {
	runLostRegion(t, inBook, true, func(w *lostRegion) {
		payAndRevoke := func() {
			if _, err := w.request(beijing, w.son, "bill", "150.00"); err != nil {
				w.wantCode(err, code.RegionRecovering)
				return
			}
			_, _, err := w.Regions[beijing].Service.RevokeGrant(w.t.Context(), regiontest.RequestKey("end"), w.toSon)
			w.must(err)
		}
		w.takeBackup()
		payAndRevoke()
		w.pay(fuzhou, w.child, "far", "20.00")
		w.recoverWithout(fuzhou)
		payAndRevoke()
		w.changeLanes(fuzhou, w.Bus.Mend)
		passTime(3 * time.Minute)
		payAndRevoke()
		w.wantSpent(beijing, 170_00, 0)
	})
}

// TestRetryWaitsWhileItsAccountAwaitsPeer: the embedded account store has lost the payment, and its account
// takes no holds until Fuzhou is compared. A decline would be the request's permanent result.
func TestRetryWaitsWhileItsAccountAwaitsPeer(t *testing.T) {
	runLostRegion(t, inBook, true, func(w *lostRegion) {
		w.takeBackup()
		w.pay(beijing, w.son, "bill", "150.00")
		w.pay(fuzhou, w.child, "far", "20.00")
		w.recoverWithout(fuzhou)
		_, err := w.request(beijing, w.son, "bill", "150.00")
		w.wantCode(err, code.RegionRecovering)

		w.changeLanes(fuzhou, w.Bus.Mend)
		passTime(3 * time.Minute)
		w.pay(beijing, w.son, "bill", "150.00")
		w.wantSpent(beijing, 170_00, 0)
	})
}

// TestCompletionWaitsWhileItsAccountAwaitsPeer is the same for the completion of an emergency payment.
func TestCompletionWaitsWhileItsAccountAwaitsPeer(t *testing.T) {
	runLostRegion(t, inBook, true, func(w *lostRegion) {
		ctx, at := w.t.Context(), w.Regions[beijing]
		_, _, err := at.Service.RevokeGrant(ctx, regiontest.RequestKey("end"), w.toSon)
		w.must(err)
		declined, err := at.MakePayment(ctx, w.son, "emergency", "100.00",
			func(f *client.PaymentRequest) { f.Purpose = "emergency" })
		w.must(err)
		w.createGrant(beijing, w.father, w.son)
		w.takeBackup()
		w.must(w.completeEmergency(declined.PaymentID))
		w.pay(fuzhou, w.child, "far", "20.00")
		w.recoverWithout(fuzhou)
		w.wantCode(w.completeEmergency(declined.PaymentID), code.RegionRecovering)

		w.changeLanes(fuzhou, w.Bus.Mend)
		passTime(3 * time.Minute)
		w.must(w.completeEmergency(declined.PaymentID))
		w.wantSpent(beijing, 120_00, 0)
	})
}

// TestDeclinedRetryIsSentWithANewID: two regions have lost a payment, and the payer's region declines its retry
// while it waits for a third. The same bill is then paid once.
func TestDeclinedRetryIsSentWithANewID(t *testing.T) {
	runLostRegion(t, inBook, true, func(w *lostRegion) {
		w.put(shanghai, &ledger.NameHistory{ID: "other"})
		w.takeBackup()
		other := w.Regions[shanghai].Group.Backup()
		bill := w.Regions[shanghai].PaymentRequest(w.son, "visit", "70.00")
		bill.Confirm = client.ConfirmAuto
		wantCaptured := func(requestID, amount string) {
			p, _, err := w.Regions[shanghai].Service.CreatePayment(w.t.Context(), regiontest.RequestKey(requestID), bill)
			if err != nil || p.Captured != amount {
				w.t.Fatalf("%s should capture %s: %+v, %v", requestID, amount, p, err)
			}
		}
		wantCaptured("lost", "70.00")
		w.pay(fuzhou, w.child, "far", "20.00")
		passTime(2 * time.Second)
		w.changeLanes(fuzhou, w.Bus.Cut)
		w.must(w.Restore(w.t.Context(), shanghai, other.Then(ledger.EncodeCommand(&ledger.Restored{}))))
		w.restore()
		w.put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[shanghai].Exchange.NewEpoch()})
		w.begin()
		w.finish()
		w.put(shanghai, &ledger.FinishRecovery{Generation: 1})
		passTime(5 * time.Minute)
		w.acceptBoth()
		passTime(time.Minute)
		wantCaptured("lost", "0.00")

		w.changeLanes(fuzhou, w.Bus.Mend)
		passTime(5 * time.Minute)
		if info, err := w.Regions[shanghai].Service.Info(w.t.Context()); err != nil || info.Incomplete {
			w.t.Fatalf("the platform must still wait: %+v, %v", info, err)
		}
		wantCaptured("again", "70.00")
		wantCaptured("lost", "0.00")
		w.wantSettled()
		w.wantSpent(beijing, 90_00, 0)
	})
}
