package adapters

// This file has the optional capabilities that help a region to recover after a restore.

import (
	"context"
	"errors"
	"time"
)

// ErrUnsupported is returned by an optional call that this core system does not offer.
var ErrUnsupported = errors.New("adapters: the core system does not offer this call")

// OpenHold is a hold that is neither captured nor released.
type OpenHold struct {
	Ref  string
	Held int64     // fen
	At   time.Time // when it was placed
}

// HoldLister is implemented by a Core that can list its open holds.
type HoldLister interface {
	// OpenHolds returns at most EntriesMax open holds in the order of their references, from a cursor ("" first). The
	// next cursor is "" at the end. It may fail with ErrUnsupported.
	OpenHolds(ctx context.Context, cursor string) (holds []OpenHold, next string, err error)
}

// Generation identifies the cluster that may act for a region. History is a random id that a region gets once. Number
// starts at 0 and rises with each recovery.
type Generation struct {
	History string
	Number  uint64
}

// Fence is a place outside the cluster that remembers the region's highest generation, so that nodes from before a
// restore can see that they were replaced. A Core may implement it, and so does a backup target.
type Fence interface {
	// Generation returns the highest generation that was recorded, or the zero value. It may fail with ErrUnsupported.
	Generation(ctx context.Context) (Generation, error)
	// RaiseGeneration records a generation. It never lowers the number, and it refuses another history.
	RaiseGeneration(ctx context.Context, g Generation) error
}
