package spreadsheet

// This file supports lists of booked entries, whose titles, balances and totals the caller reads itself.

import (
	"slices"
	"strings"

	"gongji/gateway/internal/domain/money"
)

// Part is what Options.Frame says about a row.
type Part int

// The parts of a file.
const (
	PartList      Part = iota // the row is read as in any other file; above the header, it is an error
	PartNote                  // a title or a note
	PartTotal                 // a total or a balance that the caller checks
	PartUnchecked             // a total that nobody can check
)

// readFrame offers a row to the caller, and reports whether the caller has taken it.
func (t *Table) readFrame(raw rawRow, isTitle bool) bool {
	l := &t.layout
	r := Row{Number: raw.number, layout: l, raw: raw, cells: make([]Cell, len(l.used))}
	for i, u := range l.used {
		if r.cells[i] = (Cell{Row: raw.number, Heading: u.Name}); u.at >= 0 {
			r.cells[i] = l.makeCell(raw, u.at)
		}
	}
	part, err := t.options.Frame(r, isTitle)
	switch {
	case err != nil:
		t.report(err)
		return true
	case part == PartList:
		return false
	case part == PartTotal:
		t.about.Totals.Add(raw.number)
	case part == PartUnchecked:
		t.about.Unchecked.Add(raw.number)
	default:
		t.about.Notes.Add(raw.number)
	}
	if isTitle || part == PartNote {
		t.addTitle(raw)
	}
	for _, c := range r.Cells() {
		t.reportAt(c.column, raw.number, t.judgeUnit(noteUnit(c.Text, t.options.Mapping.Unit)))
	}
	return true
}

// Cells returns the cells of all columns that have a value of their own. Call it before the next row is read.
func (r Row) Cells() []Cell {
	var cells []Cell
	for at, c := range r.raw.cells {
		if c.isOwn() && !c.is(flagCovered) {
			cells = append(cells, r.layout.makeCell(r.raw, at))
		}
	}
	return cells
}

// Has reports whether the file has all these columns.
func (r Row) Has(names ...string) bool { return r.layout.hasAll(names) }

func (l *layout) hasAll(names []string) bool {
	return !slices.ContainsFunc(l.used, func(u *usedColumn) bool { return u.at < 0 && slices.Contains(names, u.Name) })
}

// TotalOf reads a figure of a title or a total in the unit of the cell's column. Errors: a *RowError.
func (c Cell) TotalOf(text string) (money.Amount, error) {
	c.Text, c.raw = text, rawCell{}
	if c.column == nil {
		return c.SignedAmount()
	}
	return c.totalAmount()
}

// CheckDigits returns a *RowError if a spreadsheet has stored a long number without its last digits.
func (c Cell) CheckDigits() error {
	if c.isNumber() || c.raw.is(flagNumber) && isDigits(c.Text) && len(c.Text) > exactDigits {
		return c.lostDigits()
	}
	return nil
}

// isJoined reports whether the field consists of all columns with one of its headings, or with one of its Hints in the
// heading.
func (c Column) isJoined() bool { return c.Several && c.Kind == Remarks }

// joinRemarks adds the texts of further columns to the first, with blanks between them.
func (l *layout) joinRemarks(raw rawRow, text string, more []int) (string, error) {
	for _, at := range more {
		next, err := l.makeCell(raw, at).readAs(Remarks)
		if err != nil {
			return text, err
		}
		text = strings.TrimSpace(text + " " + next)
	}
	return text, nil
}

// isExactByChance reports whether a number that looks rounded is more likely to be right. A list of booked entries may
// repeat one account in all its rows, and one in ten accounts ends in a zero.
func (t *Table) isExactByChance(c *column) bool {
	const zerosMin = 3
	return t.options.Frame != nil && (len(c.rounded.Text) < exactDigits+zerosMin ||
		slices.ContainsFunc(t.layout.columns, func(other column) bool { return other.hasExact }))
}
