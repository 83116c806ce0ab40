package access

// This file has the commands about operators, their sessions, and acts of two persons.

import (
	"time"

	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

// PutOperator makes somebody an operator, or gives an operator another role, key or passphrase. Two security officers
// have to approve it. First marks an officer that the configuration names, which counts only while the region has fewer
// than two.
type PutOperator struct {
	Registration operator.Registration // the leader has checked its signature
	Role         operator.Role
	By           string
	Second       string
	First        bool
	Recovery     []byte `record:"rare"` // an officer's public recovery key; it counts only in a region with upkeep
}

// SetOperatorState locks an operator, takes the lock off, or removes the operator for good. Sessions end at once.
type SetOperatorState struct {
	Name   string
	State  OperatorState
	By     string
	Second string // only to take a lock off
}

// Login is the result of a login whose signature was good: whether the passphrase was right.
type Login struct {
	Name    string
	Good    bool
	Changed time.Time // of the operator's record that key and passphrase were checked against
	Session [32]byte  // digest of the new session's token
	Node    string
}

// UseSession extends a session, or ends it.
type UseSession struct {
	Session [32]byte
	End     bool
}

// ProposeAct proposes an act that needs two operators.
type ProposeAct struct {
	ID     string
	Act    operator.Act
	Digest [32]byte // of Act
	Needs  operator.Duty
	By     string
}

// ActChange is what an act does: a command, and its line of the audit log.
type ActChange struct {
	Line    auditlog.Line // without an event: the command writes its own
	Command []byte        // as EncodeCommand writes it
	Outcome state.Outcome // in the record of an act that is done

	Skipped []string `record:"rare"` // the titles and unused columns of the act's file; since effects version 15
}

// ProposeChange proposes an act together with the command that its approval applies.
type ProposeChange struct {
	Act    ProposeAct
	Change ActChange
}

// ApproveAct is the approval of an act by the second operator, which carries it out.
type ApproveAct struct {
	ID     string
	Digest [32]byte
	By     string
	Change *ActChange // only for an act that an older version stored without it
}

// DecideAct is the second operator's rejection of an act. Older versions approve with it too, and report the result of
// the call that they made then, with a Status.
type DecideAct struct {
	ID      string
	Digest  [32]byte
	Approve bool
	By      string
	Status  int // HTTP status of the act that was carried out; 0: this is a decision
	Result  string
}

// SetSecond names the second officer.
func (c *PutOperator) SetSecond(name string) { c.Second = name }

// SetSecond names the second officer.
func (c *SetOperatorState) SetSecond(name string) { c.Second = name }

// OperatorCommand is a command that an operator has caused, with its line of the audit log: one log entry carries out
// the one and writes the other.
type OperatorCommand struct {
	Line    auditlog.Line
	Command []byte // as EncodeCommand writes it; not another OperatorCommand
}
