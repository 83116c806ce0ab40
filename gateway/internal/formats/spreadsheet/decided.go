package spreadsheet

// This file applies a mapping to a file, detects a changed layout, and makes the mapping that describes a file.

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"gongji/gateway/internal/formats/mapping"
	"gongji/internal/bilingual"
)

// dailyPart is a date, a time or a count, which changes from one file to the next.
var dailyPart = regexp.MustCompile(`[0-9〇一二三四五六七八九十]+\s*[年月日季批期家人笔条户]|[0-9]{1,4}([-/.][0-9]{1,2}){2}|` +
	`(19|20)[0-9]{2}([-/.]?[0-9]{1,2}){0,2}|[0-9]+(:[0-9]+)+`)

// stable returns what must stay the same in a heading or a note.
func stable(text string) string { return normalize(dailyPart.ReplaceAllString(fold(text), "")) }

func headingKey(heading string) string { return stable(printable(heading)) }

// The keys of values that are not written as they are.
const (
	emptyKey   = "<empty>"
	dateKey    = "<date>"
	digestMark = "#"
)

// digestKey stands for free text in a mapping, because such a text may name a person.
func digestKey(text string) string {
	text = fold(text)
	digest := sha256.Sum256([]byte(stable(text)))
	return fmt.Sprintf("%s%s%x", doubtWord.FindString(text), digestMark, digest[:4])
}

// valueKey returns how a mapping names the value of a cell.
func valueKey(c Cell, inClear bool) string {
	switch {
	case c.Empty():
		return emptyKey
	case c.isDateLike():
		return dateKey
	case inClear:
		return fold(c.Text)
	}
	return digestKey(c.Text)
}

// decision returns what the mapping says about the value of a cell, or "".
func (c Cell) decision() string {
	if c.column == nil || len(c.column.values) == 0 {
		return ""
	}
	if d := cmp.Or(c.column.values[fold(c.Text)], c.column.values[valueKey(c, true)]); d != "" {
		return d
	}
	if !c.column.hasDigests {
		return ""
	}
	return c.column.values[digestKey(c.Text)]
}

// mayShow reports whether a text of the row can be printed and saved. It must be short, and it cannot be a person's
// name or number, not even in a row whose cells have slipped.
func (r Row) mayShow(text string) bool {
	const bytesMax = 60
	if len(text) > bytesMax || personalNumber.MatchString(text) || printable(text) != text {
		return false
	}
	for i, u := range r.layout.used {
		own := r.cells[i].Text
		isName := strings.HasSuffix(u.Name, "name") && own != ""
		isCode := func(o *usedColumn) bool { return o.codes[own] != nil }
		if isName && (strings.Contains(text, own) || personalNumber.MatchString(own) ||
			slices.ContainsFunc(r.layout.coded, isCode)) ||
			u.Kind == Identifier && own != "" && !identifies(own) {
			return false
		}
	}
	return true
}

// nameColumns gives each column its key in a mapping: its heading, or its letters if that is not unique.
func (l *layout) nameColumns() map[string]int {
	count, places := map[string]int{}, map[string]int{}
	for at := range l.width {
		count[headingKey(l.columns[at].heading)]++
	}
	for at := range l.columns {
		c := &l.columns[at]
		key := headingKey(c.heading)
		if places[normalize(c.key)], places[key] = at, at; key != "" && count[key] == 1 {
			c.key = printable(c.heading)
		}
	}
	return places
}

// placeKey names a column by its letters, also beyond the header.
var placeKey = regexp.MustCompile(`^column ([A-Z]{1,3})$`)

// applyMapping checks the mapping against the header, and gives the columns their decided values.
func (l *layout) applyMapping(m *mapping.Mapping) error {
	places, seen := l.nameColumns(), map[mapping.Decision]bool{}
	if err := compareHeaders(m.Header, l.header()); err != nil {
		return err
	}
	fields := []string{mapping.Ignore, mapping.Read, mapping.ByValue}
	for _, u := range l.used {
		fields = append(fields, u.Name)
	}
	for _, d := range m.Decisions() {
		var err error
		same := mapping.Decision{Section: d.Section, Column: headingKey(d.Column), Key: fold(d.Key)}
		switch d.Section {
		case mapping.Unit:
			err = d.Expect(units...)
		case mapping.Columns:
			same.Key = headingKey(d.Key)
			err = cmp.Or(d.Expect(fields...), l.applyTo(places, d.Key, d))
		case mapping.Values, mapping.Seen:
			err = l.applyTo(places, d.Column, d)
		default:
			continue
		}
		if seen[same] && d.Section != mapping.Seen {
			err = d.Reject("the mapping has this entry twice: remove one", "该项重复：请删除其一")
		}
		if seen[same] = true; err != nil {
			return err
		}
	}
	return nil
}

