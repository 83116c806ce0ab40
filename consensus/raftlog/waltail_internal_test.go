package raftlog

import (
	"bytes"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft-wal/types"
)

// TestFullSegmentGivesUpItsWriter: on a real disk, where zeros are written ahead of short entries, and with long ones
// among them. All are read again, also after the file is opened anew.
func TestFullSegmentGivesUpItsWriter(t *testing.T) {
	t.Parallel()
	filer := newWALFiler(t.TempDir(), walFS{vfs.Default})
	info := types.SegmentInfo{ID: 1, BaseIndex: 1, MinIndex: 1, SizeLimit: 3 * zerosAhead}
	segment, err := filer.Create(info)
	failOn(t, err)
	dataOf := func(index uint64) []byte {
		return bytes.Repeat([]byte{byte(index)}, []int{100, shortWriteMax / 2, 3 * shortWriteMax}[index%3])
	}
	for sealed := false; !sealed; {
		info.MaxIndex++
		failOn(t, segment.Append([]types.LogEntry{{Index: info.MaxIndex, Data: dataOf(info.MaxIndex)}}))
		sealed, info.IndexStart, err = segment.Sealed()
		failOn(t, err)
	}
	tail, _ := segment.(*walTail)
	if _, replaced := tail.segment.(sealedSegment); !replaced || segment.LastIndex() != info.MaxIndex {
		t.Errorf("a full segment has a %T that ends at %d", tail.segment, segment.LastIndex())
	}
	again, err := filer.Open(info)
	failOn(t, err)
	for _, reader := range []types.SegmentReader{segment, again} {
		for index := uint64(1); index <= info.MaxIndex; index++ {
			entry, failed := reader.GetLog(index)
			if failOn(t, failed); !bytes.Equal(entry.Bs, dataOf(index)) {
				t.Errorf("entry %d has changed", index)
			}
		}
	}
	failOn(t, errors.Join(segment.Close(), again.Close()))
}
