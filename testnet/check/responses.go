package check

// This file checks that what platforms were told is still true, and that no request took money twice (I-8).

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client"
)

// paymentItem is one line about a payment; one field is set.
type paymentItem struct {
	Told    *response           `json:"t,omitempty"`
	Outcome *outcome            `json:"o,omitempty"`
	Refund  *client.AuditRefund `json:"r,omitempty"`
	Taken   *taken              `json:"h,omitempty"`

	Inherited *client.AuditInherited `json:"i,omitempty"`
}

// outcome is what the origin says about a payment now.
type outcome struct {
	State, RequestID            string
	Amount, Confirmed, Captured int64
}

// taken is what one hold has moved on its payer's account, according to the core system.
type taken struct {
	HoldID             string
	Captured, Refunded int64
}

// requestItem is one line about a request.
type requestItem struct {
	Platform string `json:"p,omitempty"`
	Made     string `json:"m,omitempty"` // a payment or refund in the books that moved money
	Told     string `json:"t,omitempty"` // the payment or refund that a response named
	Refusal  string `json:"r,omitempty"`
	RefundOf string `json:"o,omitempty"` // the payment, if Made or Told is a refund

	Result      string `json:"s,omitempty"` // a final result of settle or reverse
	CashDue     string `json:"c,omitempty"`
	Completable bool   `json:"e,omitempty"` // a response showed an emergency that may still be paid
	Keeps       string `json:"k,omitempty"` // a payment that has kept money without an alarm event

	Region string    `json:"g,omitempty"`
	At     time.Time `json:"a,omitzero"` // of the response; zero if what it named has moved money
}

func (p *checkRun) addResponse(r *response) error {
	p.wallets.addResponse(r)
	if r.GrantID != "" {
		p.payers[r.GrantID] = cmp.Or(r.Payer, p.payers[r.GrantID])
		return nil
	}
	item := newToldItem(r)
	item.Region = r.Region
	item.At = r.At
	err := p.addRequest(r.Region, r.RequestID, item)
	if r.Refusal != "" || r.Result != "" {
		return err
	}
	return errors.Join(err, p.payments.addItem(r.Region+" "+r.PaymentID, paymentItem{Told: r}))
}

// newToldItem returns what a response says about its request, without the time.
func newToldItem(r *response) requestItem {
	item := requestItem{
		Told: cmp.Or(r.RefundID, r.PaymentID), Refusal: r.Refusal, Result: r.Result, CashDue: r.CashDue,
		Completable: r.Completable,
	}
	if r.RefundID != "" {
		item.RefundOf = r.PaymentID
	}
	return item
}

func (p *checkRun) addRequest(region, id string, item requestItem) error {
	if id == "" { // older releases do not name it
		return nil
	}
	return p.requests.addItem(id+" at "+region, item)
}

func (b *regionBooks) addOutcome(p *client.AuditPayment) error {
	now := &outcome{State: p.State, RequestID: p.RequestID, Amount: p.Amount, Confirmed: p.Confirmed, Captured: p.Captured}
	err := b.payments.addItem(b.region+" "+p.ID, paymentItem{Outcome: now})
	if p.Captured == 0 {
		return err
	}
	return errors.Join(err, b.addRequest(b.region, p.RequestID, requestItem{Platform: p.Platform, Made: p.ID}))
}

func (b *regionBooks) addRefund(r *client.AuditRefund) error {
	err := b.payments.addItem(b.region+" "+r.PaymentID, paymentItem{Refund: r})
	if r.State == refundFailed {
		return err
	}
	item := requestItem{Platform: r.Platform, Made: r.ID, RefundOf: r.PaymentID}
	return errors.Join(err, b.addRequest(b.region, r.RequestID, item))
}

func (b *regionBooks) addTaken(h *client.AuditHold) error {
	if h.CoreCaptured == 0 {
		return nil
	}
	refunded := h.CoreRefunded + h.Suspense() // a refund to a closed account is done, although the account gets nothing
	return b.payments.addItem(h.Origin+" "+h.PaymentID, paymentItem{Taken: &taken{h.ID, h.CoreCaptured, refunded}})
}

// checkRequest checks everything that has one request ID. The testnet's platforms use random request IDs, so the
// journal needs no platform names.
func (p *checkRun) checkRequest(request string, items []requestItem) error {
	own, reversal := splitReversal(items)
	p.checkOneEffect(request, own)
	p.checkOneEffect(request, reversal)
	p.checkResults(request, own)
	return nil
}

// checkOneEffect checks that a request has one payment or refund, or else no effect if it was only refused.
func (p *checkRun) checkOneEffect(request string, items []requestItem) {
	made, told, refusal := map[string]string{}, "", ""
	for _, item := range items {
		if p.hasLost(item.Region, item.At) { // checkResponses has added it again if it has moved money
			continue
		}
		if first := made[item.Platform]; item.Made != "" && first != "" {
			p.report.addFailure(Responses, "request %s moved money twice, as %s and %s", request, first, item.Made)
		} else if item.Made != "" {
			made[item.Platform] = item.Made
		}
		if told != "" && item.Told != "" && item.Told != told {
			p.report.addFailure(Responses, "request %s got two different responses, %s and %s", request, told, item.Told)
		}
		told, refusal = cmp.Or(told, item.Told), cmp.Or(refusal, item.Refusal)
	}
	for _, id := range made {
		if told == "" && refusal != "" || told != "" && told != id && len(made) == 1 {
			p.report.addFailure(Responses, "request %s got the response %s, but moved money as %s", request,
				cmp.Or(told, refusal), id)
		}
	}
}

