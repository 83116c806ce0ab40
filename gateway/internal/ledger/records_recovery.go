package ledger

// This file has the commands and records of a region's history, and of its recovery after a restore.

import "time"

// NameHistory gives the region's history its random id. Only the first one has an effect.
type NameHistory struct{ ID string }

// Restored is the last entry of every restored log. The restore command applies it on each node, with the stamp of the
// entry before it, so the region is in recovery before any deadline can pass.
type Restored struct {
	Practice bool // the nodes contact neither peers nor the core system, and never write to the backup target
}

// Supersede stops a cluster that has seen a higher generation of its own region.
type Supersede struct {
	Generation uint64
	Source     string // where it was seen
}

// History says which cluster of a region a state belongs to.
type History struct {
	ID         string // empty before NameHistory
	Generation uint64 // rises when a recovery begins
	Stage      Stage
	Practice   bool
	LostFrom   time.Time // the time of the last entry that was restored
	Superseded *Supersede
}

// Stage is how far the recovery after the last restore has come. The numbers are stored.
type Stage int

// The stages.
const (
	StageOpen      Stage = 0 // never restored, or the recovery is finished
	StageRestored  Stage = 1 // restored, and the recovery has not begun
	StageComparing Stage = 2 // the recovery has begun
)
