package service

// This file finds out how much of a bill other payments use.

import (
	"cmp"
	"context"
	"strconv"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
)

// sumClaims returns what other payments claim of an order's bill, and the recovered payments that it leaves to the log.
// The log counts no shortfall, so a recovered payment that has one is counted here in full.
func (s *Service) sumClaims(v ledger.View, o *payment.Order) (money.Amount, []*ledger.PaymentRecord, error) {
	sum, err := v.BillClaimed(o.Institution, o.Bill.ID)
	var lost []*ledger.PaymentRecord
	for _, id := range v.ListLostOfBill(s.Ledger.InForce(), o.Institution, o.Bill.ID) {
		p, failed := v.Payment(id)
		if err = cmp.Or(err, failed); p != nil && p.Recovery.Lost {
			if p.State.Final() && p.Shortfall() > 0 {
				sum += p.UsedAmount() + p.Shortfall()
			} else {
				lost = append(lost, p)
			}
		}
	}
	return sum, lost, err
}

// checkBill checks a payment's amounts against its bill, as the newest state has it.
func (s *Service) checkBill(ctx context.Context, o *payment.Order) error {
	used, err := read(ctx, s, func(v ledger.View) (money.Amount, error) {
		sum, _, err := s.sumClaims(v, o)
		return sum, err
	})
	return cmp.Or(err, o.Check(used))
}

// checkBillBeforeLog is checkBill for a payment that the log checks again: only a refusal needs the newest state.
func (s *Service) checkBillBeforeLog(ctx context.Context, o *payment.Order) error {
	used, err := leader.ReadOwnState(s.Log, s.Ledger, func(v ledger.View) (money.Amount, error) {
		sum, _, err := s.sumClaims(v, o)
		return sum, err
	})
	if err == nil && o.Check(used) == nil {
		return nil
	}
	return s.checkBill(ctx, o)
}

// checkQuotedBill is checkBill with the recovered payments, which the log would count too.
func (s *Service) checkQuotedBill(ctx context.Context, o *payment.Order) error {
	used, err := read(ctx, s, func(v ledger.View) (money.Amount, error) {
		sum, lost, err := s.sumClaims(v, o)
		for _, p := range lost {
			sum += p.UsedAmount()
		}
		return sum, err
	})
	return cmp.Or(err, o.Check(used))
}

// PaymentsOfBill lists the payments that use a part of a bill. If very many institutions share the bill's ID, the index
// may not reach them all. A last entry without an ID then has the rest.
func (s *Service) PaymentsOfBill(ctx context.Context, institution, bill string) ([]api.BillPayment, error) {
	return read(ctx, s, func(v ledger.View) ([]api.BillPayment, error) {
		return s.listSharesOfBill(v, institution, bill)
	})
}

func (s *Service) listSharesOfBill(v ledger.View, institution, bill string) ([]api.BillPayment, error) {
	found, err := v.PaymentsOfBill(s.Ledger.InForce(), institution, bill)
	rest, failed := v.BillUsed(institution, bill)
	var out []api.BillPayment
	for _, p := range found {
		out = append(out, shareOfBill(p))
		rest -= p.Counted
	}
	if rest > 0 {
		out = append(out, api.BillPayment{Open: rest})
	}
	return out, cmp.Or(err, failed)
}

// shareOfBill counts money that is on its way back as open, because the bill is not paid if it arrives.
func shareOfBill(p *ledger.PaymentRecord) api.BillPayment {
	var used, paid money.Amount
	isUndecided := false
	switch p.State {
	case payment.Requested, payment.Held:
		used = p.UsedAmount()
		isUndecided = p.Reversal == nil
	case payment.Capturing:
		used = p.UsedAmount()
		paid = used.Less(p.RefundingSum())
	case payment.Captured:
		used = p.KeptSum() + p.ShortfallOfBill()
		paid = used - p.RefundingSum()
	case payment.Releasing, payment.Declined, payment.Released, payment.Expired:
		used = p.KeptSum()
	}
	if p.Reversal != nil {
		paid = 0
	}
	settled := min(p.Repaid, used)
	if p.Reversal != nil && p.Reversal.IsSettled {
		settled = used
	}
	used -= settled
	paid = min(paid, used)
	changed := p.Created
	if n := len(p.StateChanges); n > 0 {
		changed = p.StateChanges[n-1].At
	}
	return api.BillPayment{
		ID: p.ID, Maker: p.Request.Platform, RequestID: p.Request.ID, Created: p.Created, Facts: p.BillFacts(),
		Paid: paid, Open: used - paid, Settled: settled, IsUndecided: isUndecided, Changed: changed,
	}
}

// checkBillsKnown refuses to say that any bill is unpaid while a recovered payment names no bill. One alarm for each
// restore lets operators end that. Until all peers are compared, Info and checkRecovered already keep bills pending.
func (s *Service) checkBillsKnown(ctx context.Context) error {
	history, err := read(ctx, s, ledger.View.History)
	if err != nil || history.Began.IsZero() || isIncomplete(history) || s.billsKnownIn.Load() == history.Generation {
		return err
	}
	alarm := &ledger.RaiseAlarm{What: ledger.AlarmBillsUnknown, ID: strconv.FormatUint(history.Generation, 10)}
	isRaised := false
	found, err := read(ctx, s, func(v ledger.View) (bool, error) {
		a, failed := v.Alarm(alarm.What, alarm.ID)
		if isRaised = a != nil; failed != nil || isRaised && !a.IsOpen() {
			return false, failed
		}
		return v.HasUnknownBill()
	})
	if err == nil && !found {
		s.billsKnownIn.Store(history.Generation)
		return nil
	}
	if err == nil && !isRaised {
		_, err = s.Vault.Propose(ctx, s.Log, alarm)
	}
	if err != nil {
		return err
	}
	return s.newRefusal(code.PossibleDuplicate)
}
