package payer

// This file divides a corrected wallet's money among the years' quotas. It replays the wallet's top-ups
// and payments on the new remainder, so the result depends on no earlier correction.

import (
	"math"
	"slices"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// walletReplay is a wallet as if its corrected row had been imported.
type walletReplay struct {
	holds  []*ledger.HoldRecord
	drawn  [][]ledger.YearAmount // by each hold; an excess is missing, and so counts in the hold's own year
	left   []ledger.YearAmount   // newest first
	excess money.Amount
}

// replayWallet returns nil if movements may be archived. The year of the import is then over.
func replayWallet(x *journal.Tx, c *correction) *walletReplay {
	g, year, counted := c.grant, c.grant.Origin.Used.BenefitYear, c.New.Unspent(c.rules)
	archived, err := x.View().ArchivedBefore()
	x.Fail(err)
	if g.CreatedAt.Before(archived) {
		return nil
	}
	topUps, err := x.View().TopUps(g)
	x.Fail(err)
	w := &walletReplay{holds: listHolds(x, g)}
	carried := c.New.Grant.Terms.Limit - counted
	w.left = []ledger.YearAmount{{Year: year - 1, Amount: carried}, {Year: year, Amount: counted}}
	w.drawn = make([][]ledger.YearAmount, len(w.holds))
	paid := 0 // A hold that the wallet cannot pay in full takes the rest from the next top-up.
	for _, t := range topUps {
		if t.Status != ledger.TopUpDone || t.ID == g.FirstTopUp(0).ID {
			continue
		}
		for paid < len(w.holds) && w.holds[paid].Placed.Before(t.Created) && w.draw(paid) == 0 {
			paid++
		}
		w.left = append(w.left, ledger.YearAmount{Year: t.Year, Amount: t.Amount})
	}
	for i := range w.holds {
		w.excess += w.draw(i)
	}
	slices.Reverse(w.left)
	return w
}

// draw takes the newest money for a hold, and returns what the hold still lacks.
func (w *walletReplay) draw(i int) money.Amount {
	left, drawn := cutYears(w.left, w.holds[i].Counted-ledger.SumYears(w.drawn[i]))
	w.left, w.drawn[i] = left, append(drawn, w.drawn[i]...)
	return w.holds[i].Counted - ledger.SumYears(w.drawn[i])
}

// listHolds returns the holds of a grant that use any money, oldest first.
func listHolds(x *journal.Tx, g *ledger.GrantRecord) []*ledger.HoldRecord {
	return slices.DeleteFunc(listAllHolds(x, g), func(h *ledger.HoldRecord) bool { return h.Counted <= 0 })
}

func listAllHolds(x *journal.Tx, g *ledger.GrantRecord) []*ledger.HoldRecord {
	var holds []*ledger.HoldRecord
	payer, seen := state.JoinKey(string(g.Payer)), map[string]bool{}
	for _, key := range x.ListKeys(state.Key(state.KeyStatement, payer), math.MaxInt) {
		ref, _ := ledger.ParseMovementKey(key[len(payer):])
		if h := x.Holds.Get(ref.HoldID); h != nil && h.GrantID == g.ID && !seen[h.ID] {
			holds, seen[h.ID] = append(holds, h), true
		}
	}
	return holds
}

// applyReplay records the years in the holds too, so that a refund frees the right quota. If the wallet has another
// amount than the replay, as after a restore, the newest years count.
func applyReplay(x *journal.Tx, g *ledger.GrantRecord, w *walletReplay) {
	for i, h := range w.holds {
		replaceYears(x, h, h.Counted, w.drawn[i])
	}
	takeLaterYears(x, g, g.Reserve.Left)
	assignYears(x, g, fitYears(w.left, g.Reserve.Left, x.BenefitYear(x.Now)))
}

// replaceYears records which money a hold has drawn. The rest of its total is an excess.
func replaceYears(x *journal.Tx, h *ledger.HoldRecord, total money.Amount, drawn []ledger.YearAmount) {
	countInQuota(x, h, h.Counted, 0)
	h.QuotaYears, h.DrawnYears = drawn, fitYears(drawn, total, h.Year)
	countInQuota(x, h, 0, h.Counted)
	x.Holds.Put(h.ID, h)
}

// settleExcess uses an amount that a hold returns for the hold's own excess, and then for that of the other holds.
func settleExcess(x *journal.Tx, g *ledger.GrantRecord, from *ledger.HoldRecord, amount money.Amount) {
	own := min(amount, findExcess(g, from, ledger.SumYears(from.DrawnYears)))
	rest, _ := cutYears(from.DrawnYears, own)
	var freed, taken []ledger.YearAmount
	from.DrawnYears, freed = cutYears(rest, amount-own)
	if amount > own && !x.ReplaysBefore(ledger.FormatResults) {
		freed = fitYears(freed, amount-own, g.Reserve.Year)
	}
	if len(freed) == 0 {
		return
	}
	for _, h := range listHolds(x, g) {
		if lacks := findExcess(g, h, h.Counted); h.ID != from.ID && lacks > 0 && len(freed) > 0 {
			freed, taken = cutYears(freed, lacks)
			replaceYears(x, h, h.Counted, append(taken, h.QuotaYears...))
		}
	}
}

// findExcess returns the part of a hold's total that its wallet did not have. Unless a correction has replayed the
// wallet, a hold without years has only money of its own year. A hold that is all excess has one year with zero.
func findExcess(g *ledger.GrantRecord, h *ledger.HoldRecord, total money.Amount) money.Amount {
	if len(h.QuotaYears) == 0 && !isCorrected(g) {
		return 0
	}
	return total.Less(ledger.SumYears(h.QuotaYears))
}

func isCorrected(g *ledger.GrantRecord) bool { return g.Origin != nil && g.Origin.Corrected != nil }

// fitYears returns a copy of a list that adds up to total. What the list lacks belongs to year.
func fitYears(parts []ledger.YearAmount, total money.Amount, year int) []ledger.YearAmount {
	parts, _ = cutYears(append(slices.Clone(parts), ledger.YearAmount{Year: year, Amount: total}), ledger.SumYears(parts))
	return parts
}

func sumYear(parts []ledger.YearAmount, year int) money.Amount {
	var sum money.Amount
	for _, p := range parts {
		if p.Year == year {
			sum += p.Amount
		}
	}
	return sum
}

// addedByWallet predicts how a correction changes its wallet's part of a year's quota.
func (c *correction) addedByWallet(year int) money.Amount {
	var added money.Amount
	if c.isReplayed() {
		for i, h := range c.replay.holds {
			added += sumYear(fitYears(c.replay.drawn[i], h.Counted, h.Year), year) -
				sumYear(fitYears(h.QuotaYears, h.Counted, h.Year), year)
		}
	}
	switch {
	case c.continues && c.isReplayed():
		added += sumYear(c.replay.left, year)
	case c.continues, c.grant == nil:
		return 0
	}
	return added - c.grant.Reserve.CountedIn(year)
}
