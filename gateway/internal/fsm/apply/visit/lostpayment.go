package visit

// This file rebuilds the payments that a restore has lost.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// RebuildLeg adds facts to the leg that a home has, and reports whether they changed it.
func RebuildLeg(x *journal.Tx, home federation.Region, f *ledger.LegFacts) bool {
	id, ok := payment.OfHold(f.ID)
	if !ok || !ledger.IsIDOf("p", id, x.Self) || len(f.ID) > ledger.IDMax || MayHaveBeenArchived(x, state.KeyPayment, id) {
		return false
	}
	p := x.Payments.Get(id)
	isNew := p == nil
	if isNew {
		p = newLostPayment(x, id)
	}
	wasOpen, legs := p.Leg(f.ID) == nil || !p.Leg(f.ID).State.Final() || p.Leg(f.ID).Asked == 0, len(p.Legs)
	var before payment.Leg
	if l := p.Leg(f.ID); l != nil {
		before = *l
	}
	if !p.MergeLeg(f.LostLeg(home), string(x.Self)) {
		return false
	}
	if isNew {
		keepTag(x, p.ID)
		x.Set(LostKey(x, p), nil)
		NoteLostBill(x, p, ledger.BillTagOf(p.ID))
	}
	at, l := MarkUnsettled(x, p, f.At), p.Leg(f.ID)
	if !x.ReplaysBefore(ledger.FormatRoutine) && p.State == payment.Requested && !p.Recovery.Lost {
		p.Recovery.Requesting = true
	}
	if p.Recovery.Lost {
		p.InferAmount()
		describeLostPayment(x, p, &f.Visit)
	} else if len(p.Legs) > legs && f.Visit.DecideBy.After(p.DecideBy) {
		p.DecideBy = f.Visit.DecideBy // of a completion
	}
	x.FeedLeg(&before, l, at)
	if wasOpen && l.State.Final() {
		x.CountLeg(l, at)
		AtTime(x, at, func() { x.NoteLegEnd(p, l) })
	}
	return true
}

// newLostPayment begins the record of a payment of which only its id is known.
func newLostPayment(x *journal.Tx, id string) *ledger.PaymentRecord {
	made := payer.LostTime(x, ledger.IDTime(id))
	return &ledger.PaymentRecord{
		Payment: payment.Payment{
			ID: id, State: payment.Requested, AllowPartial: true, Created: made, DecideBy: payer.LongestDecision(x, made),
		},
		Request:      ledger.Request{Platform: findTaggedPlatform(x, id)},
		StateChanges: ledger.AddStateChange(nil, made, uint8(payment.Requested)),
		Recovery:     &ledger.PaymentRecovery{Lost: true, Untagged: x.History.Untagged},
	}
}

// describeLostPayment adds what a hold request says about the visit.
func describeLostPayment(x *journal.Tx, p *ledger.PaymentRecord, v *ledger.Visit) {
	if p.Purpose != "" || v.Purpose == "" {
		return
	}
	x.Delete(LostKey(x, p))
	p.Purpose, p.Institution, p.VisitID, p.DecideBy = policy.Purpose(v.Purpose), v.Institution, v.VisitID, v.DecideBy
	x.Set(LostKey(x, p), nil)
	x.Set(state.KeyOf(state.KeyByVisit, p.VisitID, ledger.IDWithTime(p.Created, p.ID)), nil)
	if rec := payer.IndexRecord(x, v.GrantID); rec != nil {
		NameBeneficiary(x, p, rec)
	} else if p.Purpose.Premium() {
		x.Set(state.Key(state.KeyRecovery, ledger.PartPremium+state.JoinKey(v.GrantID, p.ID)), nil)
	}
}

// NameBeneficiary gives a recovered payment the beneficiary of a grant in the index.
func NameBeneficiary(x *journal.Tx, p *ledger.PaymentRecord, rec *ledger.IndexRecord) {
	p.Beneficiary = ledger.Person{Number: rec.Beneficiary, Region: string(x.Self)}
	if who := x.Persons.Get(rec.Beneficiary); who != nil {
		p.Beneficiary.MaskedNumber, p.Beneficiary.MaskedName = who.MaskedNumber, who.MaskedName
	}
}

