package simtest_test

// This file plays operators who settle a shortfall or a failed refund outside the gateway.

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// settleShortfall lets a core system reject a capture. Operators then pay the hospital's region in another way.
func (s *swarm) settleShortfall() error {
	return s.withHeldBill(func(q *storedRequest, home *region, hold string) error {
		home.table.rejectedCaptures.Store(hold, true)
		if err := s.awaitPaid(q); err != nil {
			return err
		}
		if err := s.settleDebt(q.bill, hold); err != nil {
			return err
		}
		return s.refundSettledDebt(q, hold)
	})
}

// settleFailedRefund lets a core system reject a refund or a reversal. Operators then repay the payer in another way.
func (s *swarm) settleFailedRefund() error {
	return s.withHeldBill(func(q *storedRequest, home *region, hold string) error {
		b := q.bill
		if err := s.awaitPaid(q); err != nil {
			return err
		}
		home.table.rejectsRefundsOf.Store(&hold)
		owed := parseFen(q.settled.RelativesPaid)
		var err error
		if s.oneIn(2) {
			err = s.reverse(q)
		} else {
			owed = pickOne(s.dice, []int64{owed, 1 + s.dice.Int64N(owed)})
			err = s.refundAsMaker(b, formatYuan(owed))
		}
		id := refund.ID(b.last.PaymentID, 1)
		if err == nil {
			err = s.awaitPayoutDay(b.at, id)
		}
		if err == nil {
			err = s.settleDebt(b, id)
		}
		if home.table.rejectsRefundsOf.Store(nil); err != nil {
			return err
		}
		b.repaidPayment, b.repaid = b.last.PaymentID, owed
		return s.refundSettledDebt(q, id)
	})
}

// withHeldBill holds a bill's money on one account in a core system. It waits until no short fault lasts, so that the
// debt is certain. No backup may be waiting for its restore, because that would lose what operators have settled.
func (s *swarm) withHeldBill(play func(q *storedRequest, home *region, hold string) error) error {
	fits := func(g *binding) bool {
		return g.isLive() && g.payer.isHealthy() && g.payer.home.core != nil && !s.isImpaired(g.payer.home)
	}
	return withOne(s, s.bindings, fits, func(g *binding) error {
		if s.awaitFaults(); s.backedUp != nil {
			return errNoEffect
		}
		b := s.newBillUnder(g, 1+s.dice.Int64N(50_00))
		b.form.Confirm = client.ConfirmManual
		if err := s.sendForBill(b, "", b.form); err != nil {
			return err
		}
		if b.last.Status != client.PaymentHeld {
			return errNoEffect
		}
		return play(s.storeRequest(b, b.form), g.payer.home, b.last.Legs[0].HoldID)
	})
}

// awaitPaid settles a held request, and waits for the end of its capture.
func (s *swarm) awaitPaid(q *storedRequest) error {
	return s.eventually(func() error {
		if err := allowNoEffect(s.settle(q)); err != nil {
			return err
		}
		if p := q.bill.last; q.settled.Result != client.ResultPaid || p.Status != client.PaymentCaptured {
			return fmt.Errorf("R-45 the held payment %s was settled, but is %s", p.PaymentID, p.Status)
		}
		return nil
	})
}

func (s *swarm) refundAsMaker(b *bill, amount string) error {
	r := s.newRefundRequest(b, client.RefundRequest{RequestID: s.newID("refund"), Amount: amount, Reason: "simulated"})
	r.once = b.platform
	return s.sendPrepared(r)
}

// awaitPayoutDay waits for the alarm of a failed refund, and then until it may be paid out.
func (s *swarm) awaitPayoutDay(r *region, id string) error {
	err := s.eventually(func() error {
		return r.askAnyAdmin(http.MethodGet, "/alarms/"+ledger.AlarmRefundFailed+"/"+id, "", nil)
	})
	if err != nil {
		return err
	}
	return s.passInto(currentDay().AddDays(2).Start())
}

