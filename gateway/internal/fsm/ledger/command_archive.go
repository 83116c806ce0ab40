package ledger

// This file has the commands and records of archives: how evidence leaves the state once enough nodes have it on disk.

import (
	"time"

	"gongji/federation"
)

// CutArchive closes an archive: everything that was applied or acked since the last cut, and nothing else, is in it. So
// every node writes the same file.
type CutArchive struct{ No uint64 }

// SealArchive is the leader's checkpoint of an archive that it has written: the digest of the file, signed.
type SealArchive struct {
	No        uint64
	Entries   uint64
	Digest    [federation.HashSize]byte
	Time      time.Time // of the signature
	KeyID     string
	Signature []byte
}

// DropArchive takes the next part of a sealed archive's evidence out of the state, if at least Need nodes have
// confirmed that they have its file on disk: a majority of the region's nodes, as the leader counts them.
type DropArchive struct {
	No   uint64
	Need int
	// KeepSalts keeps the salts of persons in the state, because the file does not contain them. OnlySalts deletes
	// those salts later, and nothing else. Both are false before FormatHistory.
	KeepSalts bool `record:"rare"`
	OnlySalts bool `record:"rare"`
}

// ConfirmArchives is a node's confirmation that its disk has every archive up to a number, except those that the state
// has dropped already. A node whose disk was replaced confirms a smaller number.
type ConfirmArchives struct {
	Node    string
	Through uint64
}

// Span is a part of one direction of one link: from a place, exclusive, to another, inclusive. Places are ordered by
// epoch and number.
type Span struct {
	Peer                federation.Region
	Sent                bool
	FromEpoch, FromLast uint64
	ToEpoch, ToLast     uint64
	FromPlatform        bool // of the requests of platforms; Peer is the region itself
}

// Empty reports whether nothing lies in the span.
func (s *Span) Empty() bool { return s.FromEpoch == s.ToEpoch && s.FromLast >= s.ToLast }

// ArchiveRecord is one archive of evidence.
type ArchiveRecord struct {
	No    uint64
	Since time.Time // of the cut before
	Cut   time.Time
	Spans []Span // in the order of the file; empty when nothing of it is in the state any more
	// The seal; zero until the leader has written the file.
	Entries   uint64
	Digest    [federation.HashSize]byte
	Time      time.Time
	KeyID     string
	Signature []byte
	Gone      bool // the state has nothing of it any more
	Dropping  bool // a part has left the state
	// From FormatHistory on, DroppedSpans counts the spans that have left the state, and DroppedKey is the last deleted
	// key of the next span. Both are empty when the archive is gone.
	DroppedSpans int    `record:"rare"`
	DroppedKey   []byte `record:"rare"`
}

// IsSealed reports whether the archive's digest is signed.
func (a *ArchiveRecord) IsSealed() bool { return a.KeyID != "" }

// CountMessages is about how many messages and requests the archive has; of a link's earlier epochs none are counted.
func (a *ArchiveRecord) CountMessages() uint64 {
	var n uint64
	for _, s := range a.Spans {
		if n += s.ToLast; s.FromEpoch == s.ToEpoch {
			n -= s.FromLast
		}
	}
	return n
}

// CutRecord is where the next archive begins: the newest number, the time of its cut, and the place on each link.
type CutRecord struct {
	No    uint64
	Cut   time.Time
	Spans []Span // To is where the next one begins
	// GroupedFrom is the time of the first cut in FormatHistory, and then in FormatRoutine, in Unix microseconds. Later
	// messages about payments are indexed only in groups.
	GroupedFrom int64 `record:"rare"`
}
