package archive

// Beside each archive of evidence stands an index, by which the lines about one subject are found without reading the
// whole file. It is made from the archive alone, can be made again at any time, and proves nothing: a wrong place in it
// leads to a line that does not verify. Each record ends with a checksum, because a corrupted one would hide evidence.

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sort"

	"gongji/federation"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/formats/wire"
	"gongji/internal/bilingual"
)

const (
	indexMagic   = "gongji-archive-index-v2\n"
	oldMagic     = "gongji-archive-index-v1\n" // its records have no checksums
	checksumSize = 2
	indexHead    = len(indexMagic) + 3*8
	linkBytes    = 1 + 6                 // kind and peer
	indexLine    = linkBytes + 8 + 8 + 8 // then epoch, number, and the position that contentWriter gives
	indexSubject = 16 + 4 + 8            // digest of the subject, place among the lines, number of the message
	subjectMax   = 4096                  // places of one subject that are looked up in one archive
)

// errIndex: an index is not that of its archive. It is made again.
var errIndex = errors.New("archive: invalid index")

// lineKey is what a line is found by: kind, peer, epoch and number. The index is sorted by it.
func lineKey(kind string, peer federation.Region, epoch, number uint64) []byte {
	b := append(make([]byte, 0, indexLine), kindLetters[kind])
	b = append(b, (string(peer) + "      ")[:6]...)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, epoch), number)
}

// kindLetters stand for the kinds of lines that are looked up.
var kindLetters = map[string]byte{lineReceived: 'e', lineSent: 'o', lineReceipt: 'v', lineRequest: 'w'}

// subjectKey is what a subject is found by: half of its digest.
func subjectKey(h federation.Hash, subject string) []byte {
	sum := h([]byte(subject))
	return sum[:16]
}

// indexBuilder is an index that is being made.
type indexBuilder struct {
	h        federation.Hash
	lines    [][indexLine]byte
	subjects [][indexSubject]byte
}

// makeIndex reads an archive and returns its index. What it costs is bounded by the archive: one pass, and some 60
// bytes of memory for each line. The index of an incomplete file would hide evidence, so such a file is an error.
func makeIndex(in *io.SectionReader, h federation.Hash, no uint64) ([]byte, error) {
	x := &indexBuilder{h: h}
	began, ended := false, false
	err := scanPositions(in, func(position uint64, raw []byte) error {
		var l evidenceLine
		if len(raw) <= lineDigits || json.Unmarshal(raw[lineDigits+1:], &l) != nil {
			return invalidf("a line is corrupted")
		}
		began, ended = began || l.Kind == lineHead && l.No == no, l.Kind == lineEnd
		x.addLine(&l, position)
		return nil
	})
	if err == nil && (!began || !ended) {
		err = bilingual.Errorf("%w: the file is truncated or is another archive: replace it with an intact copy",
			"文件不完整或属于其他归档：请用完好的副本替换", ErrArchive)
	}
	return x.encodeIndex(uint64(in.Size())), err //nolint:gosec // a size
}

// addLine takes the next line in. Subjects refer to it by its place in x.lines until the lines are put in order.
func (x *indexBuilder) addLine(l *evidenceLine, position uint64) {
	if kindLetters[l.Kind] == 0 {
		return
	}
	line := binary.BigEndian.AppendUint64(lineKey(l.Kind, l.Peer, l.Epoch, l.Number), position)
	x.lines = append(x.lines, [indexLine]byte(line))
	about := func(subject string, number uint64) {
		if subject != "" {
			b := append(make([]byte, 0, indexSubject), subjectKey(x.h, subject)...)
			b = binary.BigEndian.AppendUint32(b, uint32(len(x.lines)-1)) //nolint:gosec // an archive has far fewer lines
			x.subjects = append(x.subjects, [indexSubject]byte(binary.BigEndian.AppendUint64(b, number)))
		}
	}
	switch l.Kind {
	case lineReceived:
		for i := range l.Messages {
			about(subjectOfBody(l.Messages[i].Body), l.Messages[i].Number)
		}
	case lineSent:
		about(subjectOfBody(l.Body), l.Number)
	case lineRequest:
		if l.Asked != nil {
			about(l.Asked.Subject, l.Number)
		}
	}
}

func subjectOfBody(data []byte) string {
	body, err := wire.Decode(data)
	if err != nil {
		return ""
	}
	return evidence.Subject(body)
}

// encodeIndex sorts the lines and subjects and encodes them. size is that of the archive's file.
func (x *indexBuilder) encodeIndex(size uint64) []byte {
	order := make([]int, len(x.lines))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return bytes.Compare(x.lines[a][:], x.lines[b][:]) }) // offsets differ
	place := make([]uint32, len(order))
	out := make([]byte, 0, indexHead+len(x.lines)*(indexLine+checksumSize)+len(x.subjects)*(indexSubject+checksumSize))
	out = append(out, indexMagic...)
	add := func(record []byte) {
		sum := recordChecksum(len(out), record)
		out = binary.BigEndian.AppendUint16(append(out, record...), sum)
	}
	out = binary.BigEndian.AppendUint64(out, size)
	out = binary.BigEndian.AppendUint64(out, uint64(len(x.lines)))
	out = binary.BigEndian.AppendUint64(out, uint64(len(x.subjects)))
	for at, i := range order {
		place[i] = uint32(at) //nolint:gosec // see addLine
		add(x.lines[i][:])
	}
	for i := range x.subjects {
		s := &x.subjects[i]
		binary.BigEndian.PutUint32(s[16:], place[binary.BigEndian.Uint32(s[16:])])
	}
	slices.SortFunc(x.subjects, compareSubjects)
	for i := range x.subjects {
		add(x.subjects[i][:])
	}
	return out
}

