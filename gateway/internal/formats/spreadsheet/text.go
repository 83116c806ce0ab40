package spreadsheet

// This file reads comma- and tab-separated text.

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/transform"

	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

const (
	lineMax   = 1 << 20 // bytes of a line, and of a row over several lines
	probeSize = 64 << 10
)

// textRow is a row of a text.
type textRow struct {
	number  int
	cells   []string
	unended bool
}

// splitter returns the rows of a text, with the errors of a source.
type splitter interface {
	split() (textRow, error)
}

// textSource reads comma- or tab-separated text.
type textSource struct {
	rows  splitter
	cells []rawCell

	widest    int // columns up to the last value in any row so far
	widestAll int // cells of that row, including the empty ones at its end
}

// readText finds the encoding and the separator, and opens the text.
func readText(file *io.SectionReader, o Options) (*Table, error) {
	open := openSection(file)
	counter := &lineCounter{Reader: open()}
	encoded, err := textfile.Detect(counter)
	if err == nil {
		_, err = io.Copy(io.Discard, counter)
	}
	if err != nil {
		return nil, fmt.Errorf("spreadsheet: %w", err)
	}
	if err = textfile.Check(open(), encoded); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrFile, err)
	}
	decode := func() io.Reader { return transform.NewReader(open(), encoded.Decoder()) }
	head, err := io.ReadAll(io.LimitReader(decode(), probeSize))
	if err != nil {
		return nil, fmt.Errorf("spreadsheet: %w", err)
	}
	comma := findSeparator(string(head), newVocabulary(o))
	if max(counter.feeds, counter.returns) > cmp.Or(o.PeopleMax, RowsMax) {
		if err = checkLength(newSplitter(decode(), comma), cmp.Or(o.PeopleMax, RowsMax)); err != nil {
			return nil, err
		}
	}
	s := &textSource{rows: newSplitter(decode(), comma)}
	t := &Table{source: s, options: o, about: About{Format: "CSV", Encoding: nameEncoding(encoded, open())}}
	if comma == '\t' {
		t.about.Format = "TSV"
	}
	err = t.findHeader()
	t.layout.strict, t.layout.commas = true, comma == ','
	return t, cmp.Or(err, t.problem)
}

// nameEncoding tells UTF-8 from UTF-16 by the first byte, because the summary of a file shows that name.
func nameEncoding(c textfile.Charset, text io.Reader) string {
	var first [1]byte
	if _, _ = text.Read(first[:]); c == textfile.GB18030 { // Detect has read the byte without an error.
		return string(c)
	}
	return cmp.Or(map[byte]string{0xff: "UTF-16LE", 0xfe: "UTF-16BE"}[first[0]], "UTF-8")
}

// lineCounter counts the line ends that pass through it.
type lineCounter struct {
	io.Reader

	feeds, returns int
}

func (c *lineCounter) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.feeds, c.returns = c.feeds+bytes.Count(p[:n], []byte("\n")), c.returns+bytes.Count(p[:n], []byte("\r"))
	return n, err
}

// checkLength rejects a text with too many rows before the caller spends time on any of them.
func checkLength(rows splitter, peopleMax int) error {
	const digits = 18
	isNumber := func(cell string) bool { return len(cell) == digits && isDigits(cell[:digits-1]) }
	for people := 0; ; {
		row, err := rows.split()
		if slices.ContainsFunc(row.cells, isNumber) {
			people++
		}
		switch _, oneRow := errors.AsType[*RowError](err); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil && !oneRow:
			return err
		case row.number > RowsMax:
			return errTooManyRows()
		case people > peopleMax:
			return bilingual.Errorf("%w: it lists more than %d people: split it", "超过%[2]d人：请拆分", ErrFile, peopleMax)
		}
	}
}

func newSplitter(r io.Reader, comma rune) splitter {
	l := newLines(r)
	if comma == '\t' {
		return &tabSplitter{lines: l}
	}
	c := csv.NewReader(l)
	c.Comma, c.FieldsPerRecord, c.ReuseRecord = comma, -1, true
	return &csvSplitter{lines: l, csv: c}
}

// separators are those that spreadsheets and people write.
var separators = []rune{',', '\t', ';', '|', '，', '；'}

