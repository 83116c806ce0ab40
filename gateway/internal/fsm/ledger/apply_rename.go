package ledger

// This file changes the stored name of a person, under which the core system is queried.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

// renamePerson gives a person another name. If a rotation of the token key has not reached the person yet, it also
// moves them to the new index, so that the rotation does not bring the old name back.
func (x *tx) renamePerson(no string, rec *PersonRecord, found *PersonToken, renamed *Person) bool {
	k := &x.Keys
	now, before := renamed.Tokens().forKey(k.Token), renamed.Tokens().forKey(found.Key)
	if now == nil || before == nil || before.Token != found.Token {
		return false // another identity number
	}
	if before.Token != now.Token {
		old, oldKey := x.tokenIndex(k.Generation-1, found.Token)
		table, key := x.tokenIndex(k.Generation, now.Token)
		if table.Get(key) == nil {
			table.Put(key, &tokenRecord{Person: no})
			old.Put(oldKey, nil)
		}
	}
	x.rememberMasks(no)
	rec.Name, rec.Sealed, rec.MaskedName = now.Name, renamed.Sealed, renamed.MaskedName
	x.persons.Put(no, rec)
	return true
}

// storeName returns the person's number if the name has changed, and otherwise "".
func (x *tx) storeName(p *Person) string {
	no, found := x.findPerson(p)
	if rec := x.persons.Get(no); rec == nil || rec.Name == found.Name || !x.renamePerson(no, rec, found, p) {
		return ""
	}
	return no
}

func (x *tx) confirmName(now time.Time, c *ConfirmName) state.Outcome {
	if x.History.InRecovery() {
		return state.Refuse(code.RegionRecovering)
	}
	no := x.renameResident(&c.Person, c.Persons)
	if no != "" {
		x.WriteAudit(now, access.AuditLine(eventLife, byGateway, no, auditlog.ResultDone,
			access.Attr("kind", string(LifeNewName)), access.Attr("person", no)))
	}
	return state.Outcome{ID: no}
}

// renameResident is storeName for one of this region's people. It notifies the other regions of their grants.
func (x *tx) renameResident(p *Person, forPeers PersonBundle) string {
	no := x.storeName(p)
	if no == "" {
		return ""
	}
	rec := x.persons.Get(no)
	rec.Renumbered = &Renumbering{At: x.Now, Persons: forPeers}
	x.persons.Put(no, rec)
	x.markFound(no)
	for _, id := range x.openGrantsOfPayer(no) {
		if !x.isGrantPending(id) { // otherwise a new revision could hide one that a restore has lost
			x.announceGrant(x.Now, id)
		}
	}
	for _, id := range x.grantIDsOf(state.KeyIndex, no, lifeGrantsMax) {
		g := x.indexRecord(id)
		if link := x.links.Get(g.PayerRegion); link != nil && link.Protocol >= federation.ProtocolWallet {
			x.sendNewNumber(g)
		}
	}
	return no
}

// renameVisitor stores a name that a beneficiary's home has confirmed, and reports whether it is new. No region can
// rename the people of this region, or those of a third one.
func (x *tx) renameVisitor(p *Person) bool {
	no, rec, named := x.findPersonRecord(p)
	if x.Format < FormatRoutine || rec == nil || named || rec.InBook || rec.Region != p.Region {
		return false
	}
	judge := lifeJudge{state: x.Txn, self: x.Self}
	return !judge.isKnownResident(lifeSubject{PersonMatch: PersonMatch{No: no, Person: rec}}) && x.storeName(p) != ""
}
