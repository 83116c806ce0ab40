package backup

// This file shows whether a region still writes to a target.

import "context"

// Mark is how far a target's newest generation has been backed up. A leader advances it even while its region is idle,
// because it writes a tick to the log every ten seconds.
type Mark struct {
	History    string `json:"history"`
	Generation uint64 `json:"generation"`
	Index      uint64 `json:"index"`
}

// ReadMark returns the zero value for an empty target, and for nil. It reads only the names of files.
func (t *Target) ReadMark(ctx context.Context) (Mark, error) {
	if t == nil {
		return Mark{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, shipWithin)
	defer cancel()
	g, err := t.Generation(ctx)
	if err != nil {
		return Mark{}, err
	}
	return callDetached(ctx, t, func() (Mark, error) {
		newest, failed := t.findShippedSnapshot(ctx, g.Number)
		if failed != nil {
			return Mark{}, failed
		}
		segments, failed := t.listSegments(ctx, g.Number, newest.Index+1)
		_, end := findReach(newest.Index, segments)
		return Mark{History: g.History, Generation: g.Number, Index: end}, failed
	})
}
