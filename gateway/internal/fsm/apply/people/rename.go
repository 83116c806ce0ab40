package people

// This file changes the stored name of a person, under which the core system is queried.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// ConfirmName stores a resident's new name, which the core system has confirmed.
func ConfirmName(x *journal.Tx, now time.Time, c *ledger.ConfirmName) state.Outcome {
	if x.History.InRecovery() {
		return state.Refuse(code.RegionRecovering)
	}
	if c.OtherForm && !x.ReplaysBefore(ledger.FormatTakeover) {
		// No other region is notified, as in every release that has written this command.
		return state.Outcome{ID: storeForm(x, &c.Person)}
	}
	no := payer.StoreName(x, &c.Person)
	announceIdentity(x, no, c.Persons)
	if no != "" {
		x.WriteAudit(now, access.AuditLine(eventLife, ledger.ByGateway, no, auditlog.ResultDone,
			access.Attr("kind", string(ledger.LifeNewName)), access.Attr("person", no)))
	}
	return state.Accept(no)
}

// storeForm stores another form of a known person's identity. It returns the person's number, or "" for nobody.
func storeForm(x *journal.Tx, p *ledger.Person) string {
	no, found := x.FindPerson(p)
	if rec := x.Persons.Get(no); rec == nil || !payer.RenamePerson(x, no, rec, found, p) {
		return ""
	}
	payer.MarkFound(x, no)
	return no
}

// announceIdentity notifies the other regions of a resident's grants that the identity has changed. no may be empty.
func announceIdentity(x *journal.Tx, no string, forPeers ledger.PersonBundle) {
	if no == "" {
		return
	}
	rec := x.Persons.Get(no)
	rec.Renumbered = &ledger.Renumbering{At: x.Now, Persons: forPeers}
	x.Persons.Put(no, rec)
	payer.MarkFound(x, no)
	for _, id := range payer.OpenGrantsOfPayer(x, no) {
		if !payer.IsGrantPending(x, id) { // otherwise a new revision could hide one that a restore has lost
			payer.AnnounceGrant(x, x.Now, id)
		}
	}
	for _, id := range payer.GrantIDsOf(x, state.KeyIndex, no, ledger.LifeGrantsMax) {
		g := payer.IndexRecord(x, id)
		if link := x.Links.Get(g.PayerRegion); link != nil && link.Protocol >= federation.ProtocolWallet {
			payer.SendNewNumber(x, g)
		}
	}
}
