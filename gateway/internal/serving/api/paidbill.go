package api

// This file tells a cashier that a bill already has a payment, so that it is not collected again.

import (
	"context"
	"slices"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/internal/bilingual"
)

// BillPayment is a payment that uses a part of a bill, or is still releasing it.
type BillPayment struct {
	ID, Maker string
	Paid      money.Amount // confirmed and not refunded, including a shortfall
	Open      money.Amount // requested, held or being returned, so it can still become free

	// Settled is what operators have settled instead of refunding it. It pays nothing, and will never become free.
	Settled     money.Amount
	Facts       payment.BillFacts
	RequestID   string
	Created     time.Time
	Changed     time.Time // Changed is when it got its present state.
	IsUndecided bool      // IsUndecided means that Open can still be confirmed.
}

// sumBill returns what is open or paid of the bill that a search names, or "" if it names no institution.
func (s *Server) sumBill(ctx context.Context, search *client.PaymentSearch) (string, error) {
	if search.Institution == "" {
		return "", nil
	}
	payments, err := s.Service.PaymentsOfBill(ctx, search.Institution, search.BillID)
	var sum money.Amount
	for _, p := range payments {
		sum += p.Paid + p.Open
	}
	return min(sum, money.Max).String(), err
}

func exceedsBill(err error) bool {
	return err != nil && classifyError(err, "").Code == code.AmountExceedsSelfBorne
}

// explainPaidBill adds the bill's payments to an amount_exceeds_self_borne, and returns any other error unchanged. If
// they cannot be read, it returns that error instead, because the plain rejection would suggest collecting cash.
func (c *call) explainPaidBill(ctx context.Context, rejection error, o *payment.Order) error {
	if !exceedsBill(rejection) {
		return rejection
	}
	payments, err := c.Service.PaymentsOfBill(ctx, o.Institution, o.Bill.ID)
	if err != nil {
		return apiError(err, false)
	}
	if len(payments) == 0 {
		return rejection
	}
	e := *classifyError(rejection, "")
	payments = slices.DeleteFunc(payments, func(p BillPayment) bool { return p.Facts.IsOtherBill(o.Facts()) })
	var paid money.Amount
	for _, p := range payments {
		if c.mayReach(c.caller, p.Maker, reachPayments) && (p.Paid > 0 || e.PaymentID == "") {
			e.PaymentID = p.ID
		}
		paid += p.Paid
	}
	detail := bilingual.Format(
		"Another payment of this bill ID is in progress. Collect nothing until it is confirmed or has ended.",
		"该账单号的另一笔支付正在办理。在其确认或结束之前，请勿收款。")
	if len(payments) == 0 {
		detail = bilingual.Format("This bill ID was already used for another bill. Give this bill an ID that the "+
			"institution has never used.", "该账单号已用于另一张账单，请为本账单使用本机构从未用过的账单号。")
	}
	if paid > 0 {
		e.BillPaid = paid.String()
		detail = bilingual.Format("This bill ID already has a payment of %s yuan. Do not collect that amount again. If "+
			"this is another bill, give it a bill ID that the institution has never used.",
			"该账单号已有 %s 元的支付，请勿再次收取该金额。如果这是另一张账单，请使用本机构从未用过的账单号。", paid)
	}
	e.Detail, e.DetailZH = detail.EN, detail.ZH
	return &e
}
