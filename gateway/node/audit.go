package node

// This file opens the audit log and writes the lines of the node itself to it.

import (
	"context"
	"log/slog"
	"sync"

	"golang.org/x/sync/errgroup"

	"gongji/gateway/internal/audit/auditwriter"
)

func (n *Node) openAudit() error {
	var err error
	n.auditor, err = auditwriter.New(auditwriter.Deps{
		Region: n.cfg.Region, Node: n.cfg.NodeID, Log: n.log, Ledger: n.ledger, Now: n.deps.Clock, Random: n.deps.Random,
		Sign: n.sealer.Sign, Logger: n.deps.Logger, Registerer: n.registry, Vault: n.vault,
	})
	return err
}

// startAudit starts the loops of the audit log. Requests can still finish after ctx has ended, so the loop of reads
// continues until the returned function is called. That function waits for the last batch.
func (n *Node) startAudit(ctx context.Context, g *errgroup.Group) func() {
	g.Go(func() error { return n.auditor.Run(ctx) })
	reading, stop := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() { n.auditor.RunReads(reading) })
	return func() {
		stop()
		running.Wait()
	}
}

// auditRead records what a platform or a peer has read about people.
func (n *Node) auditRead(ctx context.Context, r auditwriter.Read) { n.auditor.QueueRead(ctx, r) }

// writeAudit writes a line to the audit log, about something that was refused or changed by hand.
func (n *Node) writeAudit(ctx context.Context, event string, attrs ...slog.Attr) {
	n.auditor.QueueEvent(ctx, event, attrs...)
}

// queueAudit writes a line for callers that have no context.
func (n *Node) queueAudit(event string, attrs ...slog.Attr) {
	n.writeAudit(context.Background(), event, attrs...)
}
