package spreadsheet

// This file gathers everything that is wrong in a table, so that an office corrects it once, in
// English and Chinese.

import (
	"errors"

	"gongji/gateway/internal/formats/mapping"
	"gongji/internal/bilingual"
)

// RowError is one thing that cannot be taken. It quotes only short values of a dictionary, never a person.
type RowError struct {
	Row     int            // as the spreadsheet shows it
	Column  string         // its letters; "" for the whole row
	Heading string         // above the column
	Found   bilingual.Text // what kind of value stood there
	Reason  bilingual.Text
	Fix     bilingual.Text // "" where the reason says it

	Question *mapping.Question // nil if only a change of the file can resolve the error

	rows Rows // all rows with this error, once Refusals has it
}

// InRows makes this the error of several rows.
func (r *RowError) InRows(rows Rows) *RowError {
	r.rows = rows
	return r
}

func refuseRow(row int, en, zh string) *RowError {
	return &RowError{Row: row, Reason: bilingual.Text{EN: en, ZH: zh}}
}

// advise says how to correct the error.
func (r *RowError) advise(en, zh string) *RowError {
	r.Fix = bilingual.Text{EN: en, ZH: zh}
	return r
}

// Error is one line in English and Chinese.
func (r *RowError) Error() string { return r.Describe().Join() }

// Describe names the place, the cause and the fix.
func (r *RowError) Describe() bilingual.Text {
	if r.Fix.EN == "" {
		return r.DescribeCause()
	}
	return bilingual.Format("%s; %s", "%s；%s", r.DescribeCause(), r.Fix)
}

// DescribeCause leaves out the fix, for a caller that asks the question instead.
func (r *RowError) DescribeCause() bilingual.Text {
	text := bilingual.Format("row %d", "第%d行", r.Row)
	if r.rows.Count > 1 {
		text = bilingual.Format("rows %s", "第%s行", r.rows.String())
	}
	if r.Column != "" {
		text = bilingual.Format("%s, column %s", "%s%s列", text, r.Column)
	}
	if heading := printable(r.Heading); heading != "" {
		text = bilingual.Format("%s (%s)", "%s（%s）", text, heading)
	}
	text = bilingual.Format("%s: %s", "%s：%s", text, r.Reason)
	if r.Found.EN != "" {
		text = bilingual.Format("%s (found: %s)", "%s（现为：%s）", text, r.Found)
	}
	return text
}

// RefusalsMax is how many different errors are kept; the others are counted. Nobody reads more in one go.
const RefusalsMax = 1000

// Refusals gathers what cannot be taken.
type Refusals struct {
	Kept []*RowError // the first RefusalsMax in the order of the file; equal errors of several rows are one
	All  int
	Rows int // rows with at least one that is not a question

	last   int // the row of the newest one
	rest   int
	groups map[errorGroup]*RowError
}

// errorGroup is what equal errors have in common.
type errorGroup struct {
	column, heading, reason string
	subject                 [2]mapping.Decision
}

// Add keeps an error that is a RowError and reports true; any other error is the caller's to end with.
func (r *Refusals) Add(err error) bool {
	var one *RowError
	if !errors.As(err, &one) {
		return false
	}
	r.All++
	if one.Row != r.last && one.Question == nil {
		r.Rows++
		r.last = one.Row
	}
	group := errorGroup{one.Column, one.Heading, one.Reason.EN, one.Question.Subject()}
	switch first := r.groups[group]; {
	case first != nil:
		if first.rows.Add(one.Row); first.Found != one.Found {
			first.Found = bilingual.Text{}
		}
	case len(r.Kept) == RefusalsMax:
		r.rest++
	default:
		if r.groups == nil {
			r.groups = map[errorGroup]*RowError{}
		}
		one.rows.Add(one.Row)
		r.groups[group], r.Kept = one, append(r.Kept, one)
	}
	return true
}

// Rest is how many refusals were counted and not kept.
func (r *Refusals) Rest() int { return r.rest }

// RowReader reads the cells of one row, and tells everything that is wrong in it.
type RowReader struct {
	Row

	Refusals *Refusals
}

// Keep keeps what a cell has refused; nil is nothing.
func (r *RowReader) Keep(err error) {
	if e, ok := errors.AsType[*RowError](err); err == nil || ok && r.reported != "" && e.Column == r.reported {
		return
	}
	r.Refused = true
	r.Refusals.Add(err)
}

// RefuseCell refuses what stands in a column.
func (r *RowReader) RefuseCell(column string, why bilingual.Text) {
	r.Keep(r.Cell(column).Refuse(why, bilingual.Text{}))
}
