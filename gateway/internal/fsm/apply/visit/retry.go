package visit

// This file recognizes the retry of a request that a restore has lost, so that no money moves twice. It finds
// the request by the tag in the payment's id.

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// A payment's refund numbers skip at least refundSkip after a recovery, because nobody may know of a lost refund. The
// generation adds to that, so that two restores of one backup rarely skip to the same number.
const (
	refundSkip       = 16
	refundSkipSpread = 32
)

// ListByAmount lists a recovered payment under its amount if its bill is not known.
func ListByAmount(x *journal.Tx, p *ledger.PaymentRecord) {
	if !x.ReplaysBefore(ledger.FormatRoutine) && p.Recovery.Lost && p.Purpose == "" && !p.Recovery.BillKnown {
		x.Set(state.Key(state.KeyRecovery, ledger.PartLost+state.JoinKey(ledger.UnknownWithAmount(p.Amount), p.ID)), nil)
	}
}

func refusedKey(r *ledger.Request) []byte {
	return state.Key(state.KeyRecovery, ledger.PartRefused+state.JoinKey(r.Platform, r.ID))
}

// LostKey is the key that lists a recovered payment under its visit.
func LostKey(x *journal.Tx, p *ledger.PaymentRecord) []byte {
	visit := x.TrimID(p.VisitID)
	if visit == "" && !p.Recovery.Untagged {
		visit = ledger.UnknownTagged
	}
	return state.Key(state.KeyRecovery, ledger.PartLost+state.JoinKey(visit, p.ID))
}

// findTaggedPlatform returns the only platform that fits a payment's tag, or "".
func findTaggedPlatform(x *journal.Tx, paymentID string) string {
	fitting := slices.DeleteFunc(x.ListPlatforms(), func(name string) bool { return !fitsPlatform(x, paymentID, name) })
	if len(fitting) != 1 || x.History.Untagged {
		return ""
	}
	return fitting[0]
}

func fitsPlatform(x *journal.Tx, paymentID, platform string) bool {
	return x.View().FitsPlatform(x.History.ID, paymentID, platform)
}

// checkRetry handles a new payment request that may repeat a lost one. true means that the Outcome is its response.
func checkRetry(x *journal.Tx, now time.Time, c *ledger.CreatePayment) (state.Outcome, bool) {
	h := &x.History
	if !h.MayBeRetry(c.VisitDate) && (!c.Purpose.Premium() || h.Began.IsZero()) { // a premium is due for a whole season
		return state.Outcome{}, false
	}
	id, _ := x.Get(ledger.TagKey(c.PaymentID))
	if p := x.Payments.Get(string(id)); p != nil && p.Recovery != nil && p.Recovery.Lost && c.Premium == "" {
		return adoptPayment(x, now, c, p), true
	}
	if mayBePaid(x, c.PaymentID, c.Offers) {
		return state.Refuse(code.RegionRecovering), true
	}
	if isPossibleDuplicate(x, c) {
		return state.Refuse(code.PossibleDuplicate), true
	}
	return state.Outcome{}, false
}

// mayCompleteLostBill is isPossibleDuplicate for the completion of an emergency payment.
func mayCompleteLostBill(x *journal.Tx, c *ledger.Complete, p *ledger.PaymentRecord) bool {
	return x.TracksDoubts() && x.History.MayBeRetry(p.VisitDate) && isPossibleDuplicate(x, &ledger.CreatePayment{
		Request: c.Request, Offers: c.Offers, Beneficiary: *cmp.Or(c.Beneficiary, &p.Beneficiary), Amount: p.Amount,
		AllowPartial: p.AllowPartial, Institution: p.Institution, Purpose: p.Purpose, VisitID: p.VisitID,
	})
}

// isPossibleDuplicate reports whether a request is rejected because a recovered payment may have paid its bill.
func isPossibleDuplicate(x *journal.Tx, c *ledger.CreatePayment) bool {
	visits := ledger.AppendOnce([]string{c.VisitID, ledger.UnknownUntagged, ledger.UnknownWithAmount(c.Amount)},
		x.TrimID(c.VisitID))
	if c.Purpose.Premium() {
		visits = append(visits, ledger.UnknownTagged)
	}
	for _, o := range c.Offers {
		visits = append(visits, ledger.UnknownTagged+o.GrantID)
	}
	return slices.ContainsFunc(visits, func(visit string) bool { return isBlockedAsDuplicate(x, c, visit) }) ||
		isBlockedByPatient(x, c)
}

