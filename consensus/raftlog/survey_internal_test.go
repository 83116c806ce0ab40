package raftlog

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/segment"
)

func failOn(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestDamageWithoutMetadata: the index block of a full file, whose place only the metadata knew, is not taken for the
// remains of the next file's first entry. That entry would stand twice in the repaired log.
func TestDamageWithoutMetadata(t *testing.T) {
	fs := vfs.NewMem()
	failOn(t, makeDir(fs, "wal"))
	log, done, err := OpenLogOn(fs, "wal", segmentMin)
	failOn(t, err)
	for i := range uint64(1500) {
		failOn(t, log.StoreLog(&raft.Log{Index: i + 1, Term: 1, Data: []byte("a command of some length")}))
	}
	done()
	names, err := listDir(fs, "wal")
	failOn(t, err)
	segments := listSegments(names, segmentMin).Segments
	f, err := walFS{fs}.OpenWriter("wal", segment.FileName(segments[0]))
	failOn(t, err)
	_, err = f.WriteAt([]byte{0xff}, walFileHeader+walFrameHeader+10)
	failOn(t, errors.Join(err, f.Close()))
	s, err := surveyLog(walFS{fs}, "wal", segments)
	failOn(t, err)
	if _, lost := s.lost[1]; !lost || len(s.lost) != 1 || len(segments) < 2 {
		t.Errorf("of %d files are lost: %v", len(segments), s.lost)
	}
}

// TestDroppedEntryIsNotFetched: a lost entry in an end of the log that was just removed would leave a gap before it.
func TestDroppedEntryIsNotFetched(t *testing.T) {
	m := &logRepairer{
		survey:  &logSurvey{found: []entryPlace{{index: 2, term: 1}}, lost: map[uint64]*raft.Log{1: nil, 3: nil}},
		fetched: map[uint64]*raft.Log{},
	}
	for _, index := range m.entriesToFetch() {
		m.acceptEntry(index, entryAnswer{committed: true, entry: &raft.Log{Index: index, Term: 2}})
	}
	if len(m.survey.found) != 0 || len(m.fetched) != 1 || m.fetched[1] == nil {
		t.Errorf("found %v, fetched %v", m.survey.found, m.fetched)
	}
}
