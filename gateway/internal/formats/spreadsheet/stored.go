package spreadsheet

// This file keeps the rows of the formats that must be read to their end first, because only the end shows whether the
// file is complete, and what else a sheet has. The rows stay in memory, compressed: a temporary file would put personal
// data on a disk.

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

const blockSize = 64 << 10 // bytes of rows that are compressed together

// placedCell is a cell with its column, and the numbers of further columns and rows that are merged with it.
type placedCell struct {
	rawCell

	at, across, down int
}

// storedBook is a file whose sheets are in memory.
type storedBook struct {
	format  string
	entries []sheetEntry
	sheets  []*storedSheet

	formats     []*numberFormat
	formatIndex map[*numberFormat]int
	byCode      map[string]*numberFormat
	size        int // bytes of all rows before compression
	packer      *flate.Writer
	row         []byte
}

func newStoredBook(format string) *storedBook {
	packer, _ := flate.NewWriter(io.Discard, flate.BestSpeed) // the level is valid
	return &storedBook{
		format: format, packer: packer,
		formats: []*numberFormat{nil}, formatIndex: map[*numberFormat]int{nil: 0}, byCode: map[string]*numberFormat{},
	}
}

func (b *storedBook) listSheets() []sheetEntry { return b.entries }

func (b *storedBook) readSheet(entry sheetEntry) (sheet, error) {
	return b.sheets[entry.index].open(), nil
}

// addSheet lists a sheet that is complete.
func (b *storedBook) addSheet(s *storedSheet, name string, hidden bool) error {
	b.entries, b.sheets = append(b.entries, newSheetEntry(len(b.sheets), name, hidden)), append(b.sheets, s)
	if b.size += s.size; len(b.sheets) > partsMax || b.size > stringsMax {
		return errTooLarge()
	}
	return s.pack()
}

// parseFormat parses each code once. It also accepts the names of formats in web pages and XML.
func (b *storedBook) parseFormat(code string) *numberFormat {
	const sizeFactor = 64 // A parsed format takes much more memory and time than its code.
	f := b.byCode[code]
	if f == nil && b.size <= stringsMax {
		f = parseFormat(namedFormat(code))
		b.byCode[code], b.size = f, b.size+sizeFactor*(len(code)+8)
	}
	return f
}

type storedSheet struct {
	extras

	book   *storedBook
	blocks [][]byte // compressed
	rest   []byte   // the rows that are not in a block yet
}

// addRow adds a row below the earlier ones. Its cells are in the order of their columns.
func (s *storedSheet) addRow(number int, hidden bool, cells []placedCell) error {
	if number > RowsMax {
		return errTooManyRows()
	}
	if len(cells) == 0 && s.comments[number] == nil {
		return nil
	}
	b, head := s.book, number<<1
	if hidden {
		head |= 1
	}
	b.row = binary.AppendUvarint(b.row[:0], uint64(head))
	for _, c := range cells {
		if c.at+c.across >= columnsMax {
			return errTooManyColumns()
		}
		for _, n := range [...]int{c.at, c.across, c.down, int(c.flags), b.indexOf(c.format), len(c.text)} {
			b.row = binary.AppendUvarint(b.row, uint64(n))
		}
		if b.row = append(b.row, c.text...); len(b.row) > elementMax {
			return errTooLarge()
		}
	}
	s.rest = append(binary.AppendUvarint(s.rest, uint64(len(b.row))), b.row...)
	if b.size += len(b.row); b.size > stringsMax {
		return errTooLarge()
	}
	if len(s.rest) < blockSize {
		return nil
	}
	return s.pack()
}

func (b *storedBook) indexOf(f *numberFormat) int {
	if f == nil {
		return 0
	}
	i, ok := b.formatIndex[f]
	if !ok {
		i = len(b.formats)
		b.formats, b.formatIndex[f] = append(b.formats, f), i
	}
	return i
}

// pack compresses the newest rows. It must be called after the last one.
func (s *storedSheet) pack() error {
	if len(s.rest) == 0 {
		return nil
	}
	var block bytes.Buffer
	s.book.packer.Reset(&block)
	_, err := s.book.packer.Write(s.rest)
	if err = errors.Join(err, s.book.packer.Close()); err != nil {
		return fmt.Errorf("spreadsheet: %w", err)
	}
	s.blocks, s.rest = append(s.blocks, bytes.Clone(block.Bytes())), s.rest[:0]
	return nil
}

func (s *storedSheet) open() sheet {
	return s.makeSheet(s.book.format, &storedSource{rowBuilder: newRowBuilder(&s.extras), book: s.book, blocks: s.blocks})
}

type storedSource struct {
	rowBuilder

	book   *storedBook
	blocks [][]byte
	rows   bytes.Buffer // what is left of the current block
}

func (s *storedSource) nextRow() (rawRow, error) {
	if s.rows.Len() == 0 {
		if len(s.blocks) == 0 {
			return rawRow{}, io.EOF
		}
		if _, err := s.rows.ReadFrom(flate.NewReader(bytes.NewReader(s.blocks[0]))); err != nil {
			return rawRow{}, fmt.Errorf("spreadsheet: %w", err)
		}
		s.blocks = s.blocks[1:]
	}
	length, size := binary.Uvarint(s.rows.Bytes())
	data := s.rows.Next(size + int(length))[size:]
	text, read := string(data), 0
	number := func() int {
		n, width := binary.Uvarint(data[read:])
		read += width
		return int(n)
	}
	head := number()
	s.beginRow(head>>1, head&1 != 0)
	for read < len(data) {
		at, across, down := number(), number(), number()
		c := rawCell{flags: cellFlags(number()), format: s.book.formats[number()]}
		n := number()
		c.text, read = text[read:read+n], read+n
		if !c.isEmpty() || c.is(flagRepeated) && at < coveredMax {
			s.addCell(at, c)
		}
		if top := s.row.number; across > 0 || down > 0 {
			s.open = append(s.open, openMerge{merge{int32(top), int32(top + down), int32(at), int32(at + across)}, c})
		}
	}
	return s.endRow()
}
