package ledger

// This file opens accounts in the region's Book, finds and registers the persons that commands name, and deletes old
// request ids.

import (
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// Names under state.KeyMeta.
const (
	metaDirectory     = "directory"
	metaRules         = "rules/"    // and the day from which they hold
	metaReplaced      = "oldrules/" // that day and the time at which the version was replaced: versions that were in force
	metaRequestCursor = "sweep"     // the last request id that was checked for its age
	metaImport        = "import/"
)

// requestScanMax is how many request ids one Tick checks, so that no entry takes long. With a tick a second each id is
// checked often enough, however many there are.
const requestScanMax = 64

// openAccounts opens accounts in the region's Book. If a person has an account already, only scheme and status are set,
// and the year opening if it was not published yet.
func (x *tx) openAccounts(now time.Time, c *OpenAccounts) state.Outcome {
	if x.cfg.Book == nil {
		return state.Refuse(code.NotSupported)
	}
	if err := x.checkReplacedNumbers(c); err != nil {
		return refusalOf(err)
	}
	for i := range c.Accounts {
		a := &c.Accounts[i]
		no := x.findOrAddPerson(&a.Person)
		p := x.persons.Get(no)
		if p == nil {
			continue
		}
		facts := x.departure(no).Correct(a.Facts) // an outdated list does not reopen the account
		if err := x.cfg.Book.Open(x, now, no, facts.account()); x.bookRefusal(err) != "" {
			return state.Outcome{Code: code.InvalidRequest, Detail: err.Error()}
		}
		if !p.InBook {
			p.InBook = true
			x.persons.Put(no, p)
		}
	}
	if c.EndsImport != "" {
		x.Set(state.Key(state.KeyMeta, metaImport+c.EndsImport), nil)
	}
	return state.Outcome{}
}

// personNumber is the number that a person has, or would get.
func (x *tx) personNumber(p *Person) string {
	if no, _ := x.findPerson(p); no != "" {
		return no
	}
	return p.Number
}

// findOrAddPerson returns a person's number. Somebody new is registered under the random number in the command.
func (x *tx) findOrAddPerson(p *Person) string {
	if no, _ := x.findPerson(p); no != "" {
		return no
	}
	t := p.Tokens().forKey(x.Keys.Token)
	if t == nil {
		return "" // cannot happen: the command would have been refused as stale
	}
	table, key := x.tokenIndex(x.Keys.Generation, t.Token)
	table.Put(key, &tokenRecord{Person: p.Number})
	x.persons.Put(p.Number, &PersonRecord{
		Name: t.Name, Sealed: p.Sealed, MaskedNumber: p.MaskedNumber, MaskedName: p.MaskedName, Region: p.Region,
	})
	return p.Number
}

// findPersonRecord finds a person by token: their number (empty when the region does not know them), their record, and
// whether the name matches.
func (x *tx) findPersonRecord(p *Person) (string, *PersonRecord, bool) {
	no, by := x.findPerson(p)
	if no == "" {
		return "", nil, false
	}
	rec := x.persons.Get(no)
	if rec == nil {
		return "", nil, false
	}
	return no, rec, rec.Name == by.Name
}

// personStanding is a person's insurance standing, by this region's Book or by the facts from a core system outside.
func (x *tx) personStanding(p *Person, facts *Facts) policy.Standing {
	if x.cfg.Book == nil {
		if facts == nil {
			return policy.Standing{}
		}
		return facts.Standing()
	}
	no, rec, named := x.findPersonRecord(p)
	if !named || !rec.InBook {
		return policy.Standing{}
	}
	return x.bookStanding(no)
}

// forgetOldRequests deletes request ids that are older than RequestDays, a few at each tick.
func (x *tx) forgetOldRequests(now time.Time) {
	cursorKey, from := state.Key(state.KeyMeta, metaRequestCursor), []byte{state.KeyRequest}
	at, begun := x.Get(cursorKey)
	had := string(at) // a key with its letter
	if had != "" {
		from = append([]byte(had), 0)
	}
	var last []byte // of a full page
	seen := 0
	x.Scan(from, []byte{state.KeyRequest + 1}, func(key, value []byte) bool {
		var r RequestRecord
		if err := record.Decode(value, &r); err != nil {
			x.Fail(err)
		} else if now.Sub(r.At) > RequestDays*24*time.Hour {
			x.requests.Put(string(key[1:]), nil) // written when the command ends
		}
		if seen++; seen == requestScanMax {
			last = append(last, key...)
		}
		return last == nil
	})
	if !begun || had != string(last) {
		x.Set(cursorKey, last)
	}
}
