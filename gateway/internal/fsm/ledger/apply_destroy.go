package ledger

// This file orders the destruction of keys. The log decides once, for all nodes, whether a key is still needed. Every
// node destroys its copy after it has applied the entry, one that was down when it comes back.

import (
	"maps"
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

// Names of lines of the audit log.
const (
	eventKeyDestroyed = "key_destroyed"
)

// CodeKeyNeeded answers a DestroyKey for a key that something needs; Outcome.Field says what for.
const CodeKeyNeeded code.Code = "key_needed"

// What a key is needed for, by the region's state.
const (
	NeededInForce  = "in_force"
	NeededRotation = "rotation" // the old or the new key of the rotation under way
	NeededPersons  = "persons"  // persons may be sealed under it until a rotation of the data key has ended
	NeededListed   = "listed"   // in the directory, valid and not revoked
)

// KeyNeededFor returns what the region still needs one of its keys for; empty: nothing in its state. Persons in old
// evidence do not count: making them unreadable is the purpose of destroying an old data key.
func (f InForce) KeyNeededFor(use, id string, now time.Time) string {
	under, on := f.Keys.ActiveRotation()
	switch {
	case KeyUse(use).IsValid() && f.Keys.InForce(KeyUse(use)) == id:
		return NeededInForce
	case on && (under.Old == id || under.New == id):
		return NeededRotation
	case KeyUse(use) == KeyData && !f.Keys.Resealed:
		return NeededPersons
	}
	if f.Directory == nil {
		return ""
	}
	if k, ok := f.Directory.Key(f.Self, id); ok && !k.Revoked && now.Before(k.NotAfter) {
		return NeededListed
	}
	return ""
}

// destroyKey orders the destruction of a key, once.
func (x *tx) destroyKey(now time.Time, c *DestroyKey) state.Outcome {
	if c.ID == "" || c.Use == "" || c.Reason == "" || !areWithin(idMax, c.ID, c.Use) || !areWithin(textMax, c.Reason) {
		return state.Refuse(code.InvalidRequest)
	}
	if !x.BothHaveRight(c.Operator, c.Second, operator.Secure) {
		return state.Refuse(code.Forbidden)
	}
	if x.Destructions[c.ID] != nil {
		return state.Outcome{ID: c.ID, Replay: true}
	}
	if why := x.KeyNeededFor(c.Use, c.ID, now); why != "" {
		return state.Outcome{Code: CodeKeyNeeded, Field: why}
	}
	if len(x.Destructions) >= destructionsMax {
		return state.Refuse(code.RateLimited)
	}
	x.keepKeyDestruction(&KeyDestruction{
		ID: c.ID, Use: c.Use, Operator: c.Operator, Second: c.Second, Reason: c.Reason, Ordered: now,
	})
	return state.Outcome{ID: c.ID}
}

// applyDestructionReport records a node's report on the destruction of a key; the same one again changes nothing.
func (x *tx) applyDestructionReport(now time.Time, c *DestructionReport) state.Outcome {
	old := x.Destructions[c.ID]
	switch {
	case old == nil:
		return state.Refuse(code.NotFound)
	case c.Node == "" || !areWithin(idMax, c.Node) || !c.Result.isValid():
		return state.Refuse(code.InvalidRequest)
	case old.ResultAt(c.Node) == c.Result:
		return state.Outcome{ID: c.ID, Replay: true}
	}
	d := *old
	d.Nodes = slices.Clone(old.Nodes)
	at := slices.IndexFunc(d.Nodes, func(n NodeDestruction) bool { return n.Node == c.Node })
	switch {
	case at >= 0:
		d.Nodes[at].Result, d.Nodes[at].At = c.Result, now
	case len(d.Nodes) >= nodesMax:
		return state.Refuse(code.RateLimited)
	default:
		d.Nodes = append(d.Nodes, NodeDestruction{c.Node, c.Result, now})
	}
	x.keepKeyDestruction(&d)
	result := auditlog.ResultDone
	if !c.Result.IsGone() {
		result = auditlog.ResultRefused
	}
	line := access.AuditLine(eventKeyDestroyed, d.Operator, d.ID, result, access.Attr("end", string(c.Result)),
		access.Attr("second", d.Second))
	line.Node = c.Node
	x.WriteAudit(now, line)
	return state.Outcome{ID: c.ID}
}

func (x *tx) keepKeyDestruction(d *KeyDestruction) {
	x.Store(state.KeyDestruction, d.ID, d)
	all := maps.Clone(x.Destructions)
	if all == nil {
		all = map[string]*KeyDestruction{}
	}
	all[d.ID] = d
	x.Destructions, x.inForceChanged = all, true
}