// MarkUnsettled stores a payment that has new facts, and sets the deadline that settles it once all its sources have
// been read. It returns the time of the facts.
func MarkUnsettled(x *journal.Tx, p *ledger.PaymentRecord, at time.Time) time.Time {
	if p.Recovery == nil {
		p.Recovery = new(ledger.PaymentRecovery)
	}
	at, p.Recovery.Unsettled = payer.LostTime(x, at), true
	if at.After(p.Recovery.At) {
		p.Recovery.At = at
	}
	x.SetDeadline(state.DuePayment, p.ID, &p.Due, x.Now)
	x.Payments.Put(p.ID, p)
	return at
}

// settlePayment derives a payment's state from its legs, and sends the decisions that are still open.
func settlePayment(x *journal.Tx, now time.Time, p *ledger.PaymentRecord) {
	if p.Recovery == nil {
		p.Recovery = &ledger.PaymentRecovery{At: now}
	}
	if until := awaitRetryUntil(x, p); until.After(now) {
		ListByAmount(x, p)
		x.SetDeadline(state.DuePayment, p.ID, &p.Due, until)
		x.Payments.Put(p.ID, p)
		return
	}
	before, legs, at := p.State, slices.Clone(p.Legs), p.Recovery.At
	if last := ledger.LastChange(p.StateChanges, p.Created); last.After(at) {
		at = last
	}
	var guessed money.Amount
	if !x.ReplaysBefore(ledger.FormatRoutine) {
		guessed = p.GiveUpReplacedLegs()
		guessed += p.GiveUpLaterOpenLegs()
		guessed += max(p.SumUnprovenLegs(string(x.Self)), p.SumUnconfirmedLegs())
	}
	effects, doubt := p.Settle(now, at, !p.Recovery.Claimed && !needsRetry(x, p))
	if !x.ReplaysBefore(ledger.FormatRoutine) && p.Held > p.Amount { // no source shows which of several legs was given up
		effects = append(effects, p.ApplyTerms(now)...)
	}
	if !x.ReplaysBefore(ledger.FormatRoutine) && p.State == payment.Held &&
		(before == payment.Requested || p.Recovery.Lost) {
		guessed = max(guessed, p.SumLaterOpenLegs())
	}
	for i := range legs {
		x.FeedLeg(&legs[i], &p.Legs[i], at)
	}
	p.Recovery.Unsettled = false
	ListByAmount(x, p)
	for _, e := range effects {
		SendLegMessage(x, p, e)
	}
	AtTime(x, at, func() { ActOnPayment(x, p, nil) })
	x.RaiseShortfall(before, p)
	raiseDoubts(x, p, doubt+guessed)
}

// needsRetry reports whether only the amount in a payment's lost request can tell which of its legs count.
func needsRetry(x *journal.Tx, p *ledger.PaymentRecord) bool {
	return !x.ReplaysBefore(ledger.FormatRoutine) && p.Recovery.Lost && p.Recovery.Unsettled && p.MayHaveReplacedLeg()
}

// awaitRetryUntil returns how long a payment stays unsettled without its retry. A held payment waits until it expires.
// A confirmed one waits as long as operators may re-enter lost changes. Its open legs are then released with an alarm.
func awaitRetryUntil(x *journal.Tx, p *ledger.PaymentRecord) time.Time {
	switch {
	case !needsRetry(x, p):
	case p.SharedSum() == 0:
		return p.DecideBy
	case x.History.MayLackEvents(x.Now):
		return x.Now.Add(time.Hour)
	}
	return time.Time{}
}

