package ledger

import (
	"time"

	"gongji/federation"
)

// RebuildIndex asks one region for all its grants to persons of this one. For this region itself it covers one page,
// behind After, and its Outcome names where the next begins.
type RebuildIndex struct {
	Peer  federation.Region
	After string
}

// RebuildRecord is how far the rebuild of the index from one region has come.
type RebuildRecord struct {
	Peer  federation.Region
	Began time.Time
	After string // id of the last grant received
	Count uint64 // grants received
	Ended time.Time
}
