// Package spreadsheet reads tables from XLSX and Excel 97 workbooks, Excel 2003 XML, web pages, web archives, and CSV
// and tab-separated text in the encodings that package textfile supports. Memory use is limited for all of them.
//
// The caller specifies the columns that it needs and their accepted headings. The rest of the file is never ignored
// silently. About lists the content that was not used, and totals are checked. Where a title, a note, another column
// or another sheet could change the meaning of a row, the error has a question, and the answer goes into the mapping
// with which the file is read again.
//
// A rejected row is reported as a RowError with the row, column, cause and suggested fix, in English and Chinese.
// Rows and columns are numbered as in a spreadsheet program. An error never quotes a person's name or number.
package spreadsheet

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/mapping"
	"gongji/internal/bilingual"
)

// Bounds of one file. A spreadsheet itself ends at 1,048,576 rows.
const (
	FileMax    = 1 << 30   // bytes of the file
	RowsMax    = 2_000_000 // rows of a text
	CellMax    = 32_767    // characters of a cell, as spreadsheets have it
	headerRows = 50        // rows in which the header is looked for
)

// ErrFile: the file as a whole cannot be read as a table. The text says why and what to do, in both languages.
var ErrFile = errors.New("spreadsheet: the file cannot be read as a table")

// ErrStopped is returned when Choice.Done is closed. It is a context.Canceled.
var ErrStopped = bilingual.Errorf("reading was interrupted", "读取已中断: %w", context.Canceled)

// ColumnKind says what a column holds.
type ColumnKind int

// The kinds of columns.
const (
	Plain      ColumnKind = iota
	Amounts               // money: the heading may have a unit, and totals are checked
	Identifier            // a number of which every digit counts
	Remarks               // free text, which is searched for marks that void the row
	Dates                 // days, which Cell.Date reads
)

// Column is a column that the caller needs.
type Column struct {
	Name     string   // by which Row.Cell finds it
	Headings []string // how people write it above the column; case, blanks and punctuation do not count
	Also     []string // headings that count only if the file has none of Headings
	Rivals   []string // of an amount: a column with one of these words in its heading must repeat the amount
	Hints    []string // if the file lacks this column, an unused column with one of these words in its heading may be it
	Unless   []string // a file that has all the columns with these names may lack this one
	Kind     ColumnKind
	Optional bool   // a file without it is good
	Opaque   bool   // an Identifier that a program chose, so no word in it marks the row as void
	Sought   bool   // if the file lacks this column, any unused one with a number or one of the Codes may be it
	Codes    []Code // the values that Row.Code accepts
	Several  bool   // a cell lists several of the Codes (see Row.CodeOf), or the Remarks are in several columns
	Default  string // the code of rows that have none; it makes the column optional
}

// Choice is what the user has decided about a file.
type Choice struct {
	Sheet  string   // of a workbook; "": the only one that has a list
	Ignore []string // headings or letters of columns that do not affect the rows, whatever they contain

	Today    date.Date // without it, no date counts as past
	Mapping  mapping.Mapping
	Done     <-chan struct{} // stops the reading when it is closed; may be nil
	Progress func(row int)   // is called for each row of the file; may be nil
}

// Options say what to look for.
type Options struct {
	Choice

	// PeopleMax rejects a text with more rows that have an identity number, before any is read. 0 is no limit.
	PeopleMax int

	AsOf string // the day that --as-of gives the amounts, or ""

	Columns []Column
	Foreign func(Row) bool // reports rows that do not concern the caller: they are only added to totals; may be nil

	// WrongFile replaces the error of a file that is no table, or whose table has neither the header nor any date. It
	// is for lists in which every row has a date, and may be nil.
	WrongFile error
	// CheckHeading gets each text that may be a heading. An error rejects the file, whatever the mapping says. It may be
	// nil.
	CheckHeading func(text string) error

	// Content is read in place of the file at the path, unless it is nil. It must not change during the reading.
	Content []byte

	// Frame is set for a list of booked entries, such as a bank's. No remark can void such an entry, so free text raises
	// no question. The caller reads the titles, balances and totals itself: Frame gets each row, also those above the
	// header, and says what it is. An error rejects the row. The row is valid only during the call.
	Frame func(row Row, isTitle bool) (Part, error)
}

