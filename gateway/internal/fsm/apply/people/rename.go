package people

// This file changes the stored name of a person, under which the core system is queried.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// ConfirmName stores a resident's new name, which the core system has confirmed.
func (x *Tx) ConfirmName(now time.Time, c *ledger.ConfirmName) state.Outcome {
	if x.History.InRecovery() {
		return state.Refuse(code.RegionRecovering)
	}
	no := x.renameResident(&c.Person, c.Persons)
	if no != "" {
		x.WriteAudit(now, access.AuditLine(eventLife, ledger.ByGateway, no, auditlog.ResultDone,
			access.Attr("kind", string(ledger.LifeNewName)), access.Attr("person", no)))
	}
	return state.Outcome{ID: no}
}

// renameResident is StoreName for one of this region's people. It notifies the other regions of their grants.
func (x *Tx) renameResident(p *ledger.Person, forPeers ledger.PersonBundle) string {
	no := x.StoreName(p)
	if no == "" {
		return ""
	}
	rec := x.Persons.Get(no)
	rec.Renumbered = &ledger.Renumbering{At: x.Now, Persons: forPeers}
	x.Persons.Put(no, rec)
	x.MarkFound(no)
	for _, id := range x.OpenGrantsOfPayer(no) {
		if !x.IsGrantPending(id) { // otherwise a new revision could hide one that a restore has lost
			x.AnnounceGrant(x.Now, id)
		}
	}
	for _, id := range x.GrantIDsOf(state.KeyIndex, no, ledger.LifeGrantsMax) {
		g := x.IndexRecord(id)
		if link := x.Links.Get(g.PayerRegion); link != nil && link.Protocol >= federation.ProtocolWallet {
			x.SendNewNumber(g)
		}
	}
	return no
}
