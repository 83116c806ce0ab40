package ledger

// This file recognizes the retry of a request that a restore has lost, so that no money moves twice.
//
// The last 13 characters of a payment's id are a tag: digests of the platform, the request id and the content, keyed
// with the id of the region's history. Peers and core systems keep the id, so they keep the tag. lostbills.go has the
// letters that precede the tag.

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/state"
)

// IDLetters are the 32 characters of an id, in ascending order.
const IDLetters = "0123456789abcdefghjkmnpqrstvwxyz"

// The lengths of the parts of a payment's id.
const (
	idPrefix    = len("p-110000-")
	TimeLetters = 9 // the milliseconds since 1970, until the year 3084
	tagPlatform = 2
	tagRequest  = 9
	tagContent  = 2
	tagLetters  = tagPlatform + tagRequest + tagContent
)

// A payment's refund numbers skip at least refundSkip after a recovery, because nobody may know of a lost refund. The
// generation adds to that, so that two restores of one backup rarely skip to the same number.
const (
	refundSkip       = 16
	refundSkipSpread = 32
)

func tagPart(hash federation.Hash, n int, parts ...string) string {
	sum := hash([]byte(state.JoinKey(parts...)))
	for i := range n {
		sum[i] = IDLetters[sum[i]&31]
	}
	return string(sum[:n])
}

// TagID replaces the random end of a new payment's id by the tags of its bill and its request. A history without an id
// has no tags.
func (l *Ledger) TagID(id string, r Request, institution, bill string) string {
	in, hash := l.InForce(), l.x.cfg.Hash
	key, head := in.History.ID, id[:len(id)-tagLetters]
	if key == "" {
		return id
	}
	if in.Format >= FormatRoutine {
		head += shortenBillTag(tagBill(hash, key, institution, bill))
	}
	return head + tagPart(hash, tagPlatform, key, r.Platform) +
		tagPart(hash, tagRequest, key, r.Platform, r.ID) +
		tagPart(hash, tagContent, key, r.Platform, r.ID, string(r.Digest[:]))
}

func tagOf(paymentID string) string { return paymentID[max(len(paymentID)-tagLetters, 0):] }

// requestTagOf is the part of a tag that all requests with one platform and request id share.
func requestTagOf(paymentID string) string {
	tag := tagOf(paymentID)
	return tag[:min(len(tag), tagLetters-tagContent)]
}

func tagKey(paymentID string) []byte {
	return state.Key(state.KeyRecovery, partTag+requestTagOf(paymentID))
}

// Recovered payments are listed by their visit. These two names stand for a visit that is not known. A payment with a
// tag is also listed under unknownTagged and a grant's id, once operators have named that grant.
const (
	unknownUntagged = ""
	unknownTagged   = "\x00"
)

// unknownWithAmount lists the payments of which neither the visit nor the bill is known.
func unknownWithAmount(amount money.Amount) string { return unknownTagged + amount.String() }

func (x *tx) listByAmount(p *PaymentRecord) {
	if x.Format >= FormatRoutine && p.Recovery.Lost && p.Purpose == "" && !p.Recovery.BillKnown {
		x.Set(state.Key(state.KeyRecovery, partLost+state.JoinKey(unknownWithAmount(p.Amount), p.ID)), nil)
	}
}

func refusedKey(r *Request) []byte {
	return state.Key(state.KeyRecovery, partRefused+state.JoinKey(r.Platform, r.ID))
}

func (x *tx) lostKey(p *PaymentRecord) []byte {
	visit := x.trimID(p.VisitID)
	if visit == "" && !p.Recovery.Untagged {
		visit = unknownTagged
	}
	return state.Key(state.KeyRecovery, partLost+state.JoinKey(visit, p.ID))
}

// idTime reads when a payment was made from its id, or from that of one of its holds.
func idTime(id string) time.Time {
	var ms int64
	for i := idPrefix; i < min(len(id), idPrefix+TimeLetters); i++ {
		ms = ms<<5 | int64(max(strings.IndexByte(IDLetters, id[i]), 0))
	}
	return time.UnixMilli(ms).UTC()
}

// findTaggedPlatform returns the only platform that fits a payment's tag, or "".
func (x *tx) findTaggedPlatform(paymentID string) string {
	fitting := slices.DeleteFunc(x.listPlatforms(), func(name string) bool { return !x.fitsPlatform(paymentID, name) })
	if len(fitting) != 1 || x.History.Untagged {
		return ""
	}
	return fitting[0]
}

