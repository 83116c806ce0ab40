package ledger

// This file gives a person a new identity number.
//
// The person's home changes the identity of the person record, so everything that refers to the person number
// continues. A payer's home changes no one's number. It moves single grants to the new identity, and only those whose
// beneficiary the sender insures. A dishonest region therefore cannot rename the people of another region.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

// renumberGrace is how long after a change of number a finding of the leader may still be about the old number.
const renumberGrace = time.Hour

func (x *tx) renumberPerson(now time.Time, no string, e *LifeEvent) {
	former := x.personNumber(e.New) // a return to an earlier number reuses its record
	left := x.departureEvent(former)
	x.pointTokens(e.New, no)
	x.rememberMasks(no)
	rec := x.persons.Get(no)
	rec.Name, rec.Sealed, rec.Region = e.New.Tokens().forKey(x.Keys.Token).Name, e.New.Sealed, e.New.Region
	rec.MaskedNumber, rec.MaskedName = e.New.MaskedNumber, e.New.MaskedName
	rec.Renumbered = &Renumbering{At: now, Persons: e.Persons}
	x.persons.Put(no, rec)

	old := &e.Person
	x.pointTokens(old, former)
	x.persons.Put(former, &PersonRecord{
		Name: old.Tokens().forKey(x.Keys.Token).Name, Sealed: old.Sealed, MaskedNumber: old.MaskedNumber,
		MaskedName: old.MaskedName, Region: old.Region,
	})
	x.Store(state.KeyLife, partDeparture+former, &Departure{Kind: LifeNewNumber, Successor: no})

	for _, id := range x.openGrantsOfPayer(no) {
		x.announceGrant(now, id)
	}
	for _, letter := range []byte{state.KeyIndex, state.KeyEndedIndex} { // statements need the grants that are over
		for _, id := range x.grantIDsOf(letter, no, lifeGrantsMax) {
			x.sendNewNumber(x.indexRecord(id))
		}
	}
	if e.Replaced {
		x.raiseQuotaExceeded(former, no, e.Facts)
		x.mergePerson(former, no)
	}
	if left != "" { // it was entered under the new number
		x.markDeparture(now, no, LifeKind(left))
		x.endGrantsOfDeparted(now, no)
	}
}

// pointTokens makes an identity lead to a person. During a rotation it removes the identity from the old index, so
// that the rotation does not restore the earlier entry.
func (x *tx) pointTokens(p *Person, no string) {
	k := &x.Keys
	if leaving, moving := k.OtherToken(); moving {
		table, key := x.tokenIndex(k.Generation-1, p.Tokens().forKey(leaving).Token)
		table.Put(key, nil)
	}
	table, key := x.tokenIndex(k.Generation, p.Tokens().forKey(k.Token).Token)
	table.Put(key, &tokenRecord{Person: no})
}

// currentPerson returns the person who had a replaced identity. It returns any other person number unchanged.
func (x *tx) currentPerson(no string) string {
	if d := x.departure(no); d.IsReplaced() {
		return x.currentPerson(d.Successor) // the successor may have been merged since
	}
	return no
}

// announceGrant makes a new revision of a grant, which the platform and the beneficiary's home are notified of.
func (x *tx) announceGrant(now time.Time, id string) {
	x.transitionGrant(now, Request{}, id, func(g grant.Grant) (grant.Grant, error) {
		g.Version, g.ChangedAt = g.Version+1, now
		return g, nil
	})
}

// sendNewNumber tells the payer's home of a grant the beneficiary's present identity.
func (x *tx) sendNewNumber(rec *IndexRecord) {
	home, p := federation.Region(rec.PayerRegion), x.persons.Get(rec.Beneficiary)
	switch {
	case home == x.Self && !rec.Entry.Status.Final():
		x.announceGrant(x.Now, rec.Entry.ID)
	case home != x.Self && p != nil && p.Renumbered != nil && x.IsActivePeer(home):
		x.sendTo(home, &wirepb.Body{Kind: &wirepb.Body_NewNumber{NewNumber: &wirepb.NewNumber{GrantId: rec.Entry.ID}}},
			&p.Renumbered.Persons, nil)
	}
}

