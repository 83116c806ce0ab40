package spreadsheet

// This file finds the header of a table, which may have a title above it and may take several rows.

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"gongji/gateway/internal/support/bilingual"
)

// readRow is a row that was read ahead, or the error in its place.
type readRow struct {
	rawRow

	err error
}

// readAhead reads the first rows that are not empty.
func (t *Table) readAhead() error {
	for size := 0; len(t.ahead) < headerRows && size < aheadMax; {
		raw, err := t.source.nextRow()
		if errors.Is(err, io.EOF) {
			break
		}
		if _, refused := errors.AsType[*RowError](err); err != nil && !refused {
			return err
		}
		if err == nil && raw.isEmpty() && raw.comment == "" {
			continue
		}
		raw.cells = slices.Clone(raw.cells)
		t.ahead = append(t.ahead, readRow{raw, err})
		size += len(raw.cells)
		t.hasList = t.hasList || raw.hasRecord()
		if t.otherUnit.name == "" {
			t.otherUnit = unitNote{statedUnit(raw.join()), raw.number}
		}
	}
	return nil
}

// aheadMax is how many cells are kept while looking for the header.
const aheadMax = 1 << 16

// findHeader finds the header in a source that was just opened. It returns the source's errors. What is wrong with the
// header is the table's problem.
func (t *Table) findHeader() error {
	if err := t.readAhead(); err != nil {
		return err
	}
	v, nearestRow := newVocabulary(t.options), 0
	t.layout = v.makeLayout(nil)
	for i := range t.ahead {
		l, height := v.readHeader(t.ahead[i:])
		if l.countFound() > 1 && i+height < len(t.ahead) && t.ahead[i+height].hasFigure() {
			t.hasList = true
		}
		if l.isComplete() {
			v.examineUnused(&l)
			t.layout, t.about.HeaderRow = l, t.ahead[i].number
			t.hasList = i+height < len(t.ahead)
			t.problem = l.check(t.about.HeaderRow, t.options.Ignore)
			t.readTitle(t.ahead[:i], t.ahead[i:i+height])
			t.ahead = t.ahead[i+height:]
			return nil
		}
		if l.countFound() > t.layout.countFound() {
			t.layout, nearestRow = l, t.ahead[i].number
		}
	}
	t.problem = t.layout.missingError(nearestRow)
	return nil
}

// rank orders the sheets of a workbook by how much they look like the list.
func (t *Table) rank() int {
	rank := t.layout.countFound()
	if t.layout.isComplete() {
		rank += len(t.options.Columns)
		if t.hasList {
			rank += 2 * len(t.options.Columns)
		}
	}
	return rank
}

// readTitle checks the rows above the header, and the notes in the header itself.
func (t *Table) readTitle(title, header []readRow) {
	t.known = map[string]bool{}
	for _, r := range title {
		switch {
		case r.hasRecord():
			t.report(&RowError{
				Row: r.number, Reason: bilingual.Text{EN: "a data row is above the header", ZH: "表头上方有数据行"},
				Fix: bilingual.Text{EN: "move it below the header, or delete it", ZH: "请移到表头下方，或删除"},
			})
		case !t.readTotal(r.rawRow):
			t.known[r.join()] = true
			t.readNote(r.rawRow)
			t.checkGroupHeadings(r.rawRow)
		}
	}
	for _, r := range header {
		t.known[r.join()] = true
		t.report(t.checkComment(r.rawRow, false))
	}
	t.checkHeaderNotes()
}

// otherPeriod says that the amounts below it are not the current ones.
var otherPeriod = regexp.MustCompile(`^(年初|期初|月初|上[年月期][末度]?|去年|历年|冻结|累计)$`)

// checkGroupHeadings rejects a word above the heading of an amount that changes its meaning.
func (t *Table) checkGroupHeadings(title rawRow) {
	for _, u := range t.layout.used {
		word := normalize(title.cell(u.at).text)
		if u.Kind == Amounts && otherPeriod.MatchString(word) && !strings.Contains(t.layout.columns[u.at].heading, word) {
			t.report(t.layout.columns[u.at].rowError(title.number,
				bilingual.Text{EN: "the text above the heading may change the meaning of the column", ZH: "表头上方的文字可能改变该列的含义"},
				bilingual.Text{EN: "write the whole heading in one cell", ZH: "请把完整的表头写在一个单元格中"}))
		}
	}
}

