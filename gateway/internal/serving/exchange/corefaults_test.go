//go:build integration || race

package exchange_test

// This file has the tests in which the calls to a core system fail for hours of virtual time.

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestUnknownRefundIsRepeated: whatever the line does, under the same reference until it is answered, and done
// once. Meanwhile the refund is requested and says why.
func TestUnknownRefundIsRepeated(t *testing.T) {
	t.Parallel()
	for name, claims := range profiles() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCore(t, claims, 1, func(t *testing.T, c *coreRegion) {
				for _, faults := range []adaptertest.Faults{{UnknownDone: 1000}, {UnknownLost: 1000}, {Down: true}} {
					p, id := c.payAndCapture(t)
					c.rec.AnswerWith(func(string, string) error { // The query before each refund meets no fault.
						c.sim.SetFaults(faults)
						time.AfterFunc(time.Millisecond, func() { c.sim.SetFaults(adaptertest.Faults{}) })
						return nil
					})
					r := c.requestRefund(t, p, "60.00")
					if r.Status != client.RefundRequested || r.Code != "core_unavailable" || r.Legs[0].Code != "core_unavailable" {
						t.Errorf("%+v", r)
					}
					passTime(time.Hour)
					if r = c.readRefund(t, r); r.Status != client.RefundRequested {
						t.Errorf("%+v", r)
					}
					c.rec.AnswerWith(nil)
					passTime(3 * time.Minute)
					if r = c.readRefund(t, r); r.Status != client.RefundDone || r.Code != "" {
						t.Errorf("%+v", r)
					}
					calls := c.rec.CallsOf(id)[2:]
					other := slices.ContainsFunc(calls, func(s string) bool { return s != "refund/1" })
					if len(calls) < 10 || len(calls) > 60 || other {
						t.Errorf("%d calls %v", len(calls), calls[:min(len(calls), 5)])
					}
					if got := c.refundedByCore(t, id); got != 6_000 {
						t.Errorf("the core gave %d back", got)
					}
				}
			})
		})
	}
}

// TestFaultyCoreRefunds: every fault of the line by chance, many refunds of the same payments at the same
// time, with each admitted profile. When the faults end every refund has ended, the core gave back exactly what the
// region says, and never more than was captured.
func TestFaultyCoreRefunds(t *testing.T) {
	t.Parallel()
	for name, claims := range profiles() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCore(t, claims, 1, func(t *testing.T, c *coreRegion) {
				payments := make([]client.Payment, 6)
				for i := range payments {
					payments[i], _ = c.payAndCapture(t)
				}
				var wg sync.WaitGroup
				c.sim.SetFaults(adaptertest.Some(120))
				for i := range 60 {
					wg.Go(func() { c.refundAtRandom(t, payments[i%len(payments)], i) })
					passTime(500 * time.Millisecond)
				}
				wg.Wait()
				passTime(30 * time.Minute)
				c.sim.SetFaults(adaptertest.Faults{})
				passTime(2 * time.Hour)
				c.checkRefunds(t)
			})
		})
	}
}

func (c *coreRegion) refundAtRandom(t *testing.T, p client.Payment, i int) {
	amount := money.Amount(700 + 311*(i%7))
	_, _, err := c.fz.Service.CreateRefund(t.Context(), regiontest.RequestKey(fmt.Sprint("rr", i)), p.PaymentID,
		client.RefundRequest{Amount: amount.String(), Reason: "test"}, amount)
	if refusal, ok := errors.AsType[*api.Error](err); err != nil && (!ok || refusal.Code != "refund_exceeds_captured") {
		t.Error(err)
	}
}

// TestFaultyCore: every fault of the line by chance, with each admitted profile. When the faults end, everything
// settles, and the core's books agree with the region's.
func TestFaultyCore(t *testing.T) {
	t.Parallel()
	for name, claims := range map[string]adapters.Capabilities{"both": both, "1-not-2": oneOnly, "2-not-1": twoOnly} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCore(t, claims, 1, func(t *testing.T, c *coreRegion) {
				var wg sync.WaitGroup
				c.rec.AnswerWith(func(string, string) error { c.sim.SetFaults(adaptertest.Some(120)); return nil })
				for i := range 40 {
					wg.Go(func() { c.payAtRandom(t, i) })
					passTime(200 * time.Millisecond)
				}
				wg.Wait()
				passTime(30 * time.Minute)
				c.rec.AnswerWith(nil)
				c.sim.SetFaults(adaptertest.Faults{})
				passTime(2 * time.Hour)
				c.checkHolds(t)
			})
		})
	}
}

func (c *coreRegion) payAtRandom(t *testing.T, i int) {
	p, err := c.fz.MakePayment(t.Context(), c.kin, fmt.Sprint("r", i), "10.00")
	if err != nil || p.Status != client.PaymentHeld {
		return // the line to the core was out, or its hold was given up
	}
	switch i % 3 {
	case 0:
		_, _, err = c.fz.Service.Confirm(t.Context(), regiontest.RequestKey(fmt.Sprint("rc", i)), p.PaymentID, nil,
			time.Second)
	case 1:
		_, _, err = c.fz.Service.Cancel(t.Context(), regiontest.RequestKey(fmt.Sprint("rx", i)), p.PaymentID)
	}
	if err != nil {
		t.Error(err)
	}
}