// source gives the rows of a file one after another. io.EOF ends it. A *RowError is about one row, and the next one can
// be read. The cells are valid until the next call.
type source interface {
	nextRow() (rawRow, error)
}

// Table is an open file. Not for concurrent use.
type Table struct {
	file    io.Closer
	source  source
	options Options
	layout  layout
	about   About

	headings *vocabulary // of isOtherHeader, once it is needed

	problem   error    // why the table cannot be read
	otherUnit unitNote // the first unit other than yuan in the first rows

	above      []readRow       // the title and the header
	ahead      []readRow       // rows that were read while looking for the header
	known      map[string]bool // the rows of title and header, which a printed list repeats on each page
	titles     []title
	moreTitles Rows
	totals     totals
	waiting    []error // problems that Next has yet to return
	ended      bool

	learned       []mapping.Decision // the sheets that were chosen, and the units that notes state
	sectionDoubts []error            // of notes that are section headings if rows follow them
	newUnit       string             // a stated unit that is in doubt
}

// Open finds out what the file is, and finds its header row. Errors: ErrFile with cause and fix, the file system's.
func Open(path string, o Options) (*Table, error) {
	if o.Content != nil {
		content := bytes.NewReader(o.Content)
		return openContent(io.NewSectionReader(content, 0, content.Size()), io.NopCloser(content), o)
	}
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("spreadsheet: %w", err)
	}
	if !info.Mode().IsRegular() {
		return nil, fileError("it is not a file", "这不是文件")
	}
	file, err := os.Open(filepath.Clean(path))
	if err != nil {
		return nil, fmt.Errorf("spreadsheet: %w", err)
	}
	return openContent(io.NewSectionReader(file, 0, info.Size()), file, o)
}

