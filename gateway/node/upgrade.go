package node

// This file connects the upgrade of the data format, and puts its gate before the log.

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

// ungatedLog is the log for the upgrade itself.
type ungatedLog struct {
	*raftlog.Node

	jobs *leader.Jobs
}

// Jobs is for leader.JobsOf.
func (l ungatedLog) Jobs() *leader.Jobs { return l.jobs }

// versionedLog is the log as all parts of a node get it, so that none can go round the effects version.
type versionedLog struct {
	ungatedLog

	ledger *ledger.Ledger
	serves func() bool // see generation.Keeper.Serves
}

// Propose refuses a command that not every member knows. It also refuses new business while the node does not serve,
// because an empty region with a first grant would pass for an old one.
func (l versionedLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if ledger.BeginsBusiness(command) && !l.serves() {
		return nil, consensus.ErrNoLeader
	}
	return upgrade.Propose(ctx, l.Node, l.ledger, command)
}

// Read fails while the gate is closed.
func (l versionedLog) Read(ctx context.Context, view func(consensus.Reader) error) error {
	return upgrade.Read(ctx, l.Node, l.ledger, view)
}

// watchedLedger lets a simulation see each command, with the data format at which it is applied.
type watchedLedger struct {
	*machine.Machine

	watch func(format int, command []byte)
}

// Apply shows the command, and applies it.
func (l watchedLedger) Apply(txn consensus.Txn, c consensus.Command) ([]byte, error) {
	f, err := ledger.ReadFormat(txn)
	if err != nil {
		return nil, err
	}
	l.watch(f.Format, c.Data)
	return l.Machine.Apply(txn, c)
}

func (n *Node) chooseStateMachine() consensus.StateMachine {
	if n.deps.WatchCommand == nil {
		return n.machine
	}
	return watchedLedger{n.machine, n.deps.WatchCommand}
}

func (n *Node) openUpgrade() error {
	d := upgrade.Deps{
		Log: n.log.ungatedLog, Ledger: n.ledger, Config: n.cfg.Upgrade, Logger: n.deps.Logger,
		Excuse: markersOf(n.deps.FS, n.cfg.DataDir),
		Ask:    func(ctx context.Context) map[string]int { return n.members.AskEffects(ctx) }, // It is made later.
	}
	if n.deps.Core != nil && !n.practice {
		d.SampleCore, d.HasCoreFault = n.sampleCore, func() bool { return n.listOpenings() != nil }
	}
	n.upgrader = upgrade.New(d)
	set := telemetry.NewMetricSet(n.registry)
	set.GaugeFunc("gongji_effects_version", "The effects version that is active in the region.",
		func() float64 { return float64(n.upgrader.Version()) })
	set.Gauge("gongji_effects_version_known", "The newest effects version that this program supports.").
		Set(ledger.FormatNewest)
	return set.Err()
}
