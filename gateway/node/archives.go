package node

// This file opens the archives: what has to be provable for years leaves the state as files.

import (
	"cmp"
	"time"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/ledger"
)

// hasArchives is false in a simulation that names no folders on the real disk: there all stays in the state.
func (n *Node) hasArchives() bool {
	return n.deps.FS == nil || n.cfg.Evidence.ArchiveDir != "" && n.cfg.Audit.ArchiveDir != ""
}

// openArchives opens the archives of evidence, of the audit log and of payments.
func (n *Node) openArchives() error {
	if !n.hasArchives() {
		return nil
	}
	const day = 24 * time.Hour
	deps := archive.Deps{
		Region: n.self, Log: n.log, Ledger: n.ledger, Sealer: n.sealer, Dir: n.archiveDir(),
		Keep: time.Duration(n.cfg.Evidence.KeepDays) * day, Node: n.cfg.NodeID,
		Interval: cmp.Or(n.deps.ArchiveEvery, archive.DefaultInterval), Now: n.deps.Clock, Logger: n.deps.Logger,
		Audit: n.queueAudit, Members: n.listVoters,
	}
	messagesMax := uint64(n.cfg.Evidence.ArchiveMessages) //nolint:gosec // the configuration is valid
	evidence, err := archive.NewEvidence(n.withEvidenceTimes(deps), messagesMax, n.registry)
	if err != nil {
		return err
	}
	deps.Dir = backup.ArchiveDir(n.cfg, archive.KindAudit)
	deps.Keep = time.Duration(n.cfg.Audit.KeepDays) * day
	audit, err := archive.NewAudit(deps, archive.AuditLines)
	n.archives = []*archive.Archivist{evidence, audit}
	if err != nil || n.payments == nil {
		return err
	}
	deps.Fetch = func() { n.members.FetchFiles() }
	payments, err := archive.NewPayments(deps, n.payments, n.deps.PaymentAge, n.registry)
	n.archives = append(n.archives, payments)
	return err
}

// openPaymentFolder returns nil in a simulation that names no such folder on the real disk.
func (n *Node) openPaymentFolder() ledger.ArchiveSource {
	if !n.hasArchives() || n.deps.FS != nil && n.cfg.Payments.ArchiveDir == "" {
		return nil
	}
	n.payments = &archive.PaymentFolder{
		Dir: backup.ArchiveDir(n.cfg, archive.KindPayments), Region: n.self, Node: n.cfg.NodeID, Hash: n.sealer.Hash,
	}
	return n.payments
}

// Times for which evidence stays in the state if evidence.keep_days is not set.
const (
	// evidenceKeep applies to the salts of persons, and to all evidence while a voter lacks its archive.
	evidenceKeep = 90 * 24 * time.Hour
	// evidenceKeepShipped applies with continuous backup. Archives are shipped with snapshots, and a restore replays the
	// deletions that follow its snapshot. It is three times the longest time between two snapshots.
	evidenceKeepShipped = 3 * 24 * time.Hour
)

// withEvidenceTimes adds what only the archives of evidence need.
func (n *Node) withEvidenceTimes(deps archive.Deps) archive.Deps {
	deps.Fetch, deps.Faults = func() { n.members.FetchFiles() }, &n.evidenceFaults
	if n.cfg.Evidence.KeepDays == 0 {
		deps.Keep, deps.Early = evidenceKeep, true
	}
	if n.cfg.Backup.Target != "" {
		deps.KeepEarly = evidenceKeepShipped
	}
	return deps
}

// archiveDir returns the folder of this node's archives of evidence.
func (n *Node) archiveDir() string {
	return backup.ArchiveDir(n.cfg, archive.KindEvidence)
}

// archiveFolder returns the archives, for reading evidence that is no longer in the state.
func (n *Node) archiveFolder() archive.Folder {
	if !n.hasArchives() {
		return archive.Folder{}
	}
	return archive.Folder{
		Dir: n.archiveDir(), Hash: n.sealer.Hash, Region: n.self, Node: n.cfg.NodeID, Faults: &n.evidenceFaults,
	}
}
