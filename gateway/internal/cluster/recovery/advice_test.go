//go:build integration

package recovery_test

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
	"gongji/gateway/internal/simtest/restoretest"
)

// TestOnlyCashDueIsCollected follows docs/reference/errors.md: a decline does not mean that the bill is unpaid.
func TestOnlyCashDueIsCollected(t *testing.T) {
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		_, err := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, w.Child)
		w.Must(err)
		passTime(time.Second)
		w.Rec.AnswerWith(func(_, _ string) error { return adapters.ErrUnavailable })
		p, err := w.Request(fuzhou, w.Child, "bill", "100.00")
		if err != nil || len(p.Declines) == 0 || p.Captured != "100.00" || p.CashDue != "0.00" {
			w.T.Errorf("want a decline and no cash due: %+v, %v", p, err)
		}
	})
}

// TestOnlyFailedLegsAreRefundedAgain follows "Refund a payment" in docs/api.md.
func TestOnlyFailedLegsAreRefundedAgain(t *testing.T) {
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		first, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece,
			func(g *client.GrantRequest) { g.PerPaymentLimit = "120.00" })
		w.Must(err)
		_, _, err = w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.Niece.Person, Grants: []string{first}})
		w.Must(err)
		passTime(time.Second)
		id := w.Pay(fuzhou, w.Niece, "bill", "150.00")
		w.Rec.AnswerWith(func(kind, _ string) error {
			if kind == "refund" {
				return &adapters.RefusedError{Reason: adapters.ReasonIdentity}
			}
			return nil
		})
		r, err := w.Refund(fuzhou, id, "refund-1", 50_00)
		w.Must(err)
		legs := map[string]string{}
		for _, leg := range r.Legs {
			legs[leg.Status] = leg.Amount
		}
		if r.Status != "failed" || legs["done"] != "30.00" || legs["failed"] != "20.00" {
			w.T.Fatalf("want a failed refund with one leg that is done: %+v", r)
		}
		w.Rec.AnswerWith(nil)
		w.WantRefunded(fuzhou, id, "refund-2", 20_00)
		if p, _ := w.Regions[fuzhou].Service.Payment(ctx, id); p.Refunded != "50.00" {
			w.T.Errorf("a refund of 50.00 has returned %s", p.Refunded)
		}
		w.WantSpent(beijing, 100_00, 0)
		w.WantSpent(shanghai, 0, 0)
	})
}

// TestTopUpIsResentBeforeItsPayment follows the order in the notes on recovery_incomplete, also while a
// peer that has used the same account is not compared.
func TestTopUpIsResentBeforeItsPayment(t *testing.T) {
	for _, kind := range []string{restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes} {
		for _, pending := range []bool{false, true} {
			t.Run(fmt.Sprint(kind, "/pending=", pending), func(t *testing.T) {
				restoretest.Run(t, kind, true, func(w *restoretest.LostRegion) { resendTopUpAndPayment(w, pending) })
			})
		}
	}
}

func resendTopUpAndPayment(w *restoretest.LostRegion, pending bool) {
	ctx := w.T.Context()
	_, _, err := w.Regions[beijing].Service.RevokeGrant(ctx, regiontest.RequestKey("end"), w.ToSon)
	w.Must(err)
	id, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Son, regiontest.WithLimit("10.00"))
	w.Must(err)
	passTime(time.Second)
	w.TakeBackup()
	topUp := func() error {
		_, _, failed := w.Regions[beijing].Service.CreateTopUp(ctx, regiontest.RequestKey("top-up"), id, 200_00)
		return failed
	}
	w.Must(topUp())
	paid := w.Pay(beijing, w.Son, "bill", "150.00")
	w.Pay(fuzhou, w.Child, "far", "20.00")
	if pending {
		recoverWithout(w, fuzhou)
	} else {
		w.RecoverFully()
	}

	followAdvice := func() {
		if tooEarly := topUp(); tooEarly != nil {
			w.WantCode(tooEarly, code.RegionRecovering)
			if _, failed := w.Regions[beijing].Service.Payment(w.T.Context(), paid); failed == nil {
				w.Pay(beijing, w.Son, "bill", "150.00")
			}
		}
	}
	followAdvice()
	w.ChangeLanes(fuzhou, w.Bus.Mend)
	passTime(3 * time.Minute)
	followAdvice()
	w.Must(topUp())
	w.Pay(beijing, w.Son, "bill", "150.00")
	passTime(time.Minute)
	if g, failed := w.Regions[beijing].Service.Grant(ctx, id); failed != nil || g.LimitLeft != "60.00" {
		w.T.Errorf("the wallet has %s instead of 60.00: %v", g.LimitLeft, failed)
	}
	w.WantSpent(beijing, 170_00, 60_00)
}

