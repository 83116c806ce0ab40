package exchange_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// requestRefund asks for a refund, which waits a while for its end.
func (c *coreRegion) requestRefund(t *testing.T, p client.Payment, amount string) client.Refund {
	t.Helper()
	c.next++
	a, err := money.Parse(amount)
	if err != nil {
		t.Fatal(err)
	}
	r, w, err := c.fz.Service.CreateRefund(t.Context(), regiontest.RequestKey(fmt.Sprint("rf", c.next)), p.PaymentID,
		client.RefundRequest{Amount: amount, Reason: "test"}, a)
	if err != nil || w {
		t.Fatalf("%+v, %v", w, err)
	}
	return r
}

func (c *coreRegion) readRefund(t *testing.T, r client.Refund) client.Refund {
	t.Helper()
	r, err := c.fz.Service.Refund(t.Context(), r.RefundID)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// payAndCapture is a payment of 100.00 that is captured.
func (c *coreRegion) payAndCapture(t *testing.T) (client.Payment, string) {
	t.Helper()
	p := c.payBill(t)
	if p = c.decidePayment(t, p, "100.00"); p.Status != client.PaymentCaptured {
		t.Fatalf("%+v", p)
	}
	return p, p.Legs[0].HoldID
}

// refundedByCore is what the core says is back of a hold.
func (c *coreRegion) refundedByCore(t *testing.T, id string) int64 {
	t.Helper()
	h, err := c.sim.Status(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	return h.Refunded
}

func profiles() map[string]adapters.Capabilities {
	return map[string]adapters.Capabilities{"both": both, "1-not-2": oneOnly, "2-not-1": twoOnly}
}

// TestRefundCalls: each refund under its own reference, once, where the core answers.
func TestRefundCalls(t *testing.T) {
	t.Parallel()
	withCore(t, both, 1, func(t *testing.T, c *coreRegion) {
		p, id := c.payAndCapture(t)
		for _, amount := range []string{"30.00", "70.00"} {
			if r := c.requestRefund(t, p, amount); r.Status != client.RefundDone || r.Code != "" {
				t.Errorf("%+v", r)
			}
		}
		wantList(t, "calls", c.rec.CallsOf(id)[2:], []string{"refund/1", "refund/2"})
		if p = c.readPayment(t, p); p.Refunded != "100.00" || p.Legs[0].Refunded != "100.00" || p.CashDue != "0.00" {
			t.Errorf("%+v", p)
		}
		if got := c.refundedByCore(t, id); got != 10_000 {
			t.Errorf("the core gave %d back", got)
		}
	})
}

// TestRefusedRefund: a core that remembers its refusals ends it; one that does not is asked for a void first,
// and only the confirmed void makes it failed.
func TestRefusedRefund(t *testing.T) {
	t.Parallel()
	for name, calls := range map[string][]string{
		"both": {"refund/1"}, "1-not-2": {"refund/1"}, "2-not-1": {"refund/1", "void/1/v", "void/1/v", "void/1/v"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCore(t, profiles()[name], 1, func(t *testing.T, c *coreRegion) {
				p, id := c.payAndCapture(t)
				voids := 0
				c.rec.AnswerWith(func(kind, _ string) error {
					switch kind {
					case "refund":
						return &adapters.RefusedError{Reason: adapters.ReasonIdentity}
					case "void":
						if voids++; voids < 3 {
							return adapters.ErrUnknown
						}
					}
					return nil
				})
				r := c.requestRefund(t, p, "60.00")
				passTime(time.Minute)
				if r = c.readRefund(t, r); r.Status != client.RefundFailed || r.Code != "identity_mismatch" {
					t.Errorf("%+v", r)
				}
				wantList(t, "calls", c.rec.CallsOf(id)[2:], calls)
				c.rec.AnswerWith(nil)
				if r = c.requestRefund(t, p, "100.00"); r.Status != client.RefundDone {
					t.Errorf("what failed cannot be asked for again: %+v", r)
				}
			})
		})
	}
}

// TestRefundCameThroughAfterAll: the refusal was of a later call, the first one had been carried out: the void is
// refused as carried out, and the refund is done, once.
func TestRefundCameThroughAfterAll(t *testing.T) {
	t.Parallel()
	withCore(t, twoOnly, 1, func(t *testing.T, c *coreRegion) {
		p, id := c.payAndCapture(t)
		c.rec.AnswerWith(func(kind, ref string) error {
			if kind != "refund" {
				return nil
			}
			if err := c.sim.Refund(context.Background(), adapters.Call{Ref: ref}, id, 6_000); err != nil {
				return err
			}
			return &adapters.RefusedError{Reason: adapters.ReasonStatus}
		})
		if r := c.requestRefund(t, p, "60.00"); r.Status != client.RefundDone {
			t.Errorf("%+v", r)
		}
		if got := c.refundedByCore(t, id); got != 6_000 {
			t.Errorf("the core gave %d back", got)
		}
	})
}

// TestClosedAccountAtACore is done without a credit, in every profile.
func TestClosedAccountAtACore(t *testing.T) {
	t.Parallel()
	for name, claims := range profiles() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCore(t, claims, 1, func(t *testing.T, c *coreRegion) {
				p, id := c.payAndCapture(t)
				payer := regiontest.NewEmployee(string(fuzhou), "陈国强", 1, 500_000)
				c.sim.AddPerson(adapters.Person{IDType: payer.IDType, Number: payer.IDNumber, Name: payer.Name},
					adapters.Account{Scheme: adapters.SchemeEmployee, Status: adapters.StatusTerminated})
				if r := c.requestRefund(t, p, "60.00"); r.Status != client.RefundDone || r.Code != "" {
					t.Errorf("%+v", r)
				}
				if p = c.readPayment(t, p); p.Refunded != "60.00" || c.refundedByCore(t, id) != 0 {
					t.Errorf("%+v", p)
				}
			})
		})
	}
}

