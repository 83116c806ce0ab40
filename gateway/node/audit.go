package node

// This file opens the audit log and writes the lines of the node itself to it.

import (
	"context"
	"log/slog"

	"gongji/gateway/internal/audit/auditwriter"
)

func (n *Node) openAudit() error {
	var err error
	n.auditor, err = auditwriter.New(auditwriter.Deps{
		Region: n.cfg.Region, Node: n.cfg.NodeID, Log: n.log, Ledger: n.ledger, Now: n.deps.Clock, Random: n.deps.Random,
		Sign: n.sealer.Sign, Logger: n.deps.Logger, Registerer: n.registry,
	})
	return err
}

// writeAudit writes a line to the audit log, about something that was refused or changed by hand.
func (n *Node) writeAudit(ctx context.Context, event string, attrs ...slog.Attr) {
	n.auditor.QueueEvent(ctx, event, attrs...)
}

// queueAudit writes a line for callers that have no context.
func (n *Node) queueAudit(event string, attrs ...slog.Attr) {
	n.writeAudit(context.Background(), event, attrs...)
}