// applyTo applies a decision to the column with a key.
func (l *layout) applyTo(places map[string]int, key string, d mapping.Decision) error {
	at, found := places[headingKey(key)]
	if m := placeKey.FindStringSubmatch(key); m != nil && !found {
		at, found = columnPlace(m[1])
	}
	if !found {
		return d.Reject("the file has no such column: correct the heading, or save a new mapping",
			"文件中没有该列：请更正表头，或重新保存映射")
	}
	c := l.column(at)
	if d.Section == mapping.Seen {
		if c.known == nil {
			c.known = map[string]bool{}
		}
		c.known[d.Key], c.known[fold(d.Key)] = true, true
		return nil
	}
	c.byValue = c.byValue || d.Section == mapping.Columns && d.Value == mapping.ByValue
	c.isAccepted = c.isAccepted || d.Section == mapping.Columns && d.Value == mapping.Read
	if c.ignored = c.ignored || d.Section == mapping.Columns && d.Value == mapping.Ignore; c.ignored ||
		d.Section == mapping.Columns {
		return nil
	}
	if c.values == nil {
		c.values, l.decided = map[string]string{}, append(l.decided, at)
	}
	c.values[fold(d.Key)] = d.Value
	c.hasDigests = c.hasDigests || strings.Contains(d.Key, digestMark)
	accepted := []string{mapping.Skip, mapping.Read}
	if c.use != nil && c.use.Kind != Remarks {
		accepted[1] = mapping.Empty
		for _, code := range c.use.Codes {
			accepted = append(accepted, code.Value)
		}
	}
	return d.Expect(accepted...)
}

func (l *layout) header() []string {
	header := make([]string, l.width)
	for at := range header {
		header[at] = printable(l.columns[at].heading)
	}
	return header
}

// compareHeaders returns an error that names the first difference from a saved header, if there is one.
func compareHeaders(saved, now []string) error {
	has := func(header []string, heading string) bool {
		key := headingKey(heading)
		return slices.ContainsFunc(header, func(h string) bool { return headingKey(h) == key })
	}
	at := 0
	for at < min(len(saved), len(now)) && headingKey(saved[at]) == headingKey(now[at]) {
		at++
	}
	if len(saved) == 0 || at == max(len(saved), len(now)) {
		return nil
	}
	removed := at < len(saved) && !has(now[at:], saved[at])
	added := at < len(now) && !has(saved[at:], now[at])
	switch letters := columnLetters(at); {
	case removed && added:
		return changedError("column %s was %s and is now %s", "%s列由%s变为%s",
			letters, quoteName(saved[at]), quoteName(now[at]))
	case removed:
		return changedError("column %s was removed", "缺少%s列", quoteName(saved[at]))
	case added:
		return changedError("column %s was added", "新增了%s列", quoteName(now[at]))
	default:
		return changedError("column %s has moved to %s", "%s列已移至%s列", quoteName(now[at]), letters)
	}
}

func changedError(en, zh string, args ...any) error {
	return fileError("the layout differs from the mapping: %s; check the file, and if the change is intended, "+
		"use --save-mapping without --mapping", "版式与映射不符：%s；请核对文件，如确需变更，请去掉 --mapping 并用 --save-mapping 重新保存",
		bilingual.Format(en, zh, args...))
}

// isLeftOut reports whether the mapping skips the row because of one of its values.
func (l *layout) isLeftOut(raw rawRow) bool {
	return slices.ContainsFunc(l.decided, func(at int) bool { return l.makeCell(raw, at).decision() == mapping.Skip })
}

// hasListedValues reports whether the column's values are decided one by one, which free text is not.
func (c *column) hasListedValues() bool {
	if c.use != nil || c.role == roleRemark || c.role == roleOther {
		return false
	}
	return c.role != roleUnknown && len(c.values)+len(c.asked) > 0 || c.isStatus || len(c.values) > 0 && !c.hasDigests
}

// makeMapping returns the decisions, together with all that a later file must have in common with this one.
func (t *Table) makeMapping() mapping.Mapping {
	m, l := t.options.Mapping.Clone(), &t.layout
	m.Header = l.header()
	m.Apply(t.learned...)
	decided := map[string]bool{}
	for key := range m.Columns {
		decided[headingKey(key)] = true
	}
	for at := range l.columns {
		switch c := &l.columns[at]; {
		case decided[headingKey(c.key)]:
		case c.ignored:
			m.Apply(c.decide(mapping.Ignore))
		case c.use != nil && !c.doubtful && len(c.use.again) == 0:
			m.Apply(c.decide(c.use.Name))
		case len(c.counted) > fewValues && t.mayHideMeaning(c): // A shorter file must raise no question.
			m.Apply(c.decide(mapping.Read))
		case c.hasListedValues():
			keys := slices.Collect(maps.Keys(c.seen))
			if c.filled < l.records && c.firstEmpty == 0 && c.values[emptyKey] == "" {
				keys = append(keys, emptyKey)
			}
			for _, key := range keys {
				m.Apply(mapping.Decision{Section: mapping.Values, Column: c.key, Key: key, Value: mapping.Read})
			}
		}
		// Nothing but a status can void a booked entry.
		if c := &l.columns[at]; t.options.Frame == nil || c.askStatus != nil {
			m.Apply(l.listSeen(c)...)
		}
	}
	return m
}

// decideSheet returns what the mapping says about a sheet, or "". A name with other numbers counts as the same, unless
// the mapping or the workbook has several such names.
func decideSheet(decisions map[string]string, name string, all []sheetEntry) string {
	if d, ok := decisions[printable(name)]; ok || len(decisions) == 0 {
		return d
	}
	form := func(s string) string { return digitRuns.ReplaceAllString(headingKey(s), "") }
	own, decision, alike := form(name), "", 0
	for key, d := range decisions {
		if form(key) == own {
			decision, alike = d, alike+1
		}
	}
	// Only a sheet to read may have a twin, because two such sheets lead to a question.
	isTwin := func(s sheetEntry) bool {
		return s.Name != name && form(s.Name) == own && (decision == mapping.Skip || decisions[printable(s.Name)] != "")
	}
	if alike != 1 || slices.ContainsFunc(all, isTwin) {
		return ""
	}
	return decision
}

var digitRuns = regexp.MustCompile(`[0-9]+`)
