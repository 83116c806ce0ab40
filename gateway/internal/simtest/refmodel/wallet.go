package refmodel

// This file has wallets, their top-ups, and the years in which their money counts.

import (
	"maps"
	"slices"
	"strconv"
)

// TopUp is an amount that was added to a wallet.
type TopUp struct {
	Payer, Grant, Day string
	Amount            int
}

// Left is what a wallet can still give. That amount is held on the payer's account.
func (g *Grant) Left() int {
	sum := 0
	for _, amount := range g.LeftByYear {
		sum += amount
	}
	return sum
}

func (g *Grant) funding() string {
	if g.Wallet {
		return "virtual_limit"
	}
	return "balance"
}

// BenefitYear is the year of a person's quota today. It has the number of the calendar year in which it began.
func (w *World) BenefitYear(person string) string {
	year := w.calendarYear()
	if w.monthAndDay() < w.Regions[w.Persons[person].Region].YearStarts {
		year--
	}
	return strconv.Itoa(year)
}

// MayReserve is the code that prevents an amount from being added to a wallet of a payer, or "". The rules for top-ups
// come first. Then only the account's balance, quota and minimum balance count, because there is no purpose yet.
func (w *World) MayReserve(payer string, amount int) string {
	rules, today := w.Regions[w.Persons[payer].Region], 0
	for _, t := range w.TopUps {
		if t.Payer == payer && t.Day == w.day() {
			today++
		}
	}
	if rules.TopUpMax > 0 && amount > rules.TopUpMax || rules.TopUpsPerDay > 0 && today >= rules.TopUpsPerDay {
		return "top_up_limit"
	}
	_, by := w.LimitAmount(&Grant{Payer: payer, PerPayment: None, Annual: None}, Request{}, amount)
	return by
}

// TopUp adds an amount to a wallet, and returns the code of a refusal or "".
func (w *World) TopUp(g *Grant, amount int) string {
	payer := w.Persons[g.Payer]
	switch {
	case !g.Wallet || w.IsOver(g):
		return "wrong_state"
	case payer.Scheme != 310:
		return "payer_scheme"
	case payer.Status != 1:
		return "payer_not_insured"
	case !w.PairOpen(payer.Region, w.Persons[g.Beneficiary].Region):
		return "region_pair_closed"
	}
	if code := w.MayReserve(g.Payer, amount); code != "" {
		return code
	}
	w.openYear(g.Payer)
	if g.LeftByYear == nil {
		g.LeftByYear = map[string]int{}
	}
	g.LeftByYear[w.BenefitYear(g.Payer)] += amount
	w.TopUps = append(w.TopUps, TopUp{g.Payer, g.ID, w.day(), amount})
	return ""
}

// WalletLimit is the sum of a wallet's top-ups.
func (w *World) WalletLimit(g *Grant) int {
	sum := 0
	for _, t := range w.TopUps {
		if t.Grant == g.ID {
			sum += t.Amount
		}
	}
	return sum
}

// drawFromWallet takes a hold's amount out of a wallet, the newest money first.
func drawFromWallet(g *Grant, h *Hold) {
	h.DrawnByYear = map[string]int{}
	years := slices.Sorted(maps.Keys(g.LeftByYear))
	slices.Reverse(years)
	moveMoney(g.LeftByYear, h.DrawnByYear, years, h.Amount)
}

// refillWallet returns what a hold has freed to its wallet, the oldest money first. It becomes free on the account
// instead if the grant is over.
func (w *World) refillWallet(h *Hold, freed int) {
	if g := w.findGrant(h.Grant); g.Wallet && !w.IsOver(g) {
		moveMoney(h.DrawnByYear, g.LeftByYear, slices.Sorted(maps.Keys(h.DrawnByYear)), freed)
	}
}

// usedByYear is what a hold uses of each year's quota. Wallet money counts in the year of its top-up.
func (h *Hold) usedByYear() map[string]int {
	if h.DrawnByYear == nil {
		return map[string]int{h.Year: h.amountInUse()}
	}
	used, years := map[string]int{}, slices.Sorted(maps.Keys(h.DrawnByYear))
	slices.Reverse(years)
	moveMoney(maps.Clone(h.DrawnByYear), used, years, h.amountInUse())
	return used
}

func moveMoney(from, to map[string]int, years []string, amount int) {
	for _, year := range years {
		part := min(amount, from[year])
		from[year], to[year], amount = from[year]-part, to[year]+part, amount-part
	}
}