// IsActivePeer reports whether a region is another member that has not left the federation.
func (f InForce) IsActivePeer(region federation.Region) bool {
	if region == f.Self || f.Directory == nil {
		return false
	}
	m, ok := f.Directory.Member(region)
	return ok && m.State != federation.MemberClosed
}

// isLifeMessage reports whether a body is a well-formed NewNumber. Older data formats do not understand it.
func (x *tx) isLifeMessage(b *wirepb.Body) bool {
	return x.Format >= FormatWallet && b.GetNewNumber() != nil && areWithin(idMax, b.GetNewNumber().GetGrantId())
}

// handleNewNumber moves a grant to its beneficiary's new identity. Only the beneficiary's home can send it.
func (x *tx) handleNewNumber(now time.Time, peer federation.Region, m *wirepb.NewNumber, in *InMessage) {
	g := x.grants.Get(m.GetGrantId())
	if g == nil || g.BeneficiaryRegion != string(peer) || in.Person == nil || in.Person.Region != string(peer) ||
		x.currentPerson(x.personNumber(in.Person)) == string(g.Payer) {
		x.reportViolation(peer, ViolationGrant, m.GetGrantId())
		return
	}
	old, no := string(g.Beneficiary), x.findOrAddPerson(in.Person)
	if renamed := x.renameVisitor(in.Person); no == old && !renamed {
		x.countPeerCost(peer)
		return
	}
	if x.moveGrant(g, no); x.Format >= FormatRoutine && no != old {
		g.FormerBeneficiary = old
	}
	g.Persons = PersonBundle{Sealed: in.Person.Sealed, Salt: in.PersonsSalt, Digest: in.PersonsDigest}
	x.grants.Put(g.ID, g)
	if !g.Status.Final() {
		x.announceGrant(now, g.ID)
	}
	x.auditNewNumber(now, peer, g.ID, no)
}

// moveGrant gives a grant of this region another beneficiary record. The caller stores the grant.
func (x *tx) moveGrant(g *GrantRecord, no string) {
	payer, old := string(g.Payer), string(g.Beneficiary)
	if p := x.pairs.Get(state.JoinKey(payer, old)); p != nil && p.GrantID == g.ID {
		x.pairs.Put(state.JoinKey(payer, old), nil)
	}
	if pair := state.JoinKey(payer, no); !x.hasBlockingGrant(pair, date.Of(x.Now)) {
		x.pairs.Put(pair, &pairRecord{GrantID: g.ID})
	}
	x.Delete(state.Key(state.KeyByBeneficiary, state.JoinKey(old, g.ID)))
	x.Set(state.Key(state.KeyByBeneficiary, state.JoinKey(no, g.ID)), nil)
	x.touchPerson(old)
	x.copyPremiumHolds(old, no)
	g.Beneficiary = grant.PersonRef(no)
}

// wasRenumberedSince reports whether a person's identity number has changed at or after a time.
func (x *tx) wasRenumberedSince(no string, since time.Time) bool {
	p := x.persons.Get(no)
	return p != nil && p.Renumbered != nil && !p.Renumbered.At.Before(since)
}

// mayConcernOldNumber reports whether a core system's rejection may be due to a change of the payer's number during
// the hold. The core no longer knows the old number, and an earlier attempt may have placed the hold under it. Such a
// rejection decides nothing: the call is repeated, and the hold is released if it never succeeds.
func (x *tx) mayConcernOldNumber(h *HoldRecord, c *CoreResult) bool {
	return c.Refused != "" && (c.Call == hold.CallPerson || c.Call == hold.CallHold) && len(h.StateChanges) > 0 &&
		x.wasRenumberedSince(h.Account, h.StateChanges[0].At)
}
