package node

// This file copies a node's state into a backup, and fills a new region's nodes from one; the commands add the
// archives. It also keeps snapshots fresh, and warns of links that a restore has stopped.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/adapters/embedded"
	"gongji/consensus"
	"gongji/consensus/raftlog"
	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/generation"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// Backup copies the newest snapshot of a node's state into a new folder; the node may be running. The copy has no
// secret key in it, and all persons are sealed: it can only be read together with the region's keys, and then
// completely. The text says what was copied. Errors: raftlog.ErrNoBackup, raftlog.ErrOccupied, the file system's.
func Backup(c config.Config, to string) (string, error) {
	if err := markersOf(nil, c.DataDir).CheckMayBackUp(); err != nil {
		return "", fmt.Errorf("node: backup: %w", err)
	}
	saved, err := raftlog.Backup(vfs.Default, c.DataDir, to)
	if err != nil {
		return "", fmt.Errorf("node: backup: %w", err)
	}
	return describeBackup(saved), nil
}

// Restore fills the empty data folder of a node with a backup, for a region that has lost all its nodes: each of them
// is restored from the same one. The region then starts in recovery. Errors: raftlog.ErrNoBackup, raftlog.ErrOccupied,
// raftlog.ErrInUse, the file system's.
func Restore(c config.Config, from string) (string, error) {
	saved, err := RestoreWith(c, from, RestoreOptions{})
	if err != nil {
		return "", err
	}
	return describeBackup(saved), nil
}

// RestoreOptions add to a restore. All are optional, and all nodes of the region need the same, except for FS.
type RestoreOptions struct {
	FS          vfs.FS                            // of the backup and of the node's folder
	Entries     iter.Seq2[consensus.Entry, error] // are replayed on top of the snapshot; see raftlog.Replay
	Practice    bool                              // the region will contact neither peers nor its core system
	OutsideCore bool                              // the node will run with Deps.Core, whatever its configuration says
}

// RestoreWith is Restore with options. The index of the result is one above that of the last restored entry.
func RestoreWith(c config.Config, from string, o RestoreOptions) (raftlog.Saved, error) {
	cfg := ledger.Config{Self: federation.Region(c.Region), Hash: emm.New().Sum}
	if !o.OutsideCore && c.Adapter.Kind == config.AdapterEmbedded {
		cfg.Book = embedded.New(state.KeyBook)
	}
	m, err := machine.New(cfg)
	if err != nil {
		return raftlog.Saved{}, err
	}
	saved, err := raftlog.RestoreWith(raftlog.Replay{
		FS: o.FS, From: from, Dir: c.DataDir, Peers: listPeers(c), Machine: m, Entries: o.Entries,
		Last:    ledger.EncodeCommand(&ledger.Restored{Practice: o.Practice}),
		Markers: generation.ListRestoreMarkers(o.Practice),
	})
	if err != nil {
		return saved, fmt.Errorf("node: restore: %w", err)
	}
	return saved, nil
}

func describeBackup(s raftlog.Saved) string {
	return fmt.Sprintf("the state up to entry %d of term %d, %d bytes", s.Index, s.Term, s.Bytes)
}

func (n *Node) newSnapshots() *backup.Snapshots {
	return &backup.Snapshots{
		Log: n.log, DataDir: n.cfg.DataDir, Now: n.deps.Clock, Logger: n.deps.Logger,
		Every: cmp.Or(n.cfg.Tuning.SnapshotEvery, config.Default().Tuning.SnapshotEvery), Apart: snapshotEvery,
	}
}

// openBackupTarget prepares continuous backup. It connects to nothing, so an unavailable target does not stop a start.
func (n *Node) openBackupTarget() error {
	if c := n.cfg.Backup; c.Target != "" {
		var err error
		n.backupTarget, err = backup.Open(c.Target, c.S3File, backup.Deps{
			Hash: n.sealer.Hash, Now: n.deps.Clock, Files: &n.files, Certificates: &n.serverCerts,
		})
		if err != nil {
			return fmt.Errorf("node: backup.target: %w", err)
		}
		n.backupTarget.UseKeys(n.backupKeys())
	}
	n.shipper = &backup.Shipper{
		Target: n.backupTarget, Config: n.cfg, Logger: n.deps.Logger, Record: n.recordBackup,
		History:  func() ledger.History { return n.ledger.InForce().History },
		MayWrite: func() bool { return n.generations.MayWrite() },
		Signer: &backup.Signer{
			Region: n.cfg.Region, Sign: n.sealer.Sign, Logger: n.deps.Logger, Log: n.log,
			Directory: func() *federation.Directory { return n.ledger.InForce().Directory },
		},
	}
	return nil
}

func (n *Node) backupKeys() backup.Keys {
	return backup.Keys{
		Region: n.cfg.Region, Suite: n.sealer.suite, InForce: func() ledger.InForce { return n.ledger.InForce() },
		WithRing: func(work func(crypto.KeyKeeper) error) error { return work(n.guard) },
	}
}

// chooseSnapshotSigner returns nil in a simulation, whose snapshots gateway backup cannot reach.
func (n *Node) chooseSnapshotSigner() func([]consensus.SnapshotFile) []byte {
	if n.deps.FS != nil {
		return nil
	}
	return n.shipper.Signer.SignSnapshot
}

func (n *Node) recordBackup(m *backup.Manifest) error {
	if n.deps.FS != nil { // the data folder of a simulation is not on the real disk
		return nil
	}
	return n.backupTarget.Record(n.cfg, m)
}

func (n *Node) openBackups() error {
	n.shipper.Log = n.log
	return errors.Join(n.shipper.RegisterMetrics(n.registry), n.newSnapshots().RegisterMetrics(n.registry))
}

// runSnapshots keeps the newest snapshot fresh; not in a simulation, which writes nothing to the real disk.
func (n *Node) runSnapshots(ctx context.Context) error {
	if n.deps.FS != nil {
		return nil
	}
	return n.newSnapshots().Run(ctx)
}

// stoppedNamedMax keeps the warning readable when a restore has stopped the links to all peers.
const stoppedNamedMax = 10

// linkWarnings names the links on which no new hold is taken. They stand in the state, so every node tells the same.
func (n *Node) linkWarnings() []string {
	links, err := n.exchange.Peers()
	if err != nil {
		return nil // a state that cannot be read is among the reasons
	}
	var stopped []string
	for _, l := range links {
		if l.Stopped != "" && !l.Retired {
			stopped = append(stopped, l.Region+" ("+l.Stopped+")")
		}
	}
	if len(stopped) == 0 {
		return nil
	}
	if more := len(stopped) - stoppedNamedMax; more > 0 {
		stopped = append(stopped[:stoppedNamedMax], strconv.Itoa(more)+" more")
	}
	return []string{"the links to these regions are stopped (for example, after a restore) and accept no new " +
		"holds: " + strings.Join(stopped, ", ") +
		". See gateway links list and docs/operations/recovery.md " +
		"/ 与这些统筹区的链路已停止（如从备份恢复后），不受理新的冻结：请查看 gateway links list 并按手册重新开始"}
}
