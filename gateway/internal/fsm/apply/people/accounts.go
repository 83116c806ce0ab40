package people

// This file opens accounts in the region's Book.

import (
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// OpenAccounts opens accounts in the region's Book. If a person has an account already, only scheme and status are set,
// and the year opening if it was not published yet.
func (x *Tx) OpenAccounts(now time.Time, c *ledger.OpenAccounts) state.Outcome {
	if x.Config.Book == nil {
		return state.Refuse(code.NotSupported)
	}
	if err := x.checkReplacedNumbers(c); err != nil {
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
		if err := x.Config.Book.Open(x, now, no, facts.Account()); x.BookRefusal(err) != "" {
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
