package ledger

// This file has the commands and records of a region's history, and of its recovery after a restore.

import (
	"time"

	"gongji/federation"
)

// NameHistory gives the region's history its random id. Only the first one has an effect.
type NameHistory struct {
	ID         string
	Generation uint64 // above 0 for a deliberate fresh start, which replaces the nodes before it
}

// Restored is the last entry of every restored log. The restore command applies it on each node, with the stamp of the
// entry before it, so the region is in recovery before any deadline can pass.
type Restored struct {
	Practice bool // the nodes contact neither peers nor the core system, and never write to the backup target
}

// Supersede stops a cluster that has seen a higher generation of its own region.
type Supersede struct {
	Generation uint64
	Source     string // where it was seen
	Epoch      uint64 // of the announcement, if a peer has returned one
}

// History says which cluster of a region a state belongs to.
type History struct { //nolint:recvcheck // InForce returns it by value, and only the generated Walk changes it
	ID         string // empty before NameHistory
	Generation uint64 // rises when a recovery begins
	Stage      Stage
	Practice   bool
	LostFrom   time.Time // the time of the last entry that was restored
	Superseded *Supersede
	Began      time.Time // of the last recovery; the lost interval ends before it
	Finished   time.Time
	Epoch      uint64 // with which the last recovery began
	Untagged   bool   // the restored state had no id, so the ids of lost payments may have no tag
	// Pending lists the sources that have not been read yet, and Unsettled the peers whose link has not been compared.
	// The slices are replaced and never changed, because InForce shares them.
	Pending   []federation.Region
	Unsettled []federation.Region
	Opaque    []federation.Region // the unsettled peers that may have paid any request; see suspects.go
	// OnlyInboxes means that the backup is from FormatResults or later. Before it, a peer may have used pair topics.
	OnlyInboxes bool `record:"rare"`
}

// Stage is how far the recovery after the last restore has come. The numbers are stored.
type Stage int

// The stages.
const (
	StageOpen      Stage = 0 // never restored, or the recovery is finished
	StageRestored  Stage = 1 // restored, and the recovery has not begun
	StageComparing Stage = 2 // the recovery has begun
)
