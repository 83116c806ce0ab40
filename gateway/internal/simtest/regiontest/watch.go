package regiontest

import (
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/ledger"
)

// ledgerWithWatch is a ledger that shows its state after every command, before the next one is applied.
type ledgerWithWatch struct {
	*machine.Machine

	code federation.Region
	see  func(federation.Region, ledger.View)
}

// Apply applies a command and shows the new state.
func (w ledgerWithWatch) Apply(txn consensus.Txn, c consensus.Command) ([]byte, error) {
	out, err := w.Machine.Apply(txn, c)
	if err == nil {
		w.see(w.code, w.View(txn))
	}
	return out, err
}

// stateMachine is the state machine of a region's n-th node. Config.Watch sees the first one.
func (f *Federation) stateMachine(r *Region, n int) consensus.StateMachine {
	if f.config.Watch == nil || n > 0 {
		return r.Nodes[n].Machine
	}
	return ledgerWithWatch{r.Nodes[n].Machine, r.Code, f.config.Watch}
}
