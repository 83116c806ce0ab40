package journal

// This file finds and registers the persons that commands name, also while their tokens are being rotated.

import (
	"gongji/adapters"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// PersonNumber is the number that a person has, or would get.
func (x *Tx) PersonNumber(p *ledger.Person) string {
	if no, _ := x.FindPerson(p); no != "" {
		return no
	}
	return p.Number
}

// FindOrAddPerson returns a person's number. Somebody new is registered under the random number in the command.
func (x *Tx) FindOrAddPerson(p *ledger.Person) string {
	if no, _ := x.FindPerson(p); no != "" {
		return no
	}
	t := p.Tokens().ForKey(x.Keys.Token)
	if t == nil {
		return "" // cannot happen: the command would have been refused as stale
	}
	table, key := x.TokenIndex(x.Keys.Generation, t.Token)
	table.Put(key, &ledger.TokenRecord{Person: p.Number})
	x.Persons.Put(p.Number, &ledger.PersonRecord{
		Name: t.Name, Sealed: p.Sealed, MaskedNumber: p.MaskedNumber, MaskedName: p.MaskedName, Region: p.Region,
	})
	return p.Number
}

// FindPersonRecord finds a person by token: their number (empty when the region does not know them), their record, and
// whether the name matches.
func (x *Tx) FindPersonRecord(p *ledger.Person) (string, *ledger.PersonRecord, bool) {
	no, by := x.FindPerson(p)
	if no == "" {
		return "", nil, false
	}
	rec := x.Persons.Get(no)
	if rec == nil {
		return "", nil, false
	}
	return no, rec, rec.Name == by.Name
}

// PersonStanding is a person's insurance standing, by this region's Book or by the facts from a core system outside.
func (x *Tx) PersonStanding(p *ledger.Person, facts *ledger.Facts) policy.Standing {
	if x.Config.Book == nil {
		if facts == nil {
			return policy.Standing{}
		}
		return facts.Standing()
	}
	no, rec, named := x.FindPersonRecord(p)
	if !named || !rec.InBook {
		return policy.Standing{}
	}
	return x.BookStanding(no)
}

// HasStaleKeys reports whether a command was made with keys that are not in force. It must not be applied: it would
// bring back an old token or key, or add a known person as a new one.
func (x *Tx) HasStaleKeys(cmd state.Command) bool {
	k := &x.Keys
	if k.Token == "" && k.Data == "" {
		return false
	}
	persons, bundles := ledger.PersonsOf(cmd)
	for _, p := range persons {
		if k.Token != "" && !p.Tokens().AreComplete(k) || x.hasStaleSeal(p.Sealed) {
			return true
		}
	}
	for _, b := range bundles {
		if x.hasStaleSeal(b.Sealed) {
			return true
		}
	}
	return false
}

func (x *Tx) hasStaleSeal(sealed []byte) bool {
	return x.Keys.Data != "" && len(sealed) > 0 && ledger.EnvelopeKey(sealed) != x.Keys.Data
}

// TokenIndex is the index of a generation, and where in it a token stands.
func (x *Tx) TokenIndex(n uint64, token [32]byte) (*state.Table[ledger.TokenRecord], string) {
	_, in := ledger.TokenIndexPrefix(n)
	if n == 0 {
		return x.Tokens, string(token[:])
	}
	return x.LaterTokens, in + string(token[:])
}

// PersonOfToken returns the number of the person who has a token of generation n, or "".
func (x *Tx) PersonOfToken(n uint64, token [32]byte) string {
	table, key := x.TokenIndex(n, token)
	if t := table.Get(key); t != nil {
		return t.Person
	}
	return ""
}

// FindPerson finds a person: their number (empty when the region does not know them) and the tokens by which they were
// found.
func (x *Tx) FindPerson(p *ledger.Person) (string, *ledger.PersonToken) {
	return p.Tokens().LookUp(&x.Keys, x.PersonOfToken)
}

// TouchPerson starts a person's retention period again, after a change whose time no other record has.
func (x *Tx) TouchPerson(no string) {
	if x.ReplaysBefore(ledger.FormatHistory) {
		return
	}
	x.Store(state.KeyLife, ledger.PartLastUsed+no, &ledger.TimeRecord{At: x.Now})
	x.BeginLastUsed()
}

// BeginLastUsed records once from which time on the last use of each person is known.
func (x *Tx) BeginLastUsed() {
	if _, begun := x.Get(state.Key(state.KeyMeta, ledger.MetaLastUsedSince)); !begun {
		x.Store(state.KeyMeta, ledger.MetaLastUsedSince, &ledger.TimeRecord{At: x.Now})
	}
}

// BookAccount reads an account of the region's Book.
func (x *Tx) BookAccount(person string) (adapters.Account, bool) {
	account, known, err := x.Config.Book.Account(x, person)
	if err != nil {
		x.Fail(err)
	}
	return account, known
}

// BookStanding returns what the Book says about a person's insurance.
func (x *Tx) BookStanding(person string) policy.Standing {
	f := ledger.FactsOf(x.BookAccount(person))
	return f.Standing()
}

// Departure returns a person's mark, or nil. No mark exists before FormatWallet.
func (x *Tx) Departure(no string) *ledger.Departure {
	if x.ReplaysBefore(ledger.FormatWallet) {
		return nil
	}
	return state.Load[ledger.Departure](x.State, state.KeyLife, ledger.PartDeparture+no)
}

// CurrentPerson returns the person who had a replaced identity. It returns any other person number unchanged.
func (x *Tx) CurrentPerson(no string) string {
	if d := x.Departure(no); d.IsReplaced() {
		return x.CurrentPerson(d.Successor) // the successor may have been merged since
	}
	return no
}
