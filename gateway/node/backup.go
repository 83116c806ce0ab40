package node

// This file copies a node's state into a backup, and fills a new region's nodes from one; the commands add the
// archives. It also keeps snapshots fresh, and warns of links that a restore has stopped.

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus/raftlog"
	"gongji/gateway/config"
	"gongji/gateway/internal/backup"
)

// Backup copies the newest snapshot of a node's state into a new folder; the node may be running. The copy has no
// secret key in it, and all persons are sealed: it can only be read together with the region's keys, and then
// completely. The text says what was copied. Errors: raftlog.ErrNoBackup, raftlog.ErrOccupied, the file system's.
func Backup(c config.Config, to string) (string, error) {
	saved, err := raftlog.Backup(vfs.Default, c.DataDir, to)
	if err != nil {
		return "", fmt.Errorf("node: backup: %w", err)
	}
	return describeBackup(saved), nil
}

// Restore fills the empty data folder of a node with a backup, for a region that has lost all its nodes: each of them
// is restored from the same one. Errors: raftlog.ErrNoBackup, raftlog.ErrOccupied, the file system's.
func Restore(c config.Config, from string) (string, error) {
	saved, err := raftlog.RestoreAs(vfs.Default, from, c.DataDir, listPeers(c))
	if err != nil {
		return "", fmt.Errorf("node: restore: %w", err)
	}
	return describeBackup(saved), nil
}

func describeBackup(s raftlog.Saved) string {
	return fmt.Sprintf("the state up to entry %d of term %d, %d bytes", s.Index, s.Term, s.Bytes)
}

func (n *Node) newSnapshots() *backup.Snapshots {
	return &backup.Snapshots{
		Log: n.log, DataDir: n.cfg.DataDir, Now: n.deps.Clock, Logger: n.deps.Logger,
		Every: cmp.Or(n.cfg.Tuning.SnapshotEvery, config.Default().Tuning.SnapshotEvery),
	}
}

func (n *Node) openBackups() error { return n.newSnapshots().RegisterMetrics(n.registry) }

// runSnapshots keeps the newest snapshot fresh; not in a simulation, which writes nothing to the real disk.
func (n *Node) runSnapshots(ctx context.Context) error {
	if n.deps.FS != nil {
		return nil
	}
	return n.newSnapshots().Run(ctx)
}

// linkWarnings names the links on which no new hold is taken. They stand in the state, so every node tells the same.
func (n *Node) linkWarnings() []string {
	links, err := n.exchange.Peers()
	if err != nil {
		return nil // a state that cannot be read is among the reasons
	}
	var stopped []string
	for _, l := range links {
		if l.Stopped != "" {
			stopped = append(stopped, l.Region+" ("+l.Stopped+")")
		}
	}
	if len(stopped) == 0 {
		return nil
	}
	return []string{"links are stopped, as after a restore, and take no new holds: " + strings.Join(stopped, ", ") +
		"; see gateway links list and docs/operations/backup.md / 与这些统筹区的链路已停止（如从备份恢复后），" +
		"不受理新的冻结：请查看 gateway links list 并按手册重新开始"}
}
