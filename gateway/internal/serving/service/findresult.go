package service

// This file shows operators the result of a request. It comes from ResultOf, as that of settle does.

import (
	"context"
	"errors"
	"slices"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/search"
)

//nolint:gochecknoglobals // texts that nothing changes
var (
	resultNames = map[string]explanation{
		client.ResultPaid:         {"Paid", "已支付"},
		client.ResultNotPaid:      {"Not paid", "未支付"},
		client.ResultAlreadyPaid:  {"Already paid in another way", "已由他处支付"},
		client.ResultReversed:     {"Reversed", "已冲正"},
		client.ResultRefundFailed: {"Reversed, but the refund has failed", "已冲正，但退费失败"},
		client.ResultPending:      {"No final result", "尚无最终结果"},
		admin.ResultUnknown:       {"Only the visit region has the result", "结果只有就医地知道"},
	}
	resultIsElsewhere = explanation{
		"The hospital may have been told that relatives pay, even if no account was debited. Ask the visit region " +
			"before anybody collects cash.",
		"即使没有扣款，医院得到的结果也可能是已支付。收取现金之前，请先向就医地核实。",
	}
	checkOthers  = explanation{"Check the other requests with this bill ID", "请核对该账单号的其他请求"}
	othersMayPay = explanation{
		"Another request with this bill ID may have changed what is due, so check it before anybody collects cash.",
		"该账单号的另一个请求可能已改变应收金额，收取现金之前请先核对。",
	}
	resultIsNotStored = explanation{
		"The payment has ended unpaid, but no result is stored. The platform gets one when it calls settle or reverse.",
		"该支付已结束且未付款，但没有保存的结果。平台调用结算或冲正后才有结果。",
	}
	requestWasLost = explanation{
		"The payment was recovered after a restore, and its request was lost. The platform gets the result when it " +
			"sends the stored request again.",
		"该支付是还原之后找回的，其请求已丢失。平台重新发送所保存的请求后才有结果。",
	}
)

// showResult adds a title with the result's amounts.
func showResult(requestID string, r client.BillResult) admin.Result {
	name := resultNames[r.Result]
	title := admin.Words{EN: name.text, ZH: name.textZH}
	if r.RelativesPaid != "" {
		title.EN += " · Relatives pay ¥" + r.RelativesPaid
		title.ZH += " · 家庭共济支付 ¥" + r.RelativesPaid
	}
	if r.CashDue != "" {
		title.EN += " · Cash due ¥" + r.CashDue
		title.ZH += " · 应付现金 ¥" + r.CashDue
	}
	return admin.Result{
		RequestID: requestID, Result: r.Result, Final: r.Final, RelativesPaid: r.RelativesPaid, CashDue: r.CashDue,
		Reason: r.Reason, Title: title, Message: admin.Words{EN: r.Message, ZH: r.MessageZH},
	}
}

// describeResult returns the result of a payment's request. p is nil for the payment of another region.
func (s *Service) describeResult(v ledger.View, p *ledger.PaymentRecord) (admin.Result, error) {
	if p == nil {
		unknown := newResult(admin.ResultUnknown, "", resultIsElsewhere)
		unknown.Final = false
		return showResult("", unknown), nil
	}
	c := &billCall{BillRequest: &api.BillRequest{Key: p.Request}, s: s}
	if err := c.readFrom(v); err != nil {
		e := asAPIError(err)
		if e == nil {
			return admin.Result{}, err
		}
		// Settle gives no result now either.
		return showResult(p.Request.ID, newResult(client.ResultPending, string(e.Code), explainCode(e.Code))), nil
	}
	result := c.findStoredResult(p)
	if c.payment = p; !result.Final {
		return showResult(p.Request.ID, result), nil
	}
	return c.showWithOthers(v, result, p.Institution, p.Bill.ID)
}

// showWithOthers is showResult with a warning if other requests may have changed what is due, including those that a
// restore has lost. The title then has no amounts. It never says what is due instead, because only a result can.
func (c *billCall) showWithOthers(v ledger.View, r client.BillResult, institution, bill string) (admin.Result, error) {
	payments, err := c.s.listSharesOfBill(v.Live(), institution, bill) // a lost archive must not stop the search
	if c.payment != nil {
		c.Order.Amount, c.Order.Bill = c.payment.Amount, c.payment.Bill
	}
	if r.Result == client.ResultReversed {
		if r = c.addOthers(r, c.sumOthers(payments)); c.payment == nil && r.Final {
			r = c.result() // Without a payment, nothing shows that the others are for the same bill.
		}
	}
	shown, name := showResult(c.Key.ID, r), resultNames[r.Result]
	history, unread := v.History()
	if c.mayBeOutdated(r, payments) || c.mayLackOthers(r, &history) {
		shown.Title = admin.Words{EN: name.text + " · " + checkOthers.text, ZH: name.textZH + " · " + checkOthers.textZH}
		shown.Message.EN += " " + othersMayPay.text
		shown.Message.ZH += othersMayPay.textZH
	}
	return shown, errors.Join(err, unread)
}

