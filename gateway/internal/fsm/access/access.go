// Package access implements the part of a region's replicated state that is independent of payments: operators,
// approval requests (dual control), platform keys, membership changes, upkeep and the hash-chained audit log.
//
// Package ledger numbers these commands together with its own, and package machine dispatches them.
package access

import (
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
)

// Office is the office with the command that is being applied to it.
type Office struct {
	*state.Tx

	Platforms        map[string]*PlatformKey // by key id; never changed, only replaced
	PlatformsChanged bool                    // since the ledger published them
	Upkeep           *UpkeepRecord           // nil without upkeep; never changed, only replaced
	UpkeepChanged    bool

	self   string // the region
	hash   federation.Hash
	decode func(command []byte) (state.Command, error)
	apply  func(now time.Time, c state.Command) state.Outcome

	uncounted []string // see TakeUncounted
	nonces    nonceIndex
	audit     *state.Table[AuditHead]
	operators *state.Table[OperatorRecord]
	sessions  *state.Table[SessionRecord]
	acts      *state.Table[ActRecord]
}

// New makes the office of a region. decode and apply are for the commands that an operator's command carries: any of
// the state machine's.
func New(
	x *state.Tx, self string, hash federation.Hash, decode func(command []byte) (state.Command, error),
	apply func(now time.Time, c state.Command) state.Outcome,
) *Office {
	return &Office{
		Tx: x, self: self, hash: hash, decode: decode, apply: apply, nonces: newNonceIndex(),
		audit:     state.NewTable[AuditHead](x, state.KeyAudit),
		operators: state.NewTable[OperatorRecord](x, state.KeyOperator),
		sessions:  state.NewTable[SessionRecord](x, state.KeySession),
		acts:      state.NewTable[ActRecord](x, state.KeyAct),
	}
}

// Reset reads what is kept in memory from another state.
func (x *Office) Reset(r consensus.Reader) error {
	x.uncounted = nil
	err := x.Tx.Reset(r)
	if err != nil {
		return err
	}
	if x.Platforms, err = state.ReadAll[PlatformKey](r, state.KeyPlatform); err != nil {
		return err
	}
	if x.Upkeep, err = (View{State: r}).Upkeep(); err != nil {
		return err
	}
	x.nonces, err = readNonces(r)
	return err
}
