package ledger

// This file has the record of a key's destruction on each node.

import (
	"slices"
	"time"

	"gongji/gateway/internal/fsm/state"
)

// DestructionsMax bounds the keys whose destruction is remembered: some hundred years of monthly keys. They are never
// forgotten, so that a key which comes back with an old backup of a node's folder is destroyed again. Past it nothing
// more is ordered.
const DestructionsMax = 4096

// DestructionResult says what became of a key at one node.
type DestructionResult string

// The results. A node that does not have the key counts like one that has destroyed it.
const (
	DestructionDone DestructionResult = "destroyed"
	// DestructionKeyAbsent: the node had none: it shares its keys, or had stopped before it reported.
	DestructionKeyAbsent DestructionResult = "absent"
	DestructionNoRight   DestructionResult = "no_right" // the node has no officer's PIN for its key module; it tries again
	DestructionFailed    DestructionResult = "failed"   // the key could not be destroyed; the node tries again
)

// IsValid reports whether it is one of them.
func (e DestructionResult) IsValid() bool {
	return slices.Contains([]DestructionResult{
		DestructionDone, DestructionKeyAbsent, DestructionNoRight,
		DestructionFailed,
	}, e)
}

// IsGone reports whether the node has the key no more.
func (e DestructionResult) IsGone() bool { return e == DestructionDone || e == DestructionKeyAbsent }

// NodeDestruction is the newest report of one node.
type NodeDestruction struct {
	Node   string
	Result DestructionResult
	At     time.Time
}

// KeyDestruction is the destruction of a key that two officers have ordered. The key is never used again, even if a
// node still has it.
type KeyDestruction struct {
	ID       string
	Use      string
	Operator string
	Second   string
	Reason   string
	Ordered  time.Time
	Nodes    []NodeDestruction // in the order of their first reports
}

// ResultAt is the newest report of a node; empty before the first.
func (d *KeyDestruction) ResultAt(node string) DestructionResult {
	for _, n := range d.Nodes {
		if n.Node == node {
			return n.Result
		}
	}
	return ""
}

// Destructions are the keys whose destruction was ordered, by id.
func (v View) Destructions() (map[string]*KeyDestruction, error) {
	return state.ReadAll[KeyDestruction](v.State, state.KeyDestruction)
}