func (x *tx) fitsPlatform(paymentID, platform string) bool {
	return strings.HasPrefix(tagOf(paymentID), tagPart(x.cfg.Hash, tagPlatform, x.History.ID, platform))
}

// MayBeRetry reports whether a request for a visit can have been made before the last recovery began.
func (h History) MayBeRetry(visit date.Date) bool {
	return h.InRecovery() || !h.Began.IsZero() && visit <= date.Of(h.Began)
}

// FindLostPayment returns the recovered payment whose tag has the same platform and request id as a new id, or nil.
func (v View) FindLostPayment(newID string) (*PaymentRecord, error) {
	id, _ := v.State.Get(tagKey(newID))
	p, err := v.Payment(string(id))
	if p == nil || p.Recovery == nil || !p.Recovery.Lost {
		return nil, err
	}
	return p, nil
}

// checkRetry handles a new payment request that may repeat a lost one. true means that the Outcome is its response.
func (x *tx) checkRetry(now time.Time, c *CreatePayment) (state.Outcome, bool) {
	h := &x.History
	if !h.MayBeRetry(c.VisitDate) && (!c.Purpose.Premium() || h.Began.IsZero()) { // a premium is due for a whole season
		return state.Outcome{}, false
	}
	id, _ := x.Get(tagKey(c.PaymentID))
	if p := x.payments.Get(string(id)); p != nil && p.Recovery != nil && p.Recovery.Lost && c.Premium == "" {
		return x.adoptPayment(now, c, p), true
	}
	if x.mayBePaid(c.PaymentID, c.Offers) {
		return state.Refuse(code.RegionRecovering), true
	}
	if x.isPossibleDuplicate(c) {
		return state.Refuse(code.PossibleDuplicate), true
	}
	return state.Outcome{}, false
}

// mayCompleteLostBill is isPossibleDuplicate for the completion of an emergency payment.
func (x *tx) mayCompleteLostBill(c *Complete, p *PaymentRecord) bool {
	return x.tracksDoubts() && x.History.MayBeRetry(p.VisitDate) && x.isPossibleDuplicate(&CreatePayment{
		Request: c.Request, Offers: c.Offers, Beneficiary: *cmp.Or(c.Beneficiary, &p.Beneficiary), Amount: p.Amount,
		AllowPartial: p.AllowPartial, Institution: p.Institution, Purpose: p.Purpose, VisitID: p.VisitID,
	})
}

// isPossibleDuplicate reports whether a request is rejected because a recovered payment may have paid its bill.
func (x *tx) isPossibleDuplicate(c *CreatePayment) bool {
	visits := appendOnce([]string{c.VisitID, unknownUntagged, unknownWithAmount(c.Amount)}, x.trimID(c.VisitID))
	if c.Purpose.Premium() {
		visits = append(visits, unknownTagged)
	}
	for _, o := range c.Offers {
		visits = append(visits, unknownTagged+o.GrantID)
	}
	return slices.ContainsFunc(visits, func(visit string) bool { return x.isBlockedAsDuplicate(c, visit) }) ||
		x.isBlockedByPatient(c)
}

// keepTag remembers a payment's request, so that a second payment with the same one raises an alarm.
func (x *tx) keepTag(paymentID string) {
	if _, taken := x.Get(tagKey(paymentID)); !taken {
		x.Set(tagKey(paymentID), []byte(paymentID))
	}
}

// mayBePaid reports whether a peer that has not been compared may already have paid a request.
func (x *tx) mayBePaid(paymentID string, offers []Offer) bool {
	return x.view().IsSuspect(&x.History, paymentID) ||
		slices.ContainsFunc(offers, func(o Offer) bool { return x.History.IsUnsettled(federation.Region(o.Region)) })
}

