package spreadsheet

// This file splits tab-separated text. Spreadsheets quote a cell as in CSV, but exports write quotation marks as they
// are. So a cell counts as quoted only if its marks are in the right places.

import (
	"errors"
	"io"
	"strings"
)

type tabLine struct {
	text    string
	unended bool
}

type tabSplitter struct {
	lines  *lines
	ahead  []tabLine // the current line, and those that were read in search of a closing quotation mark
	number int
	cells  []string
}

// line returns the current line for 0, and those after it.
func (s *tabSplitter) line(i int) (string, error) {
	for len(s.ahead) <= i {
		text, err := s.lines.nextLine()
		if err != nil {
			return "", err
		}
		s.ahead = append(s.ahead, tabLine{string(text), s.lines.unended})
	}
	return s.ahead[i].text, nil
}

func (s *tabSplitter) split() (textRow, error) {
	rest, err := s.line(0)
	for ; err == nil && rest == ""; rest, err = s.line(0) {
		s.number, s.ahead = s.number+1, s.ahead[1:]
	}
	if err != nil {
		return textRow{}, err
	}
	s.number, s.cells = s.number+1, s.cells[:0]
	for more, size := true, 0; more; {
		var cell string
		quoted := false
		if strings.HasPrefix(rest, `"`) {
			if quoted, err = s.cutQuoted(&cell, &rest); err != nil {
				return textRow{number: s.number}, err
			}
		}
		if quoted {
			rest, more = strings.CutPrefix(rest, "\t")
		} else {
			cell, rest, more = strings.Cut(rest, "\t")
		}
		if s.cells, size = append(s.cells, cell), size+len(cell)+1; size > lineMax+1 {
			return textRow{}, errLongRow()
		}
	}
	row := textRow{number: s.number, cells: s.cells, unended: s.ahead[0].unended}
	s.ahead = s.ahead[1:]
	return row, nil
}

// cutQuoted moves a quoted cell from the beginning of rest, and reports whether there was one. A cell of several lines
// with several tabs is none: those are rows between two stray quotation marks.
func (s *tabSplitter) cutQuoted(cell, rest *string) (bool, error) {
	var lines []string
	text, tabs, size := (*rest)[1:], 0, 0
	for {
		end := closingQuote(text)
		lines, tabs, size = append(lines, text[:end]), tabs+strings.Count(text[:end], "\t"), size+end+1
		switch {
		case len(lines) > 1 && tabs > 1, end+1 < len(text) && text[end+1] != '\t':
			return false, nil
		case size > lineMax:
			return false, errLongRow()
		case end < len(text):
			*cell, *rest = strings.ReplaceAll(strings.Join(lines, "\n"), `""`, `"`), text[end+1:]
			s.ahead = s.ahead[len(lines)-1:]
			return true, nil
		}
		var err error
		if text, err = s.line(len(lines)); errors.Is(err, io.EOF) {
			return false, s.checkLastLine(len(lines))
		} else if err != nil {
			return false, err
		}
	}
}

// checkLastLine rejects a text that ends inside a quoted cell of so many lines, because it was probably cut off.
func (s *tabSplitter) checkLastLine(lines int) error {
	if last := s.ahead[lines-1]; !last.unended || lines > 1 && strings.Contains(last.text, "\t") {
		return nil
	}
	s.ahead = nil
	return errQuote(s.number)
}

// closingQuote returns the position of the first quotation mark that is not doubled, or the length of the text.
func closingQuote(text string) int {
	for i := 0; i < len(text); i++ {
		if text[i] == '"' {
			if i++; i == len(text) || text[i] != '"' {
				return i - 1
			}
		}
	}
	return len(text)
}
