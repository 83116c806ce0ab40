package ledger

// This file deletes the identities that retention no longer allows, together with their ended grants. The leader
// walks through the index of tokens and looks into the payment archives. Every replica then checks the state again.

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

const (
	// personsCheckedMax and personsDeletedMax limit one page, so that no view is held long and no entry takes long.
	personsCheckedMax = 4096
	personsDeletedMax = 32
	// expiredGrantsMax is how many grants a deleted person can have in each role. A person with more is kept.
	expiredGrantsMax = 1024
)

// partLastUsed and a person number name the time of the last touchPerson, under state.KeyLife.
const partLastUsed = "u"

// touchPerson starts a person's retention period again, after a change whose time no other record has.
func (x *tx) touchPerson(no string) {
	if x.Format < FormatHistory {
		return
	}
	x.Store(state.KeyLife, partLastUsed+no, &timeRecord{x.Now})
	x.beginLastUsed()
}

func (x *tx) beginLastUsed() {
	if _, begun := x.Get(state.Key(state.KeyMeta, metaLastUsedSince)); !begun {
		x.Store(state.KeyMeta, metaLastUsedSince, &timeRecord{x.Now})
	}
}

// expiry decides whether the state still needs a person. It keeps the first error, after which nothing is expired.
type expiry struct {
	View
	before time.Time
	err    error
}

func (e *expiry) listGrants(letter byte, no string) []string {
	keys := state.Keys(e.State, state.Key(letter, state.JoinKey(no)), "", expiredGrantsMax+1)
	for i := range keys {
		keys[i] = lastPart(keys[i])
	}
	return keys
}

func (e *expiry) keepError(err error) { e.err = cmp.Or(e.err, err) }

// isExpired keeps every account, also a closed one: an outdated list of people would open it again with its balance.
func (e *expiry) isExpired(no string) bool {
	p, err := e.Person(no)
	if e.keepError(err); p == nil || p.InBook {
		return p == nil && e.err == nil
	}
	mark, err := e.Departure(no)
	if e.keepError(err); mark.IsReplaced() && !e.isExpired(mark.Successor) {
		return false
	}
	last, err := state.Value[timeRecord](e.State, state.KeyLife, partLastUsed+no)
	e.keepError(err)
	ended, used := e.listGrants(state.KeyEndedIndex, no), last.At
	if used.IsZero() && (len(ended) > 0 || mark != nil && !mark.IsReplaced()) { // it was written by an older format
		since, failed := state.Value[timeRecord](e.State, state.KeyMeta, metaLastUsedSince)
		e.keepError(failed)
		used = cmp.Or(since.At, e.before)
	}
	if !used.Before(e.before) || len(ended) > expiredGrantsMax || len(e.listGrants(state.KeyIndex, no)) > 0 {
		return false
	}
	for _, letter := range []byte{state.KeyByPayer, state.KeyByBeneficiary} {
		ids := e.listGrants(letter, no)
		if len(ids) > expiredGrantsMax || slices.ContainsFunc(ids, e.isGrantNeeded) {
			return false
		}
	}
	return !e.hasOpenPremium(no) && e.err == nil
}

func (e *expiry) isGrantNeeded(id string) bool {
	g, err := e.Grant(id)
	if e.keepError(err); g == nil {
		return false
	}
	r := &g.Reserve
	if !g.Status.Final() || !g.ChangedAt.Before(e.before) || r.Left != 0 || r.Overdrawn != 0 || r.ReportWaits {
		return true
	}
	c, err := state.Value[Cover](e.State, state.KeyCover, id)
	if e.keepError(err); len(c.Holds) > 0 || len(c.TopUps) > 0 || c.Call != 0 {
		return true
	}
	m, err := state.Value[MandatesRecord](e.State, state.KeyMandate, grantMandatesKey(id))
	if e.keepError(err); slices.ContainsFunc(m.List, func(m Mandate) bool { return m.Status == MandateActive }) {
		return true
	}
	retained := false
	prefix := state.Key(state.KeyStatement, state.JoinKey(string(g.Payer)))
	e.State.Scan(prefix, state.PrefixEnd(prefix), func(_, under []byte) bool {
		retained = string(under) == id
		return !retained
	})
	return retained
}

// hasOpenPremium looks at the last years in which a grant could have paid a premium for the person.
func (e *expiry) hasOpenPremium(no string) bool {
	for _, purpose := range policy.PremiumPurposes() {
		for year := date.Of(e.before).Year() - 1; year <= date.Of(e.before).Year()+1; year++ {
			rec, err := e.Premium(premiumKey(purpose, year, no))
			if e.keepError(err); rec != nil && rec.State.IsOpen() {
				return true
			}
		}
	}
	return false
}

