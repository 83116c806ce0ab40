package admin

// This file has the types of the calls about the region's keys. They have ids, never keys.

import (
	"bytes"
	"slices"
	"time"
)

// Keyring are the keys that a node works with.
type Keyring struct {
	Keys []Key `json:"keys"`
}

// Key is one key.
type Key struct {
	ID  string `json:"id"`
	Use string `json:"use"`
	// NeededFor says why the key cannot be destroyed; empty if it can.
	NeededFor string `json:"needed_for,omitempty"`
}

// MissingKeys are the ids of keys that the directory lists for the region and that a node lacks.
type MissingKeys struct {
	Current  []string `json:"current,omitempty"`  // valid now, or within the tolerance for clocks
	Upcoming []string `json:"upcoming,omitempty"` // valid later
}

// RegionKeys is the response of GET /admin/v1/keyring/nodes.
type RegionKeys struct {
	Region string     `json:"region"`
	Nodes  []NodeKeys `json:"nodes"`
}

// The states of NodeKeys.
const (
	KeysListed      = "listed"
	KeysUnavailable = "unavailable" // the node or its key module does not respond
)

// NodeKeys are the signing and encryption keys that one member has.
type NodeKeys struct {
	Node  string      `json:"node"`
	State string      `json:"state"`
	Keys  []PublicKey `json:"keys"` // empty unless the state is KeysListed
}

// Has reports whether the node has listed a key with this id and this public half.
func (n NodeKeys) Has(id string, public []byte) bool {
	return slices.ContainsFunc(n.Keys, func(k PublicKey) bool { return k.ID == id && bytes.Equal(k.Public, public) })
}

// PublicKey is the public half of a key.
type PublicKey struct {
	ID     string `json:"id"`
	Public []byte `json:"public"`
}

// DestructionOrder orders the destruction of a key. It repeats the id, because a destruction cannot be undone.
type DestructionOrder struct {
	ID     string `json:"id"`
	Reason string `json:"reason"`
}

// Destructions are those that were ordered.
type Destructions struct {
	Destroyed []Destruction `json:"destroyed"`
}

// Destruction is the destruction of one key, and which nodes have carried it out.
type Destruction struct {
	ID      string           `json:"id"`
	Use     string           `json:"use"`
	By      string           `json:"by,omitempty"`
	Second  string           `json:"second,omitempty"`
	Reason  string           `json:"reason"`
	Ordered time.Time        `json:"ordered"`
	Nodes   []DestructionEnd `json:"nodes"`
	Waiting []string         `json:"waiting_for"` // members of the region that still have it, as far as is known
}

// DestructionEnd is what one node has reported.
type DestructionEnd struct {
	Node   string    `json:"node"`
	Result string    `json:"end"`
	At     time.Time `json:"at"`
}

// RotationOrder begins or cancels a rotation; a cancellation has no use. If there is a session, its operator replaces
// the one here.
type RotationOrder struct {
	Use      string `json:"use,omitempty"`
	Operator string `json:"operator"`
}

// KeysAtRest are the keys that protect data at rest, and their rotation.
type KeysAtRest struct {
	InForce     map[string]string `json:"in_force"` // use → id of the key
	Rotation    *Rotation         `json:"rotation"` // the newest; null before the first
	MissingKeys []string          `json:"missing_here"`
	// Destroyable are keys that this node still has and nothing in the state needs.
	Destroyable []string `json:"destroyable"`
}

// Rotation is one rotation.
type Rotation struct {
	Number    uint64    `json:"number"`
	Use       string    `json:"use"`
	Old       string    `json:"old"`
	New       string    `json:"new"`
	Stage     string    `json:"stage"`
	Confirmed []string  `json:"confirmed"`
	Missing   []string  `json:"not_confirmed"`
	Step      string    `json:"step,omitempty"`
	Seen      int64     `json:"seen"`
	Changed   int64     `json:"changed"`
	Operator  string    `json:"operator"`
	Started   time.Time `json:"started"`
	Begun     time.Time `json:"in_force_since,omitzero"`
	Moved     time.Time `json:"moved,omitzero"`
	Ended     time.Time `json:"ended,omitzero"`
}
