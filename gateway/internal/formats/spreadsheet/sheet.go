package spreadsheet

// This file streams the rows of one sheet, with what a spreadsheet shows of them: formats, hidden rows, merged cells.

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"
)

const (
	mergesMax  = 1 << 20 // merged ranges of a sheet
	coveredMax = 256     // columns in which an empty cell is marked as part of a merged range
	notesMax   = 1 << 16 // paragraphs in text boxes, and ranges of hidden columns
)

// merge is a merged range. Rows count from 1, columns from 0.
type merge struct{ top, bottom, left, right int32 }

type openMerge struct {
	merge

	value rawCell
}

type sheetSource struct {
	book    *workbook
	part    *partReader // nil after the last row
	row     rawRow
	column  int // of the last cell, from 1
	content content

	merges        []merge // that have not begun, by their top row
	open          []openMerge
	hiddenColumns [][2]int       // first and last, from 1
	comments      map[int]string // by row
	notes         []string       // text boxes, page headers and footers
	mayStrike     bool           // conditional formatting can strike through cells
}

func (b *workbook) newSheetSource(entry sheetEntry) (*sheetSource, error) {
	s := &sheetSource{book: b, comments: map[int]string{}}
	if strings.Contains(entry.part, "chartsheets/") {
		return s, nil
	}
	err := s.readTail(entry.part)
	if err == nil {
		err = s.readAttachments(entry.part)
	}
	if err == nil {
		s.part, err = b.openPart(entry.part)
	}
	return s, err
}

var endOfRows = regexp.MustCompile(`</(\w+:)?sheetData\s*>$|<(\w+:)?sheetData\s*/>$`)

// readTail reads what a sheet stores after its rows. It skips the rows without parsing them.
func (s *sheetSource) readTail(name string) error {
	r, err := s.book.openPart(name)
	if err != nil {
		return err
	}
	for r.left = unpackedMax; ; {
		tag, failed := r.bytes.ReadSlice('>')
		if failed != nil && !errors.Is(failed, bufio.ErrBufferFull) {
			return errDamaged()
		}
		if bytes.Contains(tag, []byte("sheetData")) && endOfRows.Match(tag) {
			break
		}
	}
	err = r.eachElement(func(e *xml.StartElement) error {
		switch e.Name.Local {
		case "mergeCell":
			return s.addMerge(attribute(e, "ref"))
		case "cfRule":
			s.mayStrike = s.mayStrike || s.book.strikeRules[attribute(e, "dxfId")]
		case "oddHeader", "oddFooter", "firstHeader", "firstFooter":
			token, failed := r.xml.RawToken()
			if text, ok := token.(xml.CharData); ok && failed == nil {
				return s.addNote(string(text))
			}
		}
		return nil
	})
	slices.SortFunc(s.merges, func(a, b merge) int { return cmp.Compare(a.top, b.top) })
	return err
}

func (s *sheetSource) addNote(text string) error {
	if s.notes = append(s.notes, text); len(s.notes) > notesMax || len(text) > lineMax {
		return errTooLarge()
	}
	return nil
}

func (s *sheetSource) addMerge(ref string) error {
	from, to, _ := strings.Cut(ref, ":")
	left, top, wrongFrom := excelize.CellNameToCoordinates(from)
	right, bottom, wrongTo := excelize.CellNameToCoordinates(cmp.Or(to, from))
	if wrongFrom != nil || wrongTo != nil || right < left || bottom < top {
		return errDamaged()
	}
	s.merges = append(s.merges, merge{int32(top), int32(bottom), int32(left - 1), int32(right - 1)})
	if len(s.merges) > mergesMax {
		return errTooLarge()
	}
	return nil
}

// readAttachments reads the comments and text boxes of a sheet.
func (s *sheetSource) readAttachments(name string) error {
	relations, err := s.book.readRelations(name)
	for _, r := range relations {
		switch {
		case err != nil:
		case r.Type == "comments":
			err = s.readTexts(r.Target, "comment", s.addComment)
		case r.Type == "drawing":
			err = s.readTexts(r.Target, "p", func(_, text string) error { return s.addNote(text) })
		}
	}
	return err
}

func (s *sheetSource) addComment(cell, text string) error {
	_, row, err := excelize.CellNameToCoordinates(cell)
	if err != nil {
		return errDamaged()
	}
	if s.comments[row] += text + ";"; len(s.comments[row]) > lineMax {
		return errTooLarge()
	}
	return nil
}

// readTexts passes on the cell reference and the text of each element with a name.
func (s *sheetSource) readTexts(part, element string, add func(cell, text string) error) error {
	r, err := s.book.openPart(part)
	if err != nil {
		return err
	}
	if s.book.parts[part].UncompressedSize64 > partMax {
		return errTooLarge()
	}
	return r.eachElement(func(e *xml.StartElement) error {
		if e.Name.Local != element {
			return nil
		}
		if failed := r.readContent(element, &s.content); failed != nil {
			return failed
		}
		return add(attribute(e, "ref"), s.content.String())
	})
}

func (s *sheetSource) isHiddenColumn(at int) bool {
	return slices.ContainsFunc(s.hiddenColumns, func(r [2]int) bool { return r[0] <= at+1 && at+1 <= r[1] })
}

