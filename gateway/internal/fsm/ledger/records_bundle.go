package ledger

// This file has the commands and records of payment archives, through which old records leave the state.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
)

// Row is one key of the state with its value.
type Row struct{ Key, Value []byte }

// Bundle is a set of rows that leave the state together. Its first row is its anchor.
type Bundle struct {
	// ID names a payment, a hold or an office entry, which can be recalled. It is empty for rows that never return.
	ID   string
	Rows []Row
}

// BundlePage is a part of an archive's content. It stays in the state, unchanged, from the cut until the drop.
type BundlePage struct{ Bundles []Bundle }

// BundleProof shows that an archive contains a bundle.
type BundleProof struct {
	Archive  uint64
	Position uint32 // among the archive's bundles, from 0
	Path     []byte // the hashes of the Merkle path, concatenated
	Bundle   Bundle
}

// PaymentArchive is what the state keeps of one payment archive.
type PaymentArchive struct {
	No       uint64
	Before   time.Time // all its records were made before this time
	From, To time.Time // when its oldest and newest records were made
	Last     time.Time // when any of its records last changed
	Cut      time.Time
	Pages    int
	Bundles  uint64
	Root     [federation.HashSize]byte // of the Merkle tree over its bundles, which every replica has computed
	// The seal is empty until the leader has written the file.
	Digest    [federation.HashSize]byte
	Time      time.Time
	KeyID     string
	Signature []byte
	Dropped   int  // pages that have left the state
	Gone      bool // all pages have left
}

// IsSealed reports whether the archive is signed.
func (a *PaymentArchive) IsSealed() bool { return a.KeyID != "" }

// CutPayments adds a bounded number of old records to archive No. Its Outcome is a Replay when the archive is complete,
// or when nothing was old enough for one.
type CutPayments struct {
	No  uint64
	Age time.Duration // PaymentAge, except in tests and benchmarks
}

// SealPayments stores the leader's signature of a payment archive that it has written.
type SealPayments struct {
	No        uint64
	Digest    [federation.HashSize]byte
	Time      time.Time
	KeyID     string
	Signature []byte
}

// ConfirmPayments is ConfirmArchives for payment archives.
type ConfirmPayments struct {
	Node    string
	Through uint64
}

// DropPayments takes the next page of a sealed archive out of the state, if at least Need nodes have its file.
type DropPayments struct {
	No   uint64
	Need int
}

// Recall brings a bundle back into the state, and handles what has waited for it.
type Recall struct {
	Key   []byte       // of the row that is needed
	Proof *BundleProof // nil if no archive has that row
}

// PaymentCut says how far the present pass over the state has come. One pass can fill several archives.
type PaymentCut struct {
	Last       uint64    // the newest complete archive
	Horizon    time.Time // see InForce.ArchivedBefore
	Before     time.Time // the pass takes what was made before this time
	Quiet      time.Time // and has not changed since this time
	Running    bool
	Source     int    // an index into cutSources
	Next       []byte // the key at which that source continues
	Open       PaymentArchive
	Roots      []byte // of the complete subtrees of Open, concatenated
	Size       int    // bytes in Open
	EntryDrops uint64 // see PostEntries.Drops
}

// RecalledRecord says that the versions of a bundle in all archives up to a number are outdated.
type RecalledRecord struct{ Through uint64 }

// WaitingRecord is what waits until one payment or hold is recalled, in the order of its arrival.
type WaitingRecord struct{ Items []WaitingItem }

// WaitingItem is a message, the facts that a recovery has found about a refund, or a peer's accepted claim of one.
type WaitingItem struct {
	Peer   federation.Region
	Body   []byte
	Refund *RefundFacts
	Claim  *Difference
}

// ArchivedMonth carries the totals of a month with a peer forward, when its closed days leave the state.
type ArchivedMonth struct{ Closed ClearingLine }

// BillShare is what an archived payment has taken of its bill.
type BillShare struct {
	PaymentID string
	Used      money.Amount
}
