// Package zstd implements, in pure Go, the part of github.com/DataDog/zstd that Pebble calls.
//
// Pebble imports that C library whenever cgo is enabled, and it is the slowest package of a first build. The gateway's
// tables use Snappy, so this code runs only if a table has zstd blocks.
package zstd

import (
	"fmt"

	"github.com/klauspost/compress/zstd"
)

// Ctx compresses and decompresses blocks. It has no state, so it is safe for concurrent use.
type Ctx struct{}

// NewCtx returns a Ctx that needs no cleanup.
func NewCtx() Ctx { return Ctx{} }

// CompressBound returns a size that is enough for any compressed block of size bytes. Data that does not compress is
// stored as it is, with a few bytes for the frame and for each 64 KiB.
func CompressBound(size int) int { return size + size/256 + 64 }

// CompressLevel compresses src. The result always starts at the first byte of dst, as Pebble requires, so dst must have
// a length of CompressBound(len(src)).
func (Ctx) CompressLevel(dst, src []byte, level int) ([]byte, error) {
	encoder, err := zstd.NewWriter(nil,
		zstd.WithEncoderLevel(zstd.EncoderLevelFromZstd(level)),
		zstd.WithEncoderConcurrency(1),
		zstd.WithZeroFrames(true),
	)
	if err != nil {
		return nil, fmt.Errorf("zstd: failed to create an encoder: %w", err)
	}
	// The encoder may outgrow a buffer before it decides to store the data uncompressed, so it gets its own.
	block := encoder.EncodeAll(src, nil)
	if len(block) > len(dst) {
		return nil, fmt.Errorf("zstd: the block has %d bytes, but the buffer has only %d", len(block), len(dst))
	}
	copy(dst, block)
	return dst[:len(block)], nil
}

// DecompressInto decompresses src into dst, and returns the size. Pebble stores the size of each block, so a block that
// does not fill dst exactly is corrupted.
func (Ctx) DecompressInto(dst, src []byte) (int, error) {
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return 0, fmt.Errorf("zstd: failed to create a decoder: %w", err)
	}
	defer decoder.Close()
	block, err := decoder.DecodeAll(src, nil)
	if err != nil {
		return 0, fmt.Errorf("zstd: failed to decompress a block: %w", err)
	}
	if len(block) != len(dst) {
		return 0, fmt.Errorf("zstd: the block has %d bytes instead of %d", len(block), len(dst))
	}
	return copy(dst, block), nil
}
