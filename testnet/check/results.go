package check

// This file records and checks the final results of settle and reverse (I-8).

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"gongji/gateway/client"
)

// AddResult records a response of settle or reverse: its payment if it has one, and its result if that is final.
func (j *Journal) AddResult(region string, r *client.BillResult) error {
	var err error
	if r.Payment != nil {
		err = j.AddPayment(region, r.Payment)
	}
	if err != nil || !r.Final {
		return err
	}
	return j.add(&response{Region: region, RequestID: r.RequestID, Result: r.Result, CashDue: r.CashDue})
}

// Settle settles a bill and records the response. The result is pending if the journal cannot be written.
func (p *Platform) Settle(ctx context.Context, bill client.PaymentRequest) client.Settlement {
	return p.keepSettlement(bill.RequestID, p.Client.Settle(ctx, bill))
}

// Reverse reverses a request and records the response. The result is pending if the journal cannot be written.
func (p *Platform) Reverse(ctx context.Context, bill client.PaymentRequest) client.Settlement {
	return p.keepSettlement(bill.RequestID, p.Client.Reverse(ctx, bill))
}

func (p *Platform) keepSettlement(requestID string, s client.Settlement) client.Settlement {
	err := p.journal.AddResult(p.region, &client.BillResult{
		RequestID: requestID, Result: s.Result, Final: s.Final, CashDue: s.CashDue, Payment: s.Payment,
	})
	if err != nil {
		return client.Settlement{State: client.Pending, Result: client.ResultPending, Cause: errors.Join(s.Cause, err)}
	}
	return s
}

// splitReversal returns the items of a request itself, and those of its reversal's refund. That refund has the request
// ID of the payment that it refunds.
func splitReversal(items []requestItem) ([]requestItem, []requestItem) {
	var own, reversal []requestItem
	for _, item := range items {
		isRefunded := func(other requestItem) bool { return cmp.Or(other.Made, other.Told) == item.RefundOf }
		if item.RefundOf != "" && slices.ContainsFunc(items, isRefunded) {
			reversal = append(reversal, item)
		} else {
			own = append(own, item)
		}
	}
	return own, reversal
}

// addKeptMoney tells a payment's request that the payment has kept money, unless operators know of a problem with it.
func (p *checkRun) addKeptMoney(region, id string, now *paymentFacts, items []paymentItem) error {
	if now.outcome == nil || now.captured <= now.refunded || now.alarmed {
		return nil
	}
	request := now.RequestID
	for _, item := range items { // Only the journal knows the request of a recovered payment.
		if item.Told != nil && item.Told.RefundID == "" {
			request = cmp.Or(request, item.Told.RequestID)
		}
	}
	return p.addRequest(region, request, requestItem{Keeps: id})
}

// rulesOutMoney reports whether a request may keep no money after this result.
func (item requestItem) rulesOutMoney(isCompletable bool) bool {
	switch item.Result {
	case client.ResultNotPaid:
		return !isCompletable
	case client.ResultReversed:
		// Only settle states the cash due. It also says "reversed" if the reversal's refund has failed.
		return item.CashDue == ""
	}
	return item.Result == client.ResultAlreadyPaid
}

// checkResults checks that settle gave a request one result, and that it keeps no money if a result said so. Concurrent
// calls can be recorded in any order, so "reversed" may stand before or after another result.
func (p *checkRun) checkResults(request string, items []requestItem) {
	isCompletable := slices.ContainsFunc(items, func(item requestItem) bool { return item.Completable })
	var first requestItem
	var unpaid, keeps string
	for _, item := range items {
		keeps = cmp.Or(keeps, item.Keeps)
		if item.Result == "" || item.Result == client.ResultRefundFailed || p.hasLost(item.Region, item.At) {
			continue
		}
		if item.rulesOutMoney(isCompletable) {
			unpaid = item.Result
		}
		switch {
		case item.Result == client.ResultReversed:
		case first.Result == "":
			first = item
		case item.Result != first.Result || item.CashDue != first.CashDue:
			p.report.addFailure(Responses, "request %s got two different results, %s with %s in cash and %s with %s",
				request, first.Result, first.CashDue, item.Result, item.CashDue)
		}
	}
	if unpaid != "" && keeps != "" {
		p.report.addFailure(Responses, "request %s got the result %s, but payment %s has kept money", request, unpaid, keeps)
	}
}