// raiseDoubts raises the alarms of a settled payment that may differ from what happened in the lost interval.
// In a payment that allowed a partial amount, a later payer's open hold is released if an earlier payer's capture is
// known. If the backup has a request with automatic confirmation and no capture is known, all its holds are released.
func raiseDoubts(x *journal.Tx, p *ledger.PaymentRecord, released money.Amount) {
	// A missing leg in a Book may have been captured. A core system would have shown it.
	if released > 0 || p.Confirmed > 0 && p.HasGap() && canLoseLegs(x, p) || mayLackRefundLeg(x, p) {
		x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, p.ID, "", released)
	}
	checkRequestedLegs(x, p)
	// The collection registers a premium in the core system while its money is held. Nobody will capture this one.
	collected := fitsPlatform(x, p.ID, ledger.PremiumPlatform) && (p.Purpose == "" || p.Purpose.Premium()) ||
		p.Recovery.Untagged && p.Purpose.Premium()
	if p.Recovery.Lost && p.State == payment.Held && x.Config.Book == nil && collected {
		x.RaiseMoneyAlarm(ledger.AlarmPremiumOwed, p.ID, "", p.Held)
	}
	wasRegistered := p.Premium != "" || collected && p.Purpose.Premium() && !p.Recovery.Untagged
	if wasRegistered && p.State == payment.Captured && x.Config.Book == nil {
		payer.MarkWrite(x, ledger.CoreMark{Premium: p.ID}) // The core system may have lost the registration too.
	}
	if twin, _ := x.Get(ledger.TagKey(p.ID)); p.Recovery.Lost && string(twin) != p.ID && usedBy(x, p) > 0 {
		if other := x.Payments.Get(string(twin)); other != nil && usedBy(x, other) > 0 {
			x.RaiseMoneyAlarm(ledger.AlarmPaidTwice, p.ID, "", min(usedBy(x, p), usedBy(x, other)))
		}
	}
	checkLaterPayment(x, p)
}

// mayLackRefundLeg reports whether a recovered refund may have had a part that never reached its home. A refund takes
// from the last leg first, and continues with the one before when that is used up.
func mayLackRefundLeg(x *journal.Tx, p *ledger.PaymentRecord) bool {
	for n := 1; n <= p.Refunds; n++ {
		r := x.Refunds.Get(refund.ID(p.ID, n))
		if r == nil || r.Request.ID != "" {
			continue
		}
		stopped := false // a leg of the refund still has money, so the refund has ended there
		for _, l := range slices.Backward(p.Legs) {
			if l.Refundable() > 0 && r.Leg(l.HoldID) == nil && !stopped {
				return true
			}
			stopped = stopped || l.Refundable() > 0
		}
	}
	return false
}

// DescribeHold adds the visit to a recovered hold, which then counts in that visit's limit.
func DescribeHold(x *journal.Tx, h *ledger.HoldRecord, purpose policy.Purpose, institution, visitID string) {
	before := h.VisitID
	h.Purpose, h.Institution, h.VisitID = purpose, institution, visitID
	x.TrimVisit(h, func(key string) money.Amount { return payer.AmountUsed(x, key) })
	if !x.ReplaysBefore(ledger.FormatRoutine) && h.Counted > 0 {
		payer.AddUse(x, ledger.VisitUseKey(h.Account, h.Origin, before), -h.Counted)
		payer.AddUse(x, ledger.VisitUseKey(h.Account, h.Origin, h.VisitID), h.Counted)
	}
}

// attributeByRetry uses the request of a recovered payment for its holds in this region.
func attributeByRetry(x *journal.Tx, p *ledger.PaymentRecord) {
	if x.ReplaysBefore(ledger.FormatRoutine) {
		return
	}
	for _, l := range p.Legs {
		if h := x.Holds.Get(l.HoldID); h != nil && h.Purpose == "" {
			DescribeHold(x, h, p.Purpose, p.Institution, p.VisitID)
			x.Holds.Put(h.ID, h)
			payer.TrackDoubt(x, h, func(d *ledger.HoldDoubt) { d.Patient = p.Beneficiary.Number })
		}
	}
	payer.InferGrants(x, p.Beneficiary.Number)
}
