package node

// This file tells the overview what only the node knows.

import (
	"context"
	"math"

	wire "gongji/gateway/client/admin"
	"gongji/gateway/internal/admin"
	"gongji/gateway/internal/backup"
	"gongji/gateway/internal/overview"
	"gongji/gateway/version"
)

func (n *Node) openOverview() *overview.Watch {
	n.overview = overview.New(overview.Deps{
		Config: n.cfg, Log: n.log, Ledger: n.ledger, Vault: n.vault, Members: n.members.ListMembers,
		Report: n.makeReport, Signs: n.readSigns, ProbeCore: n.tryCore, Now: n.deps.Clock, Logger: n.deps.Logger,
	})
	return n.overview
}

func (n *Node) makeReport() overview.Report {
	r := overview.Report{Backup: backup.Last(n.cfg.DataDir), Expiries: n.expiries.Expiries(), Facts: wire.NodeFacts{
		Version: version.String(), DiskPercent: int(math.Round(100 * n.log.Room().Used)), Draining: n.IsDraining(),
	}}
	r.NotReady, _ = n.service.Ready()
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
	}
}

func (n *Node) tryCore(ctx context.Context) wire.Core {
	if n.deps.Core == nil {
		return wire.Core{Kind: n.cfg.Adapter.Kind, State: wire.CoreAnswers}
	}
	return admin.ProbeCore(ctx, n.cfg.Adapter, n.deps.Core)
}
