package raftlog

// This file works around faults of raft-wal v0.4.0 (ADR 2 says why we use it). Its log is a row of
// segment files. A full segment is sealed: it gets an index block, and a new one follows (rotation).
// Three faults make a node unable to start or to write after a crash at the wrong moment:
//
//  1. The append that fills a segment seals it; the metadata say so only a moment later. After a
//     crash in between, the segment is opened as the last one and refuses every append for ever.
//     repairTail completes the metadata before the log is opened.
//  2. An index block that a crash left half written counts as a seal. repairTail wipes it.
//  3. Removing a conflicting end of the log marks the segment as sealed without writing its index
//     block (raft-wal issue 31), and the next start cannot read it. walFiler opens such a segment
//     by reading it through, like the last one.
//
// And one race: if entries are removed between the sealing append and the rotation, which runs in
// the background, the rotation seals the wrong segment. walFiler knows when a rotation is due, and
// logStore waits for it.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// Layout of a segment, as far as it is needed here: frames with a header of 8 bytes (type,
// three zeros, length in little endian), padded to a multiple of 8.
const (
	walFrameHeader = 8
	walFrameIndex  = 2
	walIndexEntry  = 4
	tailRepairsMax = 16 // half-written index blocks in one segment; more than one is not expected
)

// walFiler is raft-wal's segment filer without fault 3. It also knows when a rotation is due.
type walFiler struct {
	types.SegmentFiler

	mu       sync.Mutex
	rotation chan struct{} // not nil while a rotation is due; closed when it has begun
}

func newWALFiler(dir string, fs walFS) *walFiler {
	return &walFiler{SegmentFiler: segment.NewFiler(dir, fs)}
}

// Open opens a sealed segment for reading.
func (f *walFiler) Open(info types.SegmentInfo) (types.SegmentReader, error) {
	if info.IndexStart == 0 {
		return f.SegmentFiler.RecoverTail(info)
	}
	return f.SegmentFiler.Open(info)
}

// Create makes a new tail.
func (f *walFiler) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	w, err := f.SegmentFiler.Create(info)
	return f.wrapTail(info, w, err)
}

// RecoverTail opens an unsealed segment for writing.
func (f *walFiler) RecoverTail(info types.SegmentInfo) (types.SegmentWriter, error) {
	w, err := f.SegmentFiler.RecoverTail(info)
	return f.wrapTail(info, w, err)
}

func (f *walFiler) wrapTail(info types.SegmentInfo, w types.SegmentWriter, err error) (types.SegmentWriter, error) {
	if err != nil {
		return nil, err
	}
	return &walTail{segment: w, info: info, filer: f}, nil
}

// beginRotation is called when the last segment is full.
func (f *walFiler) beginRotation() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.rotation == nil {
		f.rotation = make(chan struct{})
	}
}

// endRotation is called for each new list of segments, which a rotation ends with. The rotation
// holds raft-wal's write lock until it is done, so whoever waits for this call and then writes
// comes after it.
func (f *walFiler) endRotation() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.rotation != nil {
		close(f.rotation)
		f.rotation = nil
	}
}

// rotationDone returns a channel that is closed when no rotation is due any more.
func (f *walFiler) rotationDone() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.rotation != nil {
		return f.rotation
	}
	none := make(chan struct{})
	close(none)
	return none
}

// repairTail makes the metadata agree with the last segment before the log is opened (faults 1 and 2).
func repairTail(dir string, fs walFS, meta *walMeta, segmentSize int) error {
	filer := segment.NewFiler(dir, fs)
	for range tailRepairsMax {
		state := meta.body.Segments
		if len(state.Segments) == 0 {
			return nil
		}
		tail := state.Segments[len(state.Segments)-1]
		if !tail.SealTime.IsZero() {
			return nil
		}
		w, err := filer.RecoverTail(tail)
		if errors.Is(err, os.ErrNotExist) {
			return nil // raft-wal creates it
		}
		if err != nil {
			return fmt.Errorf("%w: %w", ErrDisk, err)
		}
		sealed, start, err := w.Sealed()
		last := w.LastIndex()
		if err = errors.Join(err, w.Close()); err != nil || !sealed {
			return err
		}
		whole, err := isIndexWhole(dir, fs, tail, start, last)
		if err != nil {
			return err
		}
		if whole {
			return recordSealing(meta, state, start, last, segmentSize)
		}
		// Without the header of its half-written index block the segment ends before it.
		if err = fs.writeZeros(dir, segment.FileName(tail), int64(start)-walFrameHeader, walFrameHeader); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: more than %d torn index blocks in one segment", ErrDisk, tailRepairsMax)
}

// isIndexWhole says whether the index block at start has exactly the entries that are complete
// in the segment. A half-written block also counts the entries of its append, which were lost.
func isIndexWhole(dir string, fs walFS, info types.SegmentInfo, start, last uint64) (bool, error) {
	if last < info.BaseIndex {
		return false, nil
	}
	r, err := fs.OpenReader(dir, segment.FileName(info))
	if err != nil {
		return false, fmt.Errorf("%w: %w", ErrDisk, err)
	}
	var head [walFrameHeader]byte
	_, err = r.ReadAt(head[:], int64(start)-walFrameHeader)
	if err = errors.Join(err, r.Close()); err != nil {
		return false, fmt.Errorf("%w: read the index of a segment: %w", ErrDisk, err)
	}
	entries := last - info.BaseIndex + 1
	return head[0] == walFrameIndex && uint64(binary.LittleEndian.Uint32(head[4:])) == entries*walIndexEntry, nil
}

// recordSealing writes what the rotation would have written: the tail is sealed, and a
// new one follows.
func recordSealing(meta *walMeta, state types.PersistentState, start, last uint64, segmentSize int) error {
	segments := append([]types.SegmentInfo(nil), state.Segments...)
	tail := &segments[len(segments)-1]
	now := time.Now()
	tail.SealTime, tail.MaxIndex, tail.IndexStart = now, last, start
	next := types.SegmentInfo{
		ID: state.NextSegmentID, BaseIndex: last + 1, MinIndex: last + 1, Codec: tail.Codec,
		CreateTime: now, SizeLimit: uint32(segmentSize),
	}
	return meta.CommitState(types.PersistentState{
		NextSegmentID: state.NextSegmentID + 1, Segments: append(segments, next),
	})
}
