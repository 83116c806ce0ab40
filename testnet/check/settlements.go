package check

// This file checks the days that go through the clearing center, and calculates each settlement's transfers (I-10).

import (
	"maps"
	"slices"
	"time"

	"gongji/gateway/client"
)

const monthLayout = "2006-01"

// isOnTime reports whether the center has promised a deposit for a settlement whose deadline has not passed. A day that
// has missed its cut-off waits for the next settlement, but never for that of a month that has not begun.
func (p *checkRun) isOnTime(d *client.AuditDeposit) bool {
	if d == nil {
		return false
	}
	month, err := time.Parse(monthLayout, d.Settlement)
	return err == nil && d.Settlement <= formatDay(p.now) && !p.hasPassed(findDeadline(month.Year(), month.Month()))
}

// checkDeposit checks that the center settles what both regions have signed, and in the same settlement for both.
func (p *checkRun) checkDeposit(c *regionClearing, key pairDay, d *dayBooks) {
	if d.Deposit == nil {
		if d.ViaCenter && d.Entries > 0 {
			p.report.addFailure(Clearing, "%s: day %s with %s is signed for the center, but has no deposit", c.Code, key.day,
				key.peer)
		}
		return
	}
	settled := d.Deposit.Totals
	if d.Correction != nil {
		settled = addTotals(settled, d.Correction.Totals, 1)
	}
	switch {
	case !d.ViaCenter && !p.wasRestored(c.Code): // a restored region gets its days back from the center
		p.report.addFailure(Clearing, "%s: day %s with %s is deposited, but is not signed for the center", c.Code, key.day,
			key.peer)
	case d.Signed && settled != d.Totals && !c.hasAlarm("day_differs", key.peer+"/"+key.day):
		p.report.addFailure(Clearing, "%s: day %s with %s is signed with %+v and deposited with %+v, and has no alarm event",
			c.Code, key.day, key.peer, d.Totals, settled)
	case d.Correction != nil && d.Correction.Settlement != "" && d.corrected == "" && !p.isOnTime(d.Correction) &&
		!c.isWarned(key.peer, key.day):
		p.report.addFailure(Clearing, "%s: the correction of day %s with %s is not cleared, and has no alarm event", c.Code,
			key.day, key.peer)
	}
	if peer := p.findJudged(key.peer); peer != nil && peer.days[pairDay{c.Code, key.day}] != nil {
		other := peer.days[pairDay{c.Code, key.day}]
		for _, ids := range [][2]string{{d.round, other.round}, {d.corrected, other.corrected}} {
			if ids[0] != "" && ids[1] != "" && ids[0] != ids[1] {
				p.report.addFailure(Clearing, "day %s is settled in %s at %s and in %s at %s", key.day, ids[0], c.Code, ids[1],
					key.peer)
			}
		}
	}
}

// checkSettlement checks a payable settlement: its lines against the deposits, this region's position against its
// lines, and its transfers against all positions.
func (p *checkRun) checkSettlement(c *regionClearing, r *client.AuditRound) {
	var own, listed client.AuditTotals
	for _, l := range r.Lines {
		if deposited := p.assignDeposits(c, r.ID, l); deposited != l.Totals {
			p.report.addFailure(Clearing, "%s: settlement %s has %+v for %s with %s, but its deposits have %+v", c.Code, r.ID,
				l.Totals, l.Month, l.Peer, deposited)
		}
		own = addTotals(own, l.Totals, 1)
	}
	var sum int64
	for _, position := range r.Settlement.Positions {
		if sum += position.Totals.Receivable - position.Totals.Payable; position.Region == c.Code {
			listed = position.Totals
		}
	}
	if own != listed || sum != 0 {
		p.report.addFailure(Clearing, "%s: settlement %s has the position %+v for lines of %+v, and all positions sum to %d",
			c.Code, r.ID, listed, own, sum)
	}
	got := map[[2]string]int64{}
	for _, t := range c.bank.transfers {
		if t.Round == r.ID && (t.From == c.Code || t.To == c.Code) {
			got[[2]string{t.From, t.To}] += t.Amount
		}
	}
	if want := planTransfers(r.Settlement, c.Code); !maps.Equal(got, want) {
		p.report.addFailure(Clearing, "%s: settlement %s has the transfers %v, but its positions need %v", c.Code, r.ID, got,
			want)
	}
	p.checkOneHistory(c, r)
}

func (p *checkRun) checkOneHistory(c *regionClearing, r *client.AuditRound) {
	for code := range p.regions {
		if peer := p.findJudged(code); peer != nil && slices.ContainsFunc(peer.rounds, func(o *client.AuditRound) bool {
			return o.Payable && o.Settlement != nil && o.Settlement.Number == r.Settlement.Number &&
				(o.ID != r.ID || !slices.Equal(o.Settlement.Positions, r.Settlement.Positions))
		}) {
			p.report.addFailure(Clearing, "%s and %s may pay different versions of settlement %d", c.Code, code,
				r.Settlement.Number)
		}
	}
}

// assignDeposits marks a line's days and corrections as cleared by a settlement, and returns their deposited totals.
func (p *checkRun) assignDeposits(c *regionClearing, id string, l client.AuditRoundLine) client.AuditTotals {
	var sum client.AuditTotals
	assign := func(what string, deposit *client.AuditDeposit, in *string) {
		switch {
		case *in != "":
			p.report.addFailure(Clearing, "%s: %s with %s is payable twice, in %s and %s", c.Code, what, l.Peer, *in, id)
		case deposit == nil:
			p.report.addFailure(Clearing, "%s: settlement %s has %s with %s, which is not deposited", c.Code, id, what, l.Peer)
		default:
			*in, sum = id, addTotals(sum, deposit.Totals, 1)
		}
	}
	for _, day := range l.Days {
		d := c.findDay(l.Peer, day)
		assign("day "+day, d.Deposit, &d.round)
	}
	for _, day := range l.Corrections {
		d := c.findDay(l.Peer, day)
		assign("the correction of day "+day, d.Correction, &d.corrected)
	}
	return sum
}

// planTransfers returns a region's transfers by payer and payee. Each position travels along its route to the center.
// The step from a region that has left to its successor needs no transfer.
func planTransfers(s *client.AuditSettlement, region string) map[[2]string]int64 {
	const stepsMax = 3 // a successor, an agent and the center
	positions := map[string]client.AuditPosition{}
	for _, position := range s.Positions {
		positions[position.Region] = position
	}
	owed := map[[2]string]int64{} // by a region and its next one toward the center
	for _, first := range s.Positions {
		for at, step := first, 0; at.Region != s.Center && step < stepsMax; at, step = positions[at.Via], step+1 {
			if !at.Left && (at.Region == region || at.Via == region) {
				owed[[2]string{at.Region, at.Via}] += first.Totals.Payable - first.Totals.Receivable
			}
		}
	}
	transfers := map[[2]string]int64{}
	for pair, amount := range owed {
		if amount > 0 {
			transfers[pair] = amount
		} else if amount < 0 {
			transfers[[2]string{pair[1], pair[0]}] = -amount
		}
	}
	return transfers
}
