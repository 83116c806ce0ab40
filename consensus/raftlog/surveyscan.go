package raftlog

// This file reads one segment file of the log for survey.go, and finds the entries that come after
// damaged bytes.

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// segmentScan reads one segment file from its beginning to its end, past damaged parts.
type segmentScan struct {
	data        []byte
	used        int // where the zeros at the end of data begin
	info        types.SegmentInfo
	file        string
	last        uint64 // index of the last entry of the file; 0: not known, since it is not full yet
	checksummed bool   // an entry with a checksum was seen: every later one has one too

	at           int    // of the next frame
	next         uint64 // index of the next entry
	found        []entryPlace
	lost         map[uint64]*raft.Log
	holes        []hole
	commits      []int // positions of the frames that end a write
	needsRewrite bool
	partial      *partialWrite
}

// hole is a damaged part of the file, with the indexes of the entries that were there: from first,
// up to and without end.
type hole struct {
	from, to   int
	first, end uint64
}

// findZerosAtEnd returns where they begin. A new segment has many megabytes of them, so it compares whole sectors.
func findZerosAtEnd(data []byte) int {
	zeros := make([]byte, sectorSize)
	for bytes.HasSuffix(data, zeros) {
		data = data[:len(data)-sectorSize]
	}
	return len(bytes.TrimRight(data, "\x00"))
}

func (s *segmentScan) run() {
	s.used = findZerosAtEnd(s.data)
	// If a file has no index block, raft-wal reads it to its end, so all of it has to be undamaged.
	for s.last == 0 || s.info.IndexStart == 0 || s.next <= s.last {
		if s.at+walFrameHeader > len(s.data) {
			return
		}
		head := s.data[s.at : s.at+walFrameHeader]
		length := int(binary.LittleEndian.Uint32(head[4:]))
		switch {
		case head[0] == segment.FrameEntry && s.takeEntry(s.at+walFrameHeader, length):
		case head[0] == segment.FrameIndex && length == len(s.found)*walIndexEntry:
			s.at += frameSize(length)
		case head[0] == segment.FrameCommit && head[1]|head[2]|head[3] == 0:
			s.commits = append(s.commits, s.at)
			s.at += walFrameHeader
		default:
			if !s.skipHole() {
				return
			}
		}
	}
}

func frameSize(length int) int {
	return walFrameHeader + (length+walAlign-1)/walAlign*walAlign
}

// takeEntry adds the next entry if it is at a position and undamaged.
func (s *segmentScan) takeEntry(at, length int) bool {
	if length > segment.MaxEntrySize || at+length > len(s.data) {
		return false
	}
	r, ok := parseRecord(s.data[at : at+length])
	if !ok || r.log.Index != s.next || r.size != length || verifyChecksum(&r.log) != nil {
		return false
	}
	s.addEntry(at, r)
	return true
}

func (s *segmentScan) addEntry(at int, r walRecord) {
	s.found = append(s.found, entryPlace{
		index: r.log.Index, term: r.log.Term, file: s.file, at: int64(at), size: r.size,
	})
	s.checksummed = s.checksummed || len(r.log.Extensions) > 0
	s.needsRewrite = s.needsRewrite || r.badTime
	s.next = r.log.Index + 1
	s.at = at + frameSize(r.size) - walFrameHeader
}

// skipHole searches for the next entry after a damaged part, and records the part as a hole. False if
// no entry follows.
func (s *segmentScan) skipHole() bool {
	for at := s.at; at < s.used && at+walRecordMin <= len(s.data); at += walAlign {
		if s.data[at] == 0 {
			continue
		}
		r, ok := parseRecord(s.data[at:])
		highest := s.next + uint64((at-s.at)/(walFrameHeader+walRecordMin))
		if !ok || r.log.Index < s.next || r.log.Index > highest || !s.isEntry(at, r) {
			continue
		}
		s.holes = append(s.holes, hole{from: s.at, to: at - walFrameHeader, first: s.next, end: r.log.Index})
		s.addEntry(at, r)
		return true
	}
	if end := s.used; end > s.at {
		s.holes = append(s.holes, hole{from: s.at, to: end, first: s.next, end: s.next + s.countEntries(s.at, end)})
	}
	return false
}

// isEntry says whether bytes found by searching are an entry: by the checksum or, without one, by the
// frame before it.
func (s *segmentScan) isEntry(at int, r walRecord) bool {
	if len(r.log.Extensions) > 0 {
		return verifyChecksum(&r.log) == nil
	}
	return at >= walFrameHeader && s.data[at-walFrameHeader] == segment.FrameEntry &&
		int(binary.LittleEndian.Uint32(s.data[at-4:])) == r.size
}

// countEntries returns how many entries a damaged part at the end had, as far as the frames show.
func (s *segmentScan) countEntries(from, to int) uint64 {
	n := uint64(0)
	if to-from <= walFrameHeader { // the frame that ends a write
		return 0
	}
	for at := from; at+walFrameHeader <= to && s.data[at] == segment.FrameEntry; n++ {
		at += frameSize(int(binary.LittleEndian.Uint32(s.data[at+4:])))
	}
	return max(n, 1)
}

