package people

// This file orders the destruction of keys. The log decides once, for all nodes, whether a key is still needed. Every
// node destroys its copy after it has applied the entry, one that was down when it comes back.

import (
	"maps"
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// Names of lines of the audit log.
const (
	eventKeyDestroyed = "key_destroyed"
)

// DestroyKey orders the destruction of a key, once.
func DestroyKey(x *journal.Tx, now time.Time, c *ledger.DestroyKey) state.Outcome {
	if c.ID == "" || c.Use == "" || c.Reason == "" || !ledger.AreWithin(ledger.IDMax, c.ID, c.Use) ||
		!ledger.AreWithin(ledger.TextMax, c.Reason) {
		return state.Refuse(code.InvalidRequest)
	}
	if !x.BothHaveRight(c.Operator, c.Second, operator.Secure) {
		return state.Refuse(code.Forbidden)
	}
	if x.Destructions[c.ID] != nil {
		return state.Outcome{ID: c.ID, Replay: true}
	}
	in := x.InForce
	in.Upkeep = x.Office.Upkeep // only the published copy has it
	if why := in.KeyNeededFor(c.Use, c.ID, now); why != "" {
		return state.Outcome{Code: ledger.CodeKeyNeeded, Field: why}
	}
	if len(x.Destructions) >= ledger.DestructionsMax {
		return state.Refuse(code.RateLimited)
	}
	keepKeyDestruction(x, &ledger.KeyDestruction{
		ID: c.ID, Use: c.Use, Operator: c.Operator, Second: c.Second, Reason: c.Reason, Ordered: now,
	})
	return state.Accept(c.ID)
}

// ApplyDestructionReport records a node's report on the destruction of a key; the same one again changes nothing.
func ApplyDestructionReport(x *journal.Tx, now time.Time, c *ledger.DestructionReport) state.Outcome {
	old := x.Destructions[c.ID]
	switch {
	case old == nil:
		return state.Refuse(code.NotFound)
	case c.Node == "" || !ledger.AreWithin(ledger.IDMax, c.Node) || !c.Result.IsValid():
		return state.Refuse(code.InvalidRequest)
	case old.ResultAt(c.Node) == c.Result:
		return state.Outcome{ID: c.ID, Replay: true}
	}
	d := *old
	d.Nodes = slices.Clone(old.Nodes)
	at := slices.IndexFunc(d.Nodes, func(n ledger.NodeDestruction) bool { return n.Node == c.Node })
	switch {
	case at >= 0:
		d.Nodes[at].Result, d.Nodes[at].At = c.Result, now
	case len(d.Nodes) >= ledger.NodesMax:
		return state.Refuse(code.RateLimited)
	default:
		d.Nodes = append(d.Nodes, ledger.NodeDestruction{Node: c.Node, Result: c.Result, At: now})
	}
	keepKeyDestruction(x, &d)
	result := auditlog.ResultDone
	if !c.Result.IsGone() {
		result = auditlog.ResultRefused
	}
	line := access.AuditLine(eventKeyDestroyed, d.Operator, d.ID, result, access.Attr("end", string(c.Result)),
		access.Attr("second", d.Second))
	line.Node = c.Node
	x.WriteAudit(now, line)
	return state.Accept(c.ID)
}

func keepKeyDestruction(x *journal.Tx, d *ledger.KeyDestruction) {
	x.Store(state.KeyDestruction, d.ID, d)
	all := maps.Clone(x.Destructions)
	if all == nil {
		all = map[string]*ledger.KeyDestruction{}
	}
	all[d.ID] = d
	x.Destructions, x.InForceChanged = all, true
}
