package payer

// This file follows a person's new name or identity number in their record and grants.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
)

// RenamePerson gives a person another name. If a rotation of the token key has not reached the person yet, it also
// moves them to the new index, so that the rotation does not bring the old name back.
func RenamePerson(
	x *journal.Tx, no string, rec *ledger.PersonRecord, found *ledger.PersonToken, renamed *ledger.Person,
) bool {
	k := &x.Keys
	now, before := renamed.Tokens().ForKey(k.Token), renamed.Tokens().ForKey(found.Key)
	if now == nil || before == nil || before.Token != found.Token {
		return false // another identity number
	}
	if before.Token != now.Token {
		old, oldKey := x.TokenIndex(k.Generation-1, found.Token)
		table, key := x.TokenIndex(k.Generation, now.Token)
		if table.Get(key) == nil {
			table.Put(key, &ledger.TokenRecord{Person: no})
			old.Put(oldKey, nil)
		}
	}
	RememberMasks(x, no)
	rec.Name, rec.Sealed, rec.MaskedName = now.Name, renamed.Sealed, renamed.MaskedName
	if isRenewed(x, rec, renamed) {
		rec.MaskedNumber = renamed.MaskedNumber
	}
	x.Persons.Put(no, rec)
	return true
}

// isRenewed reports whether a person's travel permit has other renewal digits than the stored one.
func isRenewed(x *journal.Tx, rec *ledger.PersonRecord, p *ledger.Person) bool {
	return !x.ReplaysBefore(ledger.FormatTakeover) && rec.MaskedNumber != p.MaskedNumber
}

// StoreName returns the person's number if the name or the renewal digits have changed, and otherwise "".
func StoreName(x *journal.Tx, p *ledger.Person) string {
	no, found := x.FindPerson(p)
	rec := x.Persons.Get(no)
	if rec == nil || rec.Name == found.Name && !isRenewed(x, rec, p) || !RenamePerson(x, no, rec, found, p) {
		return ""
	}
	return no
}

// RenameVisitor stores a name that a beneficiary's home has confirmed, and reports whether it is new. No region can
// rename the people of this region, or those of a third one.
func RenameVisitor(x *journal.Tx, p *ledger.Person) bool {
	no, rec, named := x.FindPersonRecord(p)
	if x.ReplaysBefore(ledger.FormatRoutine) || rec == nil || named && !isRenewed(x, rec, p) || rec.InBook ||
		rec.Region != p.Region {
		return false
	}
	judge := ledger.LifeJudge{State: x.Txn, Self: x.Self}
	return !judge.IsKnownResident(ledger.LifeSubject{PersonMatch: ledger.PersonMatch{No: no, Person: rec}}) &&
		StoreName(x, p) != ""
}

// renumberGrace is how long after a change of number a finding of the leader may still be about the old number.
const renumberGrace = time.Hour

// AnnounceGrant makes a new revision of a grant, which the platform and the beneficiary's home are notified of.
func AnnounceGrant(x *journal.Tx, now time.Time, id string) {
	TransitionGrant(x, now, ledger.Request{}, id, func(g grant.Grant) (grant.Grant, error) {
		g.Version, g.ChangedAt = g.Version+1, now
		return g, nil
	})
}

// SendNewNumber tells the payer's home of a grant the beneficiary's present identity.
func SendNewNumber(x *journal.Tx, rec *ledger.IndexRecord) {
	home, p := federation.Region(rec.PayerRegion), x.Persons.Get(rec.Beneficiary)
	switch {
	case home == x.Self && !rec.Entry.Status.Final():
		AnnounceGrant(x, x.Now, rec.Entry.ID)
	case home != x.Self && p != nil && p.Renumbered != nil && x.IsActivePeer(home):
		x.SendTo(home, &wirepb.Body{Kind: &wirepb.Body_NewNumber{NewNumber: &wirepb.NewNumber{GrantId: rec.Entry.ID}}},
			&p.Renumbered.Persons, nil)
	}
}

// wasRenumberedSince reports whether a person's identity number has changed at or after a time.
func wasRenumberedSince(x *journal.Tx, no string, since time.Time) bool {
	p := x.Persons.Get(no)
	return p != nil && p.Renumbered != nil && !p.Renumbered.At.Before(since)
}

// mayConcernOldNumber reports whether a core system's rejection may be due to a change of the payer's number during
// the hold. The core no longer knows the old number, and an earlier attempt may have placed the hold under it. Such a
// rejection decides nothing: the call is repeated, and the hold is released if it never succeeds.
func mayConcernOldNumber(x *journal.Tx, h *ledger.HoldRecord, c *ledger.CoreResult) bool {
	return c.Refused != "" && (c.Call == hold.CallPerson || c.Call == hold.CallHold) && len(h.StateChanges) > 0 &&
		wasRenumberedSince(x, h.Account, h.StateChanges[0].At)
}
