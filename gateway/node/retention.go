package node

// This file connects retention with the node's archives and backup stores.

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/retention"
)

// fetchWithin limits how long a read waits for an offloaded archive.
const fetchWithin = time.Minute

// openRetention connects to nothing, so an unavailable store does not stop a start.
func (n *Node) openRetention() error {
	n.retention = &retention.Keeper{
		Config: n.cfg, Log: n.log, Ledger: n.ledger, Sealer: n.sealer, Now: n.deps.Clock, Logger: n.deps.Logger,
		Interval: cmp.Or(n.deps.ArchiveEvery, archive.DefaultInterval), MayWrite: n.shipper.MayWrite,
	}
	if n.backupTarget == nil {
		return nil
	}
	n.retention.Stores = []*backup.Target{n.backupTarget}
	if c := n.cfg.Backup; c.SecondTarget != "" {
		second, err := backup.Open(c.SecondTarget, c.SecondS3File, n.backupTarget.Deps)
		if err != nil {
			return fmt.Errorf("node: backup.second_target: %w", err)
		}
		second.UseKeys(n.backupKeys())
		n.shipper.Second = second
		n.retention.Stores = append(n.retention.Stores, second)
	}
	for _, a := range n.archives {
		a.IsBackedUp, a.FetchStored = n.shipper.HasArchive, n.retention.Fetch
	}
	if n.payments != nil {
		n.payments.Fetch = func(name string) error {
			ctx, cancel := context.WithTimeout(context.Background(), fetchWithin)
			defer cancel()
			return n.retention.Fetch(ctx, n.archives[len(n.archives)-1], name)
		}
	}
	return nil
}

func (n *Node) runRetention(ctx context.Context) error {
	if !n.hasArchives() || n.deps.FS != nil && n.payments == nil { // a simulation names no folders on the real disk
		return nil
	}
	return n.retention.Run(ctx)
}
