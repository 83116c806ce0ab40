package raftlog

// This file lets a full segment of the log give up its writer. raft-wal reads a segment through that until the log is
// cut, and the writer keeps a buffer as large as its largest append: an eighth of a busy log would stay in memory.

import (
	"sync"

	"github.com/hashicorp/raft-wal/types"
)

// walTail is a segment that is the last one, or has been since the start. raft-wal calls all but GetLog from one
// goroutine at a time.
type walTail struct {
	filer *walFiler
	info  types.SegmentInfo

	mu      sync.RWMutex // held for reading while segment is used
	segment types.SegmentWriter
}

func (t *walTail) findSegment() types.SegmentWriter {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.segment
}

// Append writes entries. If they fill the segment, a reader takes the writer's place.
func (t *walTail) Append(entries []types.LogEntry) error {
	writer := t.findSegment()
	if err := writer.Append(entries); err != nil {
		return err
	}
	sealed, indexStart, err := writer.Sealed()
	if err != nil || !sealed {
		return err
	}
	info := t.info
	info.IndexStart, info.MaxIndex = indexStart, writer.LastIndex()
	reader, err := t.filer.SegmentFiler.Open(info)
	if err != nil {
		return nil //nolint:nilerr // the entries are written, and the writer reads them too
	}
	if !t.mu.TryLock() { // the log does not wait for a read of the disk
		return reader.Close()
	}
	t.segment = sealedSegment{reader, info}
	t.mu.Unlock()
	return writer.Close()
}

// Sealed says whether the segment is full, and where its index begins. raft-wal calls it after each append, which
// tells walFiler that a rotation is due.
func (t *walTail) Sealed() (bool, uint64, error) {
	sealed, start, err := t.findSegment().Sealed()
	if sealed && err == nil {
		t.filer.beginRotation()
	}
	return sealed, start, err
}

// LastIndex is that of the last entry; 0 if there is none.
func (t *walTail) LastIndex() uint64 { return t.findSegment().LastIndex() }

// GetLog reads an entry.
func (t *walTail) GetLog(index uint64) (*types.PooledBuffer, error) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.segment.GetLog(index)
}

// Close closes the file.
func (t *walTail) Close() error { return t.findSegment().Close() }

// sealedSegment is a full segment in the place of its writer.
type sealedSegment struct {
	types.SegmentReader

	info types.SegmentInfo
}

// Append refuses.
func (sealedSegment) Append([]types.LogEntry) error { return types.ErrSealed }

// Sealed says where the index begins.
func (s sealedSegment) Sealed() (bool, uint64, error) { return true, s.info.IndexStart, nil }

// LastIndex is that of the last entry.
func (s sealedSegment) LastIndex() uint64 { return s.info.MaxIndex }