// openContent closes the file if it fails.
func openContent(content *io.SectionReader, file io.Closer, o Options) (*Table, error) {
	if content.Size() > FileMax {
		return nil, errors.Join(fileError("it is larger than 1 GiB: split it", "文件超过1 GiB：请拆分"), file.Close())
	}
	var t *Table
	b, hasSheets, err := readBook(content, o.WrongFile)
	switch {
	case err != nil:
	case hasSheets:
		t, err = chooseSheet(b, o)
	default:
		t, err = readText(content, o)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	t.file = file
	return t, nil
}

// fileError is an ErrFile in both languages. The arguments are those of bilingual.Format.
func fileError(en, zh string, args ...any) error {
	// ErrFile stays outside the pair, because DoubtError removes it from the text.
	return fmt.Errorf("%w: %w", ErrFile, bilingual.Errorf("%s", "%s", bilingual.Format(en, zh, args...)))
}

// Next returns the next row of the list. Errors: io.EOF at the end; a *RowError for a row that cannot be accepted,
// after which Next continues; all others end the reading. Some problems, such as a wrong total, are found only after
// the rows that they concern, so a caller reads the whole file before it acts on any row.
func (t *Table) Next() (Row, error) {
	for len(t.waiting) == 0 {
		if t.ended {
			return Row{}, io.EOF
		}
		raw, err := t.nextRaw()
		switch {
		case errors.Is(err, io.EOF):
			t.finish()
		case err != nil:
			t.totals.spoil()
			return Row{Number: raw.number}, err
		case !t.skipRow(raw):
			if row, isOwn, wrong := t.readRecord(raw); isOwn {
				return row, wrong
			}
		}
	}
	err := t.waiting[0]
	t.waiting = t.waiting[1:]
	return Row{}, err
}

// readRecord reads a row of the list, and reports whether it is for the caller.
func (t *Table) readRecord(raw rawRow) (Row, bool, error) {
	t.report(t.sectionDoubts...)
	t.sectionDoubts = nil
	t.layout.notePeople(raw)
	misshapen := cmp.Or(t.layout.checkShape(raw), t.layout.checkCutOff(raw))
	if misshapen == nil && t.layout.isLeftOut(raw) {
		t.about.LeftOut.Add(raw.number)
		t.totals.leaveOut(&t.layout, raw)
		return Row{}, false, nil
	}
	row, err := t.makeRow(raw, misshapen)
	if t.options.Foreign != nil && t.options.Foreign(row) {
		if !t.hasAmount(raw) {
			t.report(t.checkNote(raw, false)...)
		}
		t.totals.add(row, true)
		t.about.Foreign.Add(raw.number)
		return row, false, nil
	}
	if err == nil {
		err = t.checkOtherCells(raw, row)
		err = cmp.Or(err, t.checkComment(raw, true))
		row.Refused = err != nil
	}
	t.totals.add(row, err == nil)
	return row, true, err
}

func (t *Table) nextRaw() (rawRow, error) {
	select {
	case <-t.options.Done:
		return rawRow{}, ErrStopped
	default:
	}
	if len(t.ahead) == 0 {
		raw, err := t.source.nextRow()
		if t.options.Progress != nil && err == nil {
			t.options.Progress(raw.number)
		}
		return raw, err
	}
	r := t.ahead[0]
	t.ahead = t.ahead[1:]
	return r.rawRow, r.err
}

// report queues problems for Next; nil is none.
func (t *Table) report(errs ...error) {
	for _, err := range errs {
		if err != nil {
			t.waiting = append(t.waiting, err)
		}
	}
}

// finish makes the checks that need the whole file.
func (t *Table) finish() {
	t.ended = true
	t.checkLeadingTotal(&t.totals.section)
	t.checkLeadingTotal(&t.totals.all)
	for i := range t.layout.columns {
		c := &t.layout.columns[i]
		t.checkColumn(c)
		t.compareFlags(c)
		if c.rounded.Row > 0 && !c.hasExact && !t.isExactByChance(c) {
			t.report(c.rounded.Refuse(bilingual.Format(
				"all long numbers in this column have only zeros after the 15th digit, as if a spreadsheet had rounded them",
				"本列的长号码第15位之后全为0，疑似已被表格软件舍去末尾几位"),
				bilingual.Format("%s; if the number is right, put an apostrophe (') before it",
					"%s；如号码无误，请在其前面加半角单引号（'）", fixDigits())))
		}
	}
	t.report(t.checkStatedUnits(), t.askUnknown())
	if t.options.Frame == nil {
		t.report(t.options.Assume("red_is_positive", t.about.Red,
			bilingual.Format("the amounts in red are read as positive", "红色的金额按正数读取"),
			bilingual.Format("write a reversal as its own kind of row", "请把冲正写成相应类型的记录")))
	}
}

// Each opens a file, visits each of its rows, and closes it. What visit refuses of a row, and rows that cannot be read,
// go into refusals, so that all is reported at once. A row with one unreadable cell is still visited, with Refused
// set, to find its other errors. Other errors of visit end the reading.
func Each(path string, o Options, refusals *Refusals, visit func(Row) error) (About, error) {
	table, err := openUnlessStopped(path, o)
	if err != nil {
		return About{}, err
	}
	for {
		row, err := table.Next()
		if err == nil || row.Refused && refusals.Add(err) {
			err = visit(row)
		}
		if errors.Is(err, io.EOF) {
			return table.About(), table.Close()
		}
		if err != nil && !refusals.Add(err) {
			return table.About(), errors.Join(err, table.Close())
		}
	}
}

// openUnlessStopped does not wait for Open once the caller has stopped, because a large workbook takes seconds.
func openUnlessStopped(path string, o Options) (*Table, error) {
	var table *Table
	opened := make(chan error)
	go func() {
		var err error
		table, err = Open(path, o)
		select {
		case opened <- err:
		case <-o.Done:
			if err == nil {
				_ = table.Close()
			}
		}
	}()
	select {
	case err := <-opened:
		return table, err
	case <-o.Done:
		return nil, ErrStopped
	}
}

// Close ends the reading.
func (t *Table) Close() error { return t.file.Close() }
