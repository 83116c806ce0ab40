package spreadsheet

// This file asks about an unused column that may be an optional field under an unknown heading.

import (
	"regexp"
	"slices"
	"strings"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/mapping"
	"gongji/internal/bilingual"
)

var (
	// endName is in the heading of a date that may end something, even if it has passed.
	endName = regexp.MustCompile(`[止终满至解退停销]|结束|失效|end|until|expir|valid`)
	// numberName is the heading of numbers that only identify or describe.
	numberName   = regexp.MustCompile(`[号码龄]$|^性别$|电话`)
	numberInText = regexp.MustCompile(`[0-9]\s*元|^-?[0-9.,]{1,10}[^0-9]{0,4}$`)
	// validityName is the heading of the last day of something else than an event.
	validityName = regexp.MustCompile(`证件|有效期`)
)

// findCandidates returns the fields as which a cell of an unused column would change its row. If one is a date, it
// returns all fields of dates, so that the proposal can tell a start from an end.
func (r Row) findCandidates(c Cell, today date.Date) []*usedColumn {
	l, column := r.layout, c.column
	switch hinted := column.mayBe; {
	case hinted != nil && hinted.Kind != Dates:
		return []*usedColumn{hinted}
	case column.rivalEnd != nil && c.isDateLike():
		if day, err := c.Date(); err == nil && (day < today || column.rivalEnd.Sought) && !r.endsBy(column.rivalEnd, day) {
			return []*usedColumn{column.rivalEnd}
		}
		return nil
	case hinted != nil, column.mayBeDate && c.mayLimit(today):
		fields := slices.DeleteFunc(slices.Clone(l.used), func(u *usedColumn) bool { return u.Kind != Dates })
		if at := slices.IndexFunc(fields, (*usedColumn).isEnd); at >= 0 { // an end matters most
			fields[0], fields[at] = fields[at], fields[0]
		}
		return fields
	case len(column.sought) == 0, c.isDateLike():
		return nil
	}
	const fenMax = 1e10 // longer numbers are those of phones and documents
	amount, err := c.SignedAmount()
	isNumber := err == nil && amount < fenMax || err != nil && numberInText.MatchString(c.Text)
	return slices.DeleteFunc(slices.Clone(column.sought), func(u *usedColumn) bool {
		if len(u.Codes) == 0 {
			return !isNumber || err == nil && amount == 0 && u.resemblance(c.Heading) == 0
		}
		code := u.codes.find(c.Text)
		return code == nil || code == u.defaultCode()
	})
}

func (u *usedColumn) isEnd() bool { return u.Kind == Dates && strings.HasSuffix(u.Name, "_until") }

func (r Row) endsBy(end *usedColumn, day date.Date) bool {
	last, err := r.Cell(end.Name).Date()
	return err == nil && last <= day
}

// isPremature reports whether a cell has a future date, in a list of events that each take effect immediately.
func (l *layout) isPremature(c Cell, today date.Date) bool {
	if !l.listsEvents || today == 0 || !c.isDateLike() || validityName.MatchString(c.Heading) {
		return false
	}
	day, err := c.Date()
	return err == nil && day > today
}

// refuseAsField returns the error of a column that may be one of these fields.
func (l *layout) refuseAsField(c Cell, fields []*usedColumn) *RowError {
	column := c.column
	if column.question == nil {
		slices.SortStableFunc(fields, func(a, b *usedColumn) int {
			return b.resemblance(c.Heading) - a.resemblance(c.Heading)
		})
		proposed := ""
		if fields[0].at < 0 && (fields[0].Kind == Dates || !fields[0].Sought) &&
			(len(fields) == 1 || fields[0].resemblance(c.Heading) > fields[1].resemblance(c.Heading)) {
			proposed = fields[0].Name
		}
		isUnlikely := func(u *usedColumn) bool {
			return u != column.rivalEnd && (u.at >= 0 || u.Sought && u.Kind != Dates)
		}
		l.askColumn(column, proposed, slices.DeleteFunc(fields, isUnlikely)...)
	}
	field := bilingual.Format("a limit, an amount, a mandate or a status", "限额、金额、代缴委托或状态")
	if first := column.question.Answers[0].Word; first != mapping.Ignore {
		field = bilingual.Text{EN: first, ZH: " " + first}
	}
	return column.rowError(c.Row, bilingual.Format("the column may be %s, but its heading is not known",
		"该列可能是%s，但表头无法识别", field), column.fixMeaning()).asking(column.question)
}
