package ledger

// This file has the commands that rotate and destroy keys, in the order in which they come.

// NameKeys says which keys are in force where the state does not say it yet. A use that has a key keeps it.
type NameKeys struct{ Token, Data, Evidence string }

// StartRotation begins a rotation: from now on every node is asked whether it has the new key.
type StartRotation struct {
	Use      KeyUse
	New      string
	Probe    []byte
	Operator string
}

// ConfirmKey is a node's report that it has the new key of a rotation and has worked with it.
type ConfirmKey struct {
	Rotation uint64
	Node     string
}

// StageRotation moves a rotation that is being prepared on: the new key comes into force if all Nodes have confirmed
// it, or the rotation is given up.
type StageRotation struct {
	Rotation uint64
	Nodes    []string // the members of the group
	Cancel   bool
}

// TokenReplacement replaces one person's tokens in the index by those under the new key.
type TokenReplacement struct {
	Old, New, Name [32]byte
}

// SealReplacement replaces one sealed person by the same person under the new key. It counts only where the old bytes
// still stand.
type SealReplacement struct {
	Key   []byte   // of the record, without its letter
	Place int      // which of the record's sealed persons
	Old   [32]byte // digest of what stands there
	New   []byte
}

// RotatePage is one page of a rotation's walk. One that does not begin where the walk stands changes nothing, so two
// leaders cannot do it twice.
type RotatePage struct {
	Rotation uint64
	Step     WalkStep
	After    []byte // where the walk stood when the page was read
	Next     []byte // where it goes on
	Last     bool   // nothing is left in this step
	Seen     int64
	Tokens   []TokenReplacement
	Sealed   []SealReplacement
}

// PersonToken are the tokens of a person under one key. Persons are found by them.
type PersonToken struct {
	Key   string   // id
	Token [32]byte // of the number
	Name  [32]byte // of number and name together
}

// Envelope is a sealed person as log and state have it: the id of the key, and what it sealed.
type Envelope struct {
	Key    string
	Sealed []byte
}

// DestroyKey orders every node to destroy a key of the region. Two security officers have to approve it. Each node
// carries it out when it applies the command, and reports the result with a DestructionReport.
type DestroyKey struct {
	ID       string
	Use      string // as crypto.Use names it
	Operator string
	Second   string
	Reason   string
}

// SetSecond names the second officer.
func (c *DestroyKey) SetSecond(name string) { c.Second = name }

// DestructionReport is a node's report of what became of an ordered destruction there.
type DestructionReport struct {
	ID     string
	Node   string
	Result DestructionResult
}