// adoptPayment gives a recovered payment the request that has been retried.
func (x *tx) adoptPayment(now time.Time, c *CreatePayment, p *PaymentRecord) state.Outcome {
	otherBill := x.Format >= FormatRoutine && !strings.HasPrefix(
		x.view().BillTag(&x.History, c.Institution, c.Bill.ID), billTagOf(p.ID))
	if tagOf(p.ID) != tagOf(c.PaymentID) || otherBill || c.Amount < p.Confirmed ||
		x.needsRetry(p) && c.Amount < p.SharedSum() ||
		p.Purpose != "" && (p.Institution != c.Institution || p.VisitID != c.VisitID) ||
		p.Legs[0].Region != string(x.Self) && p.Legs[0].Asked > c.Amount {
		return state.Refuse(code.Conflict)
	}
	settles := x.needsRetry(p) && !x.isFrozen(p) && !x.view().mayLackLegs(&x.History, p)
	if x.awaitsRecovery(p) && !settles || p.CoveredSum() < c.Amount && x.view().IsSuspect(&x.History, p.ID) {
		return state.Refuse(code.RegionRecovering)
	}
	x.Delete(x.lostKey(p))
	if p.Request.Platform != c.Request.Platform {
		p.Listing = nil
	}
	p.Request, p.Beneficiary, p.Credential = c.Request.withoutAuth(), x.storedBeneficiary(&c.Beneficiary), c.Credential
	p.Institution, p.InstKind, p.Purpose = c.Institution, c.InstKind, c.Purpose
	p.VisitID, p.VisitDate, p.Bill = c.VisitID, c.VisitDate, c.Bill
	if p.InsuredYear == 0 {
		p.InsuredYear = x.acceptYear(c.InsuredYear)
	}
	p.Amount, p.AllowPartial, p.AutoConfirm, p.Recovery.Lost = c.Amount, c.AllowPartial, c.AutoConfirm, false
	x.rememberRequest(now, c.Request, RequestResultPayment, p.ID)
	x.indexPayment(p, p.Created)
	if settles {
		p.AutoConfirm = c.AutoConfirm && p.SharedSum() > 0 // Otherwise it is held first, and ApplyTerms confirms it.
		x.settlePayment(now, p)
		p.AutoConfirm = c.AutoConfirm
	}
	billed := dayListKey(ListBill, p.Request.Platform, lastChange(p.StateChanges, p.Created), p.ID)
	if row := state.Load[DayEntry](x.Tx, state.KeyDayList, billed); row != nil {
		row.Amount = p.Amount
		x.storeDayEntry(ListBill, p, *row)
	}
	x.attributeByRetry(p)
	x.resolveDuplicate(p.ID)
	x.actOnPayment(p, p.ApplyTerms(now))
	x.reportOverpaidBill(p, p)
	x.reportUncoveredRest(p)
	return state.Outcome{ID: p.ID, Replay: true}
}

// isBlockedAsDuplicate looks at the recovered payments of a visit.
func (x *tx) isBlockedAsDuplicate(c *CreatePayment, visit string) bool {
	prefix := state.Key(state.KeyRecovery, partLost+state.JoinKey(visit))
	for after := ""; ; {
		keys := state.Keys(x.Txn, prefix, after, PageMax)
		for _, key := range keys {
			p := x.payments.Get(state.SplitKey([]byte(key[len(partLost):]))[1])
			if p != nil && x.resembles(c, p) && x.blockPayment(c, p) {
				return true
			}
			after = key
		}
		if len(keys) < PageMax {
			return false
		}
	}
}

// isBlockedByPatient looks at the recovered payments with an unknown bill that a grant of the patient may have paid.
// Neither the amount nor the offers rule one out, because a bill can come again in parts and for another payer.
//
// A known bill does not tell the visit. Under a limit for each visit, every payment with an unknown visit counts.
func (x *tx) isBlockedByPatient(c *CreatePayment) bool {
	if !x.tracksDoubts() || c.Purpose.Premium() {
		return false
	}
	patient := c.Beneficiary.Number // A stored person has no tokens.
	if c.Beneficiary.Tokens() != nil {
		patient, _ = x.findPerson(&c.Beneficiary)
	}
	blocked, limited := false, x.hasVisitLimit(c.Purpose)
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyByBeneficiary, state.JoinKey(patient)), "", historyMax) {
		g := x.grants.Get(lastPart(key))
		blocked = blocked || g != nil && slices.ContainsFunc(x.listPossiblePayments(g), func(p *PaymentRecord) bool {
			r := p.Recovery
			return r != nil && r.Lost && (limited || !r.BillKnown) && p.Purpose == "" && p.UsedAmount() > 0 &&
				x.blockPayment(c, p)
		})
	}
	return blocked
}

func (x *tx) hasVisitLimit(p policy.Purpose) bool {
	rules, _ := x.Rules.At(date.Of(x.Now)) // Without rules, nothing is paid.
	return rules.Terms(p).VisitLimit > 0
}