func recordChecksum(offset int, record []byte) uint16 {
	return uint16(crc32.Update(uint32(offset), crc32.IEEETable, record)) //nolint:gosec // the low bits are enough
}

// compareSubjects is the order of their bytes; the first eight mostly decide.
func compareSubjects(a, b [indexSubject]byte) int {
	if first := cmp.Compare(binary.BigEndian.Uint64(a[:]), binary.BigEndian.Uint64(b[:])); first != 0 {
		return first
	}
	return bytes.Compare(a[:], b[:])
}

// index reads an index where it stands, a few records at a time.
type index struct {
	in              io.ReaderAt
	no              uint64 // of its archive
	lines, subjects int
	checksum        int // bytes after each record
	err             error
	folder          Folder // of a Reader, which reports the errors
}

func (x *index) fail(cause error) { x.err = x.folder.refuseFile(x.no, indexName(x.no), cause) }

// openIndex reads the head of an index; no and size are those of its archive.
func openIndex(in io.ReaderAt, no uint64, length, size int64) (*index, error) {
	x, head := &index{in: in, no: no}, make([]byte, indexHead)
	_, err := in.ReadAt(head, 0)
	if bytes.HasPrefix(head, []byte(indexMagic)) {
		x.checksum = checksumSize
	}
	if err != nil || x.checksum == 0 && !bytes.HasPrefix(head, []byte(oldMagic)) {
		return nil, fmt.Errorf("%w: the header is malformed", errIndex)
	}
	n := head[len(indexMagic):]
	of, lines, subjects := binary.BigEndian.Uint64(n), binary.BigEndian.Uint64(n[8:]), binary.BigEndian.Uint64(n[16:])
	x.lines, x.subjects = int(lines), int(subjects) //nolint:gosec // checked below
	//nolint:gosec // sizes of files
	if of != uint64(size) || max(lines, subjects) > uint64(length) || int64(x.subjectOffset(x.subjects)) != length {
		return nil, fmt.Errorf("%w: it belongs to another file", errIndex)
	}
	return x, nil
}

func (x *index) lineOffset(i int) int { return indexHead + i*(indexLine+x.checksum) }

func (x *index) subjectOffset(i int) int { return x.lineOffset(x.lines) + i*(indexSubject+x.checksum) }

func (x *index) readAt(offset, size int) []byte {
	b := make([]byte, size)
	if x.err == nil {
		if _, err := x.in.ReadAt(b, int64(offset)); err != nil {
			x.fail(fmt.Errorf("%w: %w", errIndex, err))
		}
	}
	return b
}

func (x *index) readRecord(offset, size int) []byte {
	b := x.readAt(offset, size+x.checksum)
	if x.err == nil && x.checksum > 0 && binary.BigEndian.Uint16(b[size:]) != recordChecksum(offset, b[:size]) {
		x.fail(invalidf("%s has a wrong checksum", indexName(x.no)))
	}
	return b[:size]
}

func (x *index) lineAt(i int) []byte { return x.readRecord(x.lineOffset(i), indexLine) }

func (x *index) subjectAt(i int) []byte { return x.readRecord(x.subjectOffset(i), indexSubject) }

// searchLines returns the position of the first line that is not before a key.
func (x *index) searchLines(key []byte) int {
	return sort.Search(x.lines, func(i int) bool { return bytes.Compare(x.lineAt(i)[:len(key)], key) >= 0 })
}

// entryAt returns the key and offset of a line. The key is nil if the index has no such line.
func (x *index) entryAt(at int) ([]byte, int64) {
	if x.err != nil || at < 0 || at >= x.lines {
		return nil, 0
	}
	b := x.lineAt(at)
	if x.err != nil {
		return nil, 0
	}
	return b[:indexLine-8], int64(binary.BigEndian.Uint64(b[indexLine-8:])) //nolint:gosec // a wrong one cannot be read
}

// firstFrom returns the key and offset of the first line that is not before a key; nil at the end.
func (x *index) firstFrom(key []byte) ([]byte, int64) { return x.entryAt(x.searchLines(key)) }

// mention is a message about a subject: the offset of its line, and its number.
type mention struct {
	offset int64
	number uint64
}

// findSubject are the places of a subject, in the order of their lines.
func (x *index) findSubject(h federation.Hash, subject string) []mention {
	key := subjectKey(h, subject)
	at := sort.Search(x.subjects, func(i int) bool { return bytes.Compare(x.subjectAt(i)[:16], key) >= 0 })
	var out []mention
	for ; at < x.subjects && len(out) < subjectMax && x.err == nil; at++ {
		s := x.subjectAt(at)
		if x.err != nil || !bytes.Equal(s[:16], key) {
			break
		}
		i := int(binary.BigEndian.Uint32(s[16:]))
		if i >= x.lines {
			x.fail(fmt.Errorf("%w: it refers to a line that does not exist", errIndex))
			break
		}
		offset := binary.BigEndian.Uint64(x.lineAt(i)[indexLine-8:])
		out = append(out, mention{int64(offset), binary.BigEndian.Uint64(s[20:])}) //nolint:gosec // as in behind
	}
	slices.SortFunc(out, func(a, b mention) int {
		return cmp.Or(cmp.Compare(a.offset, b.offset), cmp.Compare(a.number, b.number))
	})
	return out
}
