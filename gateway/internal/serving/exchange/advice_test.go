//go:build integration

package exchange_test

// This file follows the advice that the manual gives to platforms, and checks the money that results.

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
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

// TestTopUpIsResentBeforeItsPayment follows "After a restore" in docs/api.md.
func TestTopUpIsResentBeforeItsPayment(t *testing.T) {
	for _, kind := range []string{inBook, inPlainCore, inCoreWithNotes} {
		t.Run(kind, func(t *testing.T) { runLostRegion(t, kind, true, resendTopUpAndPayment) })
	}
}

func resendTopUpAndPayment(w *lostRegion) {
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
	w.pay(beijing, w.son, "bill", "150.00")
	w.recoverFully()

	tooEarly := topUp()
	_, err = w.request(beijing, w.son, "bill", "150.00")
	w.must(err)
	if tooEarly != nil {
		w.wantCode(tooEarly, code.RegionRecovering)
		w.must(topUp())
	}
	passTime(time.Minute)
	p, err := w.request(beijing, w.son, "bill", "150.00")
	w.must(err)
	g, err := w.Regions[beijing].Service.Grant(ctx, id)
	if err != nil || p.Captured != "150.00" || g.LimitLeft != "60.00" {
		w.t.Errorf("captured %s of 150.00, and the wallet has %s instead of 60.00: %v", p.Captured, g.LimitLeft, err)
	}
	w.wantSpent(beijing, 150_00, 60_00)
}
