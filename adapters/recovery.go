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
	// OpenHolds returns one page of at most EntriesMax open holds, in the byte order of their references. Pass "" as the
	// cursor for the first page. next is "" after the last page. The call may fail with ErrUnsupported.
	OpenHolds(ctx context.Context, cursor string) (holds []OpenHold, next string, err error)
}

// Generation identifies the cluster that may act for a region. History is a random ID that a region gets once. Number
// starts at 0 and increases with each recovery.
type Generation struct {
	History string
	Number  uint64
}

// Fence stores the region's highest generation outside the cluster, so that nodes from before a restore can detect that
// they were replaced. A Core may implement it. Backup targets also implement it.
type Fence interface {
	// Generation returns the highest generation that was recorded, or the zero value. It may fail with ErrUnsupported.
	Generation(ctx context.Context) (Generation, error)
	// RaiseGeneration records a generation. A lower number has no effect. A different history is rejected, and a Core
	// returns ReasonConflict in that case.
	RaiseGeneration(ctx context.Context, g Generation) error
}

// Fenced is implemented by a Fence that can itself reject the calls of a cluster that was replaced.
type Fenced interface {
	// ActAs sets the source of the caller's generation number. From then on a call that would move money fails with
	// ErrUnavailable if a higher number is recorded. The function must not block.
	ActAs(number func() uint64)
}

// LossCounter is implemented by a Core that notices when its system has lost confirmed operations, as in a failover.
type LossCounter interface {
	// CountLosses returns how often that has happened since the Core was opened. It must not block.
	CountLosses() uint64
}

// CheckRefPrefix is the prefix of every reference that `gateway core check` uses. No reference of a gateway has it.
const CheckRefPrefix = "check-"

// UseReporter is implemented by a Core that can report whether a gateway has ever used it, even a gateway that recorded
// no generation.
type UseReporter interface {
	// WasUsed reports whether the core system has a hold, in any state, whose reference lacks CheckRefPrefix.
	WasUsed(ctx context.Context) (bool, error)
}

// Valid reports whether a fence can record the generation. The history must have 1 to RefMax bytes, and the number must
// be small enough that every JSON parser reads it exactly.
func (g Generation) Valid() bool { return ValidRef(g.History) && g.Number < 1<<53 }

// WalkOpenHolds calls visit with each page of a core's open holds, and stops at the first error. It returns
// ErrUnsupported for a core that cannot list them.
func WalkOpenHolds(ctx context.Context, core Core, visit func(page []OpenHold) error) error {
	const pagesMax = 1_000_000
	lister, ok := core.(HoldLister)
	if !ok {
		return ErrUnsupported
	}
	cursor, seen := "", map[string]bool{}
	for len(seen) < pagesMax && !seen[cursor] {
		seen[cursor] = true
		page, next, err := lister.OpenHolds(ctx, cursor)
		if err == nil {
			err = visit(page)
		}
		if err != nil || next == "" {
			return err
		}
		cursor = next
	}
	return errors.New("adapters: the list of open holds has too many pages, or its cursors form a loop")
}
