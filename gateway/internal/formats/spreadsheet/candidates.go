package spreadsheet

// This file asks about an unused column that may be an optional field under an unknown heading.

import (
	"regexp"
	"slices"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/support/bilingual"
)

var (
	// endName is in the heading of a date that may end something, even if it has passed.
	endName = regexp.MustCompile(`[止终满至解退停销]|结束|失效|end|until|expir|valid`)
	// numberName is the heading of numbers that only identify or describe.
	numberName = regexp.MustCompile(`[号码龄]$|^性别$|电话`)
)

// findCandidates returns the fields as which a cell of an unused column would change its row. If one is a date, it
// returns all fields of dates, so that the proposal can tell a start from an end.
func (l *layout) findCandidates(c Cell, today date.Date) []*usedColumn {
	column := c.column
	switch hinted := column.mayBe; {
	case hinted != nil && hinted.Kind != Dates:
		return []*usedColumn{hinted}
	case hinted != nil, column.mayBeDate && c.mayLimit(today):
		fields := slices.DeleteFunc(slices.Clone(l.used), func(u *usedColumn) bool { return u.Kind != Dates })
		slices.Reverse(fields) // an end matters more than a start
		return fields
	case len(column.sought) == 0, c.isDateLike():
		return nil
	}
	const fenMax = 1e10 // longer numbers are those of phones and documents
	amount, err := c.signedAmount()
	return slices.DeleteFunc(slices.Clone(column.sought), func(u *usedColumn) bool {
		if len(u.Codes) == 0 {
			return err != nil || amount == 0 || amount >= fenMax
		}
		code := u.codes.find(c.Text)
		return code == nil || code == u.codes[normalize(u.Default)]
	})
}

// refuseAsField returns the error of a column that may be one of these fields.
func (l *layout) refuseAsField(c Cell, fields []*usedColumn) *RowError {
	column := c.column
	if column.question == nil {
		slices.SortStableFunc(fields, func(a, b *usedColumn) int {
			return b.resemblance(c.Heading) - a.resemblance(c.Heading)
		})
		proposed := ""
		if fields[0].at < 0 && (len(fields) == 1 && !fields[0].Sought ||
			len(fields) > 1 && fields[0].resemblance(c.Heading) > fields[1].resemblance(c.Heading)) {
			proposed = fields[0].Name
		}
		l.askColumn(column, proposed, slices.DeleteFunc(fields, func(u *usedColumn) bool { return u.at >= 0 })...)
	}
	return column.rowError(c.Row, bilingual.Format("the column may be %s, but its heading is not known",
		"该列可能是 %s，但表头无法识别", column.question.Answers[0].Word), column.fixMeaning()).asking(column.question)
}
