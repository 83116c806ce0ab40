package raftlog

// This file reads all files of the log before raft-wal opens it. raft-wal takes the first thing in the
// last file that it cannot read for the end of the log. So one flipped bit would remove entries that
// this node has acknowledged, and on a majority of nodes they would be lost. Here an entry that cannot
// be read is a lost one, to be fetched from another member (logrepair.go). Only an append that a power cut
// interrupted is dropped, since it was never acknowledged. It is known by whole sectors of zeros.

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"gongji/consensus/raftlog/internal/fault"
)

// logSurvey says which entries the files of a log have, and which are lost.
type logSurvey struct {
	fs           walFS
	dir          string
	found        []entryPlace         // entries that can be read, in order
	lost         map[uint64]*raft.Log // entries that cannot, with their remains, nil if there are none
	needsRewrite bool                 // there is damage: the log must be written again, even if no entry is lost
	partial      *partialWrite        // a write that a power cut interrupted
}

// entryPlace is the position of an entry in the files.
type entryPlace struct {
	index, term uint64
	file        string
	at          int64
	size        int
}

type partialWrite struct {
	file     string
	from, to int
}

// Layout of raft-wal's files: a header, then frames of 8 bytes and their content, padded to 8.
const (
	walFileHeader = 32
	walMagic      = 0x58eb6b0d
	walAlign      = 8
	walRecordMin  = 5 + 15 // bytes: five numbers of one byte each, no data, a time
	sectorSize    = 512    // bytes that a disk writes as a whole or not at all
	readChunk     = 1 << 20
)

// surveyLog reads all files that the metadata names.
func surveyLog(fs walFS, dir string, segments []types.SegmentInfo) (*logSurvey, error) {
	s := &logSurvey{fs: fs, dir: dir, lost: make(map[uint64]*raft.Log)}
	sealed := false
	for i, info := range segments {
		data, err := readPastErrors(fs, dir, segment.FileName(info))
		if err != nil {
			return nil, err
		}
		scan := &segmentScan{
			data: data, info: info, file: segment.FileName(info), next: info.BaseIndex, at: walFileHeader, checksummed: sealed,
		}
		if !info.SealTime.IsZero() {
			scan.last = info.MaxIndex
		}
		scan.run()
		scan.classifyHoles(i == len(segments)-1)
		s.addSegment(scan)
		sealed = scan.checksummed
	}
	return s, nil
}

// isWhole says whether the log can be opened as it is.
func (s *logSurvey) isWhole() bool { return len(s.lost) == 0 && !s.needsRewrite }

// lastIndex returns the index of the last entry, be it found or lost.
func (s *logSurvey) lastIndex() uint64 {
	last := uint64(0)
	if n := len(s.found); n > 0 {
		last = s.found[n-1].index
	}
	for index := range s.lost {
		last = max(last, index)
	}
	return last
}

func (s *logSurvey) addSegment(scan *segmentScan) {
	for _, p := range scan.found {
		if p.index >= scan.info.MinIndex && (scan.last == 0 || p.index <= scan.last) {
			s.found = append(s.found, p)
		}
	}
	for index, l := range scan.lost {
		if index >= scan.info.MinIndex && (scan.last == 0 || index <= scan.last) {
			s.lost[index] = l
		}
	}
	s.needsRewrite = s.needsRewrite || scan.needsRewrite
	s.partial = cmp.Or(scan.partial, s.partial)
}

// readEntry reads an entry that was found.
func (s *logSurvey) readEntry(p entryPlace) (*raft.Log, error) {
	f, err := s.fs.OpenReader(s.dir, p.file)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDisk, err)
	}
	b := make([]byte, p.size)
	_, err = f.ReadAt(b, p.at)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDisk, err)
	}
	r, ok := parseRecord(b)
	if !ok || r.log.Index != p.index || verifyChecksum(&r.log) != nil {
		return nil, fmt.Errorf("%w: entry %d", fault.ErrDamaged, p.index)
	}
	return &r.log, nil
}

// wipePartialWrite overwrites an interrupted write with zeros, so that it is not taken for damage later.
func (s *logSurvey) wipePartialWrite() error {
	if s.partial == nil {
		return nil
	}
	return s.fs.writeZeros(s.dir, s.partial.file, int64(s.partial.from), s.partial.to-s.partial.from)
}

// readPastErrors reads a whole file. Sectors that the disk cannot read become 0xff.
func readPastErrors(fs walFS, dir, name string) ([]byte, error) {
	info, err := fs.fs.Stat(fs.fs.PathJoin(dir, name))
	if fault.IsNotExist(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDisk, err)
	}
	f, err := fs.OpenReader(dir, name)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDisk, err)
	}
	data := make([]byte, info.Size())
	for at := 0; at < len(data); at += readChunk {
		part := data[at:min(at+readChunk, len(data))]
		if _, err := f.ReadAt(part, int64(at)); err == nil || errors.Is(err, io.EOF) {
			continue
		}
		for i := 0; i < len(part); i += sectorSize {
			piece := part[i:min(i+sectorSize, len(part))]
			if _, err := f.ReadAt(piece, int64(at+i)); err != nil && !errors.Is(err, io.EOF) {
				copy(piece, bytes.Repeat([]byte{0xff}, len(piece)))
			}
		}
	}
	if err := f.Close(); err != nil && !errors.Is(err, os.ErrClosed) {
		return nil, fmt.Errorf("%w: %w", ErrDisk, err)
	}
	return data, nil
}

// walRecord is one entry as raft-wal writes it.
type walRecord struct {
	log     raft.Log // its slices are parts of the bytes read
	size    int
	badTime bool // the time after it is damaged; nothing here uses it
}

// parseRecord reads the entry at the beginning of b. More bytes may follow it.
func parseRecord(b []byte) (walRecord, bool) {
	rest, ok := b, true
	number := func() uint64 {
		v, n := binary.Uvarint(rest)
		if n <= 0 {
			ok, rest = false, nil
			return 0
		}
		rest = rest[n:]
		return v
	}
	part := func() []byte {
		n := number()
		if n > uint64(len(rest)) {
			ok, rest = false, nil
			return nil
		}
		p := rest[:n:n]
		rest = rest[n:]
		return p
	}
	var r walRecord
	r.log.Index, r.log.Term = number(), number()
	kind := number()
	r.log.Type = raft.LogType(kind)
	r.log.Data, r.log.Extensions = part(), part()
	const timeLen = 15
	if !ok || kind > uint64(raft.LogConfiguration) || len(rest) < timeLen || r.log.Index == 0 {
		return walRecord{}, false
	}
	length := timeLen
	if rest[0] == 2 { // version 2 of the format of time.Time has one byte more
		length++
	}
	r.badTime = r.log.AppendedAt.UnmarshalBinary(rest[:min(length, len(rest))]) != nil
	r.size = len(b) - len(rest) + length
	return r, r.size <= len(b)
}
