package payer

// This file moves the money of a corrected wallet between the quotas of two years.

import (
	"cmp"
	"math"
	"slices"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// walletExcess returns what payments have taken beyond the new remainder. It is read before the correction applies.
func (c *correction) walletExcess() money.Amount {
	if c.continues {
		return c.grant.Reserve.Overdrawn - c.grant.Reserve.Left - c.addedToWallet()
	}
	return c.drawn - c.New.Grant.Terms.Limit
}

// unmoved returns CorrectedOrigin.Unmoved, without an excess that a refund or a top-up has settled since.
func (c *correction) unmoved() money.Amount {
	unsettled := max(c.grant.Reserve.Overdrawn, c.drawn-c.Old.Grant.Terms.Limit)
	return max(cmp.Or(c.grant.Origin.Corrected, new(ledger.CorrectedOrigin)).Unmoved, -unsettled)
}

// spentOutsideQuota returns what payments have drawn of the money that the correction takes out of the quota. An excess
// stays counted, because it was no earlier year's money.
func (c *correction) spentOutsideQuota() money.Amount {
	g, spent := c.grant, -c.addedUnspent()-c.unmoved()
	if c.continues {
		spent = spent.Less(g.Reserve.CountedIn(g.Origin.Used.BenefitYear))
	} else if c.New.Status.Final() {
		return 0
	}
	return spent.Less(c.walletExcess())
}

// listHolds returns a grant's holds that are not archived, oldest first. It reads nothing if there is nothing to move.
func (x *Tx) listHolds(g *ledger.GrantRecord, toMove money.Amount) []*ledger.HoldRecord {
	if toMove == 0 {
		return nil
	}
	var holds []*ledger.HoldRecord
	payer, seen := state.JoinKey(string(g.Payer)), map[string]bool{}
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyStatement, payer), "", math.MaxInt) {
		ref, _ := ledger.ParseMovementKey(key[len(payer):])
		if h := x.Holds.Get(ref.HoldID); h != nil && h.GrantID == g.ID && !seen[h.ID] {
			holds, seen[h.ID] = append(holds, h), true
		}
	}
	return holds
}

// sumUnspentTopUps returns what later payments have left of the payer's own top-ups, up to a limit.
func (x *Tx) sumUnspentTopUps(g *ledger.GrantRecord, limit money.Amount) money.Amount {
	topUps, err := x.View().TopUps(g)
	x.Fail(err)
	holds := x.listHolds(g, limit)
	var unspent, since money.Amount
	for _, t := range slices.Backward(topUps) {
		for last := len(holds) - 1; last >= 0 && !holds[last].Placed.Before(t.Created); last-- {
			since, holds = since-holds[last].Counted, holds[:last]
		}
		if t.Status == ledger.TopUpDone && t.ID != g.FirstTopUp(0).ID {
			since += t.Amount
		}
		unspent = max(unspent, since)
	}
	return min(unspent, limit)
}

// uncountPayments moves up to amount of a wallet's latest payments to the year before its import, and returns how much.
// The holds record this, so that a refund returns the money to that year.
func (x *Tx) uncountPayments(g *ledger.GrantRecord, amount money.Amount) money.Amount {
	year, rest := g.Origin.Used.BenefitYear, amount
	for _, h := range slices.Backward(x.listHolds(g, amount)) {
		years, moved := moveToYearBefore(fitYears(h.QuotaYears, h.Counted, h.Year), year, rest)
		if moved == 0 {
			continue
		}
		x.countInQuota(h, h.Counted, 0)
		h.QuotaYears, rest = years, rest-moved
		x.countInQuota(h, 0, h.Counted)
		h.DrawnYears, _ = moveToYearBefore(h.DrawnYears, year, moved)
		x.Holds.Put(h.ID, h)
	}
	return amount - rest
}

// fitYears returns a copy of a list that adds up to total. What the list lacks belongs to year.
func fitYears(parts []ledger.YearAmount, total money.Amount, year int) []ledger.YearAmount {
	parts, _ = cutYears(append(slices.Clone(parts), ledger.YearAmount{Year: year, Amount: total}), ledger.SumYears(parts))
	return parts
}

// moveToYearBefore moves up to amount out of a year, beginning at the end of a list. It also returns how much.
func moveToYearBefore(parts []ledger.YearAmount, year int, amount money.Amount) ([]ledger.YearAmount, money.Amount) {
	var moved money.Amount
	for i := len(parts) - 1; i >= 0 && moved < amount; i-- {
		if part := min(amount-moved, parts[i].Amount); parts[i].Year == year {
			parts[i].Amount, moved = parts[i].Amount-part, moved+part
			parts = slices.Insert(parts, i+1, ledger.YearAmount{Year: year - 1, Amount: part})
		}
	}
	return slices.DeleteFunc(parts, func(p ledger.YearAmount) bool { return p.Amount == 0 }), moved
}

// moveRecoveredUse moves what recovered payments have spent of a lost correction to the remainder's year. With a core
// system, the recovery has counted that money like a lost top-up.
func (x *Tx) moveRecoveredUse(g *ledger.GrantRecord, amount money.Amount) {
	for _, h := range x.listHolds(g, amount) {
		if !h.InCore || h.Placed.Before(x.History.LostFrom) {
			continue
		}
		if part := min(amount, h.Counted-ledger.SumYears(h.QuotaYears)); part > 0 {
			x.addQuotaYears(h, []ledger.YearAmount{{Year: g.Origin.Used.BenefitYear - 1, Amount: part}})
			x.Holds.Put(h.ID, h)
			amount -= part
		}
	}
}

// resizeImportedWallet also divides the money among the years' quotas again.
func (x *Tx) resizeImportedWallet(c *correction, left money.Amount) {
	g, year := c.grant, c.grant.Origin.Used.BenefitYear
	r, done := &g.Reserve, g.Origin.Corrected
	var parts []ledger.YearAmount
	rest := left
	for later := x.BenefitYear(x.Now); later > year; later-- {
		parts = append(parts, ledger.YearAmount{Year: later, Amount: min(rest, r.CountedIn(later))})
		rest = left - ledger.SumYears(parts)
	}
	due := r.CountedIn(year) + done.Unmoved + c.addedUnspent()
	counted := min(max(due, 0), rest)
	x.changeImportedUse(ledger.YearUseKey(c.payer, year), due.Less(counted)-max(done.Unmoved, 0))
	done.Unmoved = due - counted
	x.takeLaterYears(g, r.Left)
	x.resizeReserve(x.Now, g, left)
	x.assignYears(g, append(parts,
		ledger.YearAmount{Year: year, Amount: counted}, ledger.YearAmount{Year: year - 1, Amount: rest - counted}))
	// A top-up keeps its year, so the payments before it have spent the remainder instead.
	swapped := x.uncountPayments(g, x.sumUnspentTopUps(g, r.Left).Less(ledger.SumYears(r.Later)))
	x.assignYears(g, []ledger.YearAmount{{Year: year, Amount: swapped}})
}
