package spreadsheet

// This file finds the header of a table, which may have a title above it and may take several rows.

import (
	"cmp"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"

	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

// readRow is a row that was read ahead, or the error in its place.
type readRow struct {
	rawRow

	err    error
	isData bool // it has a figure and several cells, and is no total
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
		t.ahead = append(t.ahead, readRow{raw, err, raw.looksLikeData()})
		size += len(raw.cells)
		for i := 0; i < len(raw.cells) && t.otherUnit.name == ""; i++ {
			if raw.cells[i].isOwn() {
				t.otherUnit = unitNote{noteUnit(raw.cells[i].text, ""), raw.number}
			}
		}
	}
	return nil
}

func (r rawRow) looksLikeData() bool {
	text := fold(r.join())
	return r.hasRecord() || strings.Contains(text, "\t") && r.hasFigure() && !r.numbersColumns() &&
		!totalLabel.MatchString(text) && !noteLabel.MatchString(text)
}

// aheadMax is how many cells are kept while looking for the header.
const aheadMax = 1 << 16

// findHeader finds the header in a source that was just opened. It returns the source's errors. What is wrong with the
// header is the table's problem.
func (t *Table) findHeader() error {
	if err := cmp.Or(t.readAhead(), t.checkPossibleHeadings()); err != nil {
		return err
	}
	v, top, height := newVocabulary(t.options), -1, 0
	t.layout = v.makeLayout(nil)
	for i := 0; i < len(t.ahead) && !t.layout.isComplete(); i++ {
		l, rows := v.readHeader(t.ahead[i:])
		// A header without any known heading is the row of words above the first data.
		isUnknown := top < 0 && i+1 < len(t.ahead) && t.ahead[i+1].isData && t.ahead[i].hasOnlyWords(&t.ahead[i+1].rawRow)
		if l.isComplete() || !t.ahead[i].hasRecord() && (l.countFound() > t.layout.countFound() || isUnknown) {
			t.layout, top, height = l, i, rows
		}
	}
	if top < 0 {
		missing := fileError("%s; %s", "%s；%s", t.layout.describeMissing(0), t.layout.fixMissing())
		t.problem = cmp.Or(t.checkWrongFile(), missing)
		return nil
	}
	title, header := t.ahead[:top], t.ahead[top:top+height]
	t.about.HeaderRow, t.above, t.ahead = header[0].number, t.ahead[:top+height], t.ahead[top+height:]
	if t.problem = cmp.Or(t.layout.applyMapping(&t.options.Mapping), t.checkIgnored()); t.problem == nil {
		v.examineUnused(&t.layout)
		t.problem = t.checkHeader()
	}
	if t.layout.isComplete() {
		t.readTitle(title, header)
	}
	return nil
}

// hasOnlyWords reports whether the row has no figure and is as wide as the next.
func (r rawRow) hasOnlyWords(next *rawRow) bool {
	return !r.hasFigure() && strings.Count(r.join(), "\t") >= max(strings.Count(next.join(), "\t"), 1)
}

func (t *Table) checkIgnored() error {
	for _, name := range t.options.Ignore {
		if !slices.ContainsFunc(t.layout.columns, func(c column) bool { return c.isNamed(name) }) {
			return fileError("--ignore-column %s matches no column heading or column letter",
				"--ignore-column %s 不是表头中的列名或列号", quoteName(name))
		}
	}
	return nil
}

// checkHeader returns an error if a field has no column, or if the meaning of its column is not certain.
func (t *Table) checkHeader() error {
	l := &t.layout
	var missing []*mapping.Question
	for _, u := range l.used {
		if u.at < 0 {
			u.question = l.askField(u, t.ahead)
		}
		if u.isMissing() {
			missing = append(missing, u.question)
		}
	}
	if !l.isComplete() {
		return cmp.Or(t.checkWrongFile(), error(t.doubt(l.describeMissing(t.about.HeaderRow), l.fixMissing(), missing...)))
	}
	for _, u := range l.used {
		if u.at < 0 {
			continue
		}
		if err := cmp.Or(t.checkHeading(u), t.checkTwins(u)); err != nil {
			return err
		}
	}
	return nil
}

func (t *Table) checkHeading(u *usedColumn) error {
	l, row := &t.layout, t.about.HeaderRow
	c := &l.columns[u.at]
	hasFen := func(value string) bool { return strings.Contains(value, ".") }
	switch {
	case c.doubtful:
		return t.doubtFile(c.rowError(row, bilingual.Format(
			"the text in brackets may change the meaning of the column", "表头括号中的文字可能改变该列的含义"),
			bilingual.Format("confirm with a mapping that the column is %s", "请用映射确认该列为%s", u.title())).
			asking(l.askColumn(c, "", u)))
	case u.Kind != Amounts:
	case c.unit != "" && !slices.Contains(units, c.unit):
		return c.headingError(row, bilingual.Format("the unit %s cannot be converted", "无法换算单位%s", c.unit),
			bilingual.Format("export the amounts in yuan", "请以元为单位导出金额"))
	case l.lacksUnit(u):
		return t.doubtFile(c.rowError(row, bilingual.Format(
			"another amount column is not in yuan, and this column has no unit", "另一金额列的单位不是元，而本列未注明单位"),
			fixUnit()).asking(askUnit("")))
	case c.isForeign && c.unit == "" &&
		(unitSuffix.MatchString(normalize(c.heading)) || !slices.ContainsFunc(sample(t.ahead, u.at), hasFen)):
		return t.doubtFile(c.rowError(row, bilingual.Format(
			"neither the heading nor the values show that the unit is yuan", "表头和数值都不能表明单位是元"),
			fixUnit()).asking(askUnit("")))
	case c.isForeign && c.unit == "":
		t.learned = append(t.learned, mapping.Decision{Section: mapping.Unit, Value: yuan})
	}
	return nil
}

