package spreadsheet

// This file streams the rows of one sheet of an XLSX workbook.

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"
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
	return r.eachElement(func(e *xml.StartElement) error {
		switch e.Name.Local {
		case "mergeCell":
			return s.addMerge(attribute(e, "ref"))
		case "cfRule":
			s.extras.mayStrike = s.extras.mayStrike || s.book.strikeRules[attribute(e, "dxfId")]
		case "oddHeader", "oddFooter", "firstHeader", "firstFooter":
			token, failed := r.xml.RawToken()
			if text, ok := token.(xml.CharData); ok && failed == nil {
				return s.extras.addNote(string(text))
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
				return s.endRow()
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
		if isInvisible(e, "width") {
			s.extras.hideColumns(numberOr(e, "min", 0)-1, min(numberOr(e, "max", 0), columnsMax)-1)
		}
	case "row":
		n := numberOr(e, "r", s.row.number+1)
		if n <= s.row.number || n > RowsMax {
			return errDamaged()
		}
		s.beginRow(n, isInvisible(e, "ht"))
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
		return errTwoValues(s.row.number, s.column-1)
	}
	c, err := s.book.makeCell(&s.content, attribute(e, "t"), numberOr(e, "s", 0))
	if !c.isEmpty() {
		s.addCell(s.column-1, c)
	}
	return err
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
