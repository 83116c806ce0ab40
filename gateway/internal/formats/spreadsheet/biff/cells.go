package biff

// This file reads the records of cells.

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
)

const (
	columnsMax = 1 << 14 // Excel ends at 256, but some tools do not
	cellsMax   = 1 << 24 // of a full sheet
)

// Kind is the type of a cell's value.
type Kind uint8

// The kinds of values.
const (
	Number Kind = iota
	Text
	Boolean
	Error
	NoResult // a formula that was never calculated

	sharedText // the value is an index in Workbook.shared
	ownText    // the value is an index in Sheet.own
	oldText    // the value is an index in Sheet.old
)

// Cell is a cell with a value. Rows and columns count from 0.
type Cell struct {
	Row, Column int
	Style       int // an index in Workbook.Styles, unless the workbook lacks that style
	Kind        Kind
	Text        string // the value in the notation of XLSX, or TRUE or FALSE
	Struck      bool   // a part of the text is struck through
}

// storedCell is a Cell in 16 bytes.
type storedCell struct {
	value              uint64
	row, column, style uint16
	kind               Kind
}

func compareCells(a, b storedCell) int {
	return cmp.Or(cmp.Compare(a.row, b.row), cmp.Compare(a.column, b.column))
}

func isCell(id int) bool {
	switch id {
	case recordInteger2, recordNumber2, recordLabel2, recordBoolErr2, recordFormula, recordFormula3, recordFormula4,
		recordMulRK, recordRichLabel, recordSharedLabel, recordNumber, recordLabel, recordBoolErr, recordRK:
		return true
	}
	return false
}

// isLostCell reports whether a record of an unknown type has the size and the position of the next cell.
func (s *Sheet) isLostCell(r *reader) bool {
	const shortSize, numberSize = 10, 14
	others := []int{recordMulBlank, recordString, recordContinue, recordSharedFormula, recordRow, recordDBCell}
	if len(s.cells) == 0 || len(r.data) != shortSize && len(r.data) != numberSize || slices.Contains(others, r.id) {
		return false
	}
	last, row, column := s.cells[len(s.cells)-1], u16(r.data, 0), u16(r.data, 2)
	near := row == int(last.row) && column == int(last.column)+1 || row == int(last.row)+1 && column == 0
	return near && isCell(r.peek())
}

func (s *Sheet) readCell(r *reader) {
	if !r.has(7) {
		return
	}
	c := storedCell{row: uint16(u16(r.data, 0)), column: uint16(u16(r.data, 2)), style: uint16(u16(r.data, 4))}
	if last := len(s.cells) - 1; last >= 0 && s.cells[last].row != c.row {
		s.unordered = s.unordered || c.row < s.cells[last].row
		if err := s.endRow(); err != nil {
			r.fail(err)
			return
		}
	}
	id, data := r.id, r.data
	r.data = data[6:]
	if id < recordFormula || id == recordFormula && s.book.version == 2 {
		c.style, r.data = 0, data[7:]
		if s.book.version == 2 {
			c.style = uint16(data[5])
		}
	}
	switch id {
	case recordMulRK:
		s.readNumbers(r, c, data[4:])
		return
	case recordLabel2:
		s.readText(r, &c, r.number(1), false)
	case recordLabel, recordRichLabel:
		s.readText(r, &c, r.number(2), id == recordRichLabel)
	case recordFormula, recordFormula3, recordFormula4:
		s.readFormula(r, &c)
	default:
		s.readValue(r, &c)
	}
	s.add(r, c)
}

func (s *Sheet) add(r *reader, c storedCell) {
	switch s.cells, s.cellCount = append(s.cells, c), s.cellCount+1; {
	case c.column >= columnsMax:
		r.fail(ErrCorrupted)
	case s.cellCount > cellsMax:
		r.fail(ErrTooLarge)
	}
}

