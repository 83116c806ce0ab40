package table

// This file writes a table.

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/zstd"
)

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

// Writer keeps one block of each level in memory. After an error it writes nothing, and Finish returns the error.
type Writer struct {
	out     io.Writer
	encoder *zstd.Encoder
	levels  []*rowBuffer
	packed  []byte
	offset  uint64
	err     error
}

// NewWriter begins a table.
func NewWriter(out io.Writer) *Writer {
	w := &Writer{out: out, levels: []*rowBuffer{{}}}
	w.encoder, w.err = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(2*blockTarget),
		zstd.WithLowerEncoderMem(true), zstd.WithZeroFrames(true))
	w.writeBytes([]byte(tableMagic))
	return w
}

func (w *Writer) writeBytes(data []byte) {
	if w.err == nil {
		_, w.err = w.out.Write(data)
		w.offset += uint64(len(data))
	}
}

// AddRow adds a row, whose key must be greater than all earlier keys.
func (w *Writer) AddRow(key, value []byte) {
	if last := w.levels[0].lastKey; w.err == nil && bytes.Compare(key, last) <= 0 {
		w.err = errors.New("archive: the keys of a table are not unique and sorted")
	}
	w.addToLevel(0, key, value)
}

func (w *Writer) addToLevel(level int, key, value []byte) {
	if level == len(w.levels) {
		w.levels = append(w.levels, new(rowBuffer))
	}
	b := w.levels[level]
	if b.addRow(key, value); len(b.data) >= blockTarget {
		w.closeBlock(level)
	}
}

func (w *Writer) closeBlock(level int) {
	if b := w.levels[level]; b.rows > 0 {
		place := w.writeBlock(b.data)
		b.data, b.rows = b.data[:0], 0
		w.addToLevel(level+1, b.lastKey, place)
	}
}

// writeBlock returns the place of the block, which is its offset and its length.
func (w *Writer) writeBlock(data []byte) []byte {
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

// Err returns the first error of the writer.
func (w *Writer) Err() error { return w.err }

// Finish ends the table with its header, and returns the first error of the writer.
func (w *Writer) Finish(header []byte) error {
	top := 0
	for ; top < len(w.levels)-1; top++ {
		w.closeBlock(top)
	}
	trailer := w.writeBlock(w.levels[top].data)
	trailer = append(append(trailer, w.writeBlock(header)...), byte(top)) //nolint:gosec // a few levels
	w.writeBytes(binary.BigEndian.AppendUint32(trailer, crc32.ChecksumIEEE(trailer)))
	return w.err
}

// Write writes a table with these rows and this header.
func Write(out io.Writer, sorted Rows, header []byte) error {
	w := NewWriter(out)
	for r, err := range sorted {
		if err != nil {
			return err
		}
		w.AddRow(r.Key, r.Value)
	}
	return w.Finish(header)
}