// paymentFacts is what is true of a payment now.
type paymentFacts struct {
	*outcome

	refunds            map[string]*client.AuditRefund // nil if the origin's release does not export them
	taken              map[string]taken               // by hold
	captured, refunded int64                          // on the payers' accounts
	alarmed            bool                           // operators at the origin were told that its money went wrong
}

// checkResponses compares all responses about one payment with the origin's books and the payers' accounts.
func (p *checkRun) checkResponses(key string, items []paymentItem) error {
	region, id, _ := strings.Cut(key, " ")
	origin := p.regions[region]
	if origin == nil { // it could not be read, which is reported already, or it is not part of the federation
		return nil
	}
	now := paymentFacts{alarmed: origin.alarmed[id], taken: map[string]taken{}}
	if origin.complete {
		now.refunds = map[string]*client.AuditRefund{}
	}
	for _, item := range items {
		switch {
		case item.Outcome != nil:
			now.outcome = item.Outcome
		case item.Refund != nil && origin.complete:
			now.refunds[item.Refund.ID] = item.Refund
		case item.Inherited != nil:
			now.refunded += item.Inherited.Amount
		case item.Taken != nil:
			now.taken[item.Taken.HoldID] = *item.Taken
			now.captured, now.refunded = now.captured+item.Taken.Captured, now.refunded+item.Taken.Refunded
			now.alarmed = now.alarmed || origin.alarmed[item.Taken.HoldID]
		}
	}
	p.compareResponses(id, &now, items)
	return errors.Join(p.keepLostRequests(&now, items), p.addKeptMoney(region, id, &now, items))
}

// keepLostRequests links recovered payments and refunds that have moved money to their requests, which the books no
// longer name.
func (p *checkRun) keepLostRequests(now *paymentFacts, items []paymentItem) error {
	var err error
	for _, item := range items {
		r := item.Told
		if r == nil || !p.hasLost(r.Region, r.At) {
			continue
		}
		if refund := now.refunds[r.RefundID]; r.RefundID == "" && now.captured > 0 ||
			refund != nil && refund.State != refundFailed {
			err = errors.Join(err, p.addRequest(r.Region, r.RequestID, newToldItem(r)))
		}
	}
	return err
}

func (p *checkRun) compareResponses(id string, now *paymentFacts, items []paymentItem) {
	done := map[string]int64{} // by refund
	for _, item := range items {
		switch r := item.Told; {
		case r == nil:
		case p.hasLost(r.Region, r.At):
			done[r.RefundID] = max(done[r.RefundID], p.compareLostResponse(r, now))
		case now.outcome == nil:
			p.report.addFailure(Responses, "payment %s was reported to a platform but no longer exists", id)
			return
		case r.RefundID != "":
			if !now.isRefundTrue(r) {
				p.report.addFailure(Responses, "refund %s of %d fen was reported as %s, but the records have %+v", r.RefundID,
					r.Amount, r.Status, now.refunds[r.RefundID])
			}
			if r.Status == refundDone {
				done[r.RefundID] = r.Amount
			}
		case !now.isPaymentTrue(r):
			p.report.addFailure(Responses, "payment %s was reported as %s with %d fen captured and %d refunded, but it is "+
				"%s, and the accounts have %d captured and %d refunded",
				id, r.Status, r.Captured, r.Refunded, now.State,
				now.captured, now.refunded)
		}
	}
	var back int64
	for _, amount := range done {
		back += amount
	}
	if back > now.refunded {
		p.report.addFailure(Responses, "payment %s: refunds of %d fen were reported as done, but the accounts got %d back",
			id,
			back, now.refunded)
	}
}

func (now *paymentFacts) isRefundTrue(told *response) bool {
	r := now.refunds[told.RefundID]
	return now.refunds == nil ||
		r != nil && r.Amount == told.Amount && (told.Status == requested || told.Status == r.State)
}

// isPaymentTrue reports whether a response still holds. A core system can take less than was confirmed, or take money
// for a cancelled payment. The gateway cannot prevent either, so they pass if the origin has raised an alarm.
func (now *paymentFacts) isPaymentTrue(told *response) bool {
	// A rebuilt payment has only the amount that its legs prove, until a retry brings its request back.
	if told.Amount != now.Amount && (told.RequestID != "" || told.Amount > now.Amount) || told.Refunded > now.refunded {
		return false
	}
	unpaid := now.captured == now.refunded || now.alarmed
	switch told.Status {
	case captured:
		return now.State == captured && now.Captured == told.Captured && now.captured == told.Captured
	case capturing:
		return now.State == capturing || now.State == captured && (now.captured == now.Confirmed || now.alarmed)
	case releasing:
		return slices.Contains([]string{releasing, released, expired, declined}, now.State) && unpaid
	case declined, released, expired:
		return told.Completable || now.State == told.Status && unpaid
	}
	return true
}
