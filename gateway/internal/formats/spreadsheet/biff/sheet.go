package biff

// This file reads a sheet, and what it has besides its cells.

import (
	"slices"

	"golang.org/x/text/transform"

	"gongji/gateway/internal/support/lists"
)

const rangesMax = 1 << 20

// Range is a rectangle of cells. Rows and columns count from 0, and the last ones are included.
type Range struct{ Top, Bottom, Left, Right uint16 }

// Comment is a comment on a cell of a row.
type Comment struct {
	Row  int
	Text string
}

// Sheet is the content of a sheet.
type Sheet struct {
	Merges        []Range
	HiddenColumns []Range
	Comments      []Comment
	Notes         []string // text boxes, page headers and footers
	MayStrike     bool     // conditional formatting can strike through cells

	book     *Workbook
	start    int64
	cells    []storedCell // that have not been dropped
	own, old stringList   // their strings that are not shared, in UTF-8 and in the file's encoding
	decoder  transform.Transformer
	endRow   func() error // is called before a cell of another row is read

	cellCount int
	unordered bool // a row follows a later one
	votes     int  // of the old strings, for UTF-8

	hiddenRows      map[int]bool // of the rows that have a record
	hiddenByDefault bool
	uncalculated    bool

	comment      int              // the ID of the last drawing object if it is a comment, or else -1
	commentTexts map[int][]string // by that ID, until a record gives their cell
	texts, bytes int              // of all comments and notes
}

// IsHiddenRow reports whether a row is hidden, or too low to show anything.
func (s *Sheet) IsHiddenRow(row int) bool {
	hidden, known := s.hiddenRows[row]
	return hidden || !known && s.hiddenByDefault
}

// ReadSheet checks the sheet with an index in Sheets, and returns what it has besides its cells. Errors are as for
// Open.
func (w *Workbook) ReadSheet(index int) (*Sheet, error) {
	s := w.newSheet(w.Sheets[index].start)
	s.endRow = func() error { s.dropCells(); return nil }
	return s, s.readRecords()
}

func (w *Workbook) newSheet(start int64) *Sheet {
	return &Sheet{book: w, start: start, hiddenRows: map[int]bool{}, comment: -1, commentTexts: map[int][]string{}}
}

func (s *Sheet) readRecords() error {
	const module, chart = 0x06, 0x20
	at, _ := slices.BinarySearch(s.book.starts, s.start)
	r := newReader(s.book.stream, s.start, s.book.starts[at+1])
	if !r.next() || !isBOF(r.id) || !r.has(4) {
		r.fail(ErrCorrupted)
		return r.err
	}
	if kind := u16(r.data, 2); kind == module || kind == chart {
		return nil
	}
	for depth := 1; depth > 0 && r.next(); {
		switch {
		case isBOF(r.id): // an embedded chart
			depth++
		case r.id == recordEOF:
			depth--
		case depth == 1:
			s.readRecord(r)
		}
	}
	if r.err != nil {
		return r.err
	}
	for _, id := range lists.Keys(s.commentTexts) {
		s.Notes = append(s.Notes, s.commentTexts[id]...)
	}
	return checkEnd(r)
}

func (s *Sheet) readRecord(r *reader) {
	if isCell(r.id) {
		s.readCell(r)
		return
	}
	switch r.id {
	case recordUncalculated:
		s.uncalculated = true
	case recordRow, recordRow2, recordDefaultRow, recordColumnInfo, recordColumnWidth2:
		s.readSize(r)
	case recordMergedCells:
		s.readMerges(r)
	case recordCondition, recordCondition12, recordConditionMore:
		s.MayStrike = s.MayStrike || conditionStrikes(r.id, r.data)
	case recordHeader, recordFooter, recordFirstHeader:
		s.readPageHeader(r)
	case recordObject:
		s.readObject(r)
	case recordTextObject:
		s.readObjectText(r)
	case recordNote:
		s.readComment(r)
	default:
		if s.isLostCell(r) {
			r.fail(ErrCorrupted)
		}
	}
	if len(s.Merges)+len(s.HiddenColumns) > rangesMax || s.texts > 2*listMax || s.bytes > textMax {
		r.fail(ErrTooLarge)
	}
}

