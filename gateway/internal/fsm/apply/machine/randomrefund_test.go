package machine_test

import (
	"gongji/adapters"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// giveBack asks for a refund of a payment, whatever has become of it; mostly of one that is captured.
func (w *world) giveBack() {
	id := w.payments[w.rng.IntN(len(w.payments))]
	for range 8 {
		if w.Payment(id).State != payment.Captured {
			id = w.payments[w.rng.IntN(len(w.payments))]
		}
	}
	p := w.Payment(id)
	c := &ledger.CreateRefund{
		Request: w.Request(), PaymentID: id, Amount: 1 + money.Amount(w.rng.Int64N(int64(p.Amount))), Reason: "random",
	}
	switch out := w.Apply(ledgertest.RegionOf(p), c); out.Code {
	case "", code.WrongState, code.RefundExceedsCaptured:
	default:
		w.T.Fatalf("%+v", out)
	}
}

// carryBack has the core carry out the call of a return. It forgets some of its refusals until a void binds it.
func (w *world) carryBack(r *ledger.ReturnRecord) *ledger.ReturnResult {
	k := w.core[r.HoldID]
	c := &ledger.ReturnResult{HoldID: r.HoldID, RefundID: r.RefundID, Call: r.PendingCall(), Final: w.rng.IntN(2) == 0}
	given, known := k.returns[r.RefundID]
	switch {
	case c.Call == refund.CallVoid && given > 0:
		c.Refused = string(adapters.ReasonCaptured)
	case c.Call == refund.CallVoid:
		k.returns[r.RefundID] = 0
	case known && given == 0:
		c.Refused, c.Final = string(adapters.ReasonReleased), true
	case known:
	case w.rng.IntN(3) == 0:
		if c.Refused = string(adapters.ReasonStatus); c.Final {
			k.returns[r.RefundID] = 0
		}
	default:
		k.returns[r.RefundID] = r.Amount
		h, err := w.View(shanghai).Hold(r.HoldID)
		if err != nil {
			w.T.Fatal(err)
		}
		p, err := w.View(shanghai).Person(h.Account)
		if err != nil {
			w.T.Fatal(err)
		}
		*w.budget[ledgertest.ParsePerson(w.T, p.Sealed).Number] += r.Amount
	}
	return c
}

// refundsAgree: nothing is under way, both sides of every leg say the same, the core gave back what its region says,
// and never more than was captured (I-1, I-3, I-4).
func (w *world) refundsAgree() {
	w.T.Helper()
	ended := 0
	for _, at := range w.Order {
		err := w.View(at).Refunds(func(r *ledger.RefundRecord) bool {
			switch r.State() {
			case refund.Done, refund.Failed:
				ended++
			case refund.Requested:
				w.T.Errorf("%s is requested", r.ID)
			}
			return true
		})
		if err != nil {
			w.T.Error(err)
		}
	}
	for _, id := range w.payments {
		p := w.Payment(id)
		for i := range p.Legs {
			l := &p.Legs[i]
			if l.Captured == 0 && l.Refunded == 0 {
				continue
			}
			h := w.Hold(l)
			var core money.Amount
			if k := w.core[l.HoldID]; k != nil {
				for _, back := range k.returns {
					core += back
				}
			}
			if h.Refunded != l.Refunded || h.Refunding != 0 || l.Refunded > l.Captured || (h.InCore && core != h.Refunded) {
				w.T.Errorf("leg %+v, hold %+v, the core gave %s back", l, h.Hold, core)
			}
		}
	}
	if ended < 5 {
		w.T.Errorf("only %d refunds", ended)
	}
}
