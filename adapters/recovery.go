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
	// OpenHolds returns at most EntriesMax open holds in the byte order of their references, from a cursor ("" first).
	// The next cursor is "" at the end. It may fail with ErrUnsupported.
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
	// RaiseGeneration records a generation. A lower number has no effect. Another history is refused: a Core returns
	// ReasonConflict.
	RaiseGeneration(ctx context.Context, g Generation) error
}

// Fenced is implemented by a Fence that can itself reject the calls of a cluster that was replaced.
type Fenced interface {
	// ActAs sets the source of the caller's generation number. From then on a call that would move money fails with
	// ErrUnavailable if a higher number is recorded. The function must not block.
	ActAs(number func() uint64)
}

// CheckRefPrefix begins every reference of `gateway core check`, and no reference of a gateway.
const CheckRefPrefix = "check-"

// UseReporter is implemented by a Core that can tell whether a gateway has worked with it, even one that recorded no
// generation.
type UseReporter interface {
	// WasUsed reports whether the core knows a hold, in any state, whose reference lacks CheckRefPrefix.
	WasUsed(ctx context.Context) (bool, error)
}

// Valid reports whether a fence can record the generation: a history of 1 to RefMax bytes, and a number that every
// JSON parser reads exactly.
func (g Generation) Valid() bool { return ValidRef(g.History) && g.Number < 1<<53 }

// WalkOpenHolds calls visit with each page of a core's open holds, and stops at the first error. It returns
// ErrUnsupported for a core that cannot list them.
func WalkOpenHolds(ctx context.Context, core Core, visit func(page []OpenHold) error) error {
	const pagesMax = 10_000 // ends a list whose cursors form a loop
	lister, ok := core.(HoldLister)
	if !ok {
		return ErrUnsupported
	}
	cursor := ""
	for range pagesMax {
		page, next, err := lister.OpenHolds(ctx, cursor)
		if err == nil {
			err = visit(page)
		}
		if err != nil || next == "" {
			return err
		}
		cursor = next
	}
	return errors.New("adapters: the list of open holds does not end")
}
