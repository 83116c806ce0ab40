package ledger

// This file rebuilds the origin's side after a restore: payments and their refunds.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

// AddAnswer adds a home's response to the hold request, and returns f.
func (f *LegFacts) AddAnswer(m *wirepb.HoldAnswer, at time.Time) *LegFacts {
	switch {
	case f.End != "" || f.Placed > 0: // a repeat
	case m.GetCode() != "":
		f.End, f.At = hold.Declined.String(), at
	default:
		f.Placed, f.Payer, f.PayerName, f.At = money.Amount(m.GetAmount()), m.GetPayer(), m.GetPayerName(), at
	}
	return f
}

// AddOutcome adds a home's report of the hold's end, and returns f.
func (f *LegFacts) AddOutcome(m *wirepb.Outcome, at time.Time) *LegFacts {
	if f.End == "" && hold.ParseEnd(m.GetState()) != 0 {
		f.End, f.Captured, f.Forced, f.At = m.GetState(), money.Amount(m.GetCaptured()), m.GetForced(), at
	}
	return f
}

// lostLeg translates facts for package payment.
func (f *LegFacts) lostLeg(home federation.Region) *payment.LostLeg {
	l := payment.Leg{
		HoldID: f.ID, GrantID: f.Visit.GrantID, Region: string(home), Asked: f.Visit.Asked, Amount: f.Placed,
		Share: f.Share, Captured: f.Captured, Payer: f.Payer, PayerName: f.PayerName, GivenUp: f.Hidden, Claim: f.Forced,
	}
	switch end := hold.ParseEnd(f.End); {
	case end == hold.Captured:
		l.State = payment.LegCaptured
	case end != 0:
		l.State = payment.LegReleased
	}
	return &payment.LostLeg{Leg: l, Release: f.Release}
}

// rebuildLeg adds facts to the leg that a home has, and reports whether they changed it.
func (x *tx) rebuildLeg(home federation.Region, f *LegFacts) bool {
	id, ok := payment.OfHold(f.ID)
	if !ok || !isIDOf("p", id, x.Self) || len(f.ID) > idMax || x.mayHaveLeft(state.KeyPayment, id) {
		return false
	}
	p := x.payments.Get(id)
	isNew := p == nil
	if isNew {
		p = x.newLostPayment(id)
	}
	wasOpen, legs := p.Leg(f.ID) == nil || !p.Leg(f.ID).State.Final() || p.Leg(f.ID).Asked == 0, len(p.Legs)
	var before payment.Leg
	if l := p.Leg(f.ID); l != nil {
		before = *l
	}
	if !p.MergeLeg(f.lostLeg(home), string(x.Self)) {
		return false
	}
	if isNew {
		x.keepTag(p.ID)
		x.Set(x.lostKey(p), nil)
		x.noteLostBill(p, billTagOf(p.ID))
	}
	at, l := x.markUnsettled(p, f.At), p.Leg(f.ID)
	if x.Format >= FormatRoutine && p.State == payment.Requested && !p.Recovery.Lost {
		p.Recovery.Requesting = true
	}
	if p.Recovery.Lost {
		p.InferAmount()
		x.describeLostPayment(p, &f.Visit)
	} else if len(p.Legs) > legs && f.Visit.DecideBy.After(p.DecideBy) {
		p.DecideBy = f.Visit.DecideBy // of a completion
	}
	x.feedLeg(&before, l, at)
	if wasOpen && l.State.Final() {
		x.countLeg(l, at)
		x.atTime(at, func() { x.noteLegEnd(p, l) })
	}
	return true
}

// newLostPayment begins the record of a payment of which only its id is known.
func (x *tx) newLostPayment(id string) *PaymentRecord {
	made := x.lostTime(idTime(id))
	return &PaymentRecord{
		Payment: payment.Payment{
			ID: id, State: payment.Requested, AllowPartial: true, Created: made, DecideBy: x.longestDecision(made),
		},
		Request:      Request{Platform: x.findTaggedPlatform(id)},
		StateChanges: addStateChange(nil, made, uint8(payment.Requested)),
		Recovery:     &PaymentRecovery{Lost: true, Untagged: x.History.Untagged},
	}
}