// classifyHoles decides which damaged parts are lost entries and which a write that a power cut
// interrupted.
func (s *segmentScan) classifyHoles(tail bool) {
	s.lost = make(map[uint64]*raft.Log)
	if s.last == 0 && tail {
		s.checkLastWrite()
	}
	for _, h := range s.holes {
		s.needsRewrite = true
		for index := h.first; index < h.end; index++ {
			if s.last == 0 || index <= s.last {
				s.lost[index] = nil
			}
		}
		s.keepRemains(h)
	}
	for ; s.last != 0 && s.next <= s.last; s.next++ {
		s.lost[s.next] = nil
	}
	if len(s.found) > 0 {
		s.needsRewrite = s.needsRewrite || !s.isHeaderValid() || !s.isIndexValid()
	}
	if n := len(s.commits); n > 0 && s.info.IndexStart == 0 && !s.isCommitValid(s.commits[n-1]) {
		s.needsRewrite = true // raft-wal would take the last write for an interrupted one
	}
}

// keepRemains keeps the remains of the first entry of a hole. Its checksum or content may show later
// which member's entry is the same.
func (s *segmentScan) keepRemains(h hole) {
	at := h.from + walFrameHeader
	if h.first == h.end || at >= len(s.data) {
		return
	}
	if r, ok := parseRecord(s.data[at:]); ok {
		l := r.log
		l.Data, l.Extensions = bytes.Clone(l.Data), bytes.Clone(l.Extensions)
		s.lost[h.first] = &l
	}
}

// checkLastWrite drops the last write if a power cut interrupted it. It was never acknowledged then.
func (s *segmentScan) checkLastWrite() {
	end := s.used
	begin := walFileHeader // of the last write
	for _, at := range s.commits {
		if at+walFrameHeader < end {
			begin = at + walFrameHeader
		}
	}
	torn := len(s.holes) == 0 && len(s.commits) > 0 && s.commits[len(s.commits)-1]+walFrameHeader < s.at ||
		len(s.holes) == 0 && len(s.commits) == 0 && len(s.found) > 0
	for _, h := range s.holes {
		torn = torn || h.from >= begin && (!s.checksummed || s.lacksSector(h))
	}
	if !torn && !s.checksummed && len(s.commits) > 0 {
		torn = !s.isCommitValid(s.commits[len(s.commits)-1])
	}
	if torn {
		s.dropLastWrite(begin, end)
	}
}

// dropLastWrite drops the entries of the last write, as raft-wal does.
func (s *segmentScan) dropLastWrite(begin, end int) {
	s.found = slices.DeleteFunc(s.found, func(p entryPlace) bool { return p.at >= int64(begin) })
	s.holes = slices.DeleteFunc(s.holes, func(h hole) bool { return h.from >= begin })
	s.commits = slices.DeleteFunc(s.commits, func(at int) bool { return at >= begin })
	if end > begin {
		s.partial = &partialWrite{file: s.file, from: begin, to: end}
	}
}

// lacksSector says whether a damaged part has a sector of zeros, which the disk never wrote.
func (s *segmentScan) lacksSector(h hole) bool {
	if h.first == h.end {
		return false
	}
	end := h.to
	if s.data[h.from] == segment.FrameEntry { // the zeros at its end may belong to the entry
		end = max(end, h.from+frameSize(int(binary.LittleEndian.Uint32(s.data[h.from+4:]))))
	}
	for at := h.from; at < end; at = (at/sectorSize + 1) * sectorSize {
		if at >= len(s.data) {
			return true
		}
		part := s.data[at:min((at/sectorSize+1)*sectorSize, end, len(s.data))]
		if len(bytes.TrimRight(part, "\x00")) == 0 {
			return true
		}
	}
	return false
}

// isCommitValid compares a write with the checksum in the frame that ends it, at position at.
func (s *segmentScan) isCommitValid(at int) bool {
	from := 0 // the first write includes the file's header
	for _, c := range s.commits {
		if c < at {
			from = c + walFrameHeader
		}
	}
	return crc32.Checksum(s.data[from:at], crc32.MakeTable(crc32.Castagnoli)) == binary.LittleEndian.Uint32(s.data[at+4:])
}

func (s *segmentScan) isHeaderValid() bool {
	want := binary.LittleEndian.AppendUint64(nil, walMagic)
	for _, v := range []uint64{s.info.BaseIndex, s.info.ID, s.info.Codec} {
		want = binary.LittleEndian.AppendUint64(want, v)
	}
	return bytes.HasPrefix(s.data, want)
}

// isIndexValid checks the index block of a full file, by which raft-wal finds the entries.
func (s *segmentScan) isIndexValid() bool {
	if s.info.IndexStart == 0 {
		return true
	}
	for _, p := range s.found {
		at := s.info.IndexStart + (p.index-s.info.BaseIndex)*walIndexEntry
		if at+walIndexEntry > uint64(len(s.data)) ||
			int64(binary.LittleEndian.Uint32(s.data[at:]))+walFrameHeader != p.at {
			return false
		}
	}
	return true
}
