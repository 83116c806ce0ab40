// Package table reads and writes tables, which are the containers of payment archives and their indexes. A table has
// rows sorted by key, and is written once in one pass.
//
//	table   = magic, block..., header block, trailer
//	block   = one zstd frame with a checksum, which contains rows
//	row     = bytes shared with the previous key, length of the rest, length of the value (varints), rest, value
//	trailer = place of the root block, place of the header block, number of levels, CRC-32 of these fields
//
// The blocks form a tree. A row of an upper level has the last key of a block below it, and the place of that block.
// A lookup therefore reads one block of each level, and a billion rows need four levels.
package table

import (
	"errors"
	"iter"
)

const (
	tableMagic  = "gongji-table-1\n"
	blockTarget = 32 << 10 // bytes before compression. Smaller blocks compress worse, and larger ones slow a lookup.
	blockMax    = 16 << 20 // bytes, which limits what a corrupted file can make a reader allocate
	levelsMax   = 8
	placeSize   = 8 + 4
	trailerSize = 2*placeSize + 1 + 4
)

// ErrCorrupted means that a table is not what was written.
var ErrCorrupted = errors.New("the file is corrupted")

// Row is a key with its value.
type Row struct{ Key, Value []byte }

// Rows is a sorted sequence, which ends after an error. The key of a row is valid until the next row is read.
type Rows = iter.Seq2[Row, error]