// TestRevocationIsResentAfterItsPayment: the recovery report and the manual give this order. If the
// revocation came before the payment's result, the retry would be declined.
func TestRevocationIsResentAfterItsPayment(t *testing.T) {
	restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
		payAndRevoke := func() {
			if _, err := w.Request(beijing, w.Son, "bill", "150.00"); err != nil {
				w.WantCode(err, code.RegionRecovering)
				return
			}
			_, _, err := w.Regions[beijing].Service.RevokeGrant(w.T.Context(), regiontest.RequestKey("end"), w.ToSon)
			w.Must(err)
		}
		w.TakeBackup()
		payAndRevoke()
		w.Pay(fuzhou, w.Child, "far", "20.00")
		recoverWithout(w, fuzhou)
		payAndRevoke()
		w.ChangeLanes(fuzhou, w.Bus.Mend)
		passTime(3 * time.Minute)
		payAndRevoke()
		w.WantSpent(beijing, 170_00, 0)
	})
}

// TestRetryWaitsWhileItsAccountAwaitsPeer: the embedded account store has lost the payment, and its account
// takes no holds until Fuzhou is compared. A decline would be the request's permanent result.
func TestRetryWaitsWhileItsAccountAwaitsPeer(t *testing.T) {
	restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		w.Pay(beijing, w.Son, "bill", "150.00")
		w.Pay(fuzhou, w.Child, "far", "20.00")
		recoverWithout(w, fuzhou)
		_, err := w.Request(beijing, w.Son, "bill", "150.00")
		w.WantCode(err, code.RegionRecovering)

		w.ChangeLanes(fuzhou, w.Bus.Mend)
		passTime(3 * time.Minute)
		w.Pay(beijing, w.Son, "bill", "150.00")
		w.WantSpent(beijing, 170_00, 0)
	})
}

// TestCompletionWaitsWhileItsAccountAwaitsPeer is the same for the completion of an emergency payment.
func TestCompletionWaitsWhileItsAccountAwaitsPeer(t *testing.T) {
	restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
		ctx, at := w.T.Context(), w.Regions[beijing]
		_, _, err := at.Service.RevokeGrant(ctx, regiontest.RequestKey("end"), w.ToSon)
		w.Must(err)
		declined, err := at.MakePayment(ctx, w.Son, "emergency", "100.00",
			func(f *client.PaymentRequest) { f.Purpose = "emergency" })
		w.Must(err)
		w.CreateGrant(beijing, w.Father, w.Son)
		w.TakeBackup()
		w.Must(completeEmergency(w, declined.PaymentID))
		w.Pay(fuzhou, w.Child, "far", "20.00")
		recoverWithout(w, fuzhou)
		w.WantCode(completeEmergency(w, declined.PaymentID), code.RegionRecovering)

		w.ChangeLanes(fuzhou, w.Bus.Mend)
		passTime(3 * time.Minute)
		w.Must(completeEmergency(w, declined.PaymentID))
		w.WantSpent(beijing, 120_00, 0)
	})
}

// TestDeclinedRetryIsSentWithANewID: two regions have lost a payment, and the payer's region declines its retry
// while it waits for a third. The same bill is then paid once.
func TestDeclinedRetryIsSentWithANewID(t *testing.T) {
	restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
		w.Put(shanghai, &ledger.NameHistory{ID: "other"})
		w.TakeBackup()
		other := w.Regions[shanghai].Group.Backup()
		bill := w.Regions[shanghai].PaymentRequest(w.Son, "visit", "70.00")
		bill.Confirm = client.ConfirmAuto
		wantCaptured := func(requestID, amount string) {
			p, _, err := w.Regions[shanghai].Service.CreatePayment(w.T.Context(), regiontest.RequestKey(requestID), bill)
			if err != nil || p.Captured != amount {
				w.T.Fatalf("%s should capture %s: %+v, %v", requestID, amount, p, err)
			}
		}
		wantCaptured("lost", "70.00")
		w.Pay(fuzhou, w.Child, "far", "20.00")
		passTime(2 * time.Second)
		w.ChangeLanes(fuzhou, w.Bus.Cut)
		w.Must(w.Restore(w.T.Context(), shanghai, other.Then(ledger.EncodeCommand(&ledger.Restored{}))))
		w.RestoreBeijing()
		w.Put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[shanghai].Exchange.NewEpoch()})
		w.Begin()
		w.Finish()
		w.Put(shanghai, &ledger.FinishRecovery{Generation: 1})
		passTime(5 * time.Minute)
		acceptBoth(w)
		passTime(time.Minute)
		wantCaptured("lost", "0.00")

		w.ChangeLanes(fuzhou, w.Bus.Mend)
		passTime(5 * time.Minute)
		if info, err := w.Regions[shanghai].Service.Info(w.T.Context()); err != nil || info.Incomplete {
			w.T.Fatalf("the platform must still wait: %+v, %v", info, err)
		}
		wantCaptured("again", "70.00")
		wantCaptured("lost", "0.00")
		w.WantSettled()
		w.WantSpent(beijing, 90_00, 0)
	})
}
