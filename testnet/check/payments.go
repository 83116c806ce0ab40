package check

// This file checks payments, legs and holds: their amounts (I-4), deadlines (I-5), and that both regions agree (I-3).

import (
	"slices"

	"gongji/gateway/client"
)

// States of payments, legs and holds in the audit.
const (
	requested     = "requested"
	held          = "held"
	placed        = "placed"
	declined      = "declined"
	inDoubt       = "in_doubt"
	capturing     = "capturing"
	captured      = "captured"
	releasing     = "releasing"
	released      = "released"
	expired       = "expired"
	captureFailed = "capture_failed"

	refundDone   = "done"
	refundFailed = "failed"
)

// checkHold checks I-4 for a hold, and that the core system has the same state and amounts.
func (b *regionBooks) checkHold(h *client.AuditHold) {
	if h.Captured > h.Amount || h.Amount > h.Asked || h.Refunded > h.Captured ||
		min(h.Captured, h.Amount, h.Refunded) < 0 {
		b.report.addFailure(Bounds, "hold %s: requested %d, held %d, captured %d, refunded %d fen", h.ID, h.Asked, h.Amount,
			h.Captured, h.Refunded)
	}
	open := h.CoreState == coreOpen
	switch h.State {
	case placed, inDoubt:
		if !open || h.CoreHeld != h.Amount {
			b.report.addFailure(OpenHolds, "hold %s is %s with %d fen, but its core system reports %q and %d",
				h.ID, h.State, h.Amount,
				h.CoreState, h.CoreHeld)
		}
	case captured:
		if h.CoreState != captured || h.CoreCaptured != h.Captured {
			b.report.addFailure(OpenHolds, "hold %s captured %d fen, but its core system reports %q and %d", h.ID, h.Captured,
				h.CoreState, h.CoreCaptured)
		}
		b.checkReturns(h)
	case declined, released, captureFailed:
		if open || h.CoreCaptured != 0 || h.Captured != 0 {
			b.report.addFailure(OpenHolds, "hold %s is %s, but its core system reports %q", h.ID, h.State, h.CoreState)
		}
	}
}

// checkReturns checks that refunds returned as much money as the core system has, as far as it has answered.
func (b *regionBooks) checkReturns(h *client.AuditHold) {
	var done, open int64
	for _, r := range h.Returns {
		switch r.State {
		case refundDone:
			done += r.Amount
		case refundFailed:
		default:
			open += r.Amount
		}
	}
	credited := done - h.Suspense()
	if done != h.Refunded || open != h.Refunding || h.CoreRefunded < credited || h.CoreRefunded > credited+open {
		b.report.addFailure(Balances,
			"hold %s has %d fen refunded and %d pending, but its refunds add up to %d and %d, and its core system reports %d",
			h.ID, h.Refunded, h.Refunding, done, open, h.CoreRefunded)
	}
	if done+open > h.Captured {
		b.report.addFailure(Bounds, "hold %s: captured %d fen, refunded %d, pending refunds %d",
			h.ID, h.Captured, done, open)
	}
}

// checkPayment checks I-4 and I-5 for a payment.
func (b *regionBooks) checkPayment(p *client.AuditPayment) {
	var sum, back int64
	for i := range p.Legs {
		l := &p.Legs[i]
		sum, back = sum+l.Captured, back+l.Refunded
		if l.Captured > l.Amount || l.Amount > l.Asked || l.Refunded+l.Refunding > l.Captured ||
			min(l.Captured, l.Amount, l.Refunded, l.Refunding) < 0 {
			b.report.addFailure(Bounds, "leg %s: requested %d, held %d, captured %d, refunded %d, pending refunds %d fen",
				l.HoldID, l.Asked, l.Amount, l.Captured, l.Refunded, l.Refunding)
		}
	}
	if back != p.Refunded {
		b.report.addFailure(Bounds, "payment %s: refunded %d fen, but its legs add up to %d", p.ID, p.Refunded, back)
	}
	if sum != p.Captured || p.Captured > p.Held || p.Confirmed > p.Held || p.Held > p.Amount ||
		p.Amount > p.SelfBorne-p.OwnAccountPaid && !p.RequestLost {
		b.report.addFailure(Bounds,
			"payment %s: self-borne %d (%d from the patient's own account), requested %d, held %d, confirmed %d, captured "+
				"%d, sum of legs %d fen",
			p.ID, p.SelfBorne, p.OwnAccountPaid, p.Amount, p.Held, p.Confirmed, p.Captured, sum)
	}
	if slices.Contains([]string{requested, held, capturing, releasing}, p.State) && b.now.After(p.DecideBy.Add(overtime)) {
		b.report.addFailure(Ends, "payment %s is %s, %s past its deadline", p.ID, p.State, b.now.Sub(p.DecideBy).Round(1e9))
	}
}

// billShare is how much of its bill a payment uses up, in fen.
func billShare(p *client.AuditPayment) int64 {
	switch p.State {
	case requested:
		return p.Amount
	case held, releasing:
		return p.Held
	case capturing:
		return p.Confirmed
	}
	return p.Captured - p.Refunded // a core system may also have taken money for a cancelled payment
}

// checkBill checks I-4 for all payments of one bill.
func (p *checkRun) checkBill(key string, items []billItem) error {
	var used, most, said int64
	found := false
	for _, item := range items {
		switch {
		case item.Payment != nil:
			used += billShare(item.Payment)
			most = max(most, item.Payment.SelfBorne-item.Payment.OwnAccountPaid)
		case item.Bill != nil:
			said += item.Bill.Used
			found = true
		}
	}
	if used > most {
		p.report.addFailure(Bounds, "bill %s: payments take %d fen of %d", key, used, most)
	}
	if found && said != used {
		p.report.addFailure(Bounds, "bill %s: %d fen are recorded, but its payments take %d", key, said, used)
	}
	return nil
}