// readValue reads the rest of a record with a fixed length.
func (s *Sheet) readValue(r *reader, c *storedCell) {
	switch r.id {
	case recordInteger2:
		c.value = math.Float64bits(float64(r.number(2)))
	case recordNumber, recordNumber2:
		c.value = uint64(r.number(4)) | uint64(r.number(4))<<32
	case recordRK:
		c.value = decodeRK(uint32(r.number(4)))
	case recordSharedLabel:
		if c.kind, c.value = sharedText, uint64(r.number(4)); c.value >= uint64(len(s.book.shared.ends)) {
			r.fail(ErrCorrupted)
		}
	default:
		if c.kind, c.value = Boolean, uint64(r.number(1)); r.number(1) != 0 {
			c.kind = Error
		}
	}
	const padding = 8
	if len(r.data) > padding { // The record's length is wrong, and it has swallowed other records.
		r.fail(ErrCorrupted)
	}
}

// readNumbers reads neighboring cells. Each has a style and a number, and the last column follows.
func (s *Sheet) readNumbers(r *reader, c storedCell, data []byte) {
	const size = 6
	if len(data)%size != 2 || u16(data, len(data)-2) != int(c.column)+len(data)/size-1 {
		r.fail(ErrCorrupted)
	}
	for ; len(data) > size && r.err == nil; data = data[size:] {
		c.style, c.value = uint16(u16(data, 0)), decodeRK(u32(data, 2))
		s.add(r, c)
		c.column++
	}
}

// decodeRK returns the bits of a number that is stored in 30 bits, as an integer or as the beginning of a float.
func decodeRK(rk uint32) uint64 {
	const hundredths, integer = 1, 2
	n := math.Float64frombits(uint64(rk&^3) << 32)
	if rk&integer != 0 {
		n = float64(int32(rk) >> 2)
	}
	if rk&hundredths != 0 {
		n /= 100
	}
	return math.Float64bits(n)
}

func (s *Sheet) readText(r *reader, c *storedCell, length int, rich bool) {
	var text []byte
	list, struck, runSize := &s.own, false, 2
	// Some tools declare BIFF8 but write their strings in the earlier form, which is one byte shorter.
	if s.book.version < 8 || len(r.data) == length && length < 1<<12 {
		list, c.kind, runSize, text = &s.old, oldText, 1, r.raw(length)
		s.votes += voteForUTF8(text)
	} else {
		c.kind = ownText
		text, struck = r.unicode(length, s.book.fonts)
	}
	if rich {
		struck = r.hasStruckRun(r.number(runSize), runSize, length, s.book.fonts) || struck
	}
	if c.value = uint64(len(list.ends)); !list.add(text, struck) {
		r.fail(ErrTooLarge)
	}
	const shortestCell = 11
	if len(r.data) >= shortestCell && slices.Max(r.data) > 0 { // The record has swallowed other records.
		r.fail(ErrCorrupted)
	}
}

// readFormula reads a formula's stored result. Libraries that do not calculate store zero and ask for a calculation on
// loading, or store an empty text. The library jxl stores 4, and is known by the unused bytes that follow. LibreOffice
// always asks for a calculation, although its results are right.
func (s *Sheet) readFormula(r *reader, c *storedCell) {
	const notANumber, calculateOnLoad = 0xffff, 2
	const isText, isBoolean, isError = 0, 1, 2
	const jxlResult = "\x00\x00\x00\x00\x00\x00\x10\x40\x02\x00\x00\x00\xe0\xfc"
	if !r.has(9) {
		return
	}
	w, result := s.book, r.data
	chained := len(result) >= 14 && u32(result, 10) != 0 // Excel has put the formula into its order of calculation.
	switch c.value = binary.LittleEndian.Uint64(result); {
	case !w.byExcel && bytes.HasPrefix(result, []byte(jxlResult)):
		c.kind = NoResult
	case u16(result, 6) != notANumber:
		asks := result[8]&calculateOnLoad != 0 && !w.byCalc && (!w.byExcel || !chained)
		if c.value == 0 && (asks || s.uncalculated) {
			c.kind = NoResult
		}
	case result[0] == isText:
		s.readTextResult(r, c)
	case result[0] == isBoolean:
		c.kind, c.value = Boolean, uint64(result[2])
	case result[0] == isError:
		c.kind, c.value = Error, uint64(result[2])
	case w.byExcel || w.byCalc || chained:
		c.kind = Text
	default:
		c.kind = NoResult
	}
}