// keepTag remembers a payment's request, so that a second payment with the same one raises an alarm.
func keepTag(x *journal.Tx, paymentID string) {
	if _, taken := x.Get(ledger.TagKey(paymentID)); !taken {
		x.Set(ledger.TagKey(paymentID), []byte(paymentID))
	}
}

// mayBePaid reports whether a peer that has not been compared may already have paid a request. So may one of this
// region's accounts that were lost with the gateway, and they would decline it until their repair.
func mayBePaid(x *journal.Tx, paymentID string, offers []ledger.Offer) bool {
	return x.View().IsSuspect(&x.History, paymentID) || slices.ContainsFunc(offers, func(o ledger.Offer) bool {
		home := federation.Region(o.Region)
		return x.History.IsUnsettled(home) || home == x.Self && x.CoreLoss.IsRecovering
	})
}

// adoptPayment gives a recovered payment the request that has been retried.
func adoptPayment(x *journal.Tx, now time.Time, c *ledger.CreatePayment, p *ledger.PaymentRecord) state.Outcome {
	otherBill := !x.ReplaysBefore(ledger.FormatRoutine) && !strings.HasPrefix(
		x.View().BillTag(&x.History, c.Institution, c.Bill.ID), ledger.BillTagOf(p.ID))
	if ledger.TagOf(p.ID) != ledger.TagOf(c.PaymentID) || otherBill || c.Amount < p.Confirmed ||
		needsRetry(x, p) && c.Amount < p.SharedSum() ||
		p.Purpose != "" && (p.Institution != c.Institution || p.VisitID != c.VisitID) ||
		p.Legs[0].Region != string(x.Self) && p.Legs[0].Asked > c.Amount {
		return state.Refuse(code.Conflict)
	}
	settles := needsRetry(x, p) && !IsFrozen(x, p) && !x.View().MayLackLegs(&x.History, p)
	if awaitsRecovery(x, p) && !settles || p.CoveredSum() < c.Amount && x.View().IsSuspect(&x.History, p.ID) {
		return state.Refuse(code.RegionRecovering)
	}
	x.Delete(LostKey(x, p))
	if p.Request.Platform != c.Request.Platform {
		p.Listing = nil
	}
	p.Request, p.Beneficiary, p.Credential = c.Request.WithoutAuth(), storedBeneficiary(x, &c.Beneficiary), c.Credential
	p.Institution, p.InstKind, p.Purpose = c.Institution, c.InstKind, c.Purpose
	p.VisitID, p.VisitDate, p.Bill = c.VisitID, c.VisitDate, c.Bill
	if p.InsuredYear == 0 {
		p.InsuredYear = payer.AcceptYear(x, c.InsuredYear)
	}
	p.Amount, p.AllowPartial, p.AutoConfirm, p.Recovery.Lost = c.Amount, c.AllowPartial, c.AutoConfirm, false
	x.RememberRequest(now, c.Request, ledger.RequestResultPayment, p.ID)
	indexPayment(x, p, p.Created)
	if settles {
		p.AutoConfirm = c.AutoConfirm && p.SharedSum() > 0 // Otherwise it is held first, and ApplyTerms confirms it.
		settlePayment(x, now, p)
		p.AutoConfirm = c.AutoConfirm
	}
	billed := ledger.DayListKey(ledger.ListBill, p.Request.Platform, ledger.LastChange(p.StateChanges, p.Created), p.ID)
	if row := state.Load[ledger.DayEntry](x.State, state.KeyDayList, billed); row != nil {
		row.Amount = p.Amount
		x.StoreDayEntry(ledger.ListBill, p, *row)
	}
	attributeByRetry(x, p)
	resolveDuplicate(x, p.ID)
	ActOnPayment(x, p, p.ApplyTerms(now))
	reportOverpaidBill(x, p, p)
	reportUncoveredRest(x, p)
	return state.Outcome{ID: p.ID, Replay: true}
}

