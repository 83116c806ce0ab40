package adaptertest

// This file adds adapters.Postings to the Model.

import (
	"time"

	"gongji/adapters"
)

var _ adapters.Postings = (*Model)(nil)

// modelPosting is an entry that was made.
type modelPosting struct {
	adapters.Posting

	account string
	moved   int64
	year    int
}

// Post makes one entry.
func (m *Model) Post(_ adapters.Txn, at time.Time, ref, name string, p adapters.Posting) (int64, error) {
	if badName(ref, name) || ref == adapters.RefOpening || badMoney(p.Floor) || badPosting(p) {
		return 0, refuse(adapters.ReasonInvalid)
	}
	if known, ok := m.postings[ref]; ok {
		if known.Kind != p.Kind || known.Amount != p.Amount || known.Corrects != p.Corrects || known.account != name {
			return 0, refuse(adapters.ReasonConflict)
		}
		return known.moved, nil
	}
	known, ok := m.accounts[name]
	if !ok {
		return 0, refuse(adapters.ReasonUnknownPerson)
	}
	if reason := m.refusePosting(name, p); reason != "" {
		return 0, refuse(reason)
	}
	amount := p.Amount
	if p.Kind == adapters.KindPayout {
		amount = known.current().Balance
		known.status = adapters.StatusTerminated
	}
	if year := adapters.BusinessYear(at); year > known.year {
		known.year, known.opening, known.provisional, known.credited = year, known.current().Balance, true, 0
	}
	if amount > 0 {
		known.addMovement(at, p.Kind, ref, amount)
	}
	m.postings[ref] = &modelPosting{Posting: p, account: name, moved: amount, year: known.year}
	m.countCredited(known, p)
	return amount, nil
}

func badPosting(p adapters.Posting) bool {
	switch p.Kind {
	case adapters.KindCredit, adapters.KindSpend:
		return badAmount(p.Amount) || p.Corrects != ""
	case adapters.KindCorrectUp, adapters.KindCorrectDown:
		return badAmount(p.Amount) || badName(p.Corrects)
	case adapters.KindPayout:
		return p.Amount != 0 || p.Corrects != ""
	case adapters.KindHold, adapters.KindCapture, adapters.KindRelease, adapters.KindRefund:
	}
	return true
}

// sumOf is what an entry and its corrections have done to the balance, and their part alone.
func (m *Model) sumOf(ref string) (int64, int64) {
	var sum, corrected int64
	for other, p := range m.postings {
		amount := p.moved
		if p.Kind == adapters.KindSpend || p.Kind == adapters.KindPayout || p.Kind == adapters.KindCorrectDown {
			amount = -amount
		}
		if other == ref {
			sum += amount
		}
		if p.Corrects == ref {
			sum, corrected = sum+amount, corrected+amount
		}
	}
	return sum, corrected
}

func (m *Model) refusePosting(name string, p adapters.Posting) adapters.Reason {
	known := m.accounts[name]
	a := known.current()
	up := p.Kind == adapters.KindCredit || p.Kind == adapters.KindCorrectUp
	if p.Kind.Correction() && p.Corrects != adapters.RefOpening {
		wrong, ok := m.postings[p.Corrects]
		if !ok || wrong.account != name || wrong.Corrects != "" {
			return adapters.ReasonNoEntry
		}
		sum, corrected := m.sumOf(p.Corrects)
		if sum == corrected { // the payout of an empty account has moved nothing that could be wrong
			return adapters.ReasonAbove
		}
		gave := wrong.Kind == adapters.KindCredit
		change := map[bool]int64{true: p.Amount, false: -p.Amount}[up]
		sum, corrected = sum+change, corrected+change
		if gave && sum < 0 || !gave && sum > 0 || corrected > adapters.AmountMax || -corrected > adapters.AmountMax {
			return adapters.ReasonAbove
		}
	}
	free := a.Balance - a.Held
	if a.Held > 0 {
		free -= p.Floor
	}
	closed := known.status == adapters.StatusTerminated
	switch {
	case up && a.Balance+p.Amount > adapters.AmountMax:
		return adapters.ReasonAbove
	case p.Kind == adapters.KindCredit && a.Scheme != adapters.SchemeEmployee:
		return adapters.ReasonScheme
	case closed && (up || a.Balance == 0):
		return adapters.ReasonClosed
	case p.Kind == adapters.KindPayout && a.Held > 0:
		return adapters.ReasonOpenHolds
	case !up && p.Kind != adapters.KindPayout && p.Amount > free:
		return adapters.ReasonBalance
	}
	return ""
}

// countCredited keeps what came in since the year began.
func (m *Model) countCredited(a *modelAccount, p adapters.Posting) {
	wrong, ok := m.postings[p.Corrects]
	ofCredit := p.Corrects == adapters.RefOpening || ok && wrong.Kind == adapters.KindCredit
	switch {
	case p.Kind == adapters.KindCredit, p.Kind == adapters.KindCorrectUp && ofCredit:
		a.credited = min(a.credited+p.Amount, adapters.AmountMax)
	case p.Kind == adapters.KindCorrectDown && ok && ofCredit && wrong.year == a.year:
		a.credited = max(a.credited-p.Amount, 0)
	}
}

// Posted reads the entry of a reference.
func (m *Model) Posted(_ adapters.Reader, ref string) (adapters.Posted, error) {
	p, ok := m.postings[ref]
	if !ok {
		return adapters.Posted{}, nil
	}
	out := adapters.Posted{Posting: p.Posting, Account: p.account, Moved: p.moved}
	out.Floor = 0
	_, out.Net = m.sumOf(ref)
	return out, nil
}
