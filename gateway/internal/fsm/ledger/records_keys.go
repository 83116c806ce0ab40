package ledger

// This file has the records of the keys in force and of a rotation.

import (
	"slices"
	"time"

	"gongji/gateway/internal/fsm/state"
)

// KeyUse is what a key at rest is for, as crypto.Use names it.
type KeyUse string

// The uses of keys at rest.
const (
	KeyToken    KeyUse = "token"    // tokens of persons
	KeyData     KeyUse = "data"     // sealed persons
	KeyEvidence KeyUse = "evidence" // salts of leaves
)

// IsValid reports whether it is one of them.
func (u KeyUse) IsValid() bool { return u == KeyToken || u == KeyData || u == KeyEvidence }

// RotationStage is how far a rotation is. The numbers stand in the state and are never reused.
type RotationStage uint8

// The stages.
const (
	RotationPreparing RotationStage = 1 // the old key is in force; every node says that it has the new one
	RotationMoving    RotationStage = 2 // the new key is in force; what the old one made is made anew, page by page
	RotationDone      RotationStage = 3 // nothing of the old key is left
	RotationCancelled RotationStage = 4 // given up while it was being prepared
)

// String is the stage's word.
func (s RotationStage) String() string {
	words := [...]string{"", "preparing", "moving", "done", "cancelled"}
	if int(s) < len(words) {
		return words[s]
	}
	return ""
}

// WalkStep is the kind of record that a rotation goes through. The numbers stand in the state and are never reused.
type WalkStep uint8

// The steps. What a record may be copied from comes before what it is copied to: messages in the outboxes are last.
const (
	StepTokens   WalkStep = 1 // the index of tokens
	StepPersons  WalkStep = 2
	StepPayments WalkStep = 3
	StepGrants   WalkStep = 4
	StepOutbox   WalkStep = 5
)

// String is the step's word.
func (s WalkStep) String() string {
	words := [...]string{"", "tokens", "persons", "payments", "grants", "outbox"}
	if int(s) < len(words) {
		return words[s]
	}
	return ""
}

// prefix is where the step's records stand; those of StepTokens stand under a generation.
func (s WalkStep) prefix() byte {
	switch s {
	case StepPersons:
		return state.KeyPerson
	case StepPayments:
		return state.KeyPayment
	case StepGrants:
		return state.KeyGrant
	case StepOutbox:
		return state.KeyOut
	case StepTokens:
	}
	return 0
}

// RotationRecord is a rotation that is under way, or was the last.
type RotationRecord struct {
	Number    uint64
	Use       KeyUse
	Old, New  string // ids of keys
	Probe     []byte // proves that a node's key of the new id is the same key
	Stage     RotationStage
	Confirmed []string // nodes that have the new key
	Step      WalkStep // zero: nothing to walk through
	After     []byte   // the walk goes on behind this key
	Seen      int64    // records looked at
	Changed   int64    // of them, made anew
	Operator  string
	Started   time.Time
	Begun     time.Time // the new key came into force
	Moved     time.Time // the last page
	Ended     time.Time
}

// KeysRecord says which keys are in force. The state decides it and not each node's key ring, so that all nodes change
// the key with the same entry of the log. Empty ids: not decided yet, and the newest key of the ring is used.
type KeysRecord struct {
	Token, Data, Evidence string
	Generation            uint64 // of the index of tokens
	// Resealed: every sealed person outside the evidence is under Data, so that older data keys may be destroyed.
	Resealed bool
	Rotation RotationRecord // the newest; its Number is 0 before the first
}

// InForce is the key in force for a use; empty when none is decided yet.
func (k *KeysRecord) InForce(use KeyUse) string { return *k.IDOf(use) }

// IDOf is where the id of the key in force for a use stands.
func (k *KeysRecord) IDOf(use KeyUse) *string {
	switch use {
	case KeyToken:
		return &k.Token
	case KeyData:
		return &k.Data
	case KeyEvidence:
		return &k.Evidence
	}
	return new(string)
}

// ActiveRotation returns the rotation that is under way, if one is.
func (k *KeysRecord) ActiveRotation() (RotationRecord, bool) {
	s := k.Rotation.Stage
	return k.Rotation, s == RotationPreparing || s == RotationMoving
}

// OtherToken is the key under which tokens are made beside the one in force. During preparation it is the new key,
// which some nodes may not have yet; while records are moved it is the old key, which every search needs (true). Empty:
// none.
func (k *KeysRecord) OtherToken() (string, bool) {
	r, on := k.ActiveRotation()
	switch {
	case !on || r.Use != KeyToken:
		return "", false
	case r.Stage == RotationMoving:
		return r.Old, true
	}
	return r.New, false
}

// Clone is a copy that later changes do not reach.
func (k *KeysRecord) Clone() KeysRecord {
	c := *k
	c.Rotation.Confirmed = slices.Clone(c.Rotation.Confirmed)
	return c
}

// DoubtRecord is how far the search for open holds of a member with revoked keys has come.
type DoubtRecord struct {
	After string // the last hold checked
	Found int
	Due   time.Time
}
