package people

// This file gives a person a new identity number.
//
// The person's home changes the identity of the person record, so everything that refers to the person number
// continues. A payer's home changes no one's number. It moves single grants to the new identity, and only those whose
// beneficiary the sender insures. A dishonest region therefore cannot rename the people of another region.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func renumberPerson(x *journal.Tx, now time.Time, no string, e *ledger.LifeEvent) {
	former := x.PersonNumber(e.New) // a return to an earlier number reuses its record
	left := payer.DepartureEvent(x, former)
	pointTokens(x, e.New, no)
	payer.RememberMasks(x, no)
	rec := x.Persons.Get(no)
	rec.Name, rec.Sealed, rec.Region = e.New.Tokens().ForKey(x.Keys.Token).Name, e.New.Sealed, e.New.Region
	rec.MaskedNumber, rec.MaskedName = e.New.MaskedNumber, e.New.MaskedName
	rec.Renumbered = &ledger.Renumbering{At: now, Persons: e.Persons}
	x.Persons.Put(no, rec)

	old := &e.Person
	pointTokens(x, old, former)
	x.Persons.Put(former, &ledger.PersonRecord{
		Name: old.Tokens().ForKey(x.Keys.Token).Name, Sealed: old.Sealed, MaskedNumber: old.MaskedNumber,
		MaskedName: old.MaskedName, Region: old.Region,
	})
	x.Store(state.KeyLife, ledger.PartDeparture+former, &ledger.Departure{Kind: ledger.LifeNewNumber, Successor: no})

	for _, id := range payer.OpenGrantsOfPayer(x, no) {
		payer.AnnounceGrant(x, now, id)
	}
	for _, letter := range []byte{state.KeyIndex, state.KeyEndedIndex} { // statements need the grants that are over
		for _, id := range payer.GrantIDsOf(x, letter, no, ledger.LifeGrantsMax) {
			payer.SendNewNumber(x, payer.IndexRecord(x, id))
		}
	}
	if e.Replaced {
		raiseQuotaExceeded(x, former, no, e.Facts)
		mergePerson(x, former, no)
	}
	if left != "" { // it was entered under the new number
		markDeparture(x, now, no, ledger.LifeKind(left))
		payer.EndGrantsOfDeparted(x, now, no)
	}
}

// pointTokens makes an identity lead to a person. During a rotation it removes the identity from the old index, so
// that the rotation does not restore the earlier entry.
func pointTokens(x *journal.Tx, p *ledger.Person, no string) {
	k := &x.Keys
	if leaving, moving := k.OtherToken(); moving {
		table, key := x.TokenIndex(k.Generation-1, p.Tokens().ForKey(leaving).Token)
		table.Put(key, nil)
	}
	table, key := x.TokenIndex(k.Generation, p.Tokens().ForKey(k.Token).Token)
	table.Put(key, &ledger.TokenRecord{Person: no})
}

// IsLifeMessage reports whether a body is a well-formed NewNumber. Older data formats do not understand it.
func IsLifeMessage(x *journal.Tx, b *wirepb.Body) bool {
	return !x.ReplaysBefore(ledger.FormatWallet) && b.GetNewNumber() != nil &&
		ledger.AreWithin(ledger.IDMax, b.GetNewNumber().GetGrantId())
}

// HandleNewNumber moves a grant to its beneficiary's new identity. Only the beneficiary's home can send it.
func HandleNewNumber(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.NewNumber, in *ledger.InMessage) {
	g := x.Grants.Get(m.GetGrantId())
	if g == nil || g.BeneficiaryRegion != string(peer) || in.Person == nil || in.Person.Region != string(peer) ||
		x.CurrentPerson(x.PersonNumber(in.Person)) == string(g.Payer) {
		x.ReportViolation(peer, ledger.ViolationGrant, m.GetGrantId())
		return
	}
	old, no := string(g.Beneficiary), x.FindOrAddPerson(in.Person)
	if renamed := payer.RenameVisitor(x, in.Person); no == old && !renamed {
		x.CountPeerCost(peer)
		return
	}
	moveGrant(x, g, no)
	if !x.ReplaysBefore(ledger.FormatRoutine) && no != old {
		g.FormerBeneficiary = old
	}
	g.Persons = ledger.PersonBundle{Sealed: in.Person.Sealed, Salt: in.PersonsSalt, Digest: in.PersonsDigest}
	x.Grants.Put(g.ID, g)
	if !g.Status.Final() {
		payer.AnnounceGrant(x, now, g.ID)
	}
	auditNewNumber(x, now, peer, g.ID, no)
}

// moveGrant gives a grant of this region another beneficiary record. The caller stores the grant.
func moveGrant(x *journal.Tx, g *ledger.GrantRecord, no string) {
	account, old := string(g.Payer), string(g.Beneficiary)
	if p := x.Pairs.Get(state.JoinKey(account, old)); p != nil && p.GrantID == g.ID {
		x.Pairs.Put(state.JoinKey(account, old), nil)
	}
	if pair := state.JoinKey(account, no); !payer.HasBlockingGrant(x, pair, x.Today()) {
		x.Pairs.Put(pair, &ledger.PairRecord{GrantID: g.ID})
	}
	x.Remove(state.KeyByBeneficiary, state.JoinKey(old, g.ID))
	x.Set(state.KeyOf(state.KeyByBeneficiary, no, g.ID), nil)
	x.TouchPerson(old)
	copyPremiumHolds(x, old, no)
	if !x.ReplaysBefore(ledger.FormatTakeover) {
		if p := x.Persons.Get(no); p != nil && p.Region == g.BeneficiaryRegion { // no home speaks for another's people
			payer.CopyPaidYears(x, old, no)
		}
	}
	g.Beneficiary = grant.PersonRef(no)
}
