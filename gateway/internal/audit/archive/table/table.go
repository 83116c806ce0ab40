package archive

// This file defines the table, which is the container of payment archives and their indexes. A table has rows sorted by
// key, and is written once in one pass.
//
//	table   = magic, block..., header block, trailer
//	block   = one zstd frame with a checksum, which contains rows
//	row     = bytes shared with the previous key, length of the rest, length of the value (varints), rest, value
//	trailer = place of the root block, place of the header block, number of levels, CRC-32 of these fields
//
// The blocks form a tree. A row of an upper level has the last key of a block below it, and the place of that block.
// A lookup therefore reads one block of each level, and a billion rows need four levels.

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"os"

	"github.com/klauspost/compress/zstd"
)

const (
	tableMagic  = "gongji-table-1\n"
	blockTarget = 32 << 10 // bytes before compression. Smaller blocks compress worse, and larger ones slow a lookup.
	blockMax    = 16 << 20 // bytes, which limits what a corrupted file can make a reader allocate
	levelsMax   = 8
	placeSize   = 8 + 4
	trailerSize = 2*placeSize + 1 + 4
)

// errCorrupted means that a table is not what was written.
var errCorrupted = errors.New("the file is corrupted")

type row struct{ key, value []byte }

// rowBuffer is a block that is being filled.
type rowBuffer struct {
	data, lastKey []byte
	rows          int
}

func (b *rowBuffer) addRow(key, value []byte) {
	shared := 0
	for b.rows > 0 && shared < min(len(key), len(b.lastKey)) && key[shared] == b.lastKey[shared] {
		shared++
	}
	for _, n := range [...]int{shared, len(key) - shared, len(value)} {
		b.data = binary.AppendUvarint(b.data, uint64(n)) //nolint:gosec // lengths are not negative
	}
	b.data = append(append(b.data, key[shared:]...), value...)
	b.lastKey = append(b.lastKey[:0], key...)
	b.rows++
}

// tableWriter keeps one block of each level in memory. After an error it writes nothing, and finish returns the error.
type tableWriter struct {
	out     io.Writer
	encoder *zstd.Encoder
	levels  []*rowBuffer
	packed  []byte
	offset  uint64
	err     error
}

func newTableWriter(out io.Writer) *tableWriter {
	w := &tableWriter{out: out, levels: []*rowBuffer{{}}}
	w.encoder, w.err = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(2*blockTarget),
		zstd.WithLowerEncoderMem(true), zstd.WithZeroFrames(true))
	w.writeBytes([]byte(tableMagic))
	return w
}

func (w *tableWriter) writeBytes(data []byte) {
	if w.err == nil {
		_, w.err = w.out.Write(data)
		w.offset += uint64(len(data))
	}
}

// addRow adds a row, whose key must be greater than all earlier keys.
func (w *tableWriter) addRow(key, value []byte) {
	if last := w.levels[0].lastKey; w.err == nil && bytes.Compare(key, last) <= 0 {
		w.err = errors.New("archive: the keys of a table are not unique and sorted")
	}
	w.addToLevel(0, key, value)
}

func (w *tableWriter) addToLevel(level int, key, value []byte) {
	if level == len(w.levels) {
		w.levels = append(w.levels, new(rowBuffer))
	}
	b := w.levels[level]
	if b.addRow(key, value); len(b.data) >= blockTarget {
		w.closeBlock(level)
	}
}

func (w *tableWriter) closeBlock(level int) {
	if b := w.levels[level]; b.rows > 0 {
		place := w.writeBlock(b.data)
		b.data, b.rows = b.data[:0], 0
		w.addToLevel(level+1, b.lastKey, place)
	}
}

// writeBlock returns the place of the block, which is its offset and its length.
func (w *tableWriter) writeBlock(data []byte) []byte {
	if w.err == nil && len(data) > blockMax {
		w.err = errors.New("archive: a row is too large for a table")
	}
	if w.err != nil {
		return nil
	}
	w.packed = w.encoder.EncodeAll(data, w.packed[:0])
	place := binary.BigEndian.AppendUint64(nil, w.offset)
	w.writeBytes(w.packed)
	return binary.BigEndian.AppendUint32(place, uint32(len(w.packed))) //nolint:gosec // about blockMax at most
}

func (w *tableWriter) finish(header []byte) error {
	top := 0
	for ; top < len(w.levels)-1; top++ {
		w.closeBlock(top)
	}
	trailer := w.writeBlock(w.levels[top].data)
	trailer = append(append(trailer, w.writeBlock(header)...), byte(top)) //nolint:gosec // a few levels
	w.writeBytes(binary.BigEndian.AppendUint32(trailer, crc32.ChecksumIEEE(trailer)))
	return w.err
}

// newDecoder returns a decoder for the blocks of tables. It starts no goroutine, and needs no Close.
func newDecoder() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(blockMax))
}

// table reads a table. It keeps the block that it read last on each level, because the next lookup is often near.
type table struct {
	in      io.ReaderAt
	decoder *zstd.Decoder
	header  []byte
	root    []byte
	path    []block // by level
}