// findSeparator is the one under which the most headings are found.
func findSeparator(head string, v *vocabulary) rune {
	best, most := ',', 0
	for _, comma := range separators {
		rows := newSplitter(strings.NewReader(head), comma)
		for range headerRows {
			row, err := rows.split()
			if errors.Is(err, io.EOF) {
				break
			}
			if n := v.countHeadings(row.cells[:countUsed(row.cells)]); n > most {
				best, most = comma, n
			}
		}
	}
	return best
}

// countUsed returns the number of cells up to the last one that is not empty.
func countUsed(cells []string) int {
	n := len(cells)
	for n > 0 && isBlankText(cells[n-1]) {
		n--
	}
	return n
}

func (s *textSource) nextRow() (rawRow, error) {
	row, err := s.rows.split()
	if err == nil && row.number > RowsMax {
		err = errTooManyRows()
	}
	if err != nil {
		return rawRow{number: row.number}, err
	}
	used := countUsed(row.cells)
	if used > columnsMax {
		return rawRow{number: row.number}, errTooManyColumns()
	}
	s.cells = s.cells[:0]
	for i := range s.keep(used, len(row.cells)) {
		if s.cells = append(s.cells, rawCell{}); i < len(row.cells) {
			s.cells[i].text = row.cells[i]
		}
	}
	return rawRow{number: row.number, cells: s.cells, unended: row.unended}, nil
}

// keep returns how many cells of a row are passed on. Spreadsheets may add thousands of empty ones. They are dropped,
// but the row stays shorter than the header, as long or longer, because that reveals a cut or a comma too many.
func (s *textSource) keep(used, all int) int {
	const alwaysKept = 64
	if used > s.widest {
		s.widest, s.widestAll = used, all
	}
	if kept := max(s.widest, alwaysKept); all > kept {
		return kept + 2 + cmp.Compare(all, s.widestAll)
	}
	return all
}

type csvSplitter struct {
	lines  *lines
	csv    *csv.Reader
	folded int // line breaks inside cells so far: a spreadsheet does not count them as rows
}

func (s *csvSplitter) split() (textRow, error) {
	s.lines.budget = lineMax
	cells, err := s.csv.Read()
	if form, ok := errors.AsType[*csv.ParseError](err); ok {
		row := form.StartLine - s.folded
		s.folded += form.Line - form.StartLine
		return textRow{number: row}, errQuote(row)
	}
	if err != nil {
		return textRow{}, err
	}
	first, _ := s.csv.FieldPos(0)
	last, _ := s.csv.FieldPos(len(cells) - 1)
	row := textRow{number: first - s.folded, cells: cells, unended: s.lines.unended}
	s.folded += last - first + strings.Count(cells[len(cells)-1], "\n")
	return row, nil
}

func errQuote(row int) error {
	return &RowError{
		Row: row, Found: bilingual.Format("a quotation mark", "引号"),
		Reason: bilingual.Format("a quotation mark is misplaced or not closed", "引号不成对"),
		Fix:    bilingual.Format("delete it, or save the file again from a spreadsheet", "请删除该引号，或用表格软件重新保存"),
	}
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
	searched := 0 // bytes of a long line, which arrives in many pieces
	s.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		length, line := splitLine(data, searched, atEOF)
		if searched = 0; length == 0 {
			searched = max(len(data)-1, 0)
		}
		l.unended = length > 0 && length == len(line)
		return length, line, nil
	})
	return l
}

// splitLine takes \n, \r\n, and the \r alone that old programs write.
func splitLine(data []byte, from int, atEOF bool) (int, []byte) {
	for i := from; i < len(data); i++ {
		switch b := data[i]; {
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

// nextLine returns a line, which is valid until the next call. It drops the Ctrl-Z with which DOS ends a file.
func (l *lines) nextLine() ([]byte, error) {
	const endMark = "\x1a"
	if !l.scan.Scan() {
		return nil, l.endError()
	}
	line := l.scan.Bytes()
	if cut := bytes.TrimRight(line, endMark); len(cut) < len(line) && (l.unended || len(cut) == 0) {
		line = cut
	}
	if bytes.Contains(line, []byte(`="`)) {
		line = forcedCell.ReplaceAll(line, []byte(`$1'$2`))
	}
	return line, nil
}

func (l *lines) Read(p []byte) (int, error) {
	if len(l.rest) == 0 {
		line, err := l.nextLine()
		if err != nil {
			return 0, err
		}
		l.rest = append(append(l.rest[:0], line...), '\n')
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
