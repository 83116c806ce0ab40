package node

// This file opens and probes the core system.

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"gongji/adapters"
	wire "gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/core"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/ops/admin"
	"gongji/gateway/internal/support/finding"
)

// openCore opens the core system that the configuration names, if there is one.
func (n *Node) openCore() error {
	if n.deps.Core != nil || n.cfg.Adapter.Kind == config.AdapterEmbedded {
		return nil
	}
	d := core.Deps{Logger: n.deps.Logger, Registerer: n.registry, Files: &n.files, Certificates: &n.serverCerts}
	d.Restored = markersOf(n.deps.FS, n.cfg.DataDir).IsRestored()
	if n.deps.FS == nil { // a simulation writes nothing to the real disk
		d.DataDir = n.cfg.DataDir
	}
	opened, closer, err := core.Open(context.Background(), n.cfg, d)
	if err != nil {
		return err
	}
	n.deps.Core = opened
	n.closers = append(n.closers, closer)
	return nil
}

func (n *Node) listCoreWarnings() []string {
	if database, ok := n.deps.Core.(interface{ ListWarnings() []string }); ok {
		return database.ListWarnings()
	}
	return nil
}

// listCoreRisks leaves the warning to the leader, because no other node probes the database regularly.
func (n *Node) listCoreRisks() []wire.Finding {
	database, ok := n.deps.Core.(interface{ DescribeRisks() string })
	if !ok || !n.isLeader() || database.DescribeRisks() == "" {
		return nil
	}
	return []wire.Finding{fitness.Export("", "database",
		finding.Warn("a crash or failover of the database can lose confirmed payments",
			"数据库崩溃或故障切换时可能丢失已确认的支付").
			Show(database.DescribeRisks()).
			Fix("Change these settings, and use a synchronous standby. See docs/core-sql.md.",
				"请修改这些设置，并使用同步备库，见 docs/core-sql.md。"))}
}

const (
	coreEvery    = 10 * time.Second // between two probes on the leader
	peopleWithin = 6 * time.Second  // as long as a probe may take
)

// coreWatch probes the connections that payments use. The status, the console and the metric share its result.
type coreWatch struct {
	*fitness.Monitor

	last atomic.Pointer[wire.Core]
}

func (n *Node) isLeader() bool { return leader.Leads(n.log) }

// newCoreProbe runs regularly only on the leader, because the probe of a database writes.
func (n *Node) newCoreProbe() *fitness.Probe {
	n.coreWatch.last.Store(new(wire.Core))
	return &fitness.Probe{
		Step: stepCore,
		Run: func(ctx context.Context, _ fitness.Report) {
			state := wire.Core{Kind: config.AdapterEmbedded, State: wire.CoreAnswers}
			if n.deps.Core != nil {
				state = admin.ProbeCore(ctx, n.cfg.Adapter, n.deps.Core, func(ctx context.Context) error {
					return cmp.Or(n.checkCore(ctx), n.exchange.CheckHolds())
				})
			}
			n.coreWatch.last.Store(&state)
		},
		Pause: func() time.Duration {
			if !n.isLeader() || n.practice {
				return 0
			}
			return coreEvery
		},
	}
}

func (n *Node) hasCoreFault() bool {
	return n.isLeader() && n.coreWatch.last.Load().State == wire.CoreAway
}

// glanceAtCore is for the console. It waits only briefly, because a slow core system must not hide the leader.
func (n *Node) glanceAtCore() wire.Core {
	if !n.isLeader() || n.practice {
		return wire.Core{}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	n.coreWatch.Refresh(ctx, coreEvery, 0)
	return *n.coreWatch.last.Load()
}

// askCore probes now. It also looks up some people, which the regular probes must not do all day.
func (n *Node) askCore(ctx context.Context) wire.Core {
	limited, cancel := context.WithTimeout(ctx, peopleWithin)
	defer cancel()
	n.coreWatch.Refresh(ctx, 0, 0)
	state := *n.coreWatch.last.Load()
	if n.deps.Core != nil && state.State == wire.CoreAnswers {
		if err := n.exchange.CheckPeople(limited); err != nil {
			state.State, state.Cause = wire.CoreAway, err.Error()
		}
	}
	return state
}

// freshLogin is a database whose probe uses a new connection.
type freshLogin struct {
	adapters.Core

	try func(ctx context.Context) error
}

// Probe implements adapters.Prober.
func (f freshLogin) Probe(ctx context.Context) error { return f.try(ctx) }

// newLoginProbe runs on every node. A database paces its own logins after a rejection.
func (n *Node) newLoginProbe() *fitness.Probe {
	system, probe := n.deps.Core, &fitness.Probe{Step: stepCore}
	if database, ok := system.(interface {
		TryLogin(ctx context.Context) error
	}); ok {
		system = freshLogin{system, database.TryLogin}
	}
	if n.cfg.Adapter.Kind == config.AdapterREST {
		probe.Pause = func() time.Duration { return fitness.Every }
	}
	probe.Run = func(ctx context.Context, report fitness.Report) {
		if system == nil {
			return
		}
		check := n.generations.RecheckCore
		if !n.generations.Serves() { // It has no state to compare with yet.
			check = nil
		}
		report(stepCore, fitness.JudgeCore(admin.ProbeCore(ctx, n.cfg.Adapter, system, check)))
	}
	return probe
}
