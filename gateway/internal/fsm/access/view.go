package access

import (
	"gongji/consensus"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

// View reads the office's part of a state. What it returns belongs to the caller. A nil record with a nil error means
// that there is none.
type View struct{ State consensus.Reader }

// Platforms are the keys of platforms by id, revoked ones too.
func (v View) Platforms() (map[string]*PlatformKey, error) {
	return state.ReadAll[PlatformKey](v.State, state.KeyPlatform)
}

// Operator finds an operator by name.
func (v View) Operator(name string) (*OperatorRecord, error) {
	return state.Read[OperatorRecord](v.State, state.KeyOperator, name)
}

// Operators visits all operators in the order of their names.
func (v View) Operators(visit func(*OperatorRecord) bool) error {
	return state.Each(v.State, []byte{state.KeyOperator}, visit)
}

// Session finds a session by the digest of its token.
func (v View) Session(digest [32]byte) (*SessionRecord, error) {
	return state.Read[SessionRecord](v.State, state.KeySession, string(digest[:]))
}

// Act finds an act of two persons.
func (v View) Act(id string) (*ActRecord, error) {
	return state.Read[ActRecord](v.State, state.KeyAct, id)
}

// Acts visits all acts in the order of their ids.
func (v View) Acts(visit func(*ActRecord) bool) error {
	return state.Each(v.State, []byte{state.KeyAct}, visit)
}

// AuditHead is where the chain of the audit log stands.
func (v View) AuditHead() (AuditHead, error) {
	h, err := state.Read[AuditHead](v.State, state.KeyAudit, auditHeadKey)
	if err != nil || h == nil {
		return AuditHead{}, err
	}
	return *h, nil
}

// AuditLines visits the lines from a number on, until visit returns false.
func (v View) AuditLines(from uint64, visit func(*auditlog.Entry) bool) error {
	return state.EachBetween(v.State, auditKey(auditLineKey, from),
		state.PrefixEnd(state.Key(state.KeyAudit, auditLineKey)), visit)
}

// AuditCheckpoints visits the checkpoints from a number on, until visit returns false.
func (v View) AuditCheckpoints(from uint64, visit func(*auditlog.Checkpoint) bool) error {
	return state.EachBetween(v.State, auditKey(auditCheckpointKey, from),
		state.PrefixEnd(state.Key(state.KeyAudit, auditCheckpointKey)), visit)
}