// isBlockedAsDuplicate looks at the recovered payments of a visit.
func isBlockedAsDuplicate(x *journal.Tx, c *ledger.CreatePayment, visit string) bool {
	prefix := state.Key(state.KeyRecovery, ledger.PartLost+state.JoinKey(visit))
	for after := ""; ; {
		keys := state.Keys(x.Txn, prefix, after, ledger.PageMax)
		for _, key := range keys {
			p := x.Payments.Get(state.SplitKey([]byte(key[len(ledger.PartLost):]))[1])
			if p != nil && resembles(x, c, p) && blockPayment(x, c, p) {
				return true
			}
			after = key
		}
		if len(keys) < ledger.PageMax {
			return false
		}
	}
}

// isBlockedByPatient looks at the recovered payments with an unknown bill that a grant of the patient may have paid.
// Neither the amount nor the offers rule one out, because a bill can come again in parts and for another payer.
//
// A known bill does not tell the visit. Under a limit for each visit, every payment with an unknown visit counts.
func isBlockedByPatient(x *journal.Tx, c *ledger.CreatePayment) bool {
	if !x.TracksDoubts() || c.Purpose.Premium() {
		return false
	}
	patient := c.Beneficiary.Number // A stored person has no tokens.
	if c.Beneficiary.Tokens() != nil {
		patient, _ = x.FindPerson(&c.Beneficiary)
	}
	blocked, limited := false, hasVisitLimit(x, c.Purpose)
	for _, key := range x.ListKeys(state.KeyOf(state.KeyByBeneficiary, patient),
		ledger.HistoryMax) {
		g := x.Grants.Get(ledger.LastPart(key))
		blocked = blocked || g != nil && slices.ContainsFunc(listPossiblePayments(x, g), func(p *ledger.PaymentRecord) bool {
			r := p.Recovery
			return r != nil && r.Lost && (limited || !r.BillKnown) && p.Purpose == "" && usedBy(x, p) > 0 &&
				blockPayment(x, c, p)
		})
	}
	return blocked
}

func hasVisitLimit(x *journal.Tx, p policy.Purpose) bool {
	rules, _ := x.Rules.At(x.Today()) // Without rules, nothing is paid.
	return rules.Terms(p).VisitLimit > 0
}

// listPossiblePayments lists the recovered payments that are attributed to a grant, or that still can be.
func listPossiblePayments(x *journal.Tx, g *ledger.GrantRecord) []*ledger.PaymentRecord {
	var list []*ledger.PaymentRecord
	attributed := state.Key(state.KeyRecovery, ledger.PartLost+state.JoinKey(ledger.UnknownTagged+g.ID))
	for _, key := range x.ListKeys(attributed, ledger.HistoryMax) {
		p := x.Payments.Get(ledger.LastPart(key[len(ledger.PartLost):]))
		if p != nil && slices.ContainsFunc(p.Legs, func(l payment.Leg) bool { return l.GrantID == g.ID }) {
			list = append(list, p)
		}
	}
	holds, err := x.View().ListDoubtfulHolds(string(g.Payer), g.CreatedAt)
	x.Fail(err)
	for _, h := range holds {
		p := x.Payments.Get(h.PaymentID)
		if p != nil && payer.FindHoldDoubt(x, h.ID).Counted.Open > 0 &&
			(g.CreatedAt.After(h.Placed) || payer.MayHavePaid(x, g, p)) {
			list = append(list, p)
		}
	}
	return list
}

// blockPayment is blockDuplicate for a payment. Operators have checked only the amounts that were rejected, so a
// request for another amount opens a resolved alarm again.
func blockPayment(x *journal.Tx, c *ledger.CreatePayment, p *ledger.PaymentRecord) bool {
	key := state.Key(state.KeyRecovery, ledger.PartRefusedAmount+state.JoinKey(p.ID, c.Amount.String()))
	if _, seen := x.Get(key); !seen && !x.ReplaysBefore(ledger.FormatRoutine) {
		x.Set(key, nil)
		a := x.FindAlarm(ledger.AlarmPossibleDuplicate, p.ID)
		if a != nil && !a.IsOpen() {
			x.OpenAlarm(&ledger.AlarmRecord{What: a.What, ID: p.ID, Amount: usedBy(x, p)})
		}
	}
	return blockDuplicate(x, c.Request, p.ID, usedBy(x, p))
}