// mayLackOthers reports whether a restore may have lost a request that changes what is due.
func (c *billCall) mayLackOthers(r client.BillResult, h *ledger.History) bool {
	isOlder := c.record == nil || c.record.At.Before(h.Began)
	return (r.Result != client.ResultPaid || r.CashDue != "0.00") && (h.InRecovery() || isIncomplete(*h) && isOlder)
}

// mayBeOutdated reports whether the payments with a bill's ID no longer fit the cash that follows from a result.
func (c *billCall) mayBeOutdated(r client.BillResult, payments []api.BillPayment) bool {
	var own, others money.Amount
	hasOther, hasLater := false, false
	for _, p := range payments {
		switch {
		case c.payment != nil && p.ID == c.payment.ID:
			own += p.Paid + p.Open
		case c.payment == nil || !p.Facts.IsOtherBill(c.payment.BillFacts()):
			others, hasOther = others+p.Paid+p.Open, hasOther || p.ID != ""
			hasLater = hasLater || c.payment == nil && p.Paid+p.Open > 0 &&
				(p.ID == "" || p.IsUndecided || p.Changed.After(c.record.At))
		}
	}
	due, _ := money.Parse(r.CashDue) // An amount that the result lacks is zero.
	othersPaid, _ := money.Parse(r.OthersPaid)
	switch {
	case r.Result == client.ResultReversed:
		return hasOther
	case r.Result == client.ResultAlreadyPaid:
		return others < othersPaid
	case c.payment == nil: // Nothing shows which payments are for the same bill, so only their changes count.
		return hasLater || others < othersPaid
	case r.Result == client.ResultNotPaid: // An older one lacks its cash due, which is at least one fen.
		return own > 0 || others > 0 && others+max(due, 1) > c.payableAmount()
	}
	return due > 0 && own+others+due > c.payableAmount()
}

// findStoredResult is result for a payment whose request's record may have been deleted or lost.
func (c *billCall) findStoredResult(p *ledger.PaymentRecord) client.BillResult {
	hasRecord := c.record != nil && c.record.ID == p.ID
	switch {
	case hasRecord && c.record.Closing != nil:
		return c.result()
	case p.Reversal != nil:
		return ResultOf(&ledger.Closing{Result: ledger.ClosedReversed}, p)
	case hasRecord && c.mayLackShortfall:
		return newResult(client.ResultPending, client.ReasonInProgress, billMayBePaid)
	case !hasRecord && p.Recovery != nil:
		return newResult(client.ResultPending, "", requestWasLost)
	case p.IsUnpaid():
		return newResult(client.ResultPending, "", resultIsNotStored)
	}
	return ResultOf(nil, p)
}

// findClosedRequests adds the requests that have the word as their ID or their bill's, and never became payments.
func (q *inquiry) findClosedRequests(ctx context.Context) error {
	word := q.ask.GetWord()
	if word == "" || q.ask.GetBefore() != "" || q.forCitizen {
		return nil
	}
	_, _, err := q.s.ReadAnyState(ctx, func(v ledger.View) error {
		ofBill, failed := search.ClosedRequestsOfBill(v, word, ledger.HistoryMax)
		named, unread := search.RequestsWithID(v, word)
		all := append(slices.DeleteFunc(ofBill, func(r search.FoundRequest) bool { return r.RequestID == word }), named...)
		all = slices.DeleteFunc(all, func(r search.FoundRequest) bool { return !q.matchesRequest(r) })
		slices.SortStableFunc(all, func(a, b search.FoundRequest) int { return b.At.Compare(a.At) })
		q.out.More = q.out.More || len(all) > search.FoundMax
		for _, r := range all[:min(len(all), search.FoundMax)] {
			failed = errors.Join(failed, q.addClosedRequest(v, r))
		}
		return errors.Join(failed, unread)
	})
	return err
}

func (q *inquiry) addClosedRequest(v ledger.View, r search.FoundRequest) error {
	c := &billCall{BillRequest: &api.BillRequest{Key: ledger.Request{ID: r.RequestID}}, s: q.s, record: r.RequestRecord}
	result, err := c.showWithOthers(v, c.result(), r.Closing.Institution, r.Closing.BillID)
	q.out.Requests = append(q.out.Requests, admin.ClosedRequest{
		Platform: r.Platform, Created: r.At, Institution: r.Closing.Institution, BillID: r.Closing.BillID, Result: result,
	})
	return err
}

// matchesRequest applies the filters. A request without a cash due has no amount, and passes that filter.
func (q *inquiry) matchesRequest(r search.FoundRequest) bool {
	a := q.ask
	return r.Result == ledger.RequestResultClosed && r.Closing != nil &&
		(a.GetInstitution() == "" || a.GetInstitution() == r.Closing.Institution) &&
		(a.GetDay() == "" || a.GetDay() == date.Of(r.At).String()) &&
		(a.GetAmount() == 0 || r.Closing.CashDue == 0 || a.GetAmount() == r.Closing.CashDue.Fen())
}