// describeLostPayment adds what a hold request says about the visit.
func (x *tx) describeLostPayment(p *PaymentRecord, v *Visit) {
	if p.Purpose != "" || v.Purpose == "" {
		return
	}
	x.Delete(x.lostKey(p))
	p.Purpose, p.Institution, p.VisitID, p.DecideBy = policy.Purpose(v.Purpose), v.Institution, v.VisitID, v.DecideBy
	x.Set(x.lostKey(p), nil)
	x.Set(state.Key(state.KeyByVisit, state.JoinKey(p.VisitID, idWithTime(p.Created, p.ID))), nil)
	if rec := x.indexRecord(v.GrantID); rec != nil {
		x.nameBeneficiary(p, rec)
	} else if p.Purpose.Premium() {
		x.Set(state.Key(state.KeyRecovery, partPremium+state.JoinKey(v.GrantID, p.ID)), nil)
	}
}

func (x *tx) nameBeneficiary(p *PaymentRecord, rec *IndexRecord) {
	p.Beneficiary = Person{Number: rec.Beneficiary, Region: string(x.Self)}
	if who := x.persons.Get(rec.Beneficiary); who != nil {
		p.Beneficiary.MaskedNumber, p.Beneficiary.MaskedName = who.MaskedNumber, who.MaskedName
	}
}

// registerLostPremiums enters the recovered premiums of a grant in the register, when the index gets that grant back.
func (x *tx) registerLostPremiums(rec *IndexRecord) {
	prefix := state.Key(state.KeyRecovery, partPremium+state.JoinKey(rec.Entry.ID))
	for _, key := range state.Keys(x.Txn, prefix, "", PageMax) {
		x.Delete(state.Key(state.KeyRecovery, key))
		if p := x.payments.Get(state.SplitKey([]byte(key[len(partPremium):]))[1]); p != nil && p.Beneficiary.Region == "" {
			x.nameBeneficiary(p, rec)
			x.actOnPayment(p, nil)
		}
	}
}

// markUnsettled stores a payment that has new facts, and sets the deadline that settles it once all its sources have
// been read. It returns the time of the facts.
func (x *tx) markUnsettled(p *PaymentRecord, at time.Time) time.Time {
	if p.Recovery == nil {
		p.Recovery = new(PaymentRecovery)
	}
	at, p.Recovery.Unsettled = x.lostTime(at), true
	if at.After(p.Recovery.At) {
		p.Recovery.At = at
	}
	x.SetDeadline(state.DuePayment, p.ID, &p.Due, x.Now)
	x.payments.Put(p.ID, p)
	return at
}

// settlePayment derives a payment's state from its legs, and sends the decisions that are still open.
func (x *tx) settlePayment(now time.Time, p *PaymentRecord) {
	if p.Recovery == nil {
		p.Recovery = &PaymentRecovery{At: now}
	}
	if until := x.awaitRetryUntil(p); until.After(now) {
		x.listByAmount(p)
		x.SetDeadline(state.DuePayment, p.ID, &p.Due, until)
		x.payments.Put(p.ID, p)
		return
	}
	before, legs, at := p.State, slices.Clone(p.Legs), p.Recovery.At
	if last := lastChange(p.StateChanges, p.Created); last.After(at) {
		at = last
	}
	var guessed money.Amount
	if x.Format >= FormatRoutine {
		guessed = p.GiveUpReplacedLegs()
		guessed += p.GiveUpLaterOpenLegs()
		guessed += max(p.SumUnprovenLegs(string(x.Self)), p.SumUnconfirmedLegs())
	}
	effects, doubt := p.Settle(now, at, !p.Recovery.Claimed && !x.needsRetry(p))
	if x.Format >= FormatRoutine && p.Held > p.Amount { // no source shows which of several legs was given up
		effects = append(effects, p.ApplyTerms(now)...)
	}
	if x.Format >= FormatRoutine && p.State == payment.Held && (before == payment.Requested || p.Recovery.Lost) {
		guessed = max(guessed, p.SumLaterOpenLegs())
	}
	for i := range legs {
		x.feedLeg(&legs[i], &p.Legs[i], at)
	}
	p.Recovery.Unsettled = false
	x.listByAmount(p)
	for _, e := range effects {
		x.sendLegMessage(p, e)
	}
	x.atTime(at, func() { x.actOnPayment(p, nil) })
	x.raiseShortfall(before, p)
	x.raiseDoubts(p, doubt+guessed)
}