type block struct {
	place string
	data  []byte
}

func openTable(in io.ReaderAt, size int64, decoder *zstd.Decoder) (*table, error) {
	if size < int64(len(tableMagic)+trailerSize) {
		return nil, errCorrupted
	}
	magic, trailer := make([]byte, len(tableMagic)), make([]byte, trailerSize)
	if err := errors.Join(readExactly(in, magic, 0), readExactly(in, trailer, size-trailerSize)); err != nil {
		return nil, err
	}
	fields, top := trailer[:trailerSize-4], int(trailer[2*placeSize])
	if string(magic) != tableMagic || top >= levelsMax ||
		crc32.ChecksumIEEE(fields) != binary.BigEndian.Uint32(trailer[len(fields):]) {
		return nil, errCorrupted
	}
	t := &table{in: in, decoder: decoder, root: trailer[:placeSize], path: make([]block, top+1)}
	var err error
	t.header, err = t.readBlock(trailer[placeSize : 2*placeSize])
	return t, err
}

func openTableFile(f *os.File, decoder *zstd.Decoder) (*table, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	return openTable(f, info.Size(), decoder)
}

func readExactly(in io.ReaderAt, into []byte, offset int64) error {
	n, err := in.ReadAt(into, offset)
	switch {
	case n == len(into):
		return nil
	case offset < 0 || errors.Is(err, io.EOF):
		return errCorrupted
	}
	return err
}

func (t *table) readBlock(place []byte) ([]byte, error) {
	if len(place) != placeSize {
		return nil, errCorrupted
	}
	size := binary.BigEndian.Uint32(place[8:])
	if size == 0 || size > 2*blockMax {
		return nil, errCorrupted
	}
	packed := make([]byte, size)
	if err := readExactly(t.in, packed, int64(binary.BigEndian.Uint64(place))); err != nil { //nolint:gosec // checked
		return nil, err
	}
	data, err := t.decoder.DecodeAll(packed, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errCorrupted, err)
	}
	return data, nil
}

// rows is a sorted sequence, which ends after an error. The key of a row is valid until the next row is read.
type rows = iter.Seq2[row, error]

// scan returns the rows with lo <= key < hi. A nil hi means no upper bound.
func (t *table) scan(lo, hi []byte) rows {
	return func(yield func(row, error) bool) {
		_, err := t.walkBlock(len(t.path)-1, t.root, lo, func(r row) bool {
			return (hi == nil || bytes.Compare(r.key, hi) < 0) && yield(r, nil)
		})
		if err != nil {
			yield(row{}, err)
		}
	}
}

// walkBlock visits the rows under a block from lo on, and reports whether visit wants more.
func (t *table) walkBlock(level int, place, lo []byte, visit func(row) bool) (bool, error) {
	if t.path[level].place != string(place) || len(place) == 0 {
		data, err := t.readBlock(place)
		if err != nil {
			return false, err
		}
		t.path[level] = block{string(place), data}
	}
	var r row
	for data, more := t.path[level].data, true; len(data) > 0; {
		var err error
		switch data, err = r.readNext(data); {
		case err != nil || bytes.Compare(r.key, lo) < 0:
		case level == 0:
			more = visit(r)
		default:
			more, err = t.walkBlock(level-1, r.value, lo, visit)
		}
		if err != nil || !more {
			return false, err
		}
	}
	return true, nil
}

// readNext replaces a row with the one that data begins with, and returns the rest of data.
func (r *row) readNext(data []byte) ([]byte, error) {
	var sizes [3]int
	for i := range sizes {
		size, n := binary.Uvarint(data)
		if n <= 0 || size > blockMax {
			return nil, errCorrupted
		}
		sizes[i], data = int(size), data[n:]
	}
	shared, rest, end := sizes[0], sizes[1], sizes[1]+sizes[2]
	if shared > len(r.key) || end > len(data) {
		return nil, errCorrupted
	}
	r.key, r.value = append(r.key[:shared], data[:rest]...), data[rest:end:end]
	return data[end:], nil
}

// mergeRows merges sorted sequences. Rows with the same key follow each other in the order of their sequences.
func mergeRows(all []rows) rows {
	switch len(all) {
	case 0:
		return func(func(row, error) bool) {}
	case 1:
		return all[0]
	}
	return mergeTwo(mergeRows(all[:len(all)/2]), mergeRows(all[len(all)/2:]))
}

func mergeTwo(first, second rows) rows {
	return func(yield func(row, error) bool) {
		next, stop := iter.Pull2(second)
		defer stop()
		other, failed, ok := next()
		// passBefore yields the rows of second before a key, or all of them before nil.
		passBefore := func(key []byte) bool {
			for ; ok && (failed != nil || key == nil || bytes.Compare(other.key, key) < 0); other, failed, ok = next() {
				if !yield(other, failed) || failed != nil {
					return false
				}
			}
			return true
		}
		for r, err := range first {
			if err == nil && !passBefore(r.key) || !yield(r, err) || err != nil {
				return
			}
		}
		passBefore(nil)
	}
}
