// Package bankfile reads a bank statement (银行对账单, 账户交易明细) with package spreadsheet. It knows the headings that
// banks commonly use, and no format of a particular bank. docs/csv-excel.md lists the columns.
//
// A command calls File.Read in its loop of questions and answers, as it does for any other office file.
//
// A server calls Parse with the uploaded bytes and a mapping, which is empty at first. Parse keeps no state and uses no
// files. If it fails, Questions returns what the operator can decide. The caller shows each question's Text and the
// Meaning of its Answers, applies the Decisions of the chosen answer to the mapping, and calls Parse again. After a
// success, About.Mapping has all decisions and the header. It can be saved with Encode for the next statement.
//
// A statement is accepted or rejected as a whole. Its balances, totals and counts must agree with its rows.
package bankfile

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

// Limits of a statement.
const (
	RowsMax   = 200_000 // entries, and as many other rows and stated figures
	NumberMax = 64      // bytes of an account or of a bank's serial number
	RemarkMax = 2000    // bytes of all remarks of a row
	// unpackedMax bounds the bytes to which Parse unpacks a workbook, and those of all remarks of a statement.
	unpackedMax = 32 << 20
)

// Statement is the content of a file.
type Statement struct {
	Account     string    // the own account from a column or the title; it may be empty or masked with *
	AccountRow  int       // the first row that has it
	From, Until date.Date // the period in the title, or else the days of the first and the last entry
	Entries     []Entry   // oldest first; rows with an amount of zero are left out
}

// Entry is one booking. Banks reuse a serial number on other days, for a fee and for a reversal. So an entry is
// identified by Day, Serial, Incoming and Amount together, in which no two entries of a statement agree.
type Entry struct {
	Row      int    // as the spreadsheet shows it
	Serial   string // the bank's, or else built from the day, the time and the balance
	Day      date.Date
	Incoming bool         // a negative (red) reversal has the direction in which the money really moves
	Amount   money.Amount // above zero
	Account  string       // the counterparty's number in letters and digits; it may be empty or masked with *
	Remark   string       // all remarks, joined with a space, without the counterparty's name
}

// File is a statement in a file.
type File struct {
	spreadsheet.Choice

	Path string
}

// Read reads the whole file and adds all that is wrong in its rows to refusals. The statement is then empty. Read
// returns the errors of spreadsheet.Each, and spreadsheet.ErrFile if the file is too long or has no period.
func (f File) Read(refusals *spreadsheet.Refusals) (Statement, spreadsheet.About, error) {
	return read(f.Path, spreadsheet.Options{Choice: f.Choice}, refusals)
}

// Parse reads a statement in memory. It returns a *RowsError, or the errors of File.Read.
func Parse(ctx context.Context, content []byte, m mapping.Mapping) (Statement, spreadsheet.About, error) {
	if content == nil {
		content = []byte{}
	}
	if isInflated(content) {
		return Statement{}, spreadsheet.About{}, tooLarge()
	}
	var refusals spreadsheet.Refusals
	o := spreadsheet.Options{Choice: spreadsheet.Choice{Mapping: m, Done: ctx.Done()}, Content: content}
	s, about, err := read("", o, &refusals)
	if err == nil && refusals.All > 0 {
		err = &RowsError{Rows: refusals.Kept}
	}
	return s, about, err
}

// isInflated reports whether a workbook would take more memory than a server can spare. Package zip rejects a part that
// is longer than its header says.
func isInflated(content []byte) bool {
	z, _ := zip.NewReader(bytes.NewReader(content), int64(len(content))) // the reader reports a damaged workbook
	var size uint64
	for i := 0; z != nil && i < len(z.File); i++ {
		size += min(z.File[i].UncompressedSize64, unpackedMax+1)
	}
	return size > unpackedMax
}

func tooLarge() error {
	return bilingual.Errorf("%w: it has more than 32 MiB of content: export a shorter period",
		"内容超过32 MiB：请缩短导出的期间", spreadsheet.ErrFile)
}

// RowsError lists the rejected rows of a statement. Equal errors of several rows are one.
type RowsError struct{ Rows []*spreadsheet.RowError }

// Error has one line in both languages for each of the first errors.
func (e *RowsError) Error() string { return e.joinRows().Error() }

// Describe returns the same lines in each language.
func (e *RowsError) Describe() bilingual.Text { return bilingual.Describe(e.joinRows()) }

func (e *RowsError) joinRows() error {
	const shownMax = 20
	var lines []error
	for _, row := range e.Rows[:min(len(e.Rows), shownMax)] {
		lines = append(lines, row)
	}
	if rest := len(e.Rows) - shownMax; rest > 0 {
		lines = append(lines, bilingual.Errorf("%d more errors are not shown", "另有%d个错误未列出", rest))
	}
	return errors.Join(lines...)
}

// Questions returns the different questions of an error of Parse. It returns none if only another file can help.
func Questions(err error) []*mapping.Question {
	if doubt, ok := errors.AsType[*spreadsheet.DoubtError](err); ok {
		return doubt.Questions
	}
	var questions []*mapping.Question
	if e, ok := errors.AsType[*RowsError](err); ok {
		asked := map[[2]mapping.Decision]bool{}
		for _, row := range e.Rows {
			if q := row.Question; q != nil && !asked[q.Subject()] {
				questions, asked[q.Subject()] = append(questions, q), true
			}
		}
	}
	return questions
}

// reader reads one file.
type reader struct {
	spreadsheet.RowReader

	isSigned    bool // the mapping says that all outgoing amounts have a minus sign
	account     string
	accountRow  int
	from, until date.Date
	month       [2]date.Date // the first and the last day of a month in the title
	rows        []booking
	others      int               // rows that are no entries
	labels      map[string]string // the previous row by column, if it has no digit
	totals      []total
	openings    []balance
	closings    []balance
	direction   spreadsheet.Cell // of the first row
	contradicts int              // the first row in which an unused cell names another direction than the sign
}

func read(path string, o spreadsheet.Options, refusals *spreadsheet.Refusals) (Statement, spreadsheet.About, error) {
	r := reader{isSigned: o.Mapping.Outflow == mapping.Negative}
	o.Columns, o.Frame = columns(), r.readFrame
	o.WrongFile, o.CheckHeading = notAStatement(), checkHeading
	before, remarks := refusals.All, 0
	about, err := spreadsheet.Each(path, o, refusals, func(row spreadsheet.Row) error {
		if len(r.rows) == RowsMax {
			return tooLong()
		}
		r.RowReader = spreadsheet.RowReader{Row: row, Refusals: refusals}
		count := len(r.rows)
		if r.readBooking(); len(r.rows) > count {
			remarks += len(r.rows[count].Remark)
		}
		if remarks > unpackedMax { // a workbook stores a repeated text only once
			return tooLarge()
		}
		return nil
	})
	if err != nil || refusals.All > before {
		return Statement{}, about, err
	}
	s, err := r.finish()
	if err != nil && refusals.Add(err) {
		err = nil
	}
	return s, about, err
}

func tooLong() error {
	return bilingual.Errorf("%w: it has more than %d rows: export a shorter period", "超过%[2]d行：请缩短导出的期间",
		spreadsheet.ErrFile, RowsMax)
}

func exportAgain() bilingual.Text {
	return bilingual.Format(
		"export the whole statement from the bank again, without a filter, and do not edit it",
		"请从银行重新导出完整的对账单，不要筛选或修改")
}