func (s *sheetSource) nextRow() (rawRow, error) {
	for s.part != nil {
		token, err := s.part.xml.RawToken()
		if err != nil {
			return rawRow{}, s.part.failure()
		}
		switch t := token.(type) {
		case xml.StartElement:
			if err = s.startElement(&t); err != nil {
				return rawRow{}, err
			}
		case xml.EndElement:
			if t.Name.Local == "row" {
				err = s.applyMerges()
				return s.row, err
			}
			if t.Name.Local == "sheetData" {
				s.part = nil
			}
		}
	}
	return rawRow{}, io.EOF
}

// numberOr returns the integer in an attribute, or a default if there is none.
func numberOr(e *xml.StartElement, name string, otherwise int) int {
	if text := attribute(e, name); text != "" {
		if n, err := strconv.Atoi(text); err == nil {
			return n
		}
	}
	return otherwise
}

// isInvisible reports whether a row or a column is hidden, or is too small to show anything.
func isInvisible(e *xml.StartElement, size string) bool {
	whole, _, _ := strings.Cut(attribute(e, size), ".")
	return isTrue(attribute(e, "hidden")) || whole == "0"
}

func (s *sheetSource) startElement(e *xml.StartElement) error {
	switch e.Name.Local {
	case "col":
		if isInvisible(e, "width") && len(s.hiddenColumns) < notesMax {
			s.hiddenColumns = append(s.hiddenColumns, [2]int{numberOr(e, "min", 0), numberOr(e, "max", 0)})
		}
	case "row":
		n := numberOr(e, "r", s.row.number+1)
		if n <= s.row.number || n > RowsMax {
			return errDamaged()
		}
		s.row = rawRow{number: n, cells: s.row.cells[:0], hidden: isInvisible(e, "ht"), comment: s.comments[n]}
		s.part.left, s.column = elementMax, 0
	case "c":
		return s.readCell(e)
	}
	return nil
}

func (s *sheetSource) readCell(e *xml.StartElement) error {
	s.column++
	var err error
	if ref := attribute(e, "r"); ref != "" {
		s.column, err = excelize.ColumnNameToNumber(strings.TrimRight(ref, "0123456789"))
	}
	if err != nil || s.column < 1 || s.column > excelize.MaxColumns {
		return errDamaged()
	}
	if err = s.part.readContent("c", &s.content); err != nil {
		return err
	}
	if s.content.differs {
		name := columnLetters(s.column-1) + strconv.Itoa(s.row.number)
		return fileError("cell "+name+" stores two different values: check it in a spreadsheet, and save the file again",
			"单元格"+name+"存有两个不同的值：请用表格软件核对后重新保存")
	}
	c, err := s.book.makeCell(&s.content, attribute(e, "t"), numberOr(e, "s", 0))
	if !c.isEmpty() {
		s.setCell(s.column-1, c)
	}
	return err
}

// setCell sets a cell of the current row, and adds empty cells up to it.
func (s *sheetSource) setCell(at int, c rawCell) {
	for len(s.row.cells) <= at {
		s.row.cells = append(s.row.cells, rawCell{})
	}
	s.row.cells[at] = c
}

func (b *workbook) makeCell(content *content, kind string, style int) (rawCell, error) {
	c := rawCell{text: content.String()}
	if style >= 0 && style < len(b.styles) {
		c.format, c.flags = b.styles[style].format, b.styles[style].flags
	}
	c.flags.set(flagStruck, content.struck)
	switch {
	case content.formula && (!content.hasValue || c.text == "" && kind != "str" || c.text == "0" && b.recalculate):
		c.text, c.flags = "", c.flags|flagNoResult
	case c.text == "":
	case kind == "s":
		i, err := strconv.Atoi(strings.TrimSpace(c.text))
		text, ok := b.sharedString(i)
		if err != nil || !ok {
			return c, errDamaged()
		}
		c.text, c.flags = text, c.flags|flagText
		c.flags.set(flagStruck, b.struck[i])
	case kind == "b":
		c.text = strings.ToUpper(strconv.FormatBool(isTrue(c.text)))
	case kind == "e":
		c.flags |= flagError
	case kind == "d":
		c.flags |= flagDate
	case kind == "" || kind == "n":
		c.flags |= flagNumber
		c.flags.set(flag1904, b.from1904)
	default:
		c.flags |= flagText
	}
	return c, nil
}

// applyMerges repeats the value of a merged range in its first column, and marks its other columns as covered.
func (s *sheetSource) applyMerges() error {
	n := int32(s.row.number)
	for ; len(s.merges) > 0 && s.merges[0].top <= n; s.merges = s.merges[1:] {
		m := openMerge{merge: s.merges[0]}
		if m.top == n {
			m.value = s.row.cell(int(m.left))
		}
		s.open = append(s.open, m)
	}
	s.open = slices.DeleteFunc(s.open, func(m openMerge) bool { return m.bottom < n })
	width := 0
	for _, m := range s.open {
		if width += int(m.right-m.left) + 1; width > excelize.MaxColumns {
			return errDamaged() // the ranges overlap
		}
		if m.top < n {
			m.value.flags |= flagRepeated
			s.setCell(int(m.left), m.value)
		}
		covered := rawCell{}
		covered.flags.set(flagCovered, !m.value.isEmpty())
		for at := int(m.left) + 1; at <= int(m.right) && at < max(len(s.row.cells), coveredMax); at++ {
			s.setCell(at, covered)
		}
	}
	return nil
}