// checkTwins accepts a second column for a field only if it repeats the first. checkOtherCell compares the later rows.
func (t *Table) checkTwins(u *usedColumn) error {
	own := sample(t.ahead, u.at)
	for _, at := range u.again {
		first, second := &t.layout.columns[u.at], &t.layout.columns[at]
		if second.index >= 0 && len(own) > 0 && slices.Equal(own, sample(t.ahead, at)) &&
			(u.Kind != Amounts || cmp.Or(first.unit, yuan) == cmp.Or(second.unit, yuan)) {
			second.twinOf = u
			continue
		}
		proposed := ""
		if second.index >= 0 && second.heading != first.heading && u.Kind == Identifier && !hasRepeats(own) {
			proposed = mapping.Ignore
		}
		return t.doubt(
			bilingual.Format("columns %s and %s are both %s", "%s列和%s列都是%s", first.letters, second.letters, u.title()),
			bilingual.Format("choose one with a mapping, or move a second list below the first", "请用映射选择其一；如为并排的两份名单，请上下排列"),
			t.layout.askColumn(second, proposed, u))
	}
	return nil
}

func hasRepeats(values []string) bool { return len(lists.Distinct(values)) < len(values) }

// rank orders the sheets of a workbook by how much they look like the list.
func (t *Table) rank() int {
	rank := t.layout.countFound()
	if t.layout.isComplete() {
		rank += len(t.options.Columns)
		if len(t.ahead) > 0 {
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
		case t.options.Frame != nil && t.readFrame(r.rawRow, true):
			t.known[r.join()] = strings.ContainsAny(fold(r.join()), "0123456789") // repeated labels may have new figures
			t.checkGroupHeadings(r.rawRow)
		case r.hasRecord(), t.options.Frame != nil:
			t.report(refuseRow(r.number, "a data row is above the header", "表头上方有数据行").
				advise("move it below the header, or delete it", "请移到表头下方，或删除"))
		case !t.readTotal(r.rawRow):
			t.known[r.join()] = true
			t.readNote(r.rawRow)
			t.checkGroupHeadings(r.rawRow)
		default:
			t.addTitle(r.rawRow)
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
			t.reportAt(&t.layout.columns[u.at], title.number, t.doubtNote(word, bilingual.Format(
				"the text above the heading may change the meaning of the column", "表头上方的文字可能改变该列的含义")))
		}
	}
}

func (t *Table) checkHeaderNotes() {
	for i := range t.layout.columns {
		c := &t.layout.columns[i]
		if c.use != nil || c.ignored || !noteHeading.MatchString(fold(c.heading)) {
			continue
		}
		t.reportAt(c, t.about.HeaderRow, t.judgeUnit(statedUnit(c.heading)))
	}
}

// reportAt reports the error of a note in a column; nil is none.
func (t *Table) reportAt(c *column, row int, e *RowError) {
	if e != nil {
		t.report(c.rowError(row, e.Reason, e.Fix).asking(e.Question))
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
		isSection := lower.cell(0).isOwn() && l.width > 1 && !strings.Contains(lower.join(), "\t")
		if lower.err != nil || lower.hasFigure() || isSection {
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
	return refined > 0 && joined.isComplete() && joined.isCertain()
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
		if m := v.match(heading, ""); m.index >= 0 && !m.doubtful {
			return heading
		}
	}
	if v.match(sub, "").index >= 0 {
		return candidates[1]
	}
	return candidates[2]
}

// nameMissing names the columns that the header lacks, in Chinese by a heading that would do.
func (l *layout) nameMissing() bilingual.Text {
	var en, zh []string
	for _, u := range l.used {
		if u.isMissing() {
			en, zh = append(en, u.Name), append(zh, append(u.Headings, u.Name)[0])
		}
	}
	return bilingual.Text{EN: strings.Join(en, ", "), ZH: strings.Join(zh, "、")}
}

// describeMissing says which columns a row lacks. The row is 0 if none has any of them.
func (l *layout) describeMissing(row int) bilingual.Text {
	where := bilingual.Format("no header row was found", "没有找到表头")
	if row > 0 {
		where = bilingual.Format("the header in row %d is not complete", "第%d行的表头不完整", row)
	}
	return bilingual.Format("%s: missing %s", "%s：缺少%s", where, l.nameMissing())
}

func (l *layout) fixMissing() bilingual.Text {
	return bilingual.Text{EN: "map a heading to it, or add the column " + l.nameMissing().ZH, ZH: "请把某个表头映射为该列，或添加该列"}
}
