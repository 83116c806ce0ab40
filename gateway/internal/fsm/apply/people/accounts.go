package people

// This file opens accounts in the region's Book, and corrects their opening balances.

import (
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// OpenAccounts opens accounts in the region's Book. If a person has an account already, only scheme and status are set,
// and the year opening if it was not published yet.
func OpenAccounts(x *journal.Tx, now time.Time, c *ledger.OpenAccounts) state.Outcome {
	if x.Config.Book == nil {
		return state.Refuse(code.NotSupported)
	}
	if err := checkReplacedNumbers(x, c); err != nil {
		return journal.RefusalOf(err)
	}
	for i := range c.Accounts {
		a := &c.Accounts[i]
		no := x.FindOrAddPerson(&a.Person)
		p := x.Persons.Get(no)
		if p == nil {
			continue
		}
		facts := x.Departure(no).Correct(a.Facts) // an outdated list does not reopen the account
		if err := x.Config.Book.Open(x, now, no, facts.Account()); payer.BookRefusal(x, err) != "" {
			return state.Outcome{Code: code.InvalidRequest, Detail: err.Error()}
		}
		if !p.InBook {
			p.InBook = true
			x.Persons.Put(no, p)
		}
	}
	if c.EndsImport != "" {
		x.Set(state.Key(state.KeyMeta, ledger.MetaImport+c.EndsImport), nil)
	}
	return state.Outcome{}
}

// openingCorrector is a Book that can replace a published opening balance.
type openingCorrector interface {
	CorrectOpening(t adapters.Txn, at time.Time, name string, opening int64, hasYear bool) error
}

// CorrectOpenings changes only the basis of the quota. Payments, holds and wallets stay.
func CorrectOpenings(x *journal.Tx, now time.Time, c *ledger.CorrectOpenings) state.Outcome {
	book, ok := x.Config.Book.(openingCorrector)
	if !ok {
		return state.Refuse(code.NotSupported)
	}
	year := x.BenefitYear(now)
	var changes []ledger.OpeningCorrection
	for _, o := range c.List {
		a, known, err := x.Config.Book.Account(x, o.Account)
		payer.BookRefusal(x, err)
		if err = o.Check(ledger.FactsOf(a, known), year); err != nil {
			return journal.RefusalOf(err)
		}
		if a.Opening != o.New.Fen() {
			changes = append(changes, o)
		}
	}
	hasYear := x.ArchivedBefore.IsZero() || x.BenefitYear(x.ArchivedBefore) < year
	for _, o := range changes {
		p := x.Persons.Get(o.Account)
		if p == nil || payer.BookRefusal(x, book.CorrectOpening(x, now, o.Account, o.New.Fen(), hasYear)) != "" {
			return state.Refuse(code.InvalidRequest)
		}
		former := &ledger.FormerOpening{Highest: o.Old, Until: now}
		if f := p.FormerOpening; f != nil && x.BenefitYear(f.Until) == year {
			former.Highest = max(o.Old, f.Highest)
		}
		p.FormerOpening = former
		x.Persons.Put(o.Account, p)
	}
	return state.Outcome{Replay: len(changes) == 0}
}
