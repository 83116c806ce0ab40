package node

// This file connects what lets this node run beside nodes of an older version.

import (
	"context"

	"gongji/consensus"
	"gongji/consensus/raftlog"
	"gongji/gateway/internal/cluster/upgrade"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/telemetry"
)

// versionedLog is the log as all parts of a node get it, so that none can go round the effects version.
type versionedLog struct {
	*raftlog.Node

	ledger *ledger.Ledger
	serves func() bool // see generation.Keeper.Serves
	jobs   *leader.Jobs
}

// Jobs is for leader.JobsOf.
func (l versionedLog) Jobs() *leader.Jobs { return l.jobs }

// Propose refuses a command that not every member knows. It also refuses new business while the node does not serve,
// because an empty region with a first grant would pass for an old one.
func (l versionedLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if ledger.BeginsBusiness(command) && !l.serves() {
		return nil, consensus.ErrNoLeader
	}
	return upgrade.Propose(ctx, l.Node, l.ledger, command)
}

// watchedLedger lets a simulation see whether an older program would have known each command.
type watchedLedger struct {
	*machine.Machine

	watch func(command []byte)
}

// Apply shows the command, and applies it.
func (l watchedLedger) Apply(txn consensus.Txn, c consensus.Command) ([]byte, error) {
	l.watch(c.Data)
	return l.Machine.Apply(txn, c)
}

func (n *Node) chooseStateMachine() consensus.StateMachine {
	if n.deps.WatchCommand == nil {
		return n.machine
	}
	return watchedLedger{n.machine, n.deps.WatchCommand}
}

func (n *Node) openUpgrade() error {
	n.upgrader = upgrade.New(upgrade.Deps{
		Log: n.log, Ledger: n.ledger, Ask: n.members.AskEffects, Without: n.cfg.Upgrade.Without, Logger: n.deps.Logger,
	})
	set := telemetry.NewMetricSet(n.registry)
	set.GaugeFunc("gongji_effects_version", "The effects version that is active in the region.",
		func() float64 { return float64(n.upgrader.Version()) })
	set.Gauge("gongji_effects_version_known", "The newest effects version that this program supports.").
		Set(ledger.FormatNewest)
	return set.Err()
}
