package payer

// This file keeps track of the benefit years in whose quotas a wallet's money counts.
//
// Money counts only in the year of its top-up, even after a payment has drawn it. Before FormatRoutine, drawn money
// counted in the year of the payment. A payment draws the newest money first. What it releases or refunds returns to
// the years that it came from, oldest first.

import (
	"slices"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
)

// countReserve counts a change of Reserve.Left that has just been made. A rise counts in the wallet's first year.
func countReserve(x *journal.Tx, g *ledger.GrantRecord, by money.Amount) {
	takeLaterYears(x, g, ledger.SumYears(g.Reserve.Later)-g.Reserve.Left)
	AddUse(x, ledger.YearUseKey(string(g.Payer), g.Reserve.Year), by)
}

// moveQuota makes an amount of a wallet count in another year.
func moveQuota(x *journal.Tx, g *ledger.GrantRecord, from, to int, amount money.Amount) {
	AddUse(x, ledger.YearUseKey(string(g.Payer), from), -amount)
	AddUse(x, ledger.YearUseKey(string(g.Payer), to), amount)
}

// takeLaterYears moves up to amount of the newest money to the wallet's first year. It returns the parts that it has
// moved, newest first.
func takeLaterYears(x *journal.Tx, g *ledger.GrantRecord, amount money.Amount) []ledger.YearAmount {
	var taken []ledger.YearAmount
	r := &g.Reserve
	r.Later, taken = cutYears(r.Later, amount)
	for _, p := range taken {
		moveQuota(x, g, p.Year, r.Year, p.Amount)
	}
	return taken
}

// cutYears removes up to amount from the end of a list. It returns the rest, and the removed parts in reverse order.
func cutYears(parts []ledger.YearAmount, amount money.Amount) ([]ledger.YearAmount, []ledger.YearAmount) {
	var cut []ledger.YearAmount
	for amount > 0 && len(parts) > 0 {
		last := &parts[len(parts)-1]
		part := min(amount, last.Amount)
		cut, amount = append(cut, ledger.YearAmount{Year: last.Year, Amount: part}), amount-part
		last.Amount -= part
		if last.Amount == 0 {
			parts = parts[:len(parts)-1]
		}
	}
	return parts, cut
}

// drawReserve takes an amount for a hold out of a wallet, which must have that much.
func drawReserve(x *journal.Tx, g *ledger.GrantRecord, h *ledger.HoldRecord, amount money.Amount) {
	taken := takeLaterYears(x, g, amount)
	hasLater := len(taken) > 0
	if rest := amount - ledger.SumYears(taken); rest > 0 {
		taken = append(taken, ledger.YearAmount{Year: g.Reserve.Year, Amount: rest})
	}
	if hasLater {
		h.DrawnYears = append(h.DrawnYears, taken...)
	}
	addQuotaYears(x, h, taken)
	resizeReserve(x, x.Now, g, g.Reserve.Left-amount)
}

// addQuotaYears makes what a hold has drawn count in the years of its top-ups.
func addQuotaYears(x *journal.Tx, h *ledger.HoldRecord, drawn []ledger.YearAmount) {
	if x.ReplaysBefore(ledger.FormatRoutine) ||
		!slices.ContainsFunc(drawn, func(p ledger.YearAmount) bool { return p.Year != h.Year }) {
		return
	}
	countInQuota(x, h, h.Counted, 0)
	h.QuotaYears = append(h.QuotaYears, drawn...)
	countInQuota(x, h, 0, h.Counted)
}

// recordExcess is called when a recovered hold has drawn a total, of which its wallet lacked the excess. Like the
// excess of a corrected import, that part counts in the hold's own year, and a refund returns it first.
func recordExcess(x *journal.Tx, h *ledger.HoldRecord, total, excess money.Amount) {
	if excess == 0 || x.ReplaysBefore(ledger.FormatResults) {
		return
	}
	if first := x.Grants.Get(h.GrantID).Reserve.Year; h.Year > first {
		replaceYears(x, h, total, fitYears(h.DrawnYears, total.Less(excess), first))
	}
}

// countInQuota updates the payer's quotas when the amount that a hold uses changes.
func countInQuota(x *journal.Tx, h *ledger.HoldRecord, before, after money.Amount) {
	for _, p := range h.QuotaYears {
		if by := min(after, p.Amount) - min(before, p.Amount); by != 0 {
			AddUse(x, ledger.YearUseKey(h.Account, p.Year), by)
		}
		before, after = before.Less(p.Amount), after.Less(p.Amount)
	}
	if after != before {
		AddUse(x, ledger.YearUseKey(h.Account, h.Year), after-before)
	}
}

// returnToReserve puts an amount that a hold no longer needs back into its wallet. An overdraft is settled first.
func returnToReserve(x *journal.Tx, g *ledger.GrantRecord, h *ledger.HoldRecord, amount money.Amount) {
	settled := min(amount, g.Reserve.Overdrawn)
	if settled > 0 && h.InCore && !x.ReplaysBefore(ledger.FormatResults) {
		h.DrawnYears = fitYears(h.QuotaYears, h.Counted+amount, h.Year) // Earlier formats left an excess out.
	}
	g.Reserve.Overdrawn -= settled
	amount -= settled
	if isCorrected(g) || !x.ReplaysBefore(ledger.FormatResults) {
		settleExcess(x, g, h, settled)
	}
	var parts []ledger.YearAmount
	h.DrawnYears, parts = cutYears(h.DrawnYears, amount)
	growReserve(x, g, append(parts, ledger.YearAmount{Year: g.Reserve.Year, Amount: amount - ledger.SumYears(parts)}))
}

// growReserve adds money to a wallet. Each part counts in its own year.
func growReserve(x *journal.Tx, g *ledger.GrantRecord, parts []ledger.YearAmount) {
	resizeReserve(x, x.Now, g, g.Reserve.Left+ledger.SumYears(parts))
	assignYears(x, g, parts)
}

// assignYears moves parts of a wallet from its first year to their own years.
func assignYears(x *journal.Tx, g *ledger.GrantRecord, parts []ledger.YearAmount) {
	r := &g.Reserve
	for _, p := range parts {
		amount := min(p.Amount, r.CountedIn(r.Year)) // less only if the Book has not held everything
		if p.Year == r.Year || amount <= 0 {
			continue
		}
		i, found := slices.BinarySearchFunc(r.Later, p.Year, func(e ledger.YearAmount, year int) int { return e.Year - year })
		if !found {
			r.Later = slices.Insert(r.Later, i, ledger.YearAmount{Year: p.Year})
		}
		r.Later[i].Amount += amount
		moveQuota(x, g, r.Year, p.Year, amount)
	}
}

// settleOverdraft takes out of a wallet what recovered payments have already spent.
func settleOverdraft(x *journal.Tx, g *ledger.GrantRecord) {
	if amount := min(g.Reserve.Overdrawn, g.Reserve.Left); amount > 0 {
		g.Reserve.Overdrawn -= amount
		drawReserve(x, g, new(ledger.HoldRecord), amount)
	}
}
