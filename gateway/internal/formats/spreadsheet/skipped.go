package spreadsheet

// This file collects the titles and the values of unused columns. People judge them in the summary and in an approval
// request, and a mapping remembers the values.

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

const (
	fewValues = 12 // a column with more values is not a category
	titlesMax = 12 // titles and notes that are quoted
)

// The keys of values that change from file to file, so that a mapping remembers only their form.
const (
	numberKey = "<number>"
	nameKey   = "<name>"
)

// changingNumber is an amount, a time, a month or a serial number, as opposed to a code.
var changingNumber = regexp.MustCompile(
	`^\PL*[0-9](\.[0-9]{2}|\.[1-9]|:[0-9]{2})\PL*$|^20[0-9]{2}[01][0-9]$|^\P{Han}*[0-9]{7}\P{Han}*$`)

// countedValue is one value of an unused column.
type countedValue struct {
	text, key string
	rows      int
	isPlain   bool // it needs no answer
}

// title is the text of a row outside the list.
type title struct {
	text string
	row  int
}

func (t *Table) addTitle(raw rawRow) {
	var texts []string
	for _, c := range (Row{layout: &t.layout, raw: raw}).Cells() {
		if c.raw.isDate() && c.serialDate().Valid() {
			c.Text = c.serialDate().String()
		}
		texts = append(texts, c.Text)
	}
	if len(t.titles) < titlesMax {
		t.titles = append(t.titles, title{strings.Join(texts, " "), raw.number})
	} else {
		t.moreTitles.Add(raw.number)
	}
}

// seenKey returns how a mapping remembers the value of a cell.
func (c Cell) seenKey() string {
	hasNumbers := countName.MatchString(c.Heading) || containsAny(c.Heading, []string{"电话", "号码"})
	switch text := fold(c.Text); {
	case c.Empty(), c.isDateLike():
		return valueKey(c, true)
	case secretHeading.MatchString(c.Heading):
		return nameKey
	case changingNumber.MatchString(text), hasNumbers && digitRuns.MatchString(text),
		documentNumber.FindString(c.Text) == c.Text: // The digest of a short number could be guessed.
		return numberKey
	case strings.HasSuffix(c.Heading, "名"), likelyName.FindString(text) == text:
		return nameKey
	case strings.ContainsFunc(text, isHan):
		return dailyPart.ReplaceAllString(text, "…")
	default:
		return text
	}
}

// countValue counts a cell of an unused column, until the column has too many values. Dates count as one value, because
// they may be dates of birth.
func (c *column) countValue(r Row, cell Cell) {
	if len(c.counted) > fewValues {
		return
	}
	text := cell.Text
	if cell.isDateLike() {
		text = dateKey
	}
	at := slices.IndexFunc(c.counted, func(v countedValue) bool { return v.text == text })
	if at < 0 {
		at = len(c.counted)
		c.counted = append(c.counted, countedValue{text: strings.Clone(text), key: cell.seenKey(), isPlain: r.isPlain(cell)})
	}
	c.counted[at].rows++
}

// listValues returns the values of an unused column with its empty cells, or nil if it has too many.
func (l *layout) listValues(c *column) []countedValue {
	if c.use != nil || len(c.counted) > fewValues || c.heading == "" && !c.hasValues {
		return nil
	}
	empty := countedValue{text: emptyKey, key: emptyKey, rows: l.records}
	for _, v := range c.counted {
		empty.rows -= v.rows
	}
	if empty.rows == 0 {
		return c.counted
	}
	return append(slices.Clip(c.counted), empty)
}

// listSeen returns the values of a column that a new mapping remembers. It has a digest of those that name somebody.
// Once a column is watched, only an answer adds a value.
func (l *layout) listSeen(c *column) []mapping.Decision {
	if c.ignored || c.known != nil || c.question != nil {
		return nil
	}
	var seen []mapping.Decision
	for _, v := range l.listValues(c) {
		if !slices.Contains([]string{emptyKey, dateKey, numberKey, nameKey}, v.key) && l.maskValue(c, v.text) != v.text {
			v.key = digestKey(v.text)
		}
		if c.asked[v.key] == nil {
			seen = append(seen, mapping.Decision{Section: mapping.Seen, Column: c.key, Key: v.key})
		}
	}
	return seen
}

// checkSeen returns an error if the mapping has neither seen nor decided the value of a cell.
func (l *layout) checkSeen(r Row, c Cell) *RowError {
	column := c.column
	if column.known[c.Text] || c.decision() != "" || column.known[c.seenKey()] || column.known[digestKey(c.Text)] {
		return nil
	}
	reason := newValueReason()
	if c.Empty() {
		reason = bilingual.Format("the cell is empty, which the mapping does not expect", "单元格为空，而映射中该列没有空值")
	}
	inClear := r.mayShow(c.Text) && l.maskValue(column, c.Text) == c.Text
	return l.refuseValue(column, c.Row, valueKey(c, inClear), "", reason)
}

func newValueReason() bilingual.Text {
	return bilingual.Format("the mapping does not have this value", "映射中没有该值")
}

// listSkipped returns a line for each title and each unused column. The columns whose values differ come first, because
// an approval request may not have room for all.
func (t *Table) listSkipped() []string {
	const titleMax = 120 // characters
	var lines, rest []string
	l := &t.layout
	for _, x := range t.titles {
		lines = append(lines, fmt.Sprintf("[%d] %q", x.row, l.mask(x.text, titleMax)))
	}
	if t.moreTitles.Count > 0 {
		rest = append(rest, "["+t.moreTitles.String()+"] …")
	}
	for at := range l.columns {
		c := &l.columns[at]
		if c.use != nil || c.heading == "" && !c.hasValues {
			continue
		}
		if len(l.listValues(c)) > 1 {
			lines = append(lines, l.describeValues(c))
		} else {
			rest = append(rest, l.describeValues(c))
		}
	}
	return append(lines, rest...)
}

// describeValues returns the heading of an unused column and its counted values, with masked identities.
func (l *layout) describeValues(c *column) string {
	var values []string
	for _, v := range l.listValues(c) {
		if v.text != emptyKey && v.text != dateKey {
			v.text = fmt.Sprintf("%q", l.maskValue(c, v.text))
		}
		values = append(values, fmt.Sprintf("%s ×%d", v.text, v.rows))
	}
	return fmt.Sprintf("[%s] %s: %s", c.letters, l.mask(c.heading, printedMax), cmp.Or(strings.Join(values, ", "), "…"))
}

// ListForApproval returns Skipped, the rows that were left out and the accepted assumptions, in at most so many bytes
// with their line ends.
func (a *About) ListForApproval(bytesMax int) []string {
	const lastLineMax = 120 // bytes
	lines := slices.Clone(a.Skipped)
	if a.LeftOut.Count > 0 {
		lines = slices.Insert(lines, 0, "rows LEFT OUT / 未处理的行: "+a.LeftOut.String())
	}
	if len(a.Mapping.Assume) > 0 {
		lines = slices.Insert(lines, 0, "assumed / 已确认的假设: "+strings.Join(lists.Keys(a.Mapping.Assume), ", "))
	}
	for i, line := range lines {
		if bytesMax -= len(line) + 1; bytesMax < lastLineMax {
			return append(lines[:i], fmt.Sprintf("%d more, see the requester's summary / 另有%[1]d项，见申请人的摘要", len(lines)-i))
		}
	}
	return lines
}
