package ledger

// This file keeps track of the benefit years in whose quotas a wallet's money counts.
//
// Money counts only in the year of its top-up, even after a payment has drawn it. Before FormatRoutine, drawn money
// counted in the year of the payment. A payment draws the newest money first. What it releases or refunds returns to
// the years that it came from, oldest first.

import (
	"slices"

	"gongji/gateway/internal/domain/money"
)

func sumYears(parts []YearAmount) money.Amount {
	var sum money.Amount
	for _, p := range parts {
		sum += p.Amount
	}
	return sum
}

// CountedIn returns the part of what is left that counts in the quota of a benefit year.
func (r *Reserve) CountedIn(year int) money.Amount {
	if year == r.Year {
		return r.Left - sumYears(r.Later)
	}
	if i := slices.IndexFunc(r.Later, func(p YearAmount) bool { return p.Year == year }); i >= 0 {
		return r.Later[i].Amount
	}
	return 0
}

// countReserve counts a change of Reserve.Left that has just been made. A rise counts in the wallet's first year.
func (x *tx) countReserve(g *GrantRecord, by money.Amount) {
	x.takeLaterYears(g, sumYears(g.Reserve.Later)-g.Reserve.Left)
	x.addUse(yearUseKey(string(g.Payer), g.Reserve.Year), by)
}

// moveQuota makes an amount of a wallet count in another year.
func (x *tx) moveQuota(g *GrantRecord, from, to int, amount money.Amount) {
	x.addUse(yearUseKey(string(g.Payer), from), -amount)
	x.addUse(yearUseKey(string(g.Payer), to), amount)
}

// takeLaterYears moves up to amount of the newest money to the wallet's first year. It returns the parts that it has
// moved, newest first.
func (x *tx) takeLaterYears(g *GrantRecord, amount money.Amount) []YearAmount {
	var taken []YearAmount
	r := &g.Reserve
	r.Later, taken = cutYears(r.Later, amount)
	for _, p := range taken {
		x.moveQuota(g, p.Year, r.Year, p.Amount)
	}
	return taken
}

// cutYears removes up to amount from the end of a list. It returns the rest, and the removed parts in reverse order.
func cutYears(parts []YearAmount, amount money.Amount) ([]YearAmount, []YearAmount) {
	var cut []YearAmount
	for amount > 0 && len(parts) > 0 {
		last := &parts[len(parts)-1]
		part := min(amount, last.Amount)
		cut, amount = append(cut, YearAmount{last.Year, part}), amount-part
		if last.Amount -= part; last.Amount == 0 {
			parts = parts[:len(parts)-1]
		}
	}
	return parts, cut
}

// drawReserve takes an amount for a hold out of a wallet, which must have that much.
func (x *tx) drawReserve(g *GrantRecord, h *HoldRecord, amount money.Amount) {
	taken := x.takeLaterYears(g, amount)
	hasLater := len(taken) > 0
	if rest := amount - sumYears(taken); rest > 0 {
		taken = append(taken, YearAmount{g.Reserve.Year, rest})
	}
	if hasLater {
		h.DrawnYears = append(h.DrawnYears, taken...)
	}
	x.addQuotaYears(h, taken)
	x.resizeReserve(x.Now, g, g.Reserve.Left-amount)
}

// addQuotaYears makes what a hold has drawn count in the years of its top-ups.
func (x *tx) addQuotaYears(h *HoldRecord, drawn []YearAmount) {
	if x.Format < FormatRoutine || !slices.ContainsFunc(drawn, func(p YearAmount) bool { return p.Year != h.Year }) {
		return
	}
	x.countInQuota(h, h.Counted, 0)
	h.QuotaYears = append(h.QuotaYears, drawn...)
	x.countInQuota(h, 0, h.Counted)
}

// countInQuota updates the payer's quotas when the amount that a hold uses changes.
func (x *tx) countInQuota(h *HoldRecord, before, after money.Amount) {
	for _, p := range h.QuotaYears {
		if by := min(after, p.Amount) - min(before, p.Amount); by != 0 {
			x.addUse(yearUseKey(h.Account, p.Year), by)
		}
		before, after = before.Less(p.Amount), after.Less(p.Amount)
	}
	if after != before {
		x.addUse(yearUseKey(h.Account, h.Year), after-before)
	}
}

// returnToReserve puts an amount that a hold no longer needs back into its wallet. An overdraft is settled first.
func (x *tx) returnToReserve(g *GrantRecord, h *HoldRecord, amount money.Amount) {
	settled := min(amount, g.Reserve.Overdrawn)
	g.Reserve.Overdrawn -= settled
	amount -= settled
	var parts []YearAmount
	h.DrawnYears, parts = cutYears(h.DrawnYears, amount)
	x.growReserve(g, append(parts, YearAmount{g.Reserve.Year, amount - sumYears(parts)}))
}

// growReserve adds money to a wallet. Each part counts in its own year.
func (x *tx) growReserve(g *GrantRecord, parts []YearAmount) {
	r := &g.Reserve
	x.resizeReserve(x.Now, g, r.Left+sumYears(parts))
	for _, p := range parts {
		amount := min(p.Amount, r.CountedIn(r.Year)) // less only if the Book has not held everything
		if p.Year == r.Year || amount <= 0 {
			continue
		}
		i, found := slices.BinarySearchFunc(r.Later, p.Year, func(e YearAmount, year int) int { return e.Year - year })
		if !found {
			r.Later = slices.Insert(r.Later, i, YearAmount{Year: p.Year})
		}
		r.Later[i].Amount += amount
		x.moveQuota(g, r.Year, p.Year, amount)
	}
}

// settleOverdraft takes out of a wallet what recovered payments have already spent.
func (x *tx) settleOverdraft(g *GrantRecord) {
	if amount := min(g.Reserve.Overdrawn, g.Reserve.Left); amount > 0 {
		g.Reserve.Overdrawn -= amount
		x.drawReserve(g, new(HoldRecord), amount)
	}
}
