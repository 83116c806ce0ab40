package ledger

// This file has the commands and records of retention: the deletion of expired archives and identities.

import (
	"time"

	"gongji/federation"
)

// ArchiveMarks has one number for each series of archives. For the audit log, it is the number of a line.
//
//nolint:recvcheck // only the generated Walk changes it
type ArchiveMarks struct{ Evidence, Audit, Payments uint64 }

// Max returns the higher number of each series.
func (m ArchiveMarks) Max(o ArchiveMarks) ArchiveMarks {
	return ArchiveMarks{max(m.Evidence, o.Evidence), max(m.Audit, o.Audit), max(m.Payments, o.Payments)}
}

// OrderDeletion deletes everything that has not changed since a time. Two security officers must agree on it.
type OrderDeletion struct {
	Before time.Time
	// From and Through are the archives that the officers saw: those after From, up to Through. No others are deleted.
	From, Through ArchiveMarks
	AuditDigest   [federation.HashSize]byte // of line Through.Audit, which the state no longer has
	Expected      PersonCount               // for the officers
	Operator      string
	Second        string
	// Ordered is set if a restore has lost the order, and the leader has found its signed copy. It is the original time.
	Ordered time.Time
}

// SetSecond names the officer who has approved the order.
func (c *OrderDeletion) SetSecond(name string) { c.Second = name }

// PersonCount is how many identities an order would delete at most.
type PersonCount struct {
	Expired, Checked int
	Partial          bool // the region has more identities than were checked
}

// SignDeletion stores the region's signature of an order. No file is deleted before that.
type SignDeletion struct {
	Ordered   time.Time
	Signed    time.Time
	KeyID     string
	Signature []byte
}

// DeletePersons is one page of the leader's walk through the index of tokens.
type DeletePersons struct {
	Ordered     time.Time
	Generation  uint64 // of the index
	After, Next []byte
	Last        bool
	Tokens      []DeletedToken // of the persons who have nothing in the payment archives either
}

// DeletedToken names a person by their token in the index.
type DeletedToken struct{ Token [32]byte }

// DeletionReport says how far a node or a backup store has carried out an order.
type DeletionReport struct {
	Ordered time.Time
	Place   string // a node's ID, or a store's address
	IsStore bool
	Left    int      // expired files that are still there
	Files   []string // the first of them
	Backups int      // older backups in a store, which still contain the deleted identities
	Problem string
}

// OffloadArchives records that two stores have verified copies of the payment archives up to a number.
type OffloadArchives struct{ Through uint64 }

// Deletion is the newest order and its progress. Orders only add to each other, so it covers all earlier ones.
type Deletion struct {
	Ordered          time.Time // identifies the order; zero before the first
	Before           time.Time
	Operator, Second string
	Through          ArchiveMarks // the archives up to these numbers are deleted
	// The digests of the last deleted archives, which the remaining ones continue.
	EvidenceDigest, AuditDigest, PaymentsDigest [federation.HashSize]byte

	Signed    time.Time
	KeyID     string
	Signature []byte

	Generation      uint64 // of the index of tokens that After belongs to
	After           []byte
	Persons, Grants int // deleted so far
	Finished        time.Time

	Offloaded uint64 // the payment archives up to this number need not be on the nodes
}

// DeletionReports has the newest report of each place.
type DeletionReports struct{ List []DeletionReport }

// TimeRecord is a time that is stored alone.
type TimeRecord struct{ At time.Time }
