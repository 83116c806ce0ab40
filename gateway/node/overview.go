package node

// This file tells the overview what only the node knows.

import (
	"context"
	"math"
	"sync"

	wire "gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/generation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/support/telemetry"
	"gongji/gateway/version"
)

func (n *Node) openOverview() *overview.Watch {
	n.overview = overview.New(overview.Deps{
		Config: n.cfg, Log: n.log, Ledger: n.ledger, Vault: n.vault, Members: n.members.ListMembers,
		Report: n.makeReport, Signs: n.readSigns, Now: n.deps.Clock, Logger: n.deps.Logger,
	})
	return n.overview
}

// countRejection is for the API, which is made before n.overview.
func (n *Node) countRejection(why code.Code) { n.overview.CountRejection(why) }

func (n *Node) registerCoreFault() error {
	set := telemetry.NewMetricSet(n.registry)
	set.GaugeFunc("gongji_core_fault",
		"On the leader: 1 while the probe finds that the core system cannot debit accounts. A database may be a standby "+
			"or read-only, lack its synchronous standby, or have a problem with tables, privileges or SQL queries.",
		func() float64 {
			if n.hasCoreFault() {
				return 1
			}
			return 0
		})
	return set.Err()
}

func (n *Node) makeReport() overview.Report {
	r := overview.Report{Expiries: n.expiries.Expiries(), Facts: wire.NodeFacts{
		Version: version.String(), DiskPercent: int(math.Round(100 * n.log.Room().Used)), Draining: n.IsDraining(),
	}}
	r.Backup, r.Continuous = backup.JudgeLast(n.cfg.DataDir, n.ledger.InForce()), n.shipper.Status()
	r.MissingKeys, r.Findings, r.Warnings = n.missingKeys(), n.admin.ListFindings(), n.listOtherWarnings()
	unavailable := append(n.payments.ListUnavailable(), n.evidenceFaults.ListUnavailable()...)
	r.LostArchives = unavailable[:min(len(unavailable), overview.LostArchivesMax)]
	var probing sync.WaitGroup
	probing.Go(func() { n.exchange.ProbePeers(context.Background()) })
	r.Core = n.glanceAtCore()
	probing.Wait()
	r.NotReady, _ = n.service.Ready()
	if n.practice { // it is ready for reads, but nobody can pay
		r.NotReady = append(r.NotReady, generation.PracticeNotice)
	}
	var err error
	if r.Links, err = n.exchange.Peers(); err != nil {
		r.NotReady = append(r.NotReady, err.Error())
	}
	return r
}

func (n *Node) readSigns() overview.Signs {
	room := n.log.Room()
	return overview.Signs{
		Kafka: n.busWatch.lastWarnings(), DiskFree: room.Free, DiskLow: room.Low, NoRoom: n.log.GroupLacksRoom(),
		AwaitsClock: n.clockGuard.IsWaiting(), CoreAway: n.hasCoreFault(),
	}
}