// checkLegs checks I-3: a leg at the visit region and its hold at the payer's home agree.
func (p *checkRun) checkLegs(id string, items []legItem) error {
	var legs, holds []legItem
	var inherited []*client.AuditInherited
	for _, item := range items {
		switch {
		case item.Leg != nil:
			legs = append(legs, item)
		case item.Hold != nil:
			holds = append(holds, item)
		default:
			inherited = append(inherited, item.Inherited)
		}
	}
	switch {
	case len(legs)+len(holds) == 0:
		p.report.addFailure(LegsAndHolds, "refund %s was taken by a successor, but belongs to no leg", inherited[0].RefundID)
	case len(legs) > 1 || len(holds) > 1:
		p.report.addFailure(LegsAndHolds, "%s: %d legs and %d holds", id, len(legs), len(holds))
	case len(legs) == 0:
		p.checkOrphanHold(holds[0])
	case len(holds) == 0:
		// A request that the home refused at once leaves no hold. A released hold is rebuilt from the origin's evidence,
		// which a restored origin lacks. A declined hold is not rebuilt, and its leg is released if it had been given up.
		l := legs[0].Leg
		mayBeLost := l.State == released && p.wasRestored(l.Region) && (l.Amount == 0 || p.wasRestored(legs[0].Region))
		if l.State != declined && !mayBeLost {
			p.report.addFailure(LegsAndHolds, "leg %s is %s and has no hold in %s", id, legs[0].Leg.State, legs[0].Leg.Region)
		}
	default:
		p.checkLegHold(legs[0], p.addToHold(holds[0], inherited))
	}
	return nil
}

// checkOrphanHold checks a hold without a leg: it may only have ended without taking money.
func (p *checkRun) checkOrphanHold(h legItem) {
	if !slices.Contains([]string{declined, released, captureFailed}, h.Hold.State) {
		p.report.addFailure(LegsAndHolds, "hold %s in %s is %s, but belongs to no payment in %s", h.Hold.ID, h.Region,
			h.Hold.State, h.Hold.Origin)
	}
}

// checkLegHold compares a leg with its hold.
func (p *checkRun) checkLegHold(leg, hold legItem) {
	l, h := leg.Leg, hold.Hold
	if l.Region != hold.Region || h.Origin != leg.Region {
		p.report.addFailure(LegsAndHolds, "leg %s of %s should be in %s, but its hold is in %s for %s",
			l.HoldID, leg.Region,
			l.Region, hold.Region, h.Origin)
		return
	}
	if !slices.Contains(holdStatesAfter(l.State), h.State) {
		p.report.addFailure(LegsAndHolds, "leg %s is %s in %s, but its hold is %s in %s",
			l.HoldID, l.State, leg.Region, h.State,
			hold.Region)
		return
	}
	// If the leg was given up, or released before the home's answer came, the origin does not know the amount.
	unheard := l.Amount == 0 && (l.State == released || l.State == declined)
	// The home refunds first; the origin learns of it later.
	if h.Refunded < l.Refunded || h.Refunded > l.Refunded+l.Refunding {
		p.report.addFailure(LegsAndHolds, "leg %s has %d fen refunded and %d pending, but its hold has %d refunded",
			l.HoldID,
			l.Refunded, l.Refunding, h.Refunded)
	}
	// A restored region may know a hold only from its release, or from a source that does not name grants.
	isUnnamed := func(grant, region string) bool { return grant == "" && p.wasRestored(region) }
	if !p.isSameGrant(l.GrantID, hold) && !isUnnamed(l.GrantID, leg.Region) && !isUnnamed(h.GrantID, hold.Region) {
		p.report.addFailure(LegsAndHolds, "leg %s uses grant %q, but its hold uses grant %q",
			l.HoldID, l.GrantID, h.GrantID)
	}
	// A capture that operators have accepted from the other region's list does not say how much was held. The leg may
	// still have its grant from the backup, if both regions have lost the response to the hold request.
	isAnswerLost := p.hasLost(leg.Region, h.EndedAt) && p.hasLost(hold.Region, h.PlacedAt)
	isClaimed := (isUnnamed(l.GrantID, leg.Region) || isAnswerLost) && l.Amount == l.Captured && l.Amount < h.Amount ||
		p.wasRestored(hold.Region) && h.Purpose == "" && h.Amount == h.Captured && h.Amount < l.Amount
	if l.Captured != h.Captured || (l.Amount != h.Amount && !unheard && !isClaimed) {
		p.report.addFailure(LegsAndHolds,
			"leg %s has %d fen held and %d captured, but its hold has %d held and %d captured", l.HoldID,
			l.Amount, l.Captured, h.Amount, h.Captured)
	}
}

// holdStatesAfter are the states that a hold may have when its leg has ended or is placed. For a leg that is still
// under way there is none, so it counts as a failure until it has ended.
func holdStatesAfter(leg string) []string {
	switch leg {
	case placed:
		return []string{placed, inDoubt}
	case declined:
		// released: the home gave up at the deadline before its core system responded, and told the visit region first.
		return []string{declined, released}
	case captured:
		return []string{captured}
	case released:
		// declined: the answer came after the leg was given up. capture_failed: the decision was for an unknown hold.
		return []string{released, declined, captureFailed}
	case captureFailed:
		return []string{captureFailed, released, declined}
	}
	return nil
}