// needsRetry reports whether only the amount in a payment's lost request can tell which of its legs count.
func (x *tx) needsRetry(p *PaymentRecord) bool {
	return x.Format >= FormatRoutine && p.Recovery.Lost && p.Recovery.Unsettled && p.MayHaveReplacedLeg()
}

// awaitRetryUntil returns how long a payment stays unsettled without its retry. A held payment waits until it expires.
// A confirmed one waits as long as operators may re-enter lost changes. Its open legs are then released with an alarm.
func (x *tx) awaitRetryUntil(p *PaymentRecord) time.Time {
	switch {
	case !x.needsRetry(p):
	case p.SharedSum() == 0:
		return p.DecideBy
	case x.History.MayLackEvents(x.Now):
		return x.Now.Add(time.Hour)
	}
	return time.Time{}
}

// raiseDoubts raises the alarms of a settled payment that may differ from what happened in the lost interval.
func (x *tx) raiseDoubts(p *PaymentRecord, released money.Amount) {
	// A missing leg in a Book may have been captured. A core system would have shown it.
	if released > 0 || p.Confirmed > 0 && p.HasGap() && x.canLoseLegs(p) || x.mayLackRefundLeg(p) {
		x.raiseMoneyAlarm(AlarmRecoveryIncomplete, p.ID, "", released)
	}
	x.checkRequestedLegs(p)
	// The collection registers a premium in the core system while its money is held. Nobody will capture this one.
	collected := x.fitsPlatform(p.ID, PremiumPlatform) && (p.Purpose == "" || p.Purpose.Premium()) ||
		p.Recovery.Untagged && p.Purpose.Premium()
	if p.Recovery.Lost && p.State == payment.Held && x.cfg.Book == nil && collected {
		x.raiseMoneyAlarm(AlarmPremiumOwed, p.ID, "", p.Held)
	}
	if twin, _ := x.Get(tagKey(p.ID)); p.Recovery.Lost && string(twin) != p.ID && p.UsedAmount() > 0 {
		if other := x.payments.Get(string(twin)); other != nil && other.UsedAmount() > 0 {
			x.raiseMoneyAlarm(AlarmPaidTwice, p.ID, "", min(p.UsedAmount(), other.UsedAmount()))
		}
	}
	x.checkLaterPayment(p)
}

// mayLackRefundLeg reports whether a recovered refund may have had a part that never reached its home. A refund takes
// from the last leg first, and goes on to the one before when that is used up.
func (x *tx) mayLackRefundLeg(p *PaymentRecord) bool {
	for n := 1; n <= p.Refunds; n++ {
		r := x.refunds.Get(refund.ID(p.ID, n))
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

// rebuildRefund adds facts to the part of a refund that a home has, and reports whether they changed it.
func (x *tx) rebuildRefund(home federation.Region, f *RefundFacts) bool {
	paymentID, n, _ := refund.OfID(f.RefundID)
	p := x.payments.Get(paymentID)
	if p == nil || p.Leg(f.HoldID) == nil || p.Leg(f.HoldID).Region != string(home) {
		return false
	}
	at, paid, r := x.lostTime(f.At), p.Leg(f.HoldID), x.refunds.Get(f.RefundID)
	if r == nil {
		r = &RefundRecord{Refund: refund.Refund{ID: f.RefundID, PaymentID: p.ID, Created: at}}
	}
	added := r.Leg(f.HoldID) == nil
	if added {
		if f.Amount <= 0 || r.Request.ID != "" {
			return false
		}
		r.Legs = append(r.Legs, refund.Leg{
			HoldID: f.HoldID, GrantID: paid.GrantID, Region: paid.Region, Amount: f.Amount, State: refund.Requested,
			Wait: refund.ResendFirst, Resend: x.Now,
		})
		r.Amount, paid.Refunding, p.Refunds = r.Amount+f.Amount, paid.Refunding+f.Amount, max(p.Refunds, n)
	}
	var ended *refund.Leg
	if said, _ := refund.ParseState(f.State); said.Final() {
		ended = r.OnAnswer(f.HoldID, said, x.acceptRefundCode(f.Code))
	}
	if ended == nil && !added {
		return false
	}
	x.markUnsettled(p, p.Created)
	x.atTime(at, func() { x.storeRefundAnswer(p, r, ended, refund.Requested) })
	return true
}
