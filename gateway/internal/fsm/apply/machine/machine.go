package machine

// This file implements consensus.StateMachine.

import (
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/record"
)

// Machine is a region's consensus.StateMachine. The other parts of a node get only its Ledger.
type Machine struct {
	*ledger.Ledger

	x         *journal.Tx
	publisher ledger.Publisher
}

var _ consensus.StateMachine = (*Machine)(nil)

// New makes a Machine. The state is read by Reset.
func New(cfg ledger.Config) (*Machine, error) {
	if cfg.Notify == nil {
		cfg.Notify = func(ledger.Effects) {}
	}
	l, publisher, err := ledger.New(cfg)
	if err != nil {
		return nil, err
	}
	return &Machine{Ledger: l, x: newTx(cfg), publisher: publisher}, nil
}

// Apply carries out one command. An error means that the node must stop: the command cannot be decoded, or the state is
// damaged.
func (m *Machine) Apply(txn consensus.Txn, c consensus.Command) ([]byte, error) {
	cmd, err := ledger.DecodeCommand(c.Data)
	if err != nil {
		return nil, err
	}
	x := m.x
	x.Begin(txn, c.Stamp)
	if !x.ReplaysBefore(ledger.FormatHistory) { // one scan a second, and not one for nearly every command
		x.ForgetNonces(c.Stamp.Truncate(time.Second))
	} else {
		x.ForgetNonces(c.Stamp)
	}
	switch cmd.(type) {
	case *ledger.ResumePayments, *ledger.Restored: // they decide which deadlines may pass
	default:
		deadlines.Fire(x.State, x)
	}
	out := applyCommand(x, c.Stamp, cmd)
	deliverLocal(x, c.Stamp)
	if err := x.End(); err != nil {
		return nil, err
	}
	return record.Encode(&out), nil
}

// Applied hands the effects of the applied entries to Notify.
func (m *Machine) Applied(index uint64) {
	m.publisher.SetNextDue(m.x.NextDue())
	if m.x.InForceChanged || m.x.PlatformsChanged || m.x.UpkeepChanged {
		m.publishInForce()
	}
	e := m.x.Effects
	e.Index, e.Audited = index, m.x.TakeUncounted()
	m.x.Effects = ledger.Effects{}
	m.x.Config.Notify(e)
}

// Reset reads from the state again what is kept in memory. It returns ledger.ErrOtherAccounts if the
// region's accounts are not where this node, by its configuration, looks for them.
func (m *Machine) Reset(r consensus.Reader) error {
	if err := reset(m.x, r); err != nil {
		return err
	}
	m.publishInForce()
	m.publisher.SetNextDue(m.x.NextDue())
	return m.View(r).CheckAccounts()
}

func (m *Machine) publishInForce() {
	x := m.x
	published := x.InForce
	published.Platforms, published.Upkeep = x.Office.Platforms, x.Office.Upkeep
	m.publisher.SetInForce(&published)
	x.InForceChanged, x.PlatformsChanged, x.UpkeepChanged = false, false, false
}
