package client

// This file settles a bill at a region that does not offer POST /v1/payments/settle, with the calls of release 0.5.0.
//
// There, a rejection does not close a request ID, so an earlier attempt that is still on its way can succeed after it.
// This procedure therefore never sends "confirm": "auto". Such an attempt then only holds money, and that expires.

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"gongji/gateway/internal/domain/money"
)

// billRejections are the errors by which a business rule rejects a bill that has no payment under its request ID. The
// gateway checks them after it has looked for a retry. Every other error leaves the bill pending.
var billRejections = []string{
	"beneficiary_not_insured", "credential_mismatch", "identity_mismatch", "institution_not_designated", "invalid_region",
	"kin_account", "not_supported", "own_account_first", "purpose_forbidden", "region_pair_closed", "remote_use_required",
}

// settleAtOlderRegion adds the fields that the region would state itself. Only "paid" and "not_paid" are final here.
func (c *Client) settleAtOlderRegion(ctx context.Context, bill PaymentRequest) Settlement {
	s := c.holdAndConfirm(ctx, bill)
	if s.State == Pending {
		return s
	}
	s.Final = true
	s.Result = string(s.State)
	s.RelativesPaid = money.Amount(fen(bill.Amount) - fen(s.CashDue)).String()
	if p, ok := errors.AsType[*ProblemError](s.Cause); ok {
		s.Message, s.MessageZH = p.Problem.Detail, p.Problem.DetailZH
	} else if why := s.Payment.DeclineReason; why != nil {
		s.Message, s.MessageZH = why.Message, why.MessageZH
	}
	return s
}

// holdAndConfirm treats every call as a possible retry. So the result is never NotPaid while an earlier call may have
// succeeded. Without a deadline in ctx, Options.Patience applies to each of its requests.
func (c *Client) holdAndConfirm(ctx context.Context, bill PaymentRequest) Settlement {
	s := c.tryBill(ctx, bill)
	if s.State != NotPaid {
		return s
	}
	info, err := c.Info(ctx)
	if err != nil {
		return s.pendingAfter(err)
	}
	mayBeLost := bill.VisitDate <= info.LostUntil // a time sorts after its own date
	if info.Recovering || mayBeLost && info.Incomplete {
		return s.pending("region_recovering")
	}
	if mayBeLost { // The recovery may have found the payment since the first try.
		if s = c.tryBill(ctx, bill); s.State != NotPaid {
			return s
		}
	}
	return c.checkUnpaid(ctx, bill, s)
}

// tryBill sends the request, and confirms its payment if that is held. NotPaid is not yet certain.
func (c *Client) tryBill(ctx context.Context, bill PaymentRequest) Settlement {
	manual := bill
	if bill.Confirm == ConfirmAuto {
		manual.Confirm = ""
	}
	p, err := c.CreatePayment(ctx, manual)
	if reasonOf(err) == "conflict" && bill.Confirm == ConfirmAuto { // CreatePayment may have sent it unchanged.
		p, err = c.CreatePayment(ctx, bill)
	}
	hasNothingToPay := reasonOf(err) == "invalid_amount" && bill.Amount == "0.00"
	if (hasNothingToPay || slices.Contains(billRejections, reasonOf(err))) && !errors.Is(err, ErrUnanswered) {
		return Settlement{State: NotPaid, CashDue: bill.Amount, Reason: reasonOf(err), Cause: err}
	}
	if err != nil {
		return Settlement{}.pendingAfter(err)
	}
	if p.Status != PaymentHeld {
		return settlementOf(p)
	}
	decided, err := c.Confirm(ctx, p.PaymentID, Confirmation{RequestID: NewRequestID()}, c.settleWait)
	if reason := reasonOf(err); reason == "wrong_state" || reason == "expired" { // Another decision came first.
		decided, err = c.Payment(ctx, p.PaymentID)
	}
	if err != nil {
		return Settlement{Payment: &p}.pendingAfter(err)
	}
	return settlementOf(decided)
}

func settlementOf(p Payment) Settlement {
	s := Settlement{State: NotPaid, CashDue: p.Amount, Reason: p.Status, Payment: &p}
	switch {
	case p.Status == PaymentCapturing || p.Status == PaymentCaptured:
		return Settlement{State: Paid, CashDue: p.CashDue, Payment: &p}
	case !isUnpaid(&p):
		return s.pending(p.Status)
	case slices.ContainsFunc(p.Declines, func(d Decline) bool { return d.Code == "premium_paid" }):
		return s.pending("premium_paid")
	case p.DeclineReason != nil:
		s.Reason = p.DeclineReason.Code
	}
	return s
}

// isUnpaid reports whether a payment has taken nothing and will take nothing.
func isUnpaid(p *Payment) bool {
	return slices.Contains([]string{PaymentDeclined, PaymentReleasing, PaymentReleased, PaymentExpired}, p.Status) &&
		p.Captured == "0.00"
}

// checkUnpaid returns s unless the payments of all platforms leave less of the bill than the cashier would collect, or
// one of them belongs to this request.
func (c *Client) checkUnpaid(ctx context.Context, bill PaymentRequest, s Settlement) Settlement {
	found, err := c.SearchPayments(ctx, PaymentSearch{BillID: bill.Bill.ID, Institution: bill.Institution.Code, Limit: 1})
	if err != nil || found.BillUsed == "" {
		return s.pendingAfter(cmp.Or(err, ErrUnanswered))
	}
	used := fen(found.BillUsed)
	if used > 0 && used+fen(bill.Amount) > fen(bill.Bill.SelfBorne)-fen(bill.Bill.OwnAccountPaid) {
		return s.pending("amount_exceeds_self_borne")
	}
	if used == 0 {
		return s
	}
	if found, err = c.SearchPayments(ctx, PaymentSearch{RequestID: bill.RequestID}); err != nil {
		return s.pendingAfter(err)
	}
	for i := range found.Payments {
		if p := &found.Payments[i]; !isUnpaid(p) {
			return Settlement{Payment: p}.pending(p.Status)
		}
	}
	return s
}

// fen reads an amount that the gateway has accepted or returned. An absent one is 0.
func fen(yuan string) int64 {
	amount, _ := money.Parse(yuan)
	return amount.Fen()
}