// resembles reports whether a request can be for the same bill as a recovered payment.
func resembles(x *journal.Tx, c *ledger.CreatePayment, p *ledger.PaymentRecord) bool {
	switch {
	case usedBy(x, p) == 0 || !p.Recovery.Lost:
		return false
	case p.Purpose != "":
		return p.Institution == c.Institution &&
			(p.Amount == c.Amount || p.Recovery.Untagged || !x.ReplaysBefore(ledger.FormatRoutine))
	case p.Recovery.BillKnown && !c.Purpose.Premium():
		return false
	}
	mayBePart := p.Recovery.Untagged && !c.Purpose.Premium() && (c.AllowPartial || len(c.Offers) > 1)
	if c.Purpose.Premium() && ledger.InsuredYear(x.Rules, c.Purpose, p.Created) != ledger.InsuredYear(x.Rules, c.Purpose,
		x.Now) {
		return false
	}
	anyPayer := p.Recovery.Untagged ||
		!x.ReplaysBefore(ledger.FormatRoutine) && !c.Purpose.Premium() // Its grant may be lost.
	return (p.Amount == c.Amount || p.Amount < c.Amount && mayBePart) &&
		slices.ContainsFunc(p.Legs, func(l payment.Leg) bool {
			return mayBeOffered(x, &l, c.Offers, anyPayer && p.Amount == c.Amount)
		})
}

// mayBeOffered reports whether a leg can be from one of the offered grants. With anywhere, a leg without a grant
// counts even if its region is no longer offered. It does not count after operators have resolved its alarm.
func mayBeOffered(x *journal.Tx, l *payment.Leg, offers []ledger.Offer, anywhere bool) bool {
	a := x.FindAlarm(ledger.AlarmUnattributed, l.HoldID)
	return l.Amount > 0 && slices.ContainsFunc(offers, func(o ledger.Offer) bool {
		return o.GrantID == l.GrantID || l.GrantID == "" && (anywhere || o.Region == l.Region) && (a == nil || a.IsOpen())
	})
}

// blockDuplicate raises the alarm for a recovered payment or refund that a request resembles, and reports whether the
// request is refused. After operators have resolved the alarm, only requests that were never refused go through. So a
// late retry cannot move money.
func blockDuplicate(x *journal.Tx, r ledger.Request, id string, amount money.Amount) bool {
	refused := refusedKey(&r)
	if a := x.FindAlarm(ledger.AlarmPossibleDuplicate, id); a == nil {
		x.RaiseMoneyAlarm(ledger.AlarmPossibleDuplicate, id, "", amount)
	} else if !a.IsOpen() {
		_, before := x.Get(refused)
		return before
	}
	x.Set(refused, nil)
	return true
}

// nextRefundNumber skips ahead for the first refund after a recovery of a payment that is older than that.
func nextRefundNumber(x *journal.Tx, p *ledger.PaymentRecord) int {
	h := &x.History
	if !p.Created.Before(h.Began) {
		return p.Refunds + 1
	}
	numbered := p.Created
	if last := x.Refunds.Get(refund.ID(p.ID, p.Refunds)); last != nil && last.Request.ID != "" {
		numbered = last.Created
	}
	if numbered.After(h.Began) {
		return p.Refunds + 1
	}
	skip := refundSkip + int(h.Generation%refundSkipSpread)
	if !x.ReplaysBefore(ledger.FormatResults) { // A lost refund may have skipped ahead for an earlier recovery.
		x.Fail(x.View().LostIntervals(func(lost *ledger.LostInterval) bool {
			if !lost.Until.Before(numbered) && lost.Until.Before(h.Began) {
				skip += refundSkip + refundSkipSpread
			}
			return true
		}))
	}
	return max(p.Refunds+1, min(p.Refunds+skip, refund.Max-refundSkip))
}
