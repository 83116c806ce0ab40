package table

// This file reads a table.

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"github.com/klauspost/compress/zstd"
)

// NewDecoder returns a decoder for the blocks of tables. It starts no goroutine, and needs no Close.
func NewDecoder() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(blockMax))
}

// Reader reads a table. It keeps the block that it read last on each level, because the next lookup is often near.
type Reader struct {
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

// Open reads the trailer and the header of a table of so many bytes.
func Open(in io.ReaderAt, size int64, decoder *zstd.Decoder) (*Reader, error) {
	if size < int64(len(tableMagic)+trailerSize) {
		return nil, ErrCorrupted
	}
	magic, trailer := make([]byte, len(tableMagic)), make([]byte, trailerSize)
	if err := errors.Join(readExactly(in, magic, 0), readExactly(in, trailer, size-trailerSize)); err != nil {
		return nil, err
	}
	fields, top := trailer[:trailerSize-4], int(trailer[2*placeSize])
	if string(magic) != tableMagic || top >= levelsMax ||
		crc32.ChecksumIEEE(fields) != binary.BigEndian.Uint32(trailer[len(fields):]) {
		return nil, ErrCorrupted
	}
	t := &Reader{in: in, decoder: decoder, root: trailer[:placeSize], path: make([]block, top+1)}
	var err error
	t.header, err = t.readBlock(trailer[placeSize : 2*placeSize])
	return t, err
}

// OpenFile is Open for a whole file, which the caller closes.
func OpenFile(f *os.File, decoder *zstd.Decoder) (*Reader, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	return Open(f, info.Size(), decoder)
}

// Header returns the header of the table. The caller must not change it.
func (t *Reader) Header() []byte { return t.header }

// DropBlocks frees the blocks that the reader keeps.
func (t *Reader) DropBlocks() { clear(t.path) }

func readExactly(in io.ReaderAt, into []byte, offset int64) error {
	n, err := in.ReadAt(into, offset)
	switch {
	case n == len(into):
		return nil
	case offset < 0 || errors.Is(err, io.EOF):
		return ErrCorrupted
	}
	return err
}

func (t *Reader) readBlock(place []byte) ([]byte, error) {
	if len(place) != placeSize {
		return nil, ErrCorrupted
	}
	size := binary.BigEndian.Uint32(place[8:])
	if size == 0 || size > 2*blockMax {
		return nil, ErrCorrupted
	}
	packed := make([]byte, size)
	if err := readExactly(t.in, packed, int64(binary.BigEndian.Uint64(place))); err != nil { //nolint:gosec // checked
		return nil, err
	}
	data, err := t.decoder.DecodeAll(packed, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupted, err)
	}
	return data, nil
}

// Scan returns the rows with lo <= key < hi. A nil hi means no upper bound.
func (t *Reader) Scan(lo, hi []byte) Rows {
	return func(yield func(Row, error) bool) {
		_, err := t.walkBlock(len(t.path)-1, t.root, lo, func(r Row) bool {
			return (hi == nil || bytes.Compare(r.Key, hi) < 0) && yield(r, nil)
		})
		if err != nil {
			yield(Row{}, err)
		}
	}
}

// walkBlock visits the rows under a block from lo on, and reports whether visit wants more.
func (t *Reader) walkBlock(level int, place, lo []byte, visit func(Row) bool) (bool, error) {
	if t.path[level].place != string(place) || len(place) == 0 {
		data, err := t.readBlock(place)
		if err != nil {
			return false, err
		}
		t.path[level] = block{string(place), data}
	}
	var r Row
	for data, more := t.path[level].data, true; len(data) > 0; {
		var err error
		switch data, err = r.readNext(data); {
		case err != nil || bytes.Compare(r.Key, lo) < 0:
		case level == 0:
			more = visit(r)
		default:
			more, err = t.walkBlock(level-1, r.Value, lo, visit)
		}
		if err != nil || !more {
			return false, err
		}
	}
	return true, nil
}

// readNext replaces a row with the one that data begins with, and returns the rest of data.
func (r *Row) readNext(data []byte) ([]byte, error) {
	var sizes [3]int
	for i := range sizes {
		size, n := binary.Uvarint(data)
		if n <= 0 || size > blockMax {
			return nil, ErrCorrupted
		}
		sizes[i], data = int(size), data[n:]
	}
	shared, rest, end := sizes[0], sizes[1], sizes[1]+sizes[2]
	if shared > len(r.Key) || end > len(data) {
		return nil, ErrCorrupted
	}
	r.Key, r.Value = append(r.Key[:shared], data[:rest]...), data[rest:end:end]
	return data[end:], nil
}
