package root

// This file publishes directories on the board, and finds the newest one there.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"gongji/federation"
)

// Post puts a directory on the board, and takes away the version that is then one too many.
func Post(ctx context.Context, b federation.Board, d *federation.Directory) error {
	if err := b.Post(ctx, federation.DirectoryKey(d.Version()), d.Signed()); err != nil {
		return fmt.Errorf("publish version %d to the topic: %w", d.Version(), err)
	}
	if d.Version() <= federation.DirectoriesKept {
		return nil
	}
	old := d.Version() - federation.DirectoriesKept
	if err := b.Post(ctx, federation.DirectoryKey(old), nil); err != nil {
		return fmt.Errorf("published version %d, but failed to remove version %d from the topic: %w", d.Version(), old, err)
	}
	return nil
}

// emptyReadsMax is how many empty answers in a row are the end of the topic.
const emptyReadsMax = 2

// Newest reads the whole board and returns the newest directory that the root has signed, nil for none. Whatever else
// stands there is passed over.
func Newest(
	ctx context.Context, b federation.Board, s federation.Sealer, roots federation.Roots,
) (*federation.Directory, error) {
	var newest *federation.Directory
	var pending [][]byte
	history := federation.NewRootHistory(s, roots)
	for offset, empty := int64(0), 0; empty < emptyReadsMax; {
		records, next, err := b.Posted(ctx, offset)
		if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil { // A broker that hangs is now asked last.
			records, next, err = b.Posted(ctx, offset)
		}
		switch {
		case errors.Is(err, federation.ErrRewound):
			offset = 0
			continue
		case err != nil:
			return nil, fmt.Errorf("read the topic: %w", err)
		}
		offset = next
		if empty++; len(records) > 0 {
			empty = 0
		}
		for _, r := range records {
			if pending = append(pending, r.Value); len(pending) == pendingMax {
				newest, pending = pickNewest(history, newest, pending), nil
			}
		}
	}
	return pickNewest(history, newest, pending), nil
}

// pendingMax limits the records that Newest holds in memory.
const pendingMax = 16

// pickNewest returns the newest genuine directory among known, which may be nil, and the records. It tries the highest
// version first, because a large directory is slow to decode.
func pickNewest(h *federation.RootHistory, known *federation.Directory, records [][]byte) *federation.Directory {
	for _, signed := range records {
		if h.Learn(signed) && known != nil { // retired root keys may have signed it
			known, _ = h.Read(known.Signed())
		}
	}
	slices.SortStableFunc(records, func(a, b []byte) int {
		return cmp.Compare(federation.PeekVersion(b), federation.PeekVersion(a))
	})
	for _, signed := range records {
		if known != nil && federation.PeekVersion(signed) <= known.Version() {
			break
		}
		if d, err := h.Read(signed); err == nil {
			return d
		}
	}
	return known
}