// readTextResult reads the record that follows a formula whose result is a text.
func (s *Sheet) readTextResult(r *reader, c *storedCell) {
	between := []int{recordSharedFormula, recordArray, recordArray2, recordTable, recordTable2, recordContinue}
	for slices.Contains(between, r.peek()) {
		if !r.next() {
			return
		}
	}
	switch id := r.peek(); {
	case id == recordString && r.next():
		s.readText(r, c, r.number(2), false)
	case id == recordString2 && r.next():
		s.readText(r, c, r.number(1), false)
	default:
		c.kind = NoResult
	}
}

// EachCell visits the cells that have a value, row by row from left to right. It reads the sheet again, and keeps only
// one row in memory unless the rows are out of order. It returns the error of visit, or one as for Open.
func (s *Sheet) EachCell(visit func(Cell) error) error {
	again := s.book.newSheet(s.start)
	again.decoder, again.endRow = chooseDecoder(s.votes), func() error { return again.visitCells(visit) }
	if s.unordered {
		again.cells, again.endRow = make([]storedCell, 0, s.cellCount), func() error { return nil }
	}
	if err := again.readRecords(); err != nil {
		return err
	}
	return again.visitCells(visit)
}

// visitCells visits and drops the cells so far. Two values for one cell are an error: that is what a tool writes whose
// row numbers start again after 65,536 rows.
func (s *Sheet) visitCells(visit func(Cell) error) error {
	slices.SortFunc(s.cells, compareCells)
	for i, c := range s.cells {
		if i == 0 || compareCells(s.cells[i-1], c) != 0 {
			if err := visit(s.expand(c)); err != nil {
				return err
			}
		} else if s.expand(s.cells[i-1]).Text != s.expand(c).Text {
			return ErrCorrupted
		}
	}
	s.dropCells()
	return nil
}

func (s *Sheet) dropCells() {
	s.cells = s.cells[:0]
	s.own.reset()
	s.old.reset()
}

var errorNames = map[uint64]string{0: "#NULL!", 7: "#DIV/0!", 15: "#VALUE!", 23: "#REF!", 29: "#NAME?", 36: "#NUM!"}

func (s *Sheet) expand(stored storedCell) Cell {
	c := Cell{Row: int(stored.row), Column: int(stored.column), Style: int(stored.style), Kind: stored.kind}
	switch v := stored.value; stored.kind {
	case Number:
		c.Kind, c.Text = formatNumber(math.Float64frombits(v))
	case Boolean:
		if c.Text = "TRUE"; v == 0 {
			c.Text = "FALSE"
		}
	case Error:
		c.Text = cmp.Or(errorNames[v], "#N/A")
	case sharedText:
		c.Kind, c.Text, c.Struck = Text, string(s.book.shared.get(v)), s.book.shared.struck[v]
	case ownText:
		c.Kind, c.Text, c.Struck = Text, string(s.own.get(v)), s.own.struck[v]
	case oldText:
		c.Kind, c.Text, c.Struck = Text, decode(s.decoder, s.old.get(v)), s.old.struck[v]
	case Text, NoResult:
	}
	return c
}

func formatNumber(n float64) (Kind, string) {
	switch size := math.Abs(n); {
	case math.IsNaN(n), math.IsInf(n, 0):
		return Error, "#NUM!"
	case n == 0:
		return Number, "0"
	case size < 1e-7, size >= 1e21:
		return Number, strconv.FormatFloat(n, 'E', -1, 64)
	}
	return Number, strconv.FormatFloat(n, 'f', -1, 64)
}