// FindExpiredPersons returns the page that follows the position of an order, and how many persons it has checked. It
// sees archived payments only if the view does.
func (v View) FindExpiredPersons(d *Deletion) (*DeletePersons, int, error) {
	k, err := v.Keys()
	page := &DeletePersons{Ordered: d.Ordered, Generation: k.Generation, Last: true}
	if d.Generation == k.Generation { // a rotation changes the order of the tokens
		page.After = d.After
	}
	letter, in := tokenIndexPrefix(k.Generation)
	keys := state.Keys(v.State, state.Key(letter, in), in+string(page.After), personsCheckedMax+1)
	e, checked := &expiry{v, d.Before, err}, 0
	for _, key := range keys {
		if page.Last = checked < personsCheckedMax && len(page.Tokens) < personsDeletedMax; !page.Last {
			break
		}
		t, failed := state.Value[tokenRecord](v.State, letter, key)
		e.keepError(failed)
		checked++
		if page.Next = []byte(key[len(in):]); e.isExpired(t.Person) {
			page.Tokens = append(page.Tokens, DeletedToken{[32]byte(page.Next)})
		}
	}
	return page, checked, e.err
}

// MayDeletePersons is false while grants and holds may still be rebuilt, and while tokens are being replaced.
func (f InForce) MayDeletePersons() bool {
	_, rotating := f.Keys.ActiveRotation()
	return !rotating && !f.History.InRecovery() && len(f.History.Unsettled) == 0
}

func (x *tx) deletePersons(now time.Time, c *DeletePersons) state.Outcome {
	d := x.deletion()
	if d.Generation != x.Keys.Generation {
		d.Generation, d.After = x.Keys.Generation, nil
	}
	if d.KeyID == "" || !d.Ordered.Equal(c.Ordered) || !d.Finished.IsZero() || !x.MayDeletePersons() ||
		c.Generation != d.Generation || !bytes.Equal(c.After, d.After) || len(c.Tokens) > personsDeletedMax {
		return state.Refuse(code.WrongState)
	}
	e := &expiry{View: x.view(), before: d.Before}
	for _, token := range c.Tokens {
		table, key := x.tokenIndex(d.Generation, token.Token)
		if t := table.Get(key); t != nil && e.isExpired(t.Person) {
			d.Grants += x.deletePerson(e, t.Person)
			d.Persons++
			table.Put(key, nil)
		}
	}
	x.Fail(e.err)
	if d.After = c.Next; c.Last {
		d.After, d.Finished = nil, now
		x.auditDeletion(&d, "identities_deleted", auditlog.ResultDone, access.Attr("persons", strconv.Itoa(d.Persons)),
			access.Attr("grants", strconv.Itoa(d.Grants)))
	}
	x.keepDeletion(&d)
	return state.Outcome{}
}

// deletePerson returns how many grants it has deleted. Records that have only the random person number stay.
func (x *tx) deletePerson(e *expiry, no string) int {
	n := 0
	for _, letter := range []byte{state.KeyByPayer, state.KeyByBeneficiary, state.KeyEndedIndex} {
		for _, id := range e.listGrants(letter, no) {
			g, rec := x.grants.Get(id), x.indexRecord(id)
			if g != nil {
				x.deleteGrant(g)
			}
			if rec != nil {
				x.deleteIndexRecord(rec)
			}
			if g != nil || rec != nil {
				n++
			}
		}
	}
	x.persons.Put(no, nil)
	x.Delete(state.Key(state.KeyOrder, no))
	x.Delete(state.Key(state.KeyLife, partDeparture+no))
	x.Delete(state.Key(state.KeyLife, partLastUsed+no))
	x.Delete(state.Key(state.KeyTopUp, topUpDayKey(no)))
	return n
}

func (x *tx) deleteGrant(g *GrantRecord) {
	payer, beneficiary := string(g.Payer), string(g.Beneficiary)
	if p := x.pairs.Get(state.JoinKey(payer, beneficiary)); p != nil && p.GrantID == g.ID {
		x.pairs.Put(state.JoinKey(payer, beneficiary), nil)
	}
	if m := x.mandates.Get(grantMandatesKey(g.ID)); m != nil {
		for i := range m.List {
			x.Delete(mandateKey(m.List[i].ID))
		}
		x.mandates.Put(grantMandatesKey(g.ID), nil)
	}
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyTopUp, topUpListKey(g.ID)), "", TopUpsMax) {
		id, _ := x.Get(state.Key(state.KeyTopUp, key))
		x.Delete(state.Key(state.KeyTopUp, topUpKey(string(id))))
		x.Delete(state.Key(state.KeyTopUp, key))
	}
	x.Delete(state.Key(state.KeyByPayer, state.JoinKey(payer, g.ID)))
	x.Delete(state.Key(state.KeyByBeneficiary, state.JoinKey(beneficiary, g.ID)))
	x.Delete(state.Key(state.KeyByHome, state.JoinKey(g.BeneficiaryRegion, g.ID)))
	x.covers.Put(g.ID, nil)
	x.grants.Put(g.ID, nil)
}

func (x *tx) deleteIndexRecord(rec *IndexRecord) {
	id := rec.Entry.ID
	for _, purpose := range policy.PremiumPurposes() {
		x.mandateNotices.Put(mandateNoticeKey(purpose, rec.Beneficiary, id), nil)
	}
	x.index.Put(state.JoinKey(rec.Beneficiary, id), nil)
	x.endedIndex.Put(state.JoinKey(rec.Beneficiary, id), nil)
	x.Delete(state.Key(state.KeyIndexID, id))
}
