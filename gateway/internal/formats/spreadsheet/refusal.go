package spreadsheet

// This file gathers everything that is wrong in a table, so that an office corrects it once, in
// English and Chinese.

import (
	"errors"
	"fmt"

	"gongji/gateway/internal/support/bilingual"
)

// RowError is one thing that cannot be taken. It never quotes what stood there.
type RowError struct {
	Row     int            // as the spreadsheet shows it
	Column  string         // its letters; "" for the whole row
	Heading string         // above the column
	Found   bilingual.Text // what kind of value stood there
	Reason  bilingual.Text
	Fix     bilingual.Text // "" where the reason says it
}

// Error is one line in English and Chinese.
func (r *RowError) Error() string {
	en, zh := fmt.Sprintf("row %d", r.Row), fmt.Sprintf("第%d行", r.Row)
	if r.Column != "" {
		en, zh = en+", column "+r.Column, zh+r.Column+"列"
	}
	if heading := printable(r.Heading); heading != "" {
		en, zh = en+" ("+heading+")", zh+"（"+heading+"）"
	}
	en, zh = en+": "+r.Reason.EN, zh+"："+r.Reason.ZH
	if r.Found.EN != "" {
		en, zh = en+" (found: "+r.Found.EN+")", zh+"（现为："+r.Found.ZH+"）"
	}
	if r.Fix.EN != "" {
		en, zh = en+"; "+r.Fix.EN, zh+"；"+r.Fix.ZH
	}
	return en + " / " + zh
}

// RefusalsMax is how many refusals are kept; the others are counted. Nobody reads more in one go.
const RefusalsMax = 1000

// Refusals gathers what cannot be taken.
type Refusals struct {
	Kept []*RowError // the first RefusalsMax, in the order of the file
	All  int
	Rows int // rows with at least one

	last int // the row of the newest one
}

// Add keeps an error that is a RowError and reports true; any other error is the caller's to end with.
func (r *Refusals) Add(err error) bool {
	var one *RowError
	if !errors.As(err, &one) {
		return false
	}
	r.All++
	if one.Row != r.last {
		r.Rows++
		r.last = one.Row
	}
	if len(r.Kept) < RefusalsMax {
		r.Kept = append(r.Kept, one)
	}
	return true
}

// Rest is how many refusals were counted and not kept.
func (r *Refusals) Rest() int { return r.All - len(r.Kept) }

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