// confirmPayouts resolves the alarm that holds back refunds after a restore. Nobody pays out during a lost interval.
func (r *region) confirmPayouts() error {
	var alarms admin.Work
	err := r.askAnyAdmin(http.MethodGet, "/alarms", "", &alarms)
	if alarms.Stale {
		return fmt.Errorf("R-30 %s has no leader that can list its alarms", r.code)
	}
	for _, a := range alarms.Items {
		if a.State == ledger.AlarmPayoutsUnknown {
			err = errors.Join(err, r.askAnyAdmin(http.MethodPost, "/alarms/"+a.State+"/"+a.ID+"/resolve", "", nil))
		}
	}
	return err
}

// settleDebt runs `gateway clearing settle` as soon as the debt exists.
func (s *swarm) settleDebt(b *bill, id string) error {
	order := s.encode(admin.Settlement{ID: id, As: ledger.EndPaid, Reference: "TRANSFER-1"})
	return s.eventually(func() error {
		failed := b.at.askAnyAdmin(http.MethodPost, "/clearing/settle", order, nil)
		if s.tell("settlement of %s: %v", id, failed); s.hasResolvedAlarm(b.at, id, b.last.PaymentID) {
			return nil // An attempt without a response may have done it.
		}
		return cmp.Or(failed, fmt.Errorf("R-34 the debt %s is settled, but its alarm is open", id))
	})
}

// refundSettledDebt lets the platform ask for the same money again, now or later.
func (s *swarm) refundSettledDebt(q *storedRequest, id string) error {
	b, paymentID, paid := q.bill, q.bill.last.PaymentID, q.settled.RelativesPaid
	return s.nowOrLater("refundSettledDebt", func() error {
		if s.checkDue = true; s.oneIn(3) {
			return allowNoEffect(s.reverse(q))
		}
		if b.last.PaymentID != paymentID { // The bill has had another request.
			return errNoEffect
		}
		if err := s.refundAsMaker(b, paid); err != nil {
			return allowNoEffect(err)
		}
		return fmt.Errorf("R-34 operators have settled %s, but a refund of the same money is accepted", id)
	})
}

// hasResolvedAlarm reports whether operators have resolved an alarm with one of the IDs.
func (s *swarm) hasResolvedAlarm(r *region, ids ...string) bool {
	books := s.books.readRegion(r)
	return books != nil && slices.ContainsFunc(books.alarms, func(a client.AuditAlarm) bool {
		return !a.Open && !a.Cleared && slices.Contains(ids, a.ID)
	})
}

// checkRepaidDebts checks in the core systems that no payer has got back more than was taken.
func (s *swarm) checkRepaidDebts(pages map[string]*regionAudit) error {
	for _, b := range s.bills {
		for _, books := range pages {
			for id := range b.holds {
				h := books.holds[id]
				if h != nil && h.PaymentID == b.repaidPayment && h.CoreRefunded+h.Suspense()+b.repaid > h.CoreCaptured {
					return fmt.Errorf("R-34 hold %s has taken %d fen. Operators have repaid %d, and refunds another %d", id,
						h.CoreCaptured, b.repaid, h.CoreRefunded+h.Suspense())
				}
			}
		}
	}
	return nil
}

// findRepaid returns what operators have returned of a payment in another way.
func (b *bill) findRepaid(paymentID string) int64 {
	if paymentID != b.repaidPayment {
		return 0
	}
	return b.repaid
}

// rejectsRefund reports whether the core system rejects a refund. A retry gets the first response.
func (t *personTable) rejectsRefund(ref, hold string) bool {
	if chosen := t.rejectsRefundsOf.Load(); chosen != nil && *chosen == hold {
		t.rejectedRefunds.Store(ref, true)
	}
	_, isRejected := t.rejectedRefunds.Load(ref)
	return isRejected
}
