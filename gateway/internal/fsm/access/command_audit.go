package access

// This file has the commands and records of the audit log.

import (
	"gongji/gateway/internal/fsm/auditlog"
)

// WriteAudit brings lines of one node into the audit log, in their order. The batch's id makes a repeat harmless: a
// node sends a batch again until it knows that it stands in the log.
type WriteAudit struct {
	Node  string
	Batch [16]byte
	Lines []auditlog.Line
}

// KeepCheckpoint brings a checkpoint that the leader has signed.
type KeepCheckpoint struct{ Checkpoint auditlog.Checkpoint }

// ForgetAudit took lines out of the state that stood in the leader's files. It is in logs of earlier versions;
// DropAudit has taken its place.
type ForgetAudit struct {
	Through uint64
	Digest  [auditlog.HashSize]byte // of that line, as the file has it
}

// ConfirmAudit is a node's confirmation that its disk has every file of the audit log up to a line, except those that
// the state has dropped already.
type ConfirmAudit struct {
	Node    string
	Through uint64
}

// FileConfirmation is the newest confirmation of a node, for files of evidence or of the audit log.
type FileConfirmation struct{ Through uint64 }

// DropAudit takes the lines up to Through out of the state, if at least Need nodes have confirmed that they have them
// on disk: a majority of the region's nodes, as the leader counts them.
type DropAudit struct {
	Through uint64
	Need    int
}

// AuditBatch names the newest batch of lines from a node that is in the log.
type AuditBatch struct {
	Node  string
	Batch [16]byte
}

// AuditHead is the end of the audit log's chain, and how much of the log is archived.
type AuditHead struct {
	Number       uint64 // of the newest line; 0: none
	Digest       [auditlog.HashSize]byte
	Forgotten    uint64                  // lines up to that one are only in the archive's files
	Before       [auditlog.HashSize]byte // the digest of line Forgotten
	Checkpointed uint64                  // number of the newest checkpoint
	Batches      []AuditBatch
}
