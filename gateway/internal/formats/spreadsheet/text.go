package spreadsheet

// This file reads comma- and tab-separated text.

import (
	"bufio"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/text/transform"

	"gongji/gateway/internal/support/bilingual"
	"gongji/gateway/internal/support/textfile"
)

const (
	lineMax   = 1 << 20 // bytes of a line, and of a row over several lines
	probeSize = 64 << 10
)

// textSource reads comma- or tab-separated text.
type textSource struct {
	lines *lines
	csv   *csv.Reader
	cells []rawCell

	folded int // line breaks inside cells so far: a spreadsheet does not count them as rows
}

// openText finds encoding and separator, and opens the text.
func openText(path string, o Options) (*Table, error) {
	file, err := os.Open(filepath.Clean(path))
	if err != nil {
		return nil, fmt.Errorf("spreadsheet: %w", err)
	}
	t, err := readText(file, o)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return t, nil
}

func readText(file *os.File, o Options) (*Table, error) {
	encoded, err := textfile.Detect(file)
	if err != nil {
		return nil, fmt.Errorf("spreadsheet: %w", err)
	}
	if _, err = file.Seek(0, io.SeekStart); err != nil {
		return nil, fmt.Errorf("spreadsheet: %w", err)
	}
	s := &textSource{}
	decoded := bufio.NewReaderSize(transform.NewReader(file, encoded.Decoder()), probeSize)
	head, err := decoded.Peek(probeSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("spreadsheet: %w", err)
	}
	s.lines = newLines(decoded)
	s.csv = newCSV(s.lines, findSeparator(string(head), newVocabulary(o)))
	t := &Table{file: file, source: s, options: o, about: About{Format: "CSV", Encoding: encoded.String()}}
	if s.csv.Comma == '\t' {
		t.about.Format = "TSV"
	}
	err = t.findHeader()
	t.layout.strict, t.layout.commas = true, s.csv.Comma == ','
	return t, cmp.Or(err, t.problem)
}

func newCSV(r io.Reader, comma rune) *csv.Reader {
	c := csv.NewReader(r)
	c.Comma, c.FieldsPerRecord, c.ReuseRecord = comma, -1, true
	return c
}

// separators are those that spreadsheets and people write.
var separators = []rune{',', '\t', ';', '|', '，', '；'}

// findSeparator is the one under which the most headings are found.
func findSeparator(head string, v *vocabulary) rune {
	best, most := ',', 0
	for _, comma := range separators {
		r := newCSV(newLines(strings.NewReader(head)), comma)
		for range headerRows {
			cells, err := r.Read()
			if errors.Is(err, io.EOF) {
				break
			}
			if n := v.countHeadings(cells); n > most {
				best, most = comma, n
			}
		}
	}
	return best
}

func (s *textSource) nextRow() (rawRow, error) {
	s.lines.budget = lineMax
	cells, err := s.csv.Read()
	if form, ok := errors.AsType[*csv.ParseError](err); ok {
		row := form.StartLine - s.folded
		s.folded += form.Line - form.StartLine
		return rawRow{number: row}, &RowError{
			Row: row, Found: bilingual.Text{EN: "a quotation mark", ZH: "引号"},
			Reason: bilingual.Text{EN: "a quotation mark is misplaced or not closed", ZH: "引号不成对"},
			Fix:    bilingual.Text{EN: "delete it, or save the file again from a spreadsheet", ZH: "请删除该引号，或用表格软件重新保存"},
		}
	}
	if err != nil {
		return rawRow{}, err
	}
	line, _ := s.csv.FieldPos(0)
	row := line - s.folded
	s.cells = s.cells[:0]
	for _, c := range cells {
		s.cells = append(s.cells, rawCell{text: c})
		s.folded += strings.Count(c, "\n")
	}
	if row > RowsMax {
		return rawRow{number: row}, fileError("it has more than 2,000,000 rows: split it", "超过200万行：请拆分")
	}
	return rawRow{number: row, cells: s.cells, unended: s.lines.unended}, nil
}

// lines passes a text on to package csv, with one kind of line end and with bounds on the length of rows.
type lines struct {
	scan    *bufio.Scanner
	rest    []byte
	budget  int  // bytes that may still be read for one row
	unended bool // the newest line had no line end
}

func newLines(r io.Reader) *lines {
	s := bufio.NewScanner(r)
	s.Buffer(make([]byte, 0, 4096), lineMax)
	l := &lines{scan: s, budget: lineMax}
	s.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		length, line := splitLine(data, atEOF)
		l.unended = length > 0 && length == len(line)
		return length, line, nil
	})
	return l
}

// splitLine takes \n, \r\n, and the \r alone that old programs write.
func splitLine(data []byte, atEOF bool) (int, []byte) {
	for i, b := range data {
		switch {
		case b == '\n':
			return i + 1, data[:i]
		case b == '\r' && i+1 < len(data) && data[i+1] == '\n':
			return i + 2, data[:i]
		case b == '\r' && (i+1 < len(data) || atEOF):
			return i + 1, data[:i]
		}
	}
	if atEOF && len(data) > 0 {
		return len(data), data
	}
	return 0, nil
}

// forcedCell is a cell ="0123", by which programs keep a spreadsheet from taking it for a number; package csv would
// take its quotation marks for a slip.
var forcedCell = regexp.MustCompile(`(^|[,;|\t])="([^",;|\t]+)"`)

func (l *lines) Read(p []byte) (int, error) {
	if len(l.rest) == 0 {
		if !l.scan.Scan() {
			return 0, l.endError()
		}
		l.rest = append(l.rest[:0], l.scan.Bytes()...)
		if strings.Contains(l.scan.Text(), `="`) {
			l.rest = forcedCell.ReplaceAll(l.rest, []byte(`$1'$2`))
		}
		l.rest = append(l.rest, '\n')
	}
	if l.budget -= min(len(p), len(l.rest)); l.budget < 0 {
		return 0, errLongRow()
	}
	n := copy(p, l.rest)
	l.rest = l.rest[n:]
	return n, nil
}

// endError is the error at the end of the text: io.EOF, or why reading stopped.
func (l *lines) endError() error {
	err := l.scan.Err()
	switch {
	case errors.Is(err, bufio.ErrTooLong):
		return errLongRow()
	case err != nil:
		return fmt.Errorf("spreadsheet: %w", err)
	}
	return io.EOF
}

func errLongRow() error {
	return fileError("a row is longer than 1 MiB: the file is not a table, or a quotation mark is not closed",
		"有一行超过1 MiB：不是表格，或有引号没有闭合")
}