func (t *Table) checkHeaderNotes() {
	for i := range t.layout.columns {
		c := &t.layout.columns[i]
		if c.use != nil || c.ignored || !noteHeading.MatchString(fold(c.heading)) {
			continue
		}
		if unit := statedUnit(c.heading); unit != "" && !t.layout.hasUnit(unit) {
			reason, fix := t.judgeNote(c.heading)
			t.report(c.rowError(t.about.HeaderRow, reason, fix))
		}
	}
}

// noteHeading is a note about the table in the header row, as opposed to a column with a unit of its own.
var noteHeading = regexp.MustCompile(
	`^\PL*((金额|余额|货币)?单位\s*[:为(]|币种|备?注|说明|units?\b|[分角]\PL*$|[百千万]元)`)

// readHeader reads the first row as a header, together with the rows of subheadings below it. It also returns the
// number of these rows.
func (v *vocabulary) readHeader(rows []readRow) (layout, int) {
	const heightMax = 3
	headings := rows[0].texts()
	l, height := v.makeLayout(headings), 1
	for ; l.countFound() > 0 && height < min(len(rows), heightMax); height++ {
		lower := rows[height]
		if lower.err != nil || lower.hasFigure() {
			break
		}
		joined := v.joinHeadings(headings, lower.texts())
		next := v.makeLayout(joined)
		if !l.continuesIn(lower.rawRow, &next) {
			break
		}
		headings, l = joined, next
	}
	return l, height
}

// continuesIn reports whether a row without figures belongs to the header above it; joined is the layout of both.
func (l *layout) continuesIn(lower rawRow, joined *layout) bool {
	spanning, refined := 0, 0
	for _, u := range l.used {
		switch c := lower.cell(u.at); {
		case u.at < 0:
		case c.is(flagRepeated):
			return true
		case c.isEmpty():
			spanning++
		case u.Kind != Remarks:
			refined++
		}
	}
	if !l.isComplete() {
		return spanning > 1
	}
	return refined > 0 && joined.isComplete() && joined.check(0, nil) == nil
}

// joinHeadings makes one heading of each heading and its subheading. A heading also covers the subheadings to its right
// that have none.
func (v *vocabulary) joinHeadings(upper, lower []string) []string {
	joined := make([]string, max(len(upper), len(lower)))
	copy(joined, upper)
	group := ""
	for i, sub := range lower {
		if joined[i] != "" || sub == "" {
			group = joined[i]
		}
		if sub == "" || sub == group {
			group = ""
			continue
		}
		joined[i] = v.joinHeading(group, sub)
	}
	return joined
}

func (v *vocabulary) joinHeading(group, sub string) string {
	if group == "" {
		return sub
	}
	candidates := []string{group + " " + sub, sub + "（" + group + "）", group + "（" + sub + "）"}
	for _, heading := range candidates {
		if m := v.match(heading); m.index >= 0 && !m.doubtful {
			return heading
		}
	}
	if v.match(sub).index >= 0 {
		return candidates[1]
	}
	return candidates[2]
}

// missingError says which columns the row lacks, with the headings that would do; row is 0 if none has any.
func (l *layout) missingError(row int) error {
	var en, zh []string
	for _, u := range l.used {
		if u.isMissing() {
			en, zh = append(en, u.Name), append(zh, append(u.Headings, u.Name)[0])
		}
	}
	where, whereZH := "no header row was found", "没有找到表头"
	if row > 0 {
		where, whereZH = fmt.Sprintf("the header in row %d is not complete", row), fmt.Sprintf("第%d行的表头不完整", row)
	}
	names := strings.Join(zh, "、")
	return fileError(where+": missing "+strings.Join(en, ", ")+"; add the column, or change its heading to "+names,
		whereZH+"：缺少"+names+"；请添加该列，或改用此表头")
}