// TestSuspenseReturnAtACore: in every profile, a rejected attempt cannot succeed later, and the next leader
// completes the second one.
func TestSuspenseReturnAtACore(t *testing.T) {
	t.Parallel()
	for name, claims := range profiles() {
		withCore(t, claims, 2, func(t *testing.T, c *coreRegion) {
			p, id := c.payAndCapture(t)
			setStatus := func(status int) {
				c.sim.AddPerson(regiontest.CorePersonOf(c.payer), adapters.Account{Scheme: adapters.SchemeEmployee, Status: status})
			}
			order := func() {
				command, err := c.fz.Exchange.Clearer().PlanSettlement(t.Context(), id+"/1", ledger.EndReturned, "D-1")
				if err == nil {
					_, err = c.fz.Put(t.Context(), command)
				}
				if passTime(time.Second); err != nil {
					t.Fatal(name, err)
				}
			}
			setStatus(adapters.StatusTerminated)
			c.requestRefund(t, p, "30.00")
			order()
			setStatus(adapters.StatusNormal)
			late := c.sim.Refund(t.Context(), adapters.Call{Ref: id + "/1/b1"}, id, 30_00)
			c.rec.AnswerWith(func(string, string) error { return adapters.ErrUnknown })
			order()
			c.rec.AnswerWith(nil)
			c.fz.Group.SetLeader(1)
			passTime(time.Second)
			if got := c.refundedByCore(t, id); late == nil || got != 30_00 {
				t.Errorf("%s: the account has got %d fen, and the delayed call returned %v", name, got, late)
			}
			c.wantMarkedRefund(t, id, 30_00)
		})
	}
}

// wantMarkedRefund checks that a copy of the core system without a hold's refund would count as outdated.
func (c *coreRegion) wantMarkedRefund(t *testing.T, id string, amount money.Amount) {
	t.Helper()
	if err := c.fz.ReadState(func(v ledger.View) error {
		mark, err := v.CoreMark()
		if mark.Ended != id || mark.Refunded != amount {
			t.Errorf("the core system's mark is %+v", mark)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
}

// TestNextLeaderTakesUpRefunds: a call that the last leader did not bring back is made again under the same reference.
func TestNextLeaderTakesUpRefunds(t *testing.T) {
	t.Parallel()
	withCore(t, both, 2, func(t *testing.T, c *coreRegion) {
		p, id := c.payAndCapture(t)
		c.rec.AnswerWith(func(string, string) error { return adapters.ErrUnknown })
		r := c.requestRefund(t, p, "100.00")
		passTime(50 * time.Second) // the waits between two calls have grown by now
		c.rec.AnswerWith(nil)
		before := len(c.rec.CallsOf(id))
		c.fz.Group.SetLeader(1)
		passTime(time.Second)
		wantList(t, "the next leader's calls", c.rec.CallsOf(id)[before:], []string{"refund/1"})
		c.fz.Node = c.fz.Nodes[1]
		if r = c.readRefund(t, r); r.Status != client.RefundDone {
			t.Errorf("%+v", r)
		}
	})
}

// TestRefundWaitIsShown: a refund that the core cannot take is counted, with how long it waits, and told to
// operators once.
func TestRefundWaitIsShown(t *testing.T) {
	t.Parallel()
	withCore(t, both, 1, func(t *testing.T, c *coreRegion) {
		p, _ := c.payAndCapture(t)
		c.sim.SetFaults(adaptertest.Faults{Down: true})
		c.requestRefund(t, p, "60.00")
		passTime(40 * time.Minute)
		for _, labels := range []string{"requested refund", "requested return"} {
			if n := gauges(t, c.fz.Registry, "gongji_open")[labels]; n != 1 {
				t.Errorf("%s: %v are counted", labels, n)
			}
			if got := gauges(t, c.fz.Registry, "gongji_open_overdue_seconds")[labels]; got < 2380 || got > 2410 {
				t.Errorf("%s: waits for %v", labels, got)
			}
		}
		if n := gauges(t, c.fz.Registry, "gongji_alarms_total")[ledger.AlarmRefundWaits]; n != 2 { // as origin, and as home
			t.Errorf("%v alarms in %q", n, c.fz.Audits.List())
		}
		c.sim.SetFaults(adaptertest.Faults{})
		passTime(3 * time.Minute)
		if n := gauges(t, c.fz.Registry, "gongji_open")["requested refund"]; n != 0 {
			t.Errorf("%v are counted at the end", n)
		}
	})
}

func (c *coreRegion) checkRefunds(t *testing.T) {
	t.Helper()
	c.sim.RunPending()
	refunds := 0
	err := c.fz.ReadState(func(v ledger.View) error {
		err := v.Refunds(func(r *ledger.RefundRecord) bool {
			if refunds++; !r.State().Final() {
				t.Errorf("%s is %s", r.ID, r.State())
			}
			return true
		})
		if err != nil {
			return err
		}
		return v.Payments(func(p *ledger.PaymentRecord) bool {
			for _, l := range p.Legs {
				if got := c.refundedByCore(t, l.HoldID); got != l.Refunded.Fen() || l.Refunding != 0 || l.Refunded > l.Captured {
					t.Errorf("%s: the core gave %d back, the region says %s and %s", l.HoldID, got, l.Refunded, l.Refunding)
				}
			}
			return true
		})
	})
	if err != nil || refunds < 20 {
		t.Errorf("%d refunds, %v", refunds, err)
	}
}