// readSize finds the rows and columns that are hidden, or are less than one point high or one character wide.
func (s *Sheet) readSize(r *reader) {
	const point, character = 20, 256
	const hiddenRow, ownHeight, hiddenDefault = 0x20, 0x40, 0x02
	switch d := r.data; {
	case r.id == recordRow && r.has(13):
		s.hiddenRows[u16(d, 0)] = d[12]&hiddenRow != 0 || d[12]&ownHeight != 0 && u16(d, 6) < point
	case r.id == recordRow2 && r.has(8):
		s.hiddenRows[u16(d, 0)] = u16(d, 6) == 0
	case r.id == recordDefaultRow && r.has(2):
		s.hiddenByDefault = len(d) > 2 && d[0]&hiddenDefault != 0
	case r.id == recordColumnInfo && r.has(9) && (d[8]&1 != 0 || u16(d, 4) < character):
		s.HiddenColumns = append(s.HiddenColumns, Range{Left: uint16(u16(d, 0)), Right: uint16(u16(d, 2))})
	case r.id == recordColumnWidth2 && r.has(4) && u16(d, 2) < character:
		s.HiddenColumns = append(s.HiddenColumns, Range{Left: uint16(d[0]), Right: uint16(d[1])})
	}
}

func (s *Sheet) readMerges(r *reader) {
	for left := r.number(2); left > 0 && r.err == nil; left-- {
		top, bottom, first, last := r.number(2), r.number(2), r.number(2), r.number(2)
		s.Merges = append(s.Merges, Range{uint16(top), uint16(bottom), uint16(first), uint16(last)})
	}
}

// conditionStrikes reports whether a rule of conditional formatting has a font that is struck through.
func conditionStrikes(id int, data []byte) bool {
	const hasFormat, hasFont, strikeOut = 1 << 25, 1 << 26, 0x80
	const fontStyle, fontUnchanged = 68, 88
	at := 6 // where the rule's style begins
	switch id {
	case recordCondition12:
		at = 22
	case recordConditionMore:
		at = 30
	}
	if len(data) < at+8 || id != recordCondition && u32(data, at-4) == 0 || u32(data, at)&hasFont == 0 {
		return false
	}
	font := at + 6
	if u32(data, at)&hasFormat != 0 {
		if font += 2; data[at+4]&1 != 0 { // The number format is a code with a length.
			font += max(u16(data, at+6)-2, 0)
		}
	}
	return len(data) > font+fontUnchanged && data[font+fontStyle]&^data[font+fontUnchanged]&strikeOut != 0
}

// count adds a comment or a note to the totals that are limited.
func (s *Sheet) count(text string) string {
	s.texts, s.bytes = s.texts+1, s.bytes+len(text)
	return text
}

func (s *Sheet) readPageHeader(r *reader) {
	const lengthsAt, textsAt = 30, 38
	texts := min(len(r.data), 1)
	if r.id == recordFirstHeader && r.has(textsAt) {
		texts = 0
		for at := lengthsAt; at < textsAt; at += 2 {
			texts += min(u16(r.data, at), 1)
		}
		r.skip(textsAt)
	}
	for range texts {
		s.Notes = append(s.Notes, s.count(s.book.readString(r, 2)))
	}
}

func (s *Sheet) readObject(r *reader) {
	const textBox, comment = 0x06, 0x19
	const oldTextAt = 70
	switch s.comment = -1; {
	case len(r.data) < 8:
	case s.book.version == 8 && u16(r.data, 4) == comment:
		s.comment = u16(r.data, 6)
	case s.book.version == 5 && u16(r.data, 4) == textBox && len(r.data) > oldTextAt:
		macro, name, length := u16(r.data, 26), 0, u16(r.data, 44)
		if u16(r.data, 30) > 0 {
			name = int(r.data[oldTextAt]) + 1
		}
		r.skip(oldTextAt + name + name%2 + macro + macro%2)
		s.Notes = append(s.Notes, s.count(readOldString(r, length)))
	}
}

// readObjectText reads the text of the last drawing object, which begins in a continuation.
func (s *Sheet) readObjectText(r *reader) {
	if !r.has(12) || u16(r.data, 10) == 0 {
		return
	}
	length := u16(r.data, 10)
	r.data = nil
	if text := s.count(string(r.characters(length, false))); s.comment >= 0 {
		s.commentTexts[s.comment] = append(s.commentTexts[s.comment], text)
	} else {
		s.Notes = append(s.Notes, text)
	}
}

func (s *Sheet) readComment(r *reader) {
	const continued = 0xffff
	if !r.has(6) {
		return
	}
	row := u16(r.data, 0)
	if s.book.version < 8 {
		if r.skip(6); row == continued && len(s.Comments) > 0 {
			row = s.Comments[len(s.Comments)-1].Row
		}
		s.Comments = append(s.Comments, Comment{row, s.count(readOldString(r, len(r.data)))})
		return
	}
	r.skip(6)
	if id := r.number(2); len(s.commentTexts[id]) > 0 {
		s.Comments = append(s.Comments, Comment{row, s.commentTexts[id][0]})
		s.commentTexts[id] = s.commentTexts[id][1:]
	}
}