// listPossiblePayments lists the recovered payments that are attributed to a grant, or that still can be.
func (x *tx) listPossiblePayments(g *GrantRecord) []*PaymentRecord {
	var list []*PaymentRecord
	attributed := state.Key(state.KeyRecovery, partLost+state.JoinKey(unknownTagged+g.ID))
	for _, key := range state.Keys(x.Txn, attributed, "", historyMax) {
		p := x.payments.Get(lastPart(key[len(partLost):]))
		if p != nil && slices.ContainsFunc(p.Legs, func(l payment.Leg) bool { return l.GrantID == g.ID }) {
			list = append(list, p)
		}
	}
	holds, err := x.view().listDoubtfulHolds(string(g.Payer), g.CreatedAt)
	x.Fail(err)
	for _, h := range holds {
		p := x.payments.Get(h.PaymentID)
		if p != nil && x.findHoldDoubt(h.ID).Counted.Open > 0 && (g.CreatedAt.After(h.Placed) || x.mayHavePaid(g, p)) {
			list = append(list, p)
		}
	}
	return list
}

// blockPayment is blockDuplicate for a payment. Operators have checked only the amounts that were rejected, so a
// request for another amount opens a resolved alarm again.
func (x *tx) blockPayment(c *CreatePayment, p *PaymentRecord) bool {
	key := state.Key(state.KeyRecovery, partRefusedAmount+state.JoinKey(p.ID, c.Amount.String()))
	if _, seen := x.Get(key); !seen && x.Format >= FormatRoutine {
		x.Set(key, nil)
		a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(AlarmPossibleDuplicate, p.ID))
		if a != nil && !a.IsOpen() {
			x.openAlarm(&AlarmRecord{What: a.What, ID: p.ID, Amount: p.UsedAmount()})
		}
	}
	return x.blockDuplicate(c.Request, p.ID, p.UsedAmount())
}

// resembles reports whether a request can be for the same bill as a recovered payment.
func (x *tx) resembles(c *CreatePayment, p *PaymentRecord) bool {
	switch {
	case p.UsedAmount() == 0 || !p.Recovery.Lost:
		return false
	case p.Purpose != "":
		return p.Institution == c.Institution && (p.Amount == c.Amount || p.Recovery.Untagged || x.Format >= FormatRoutine)
	case p.Recovery.BillKnown && !c.Purpose.Premium():
		return false
	}
	mayBePart := p.Recovery.Untagged && !c.Purpose.Premium() && (c.AllowPartial || len(c.Offers) > 1)
	if c.Purpose.Premium() && InsuredYear(x.Rules, c.Purpose, p.Created) != InsuredYear(x.Rules, c.Purpose, x.Now) {
		return false
	}
	anyPayer := p.Recovery.Untagged || x.Format >= FormatRoutine && !c.Purpose.Premium() // Its grant may be lost.
	return (p.Amount == c.Amount || p.Amount < c.Amount && mayBePart) &&
		slices.ContainsFunc(p.Legs, func(l payment.Leg) bool {
			return x.mayBeOffered(&l, c.Offers, anyPayer && p.Amount == c.Amount)
		})
}

// mayBeOffered reports whether a leg can be from one of the offered grants. With anywhere, a leg without a grant
// counts even if its region is no longer offered. It does not count after operators have resolved its alarm.
func (x *tx) mayBeOffered(l *payment.Leg, offers []Offer, anywhere bool) bool {
	a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(AlarmUnattributed, l.HoldID))
	return l.Amount > 0 && slices.ContainsFunc(offers, func(o Offer) bool {
		return o.GrantID == l.GrantID || l.GrantID == "" && (anywhere || o.Region == l.Region) && (a == nil || a.IsOpen())
	})
}

// blockDuplicate raises the alarm for a recovered payment or refund that a request resembles, and reports whether the
// request is refused. After operators have resolved the alarm, only requests that were never refused go through. So a
// late retry cannot move money.
func (x *tx) blockDuplicate(r Request, id string, amount money.Amount) bool {
	refused := refusedKey(&r)
	if a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(AlarmPossibleDuplicate, id)); a == nil {
		x.raiseMoneyAlarm(AlarmPossibleDuplicate, id, "", amount)
	} else if !a.IsOpen() {
		_, before := x.Get(refused)
		return before
	}
	x.Set(refused, nil)
	return true
}

// nextRefundNumber skips ahead for the first refund after a recovery of a payment that is older than that.
func (x *tx) nextRefundNumber(p *PaymentRecord) int {
	h := &x.History
	if !p.Created.Before(h.Began) {
		return p.Refunds + 1
	}
	if last := x.refunds.Get(refund.ID(p.ID, p.Refunds)); last != nil && last.Request.ID != "" &&
		last.Created.After(h.Began) {
		return p.Refunds + 1
	}
	skip := refundSkip + int(h.Generation%refundSkipSpread)
	return max(p.Refunds+1, min(p.Refunds+skip, refund.Max-refundSkip))
}
