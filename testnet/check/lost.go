package check

// This file checks what a recovery reports as lost. A response from the lost interval may have become untrue only in
// what no peer and no core system knew (I-8). A hold whose payer is lost needs an alarm (I-9).

import (
	"errors"
	"slices"
	"time"

	"gongji/gateway/client"
)

// clockSkew is how far the clock of the journal may differ from a node's.
const clockSkew = 250 * time.Millisecond

func isLost(lost []client.AuditRecovery, at time.Time) bool {
	return slices.ContainsFunc(lost, func(l client.AuditRecovery) bool {
		return at.After(l.LostFrom.Add(-clockSkew)) && at.Before(l.LostUntil.Add(clockSkew))
	})
}

// hasLost reports whether a time is in an interval that a region reports as lost.
func (p *checkRun) hasLost(region string, at time.Time) bool {
	return p.regions[region] != nil && isLost(p.regions[region].lost, at)
}

func (p *checkRun) wasRestored(region string) bool {
	return p.regions[region] != nil && len(p.regions[region].lost) > 0
}

// isRemadeGrant reports whether two grant IDs have the tag of the same request. A grant that is created again after a
// restore takes over the holds of the lost one, and the visit region keeps the old ID.
func isRemadeGrant(lost, remade string) bool {
	const from, to = len("g-110000-") + 8, len("g-110000-") + 20
	return min(len(lost), len(remade)) > to && lost[from:to] == remade[from:to]
}

// isSameGrant reports whether a hold has the grant of its leg, or one that has replaced it after a restore. Operators
// can attribute a hold from the lost interval to a new grant.
func (p *checkRun) isSameGrant(legGrant string, hold legItem) bool {
	h, home := hold.Hold, p.regions[hold.Region]
	return legGrant == h.GrantID || p.wasRestored(hold.Region) && isRemadeGrant(legGrant, h.GrantID) ||
		p.hasLost(hold.Region, h.PlacedAt) && home.recovered[h.ID] && !home.grants[legGrant]
}

// isBookLost reports whether the payer's account itself may lack what a response says about a leg. A core system does
// not know of a suspense item.
func (p *checkRun) isBookLost(l toldLeg, at time.Time) bool {
	return (p.f.Cores[l.Region] == nil || p.f.LostCores[l.Region] || l.Uncredited) && p.hasLost(l.Region, at)
}

// addUnattributedHold adds a hold that has no grant. An outside core system still knows its account. The embedded
// account store does not, so there the hold's own amounts are all that can be compared.
func (b *regionBooks) addUnattributedHold(h *client.AuditHold) error {
	if h.Captured > 0 || h.State != released && h.State != declined && h.State != captureFailed {
		b.unattributed = append(b.unattributed, h.ID)
	}
	var err error
	if b.f.Cores[b.region] != nil {
		b.checkHold(h)
		err = b.accounts.addItem(h.Account, accountItem{Hold: h})
	} else {
		h.CoreCaptured, h.CoreRefunded = h.Captured, h.Refunded-h.Suspense()
	}
	return errors.Join(err, b.legs.addItem(h.ID, legItem{Region: b.region, Hold: h}), b.addTaken(h), b.addDebts(h),
		b.addStrayHold(h))
}

// checkRebuilt checks that the region has reported everything that is missing from its rebuilt records.
func (b *regionBooks) checkRebuilt() {
	for _, id := range b.unattributed {
		if !b.clearing.recovered[id] {
			b.report.addFailure(CoreTables, "hold %s in %s has no payer and no alarm event", id, b.region)
		}
	}
	for i := range b.rebuilt {
		if p := &b.rebuilt[i]; !isLost(b.clearing.lost, p.Created) {
			b.report.addFailure(Responses, "payment %s has no request, and was not created in a lost interval", p.ID)
		}
	}
}

// isCheckLost reports whether the limits of a hold were checked against entries of an embedded book that are lost. A
// lost release or refund may have left room for it.
func (b *regionBooks) isCheckLost(h *client.AuditHold) bool {
	byOldNode := len(b.clearing.lost) > 0 && h.CheckedAt.After(b.clearing.lost[0].LostUntil) &&
		h.CheckedAt.Before(b.f.OldNodesUntil)
	isBookLost := b.f.Cores[b.region] == nil || b.f.LostCores[b.region]
	return isBookLost && (byOldNode || isLost(b.clearing.lost, h.CheckedAt))
}

// isLostPaymentTrue reports whether a payment still has everything that a survivor knew.
func (p *checkRun) isLostPaymentTrue(told *response, now *paymentFacts) bool {
	var held int64
	for _, l := range told.Legs {
		got := now.taken[l.HoldID]
		held += l.Amount
		isProven := l.Amount > 0 && !p.hasLost(l.Region, told.At) ||
			l.Captured > 0 && l.Region == told.Region && !p.isBookLost(l, told.At)
		switch {
		case isProven && now.outcome == nil, l.Amount > 0 && got.Captured > l.Amount:
			return false
		case got.Captured == 0 && p.isBookLost(l, told.At):
		case (l.Captured > 0 || told.Status == captured) && got.Captured != l.Captured:
			return false
		case got.Refunded < l.Refunded && !p.isBookLost(l, told.At):
			return false
		}
	}
	if told.Status == capturing || told.Status == captured { // The patient has paid the rest in cash.
		return now.captured <= max(held, told.Captured) || p.regions[told.Region].recovered[told.PaymentID]
	}
	isUnpaid := slices.Contains([]string{releasing, released, expired, declined}, told.Status) && !told.Completable
	return !isUnpaid || now.captured == now.refunded || now.alarmed
}

// sumSurvivingRefund returns how much of a refund was shown as done on accounts that were not lost.
func (p *checkRun) sumSurvivingRefund(told *response) int64 {
	var sum int64
	for _, l := range told.Legs {
		if !p.isBookLost(l, told.At) {
			sum += l.Refunded
		}
	}
	return sum
}

// compareLostResponse checks a response from a lost interval. It returns the amount that the accounts must have got
// back because of it.
func (p *checkRun) compareLostResponse(told *response, now *paymentFacts) int64 {
	if told.RefundID == "" {
		if !p.isLostPaymentTrue(told, now) {
			p.report.addFailure(Responses, "payment %s was reported as %s with the legs %+v before a restore, but the "+
				"visit region has %+v and the accounts have %+v",
				told.PaymentID, told.Status, told.Legs, now.outcome, now.taken)
		}
		return 0
	}
	back := p.sumSurvivingRefund(told)
	isProven := slices.ContainsFunc(told.Legs, func(l toldLeg) bool {
		return l.Refunded > 0 && (!p.hasLost(l.Region, told.At) || l.Region == told.Region && !p.isBookLost(l, told.At))
	})
	if r := now.refunds[told.RefundID]; r == nil && isProven || r != nil && r.Amount > told.Amount {
		p.report.addFailure(Responses, "refund %s of %d fen was reported as %s before a restore, but the records have %+v",
			told.RefundID, told.Amount, told.Status, r)
	}
	return back
}
