package spreadsheet

// This file streams the rows of one sheet of an XLSX workbook.

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"

	"gongji/gateway/internal/formats/spreadsheet/tags"
)

type sheetSource struct {
	rowBuilder

	book    *workbook
	part    *partReader // nil after the last row
	column  int         // of the last cell, from 1
	content content
}

func (b *workbook) newSheetSource(entry sheetEntry) (*sheetSource, error) {
	s := &sheetSource{book: b, rowBuilder: rowBuilder{extras: &extras{}}}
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
	s.rowBuilder = newRowBuilder(s.extras)
	return s, err
}

var endOfRows = regexp.MustCompile(`</(\w+:)?sheetData\s*>$|<(\w+:)?sheetData\s*/>$`)

// readTail reads what a sheet stores after its rows. It skips the rows without parsing them.
func (s *sheetSource) readTail(name string) error {
	r, err := s.book.openPart(name)
	if err != nil {
		return err
	}
	if err = r.skipRows(); err != nil {
		return err
	}
	return r.eachElement(func() error {
		switch string(r.name) {
		case "mergecell":
			return s.addMerge(r.attribute("ref"))
		case "cfrule":
			s.extras.mayStrike = s.extras.mayStrike || s.book.strikeRules[r.attribute("dxfid")]
		case "oddheader", "oddfooter", "firstheader", "firstfooter":
			if r.next() && r.kind == tags.Text {
				return s.extras.addNote(string(r.tokens.Text()))
			}
		}
		return nil
	})
}

func (r *partReader) skipRows() error {
	r.left = unpackedMax
	for rows := 0; rows <= RowsMax; {
		tag, err := r.bytes.ReadSlice('>')
		switch {
		case err != nil && !errors.Is(err, bufio.ErrBufferFull):
			return errDamaged()
		case bytes.HasSuffix(tag, []byte("/row>")):
			rows++
		case len(tag) >= len("<sheetData/>") && bytes.Contains(tag, []byte("sheetData")) && endOfRows.Match(tag):
			return nil
		}
	}
	return errTooManyRows()
}

func (s *sheetSource) addMerge(ref string) error {
	from, to, _ := strings.Cut(ref, ":")
	left, top, wrongFrom := excelize.CellNameToCoordinates(from)
	right, bottom, wrongTo := excelize.CellNameToCoordinates(cmp.Or(to, from))
	if wrongFrom != nil || wrongTo != nil {
		return errDamaged()
	}
	return s.extras.addMerge(merge{int32(top), int32(bottom), int32(left - 1), int32(right - 1)})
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
			err = s.readTexts(r.Target, "p", func(_, text string) error { return s.extras.addNote(text) })
		}
	}
	return err
}

func (s *sheetSource) addComment(cell, text string) error {
	_, row, err := excelize.CellNameToCoordinates(cell)
	if err != nil {
		return errDamaged()
	}
	return s.extras.addComment(row, text)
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
	return r.eachElement(func() error {
		if string(r.name) != element {
			return nil
		}
		cell := r.attribute("ref")
		if failed := r.readContent(element, &s.content); failed != nil {
			return failed
		}
		return add(cell, s.content.String())
	})
}

func (s *sheetSource) nextRow() (rawRow, error) {
	for r := s.part; s.part != nil; {
		switch {
		case !r.next():
			return rawRow{}, r.failure()
		case r.kind == tags.Start:
			if err := s.startElement(r); err != nil {
				return rawRow{}, err
			}
		case r.kind != tags.End:
		case string(r.name) == "row":
			return s.endRow()
		case string(r.name) == "sheetdata":
			s.part = nil
		}
	}
	return rawRow{}, io.EOF
}

// isInvisible reports whether a row or a column is hidden, or is too small to show anything.
func (r *partReader) isInvisible(size string) bool {
	return isTrue(r.attribute("hidden")) || r.tokens.Count(size, 1) == 0
}

func (s *sheetSource) startElement(r *partReader) error {
	switch string(r.name) {
	case "col":
		if r.isInvisible("width") {
			s.extras.hideColumns(r.tokens.Count("min", 0)-1, r.tokens.Count("max", 0)-1)
		}
	case "row":
		n := r.tokens.Count("r", s.row.number+1)
		if n <= s.row.number || n > RowsMax {
			return errDamaged()
		}
		s.beginRow(n, r.isInvisible("ht"))
		r.left, s.column = elementMax, 0
	case "c":
		return s.readCell(r)
	}
	return nil
}

func (s *sheetSource) readCell(r *partReader) error {
	s.column++
	var err error
	if ref := r.attribute("r"); ref != "" {
		s.column, err = excelize.ColumnNameToNumber(strings.TrimRight(ref, "0123456789"))
	}
	if err != nil || s.column < 1 || s.column > excelize.MaxColumns {
		return errDamaged()
	}
	kind, style := r.attribute("t"), r.tokens.Count("s", 0)
	if err = r.readContent("c", &s.content); err != nil {
		return err
	}
	if s.content.differs {
		return errTwoValues(s.row.number, s.column-1)
	}
	c, err := s.book.makeCell(&s.content, kind, style)
	if !c.isEmpty() {
		s.addCell(s.column-1, c)
	}
	return err
}

func (b *workbook) makeCell(content *content, kind string, style int) (rawCell, error) {
	c := rawCell{text: content.String()}
	if style < len(b.styles) {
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
