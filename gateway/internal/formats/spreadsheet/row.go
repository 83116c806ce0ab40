package spreadsheet

// This file tells the rows of the list from notes and signatures, and checks how they are shown.

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"gongji/gateway/internal/support/bilingual"
)

// rawRow is a row as the file stores it, from column A on.
type rawRow struct {
	number  int
	cells   []rawCell
	hidden  bool
	unended bool   // the last line of a text, without a line end
	comment string // the comments on its cells
}

func (r rawRow) cell(at int) rawCell {
	if at < 0 || at >= len(r.cells) {
		return rawCell{}
	}
	return r.cells[at]
}

// isOwn reports whether the cell has a value that does not come from a merged range above.
func (c rawCell) isOwn() bool { return !c.is(flagRepeated) && !c.isEmpty() }

func (r rawRow) isEmpty() bool { return !slices.ContainsFunc(r.cells, rawCell.isOwn) }

func (r rawRow) texts() []string {
	texts := make([]string, len(r.cells))
	for i, c := range r.cells {
		texts[i] = strings.TrimFunc(c.text, isBlank)
	}
	return texts
}

// join returns the texts of the row's own cells, separated by tabs.
func (r rawRow) join() string {
	var texts []string
	for _, c := range r.cells {
		if c.isOwn() {
			texts = append(texts, strings.TrimFunc(c.text, isBlank))
		}
	}
	return strings.Join(texts, "\t")
}

var (
	// recordKey looks like an identity number, a permit's number or the reference of a movement.
	recordKey = regexp.MustCompile(`^([1-9][0-9]{5}(19|20)[0-9]{9}[0-9Xx]$|[HM][0-9]{8}|h-[0-9]{6}-)`)
	figure    = regexp.MustCompile(`[0-9]{5}|^[^\p{L}]*[0-9][^\p{L}]*$`)
)

// hasRecord reports whether the row names a person or a movement.
func (r rawRow) hasRecord() bool {
	return slices.ContainsFunc(r.cells, func(c rawCell) bool {
		const keyMin = 9
		text, _ := cleanText(c.text)
		return len(text) >= keyMin && !c.is(flagRepeated) && recordKey.MatchString(text)
	})
}

// hasFigure reports whether the row has a number, which no row of headings has.
func (r rawRow) hasFigure() bool {
	return slices.ContainsFunc(r.cells, func(c rawCell) bool { return figure.MatchString(c.text) })
}

// Row is one row of the list.
type Row struct {
	Number  int  // as the spreadsheet shows it
	Refused bool // something is wrong in the row

	reported string // the column of a cell that was already rejected
	layout   *layout
	cells    []Cell // in the order of the caller's columns
}

// Cell returns the cell of a column; an empty one if the file has no such column.
func (r Row) Cell(name string) Cell {
	for i := range r.cells {
		if r.layout.used[i].Name == name {
			return r.cells[i]
		}
	}
	return Cell{Row: r.Number, Heading: name}
}

func (l *layout) makeCell(raw rawRow, at int) Cell {
	column := l.column(at)
	c := Cell{Row: raw.number, Column: column.letters, Heading: column.heading, raw: raw.cell(at), column: column}
	text, forced := cleanText(c.raw.text)
	c.Text = text
	c.raw.flags.set(flagText, forced)
	return c
}

var (
	// noteLabel begins a signature, a date, a page number or a note.
	noteLabel = regexp.MustCompile(`^[(*※\s]*((制表|填表|填报|编制|录入|审核|复核|审批|审定|经办|负责|主管|领导|会计|出纳|财务|单位|部门|科室|` +
		`分管|机构|操作|联系|电话|打印|导出|报送|签字|签名|签章|盖章|公章|日期|时间|备注|附注|注|说明|注意|事项|数据来源|金额|币种|名称|人|员|\s)+` +
		`([:(\t)]|$)|第\s*[0-9]+\s*页|共\s*[0-9]+\s*页|以下空白|以下无|[0-9 ]*年[0-9 ]*月[0-9 ]*日$|[-=_—]{3,}$|` +
		`((prepared|checked|approved|reviewed|signed|printed|exported|generated) (by|on|at)|page [0-9]+)\b|` +
		`(notes?|signature|date|source|unit)\s*:)`)
	// signature is a label with a name after a blank, or a place for a seal.
	signature    = regexp.MustCompile(`^(制表|填表|填报|审核|复核|审批|经办|负责)人? |\((盖章|公章|签章|签字|签名)\)`)
	numberedNote = regexp.MustCompile(`^\(?[0-9]{1,2}[.、)]\s*[^0-9\t][^\t]*$`)
)

// skipRow handles a row that is not part of the list, and reports whether it was one.
func (t *Table) skipRow(raw rawRow) bool {
	inNotes := t.inNotes
	t.inNotes = false
	if raw.isEmpty() {
		t.inNotes = inNotes
		t.report(t.checkComment(raw, false))
		return true
	}
	filled := slices.ContainsFunc(t.layout.used, func(u *usedColumn) bool {
		return u.Kind != Remarks && raw.cell(u.at).isOwn()
	})
	if raw.hasRecord() {
		return false
	}
	text := raw.join()
	switch folded := fold(text); {
	case t.known[text]:
		t.about.Notes.Add(raw.number)
	case t.readTotal(raw):
	case !filled, !t.hasAmount(raw) && isNote(folded, inNotes):
		t.inNotes = true
		t.readNote(raw)
	default:
		return false
	}
	return true
}

func isNote(text string, afterNote bool) bool {
	return noteLabel.MatchString(text) || signature.MatchString(text) || afterNote && numberedNote.MatchString(text)
}

func (t *Table) hasAmount(raw rawRow) bool {
	return slices.ContainsFunc(t.layout.used, func(u *usedColumn) bool {
		if u.Kind != Amounts || u.at < 0 {
			return false
		}
		_, err := t.layout.makeCell(raw, u.at).signedAmount()
		return err == nil
	})
}

// readNote checks a title, a note or a signature row, and lists it.
func (t *Table) readNote(raw rawRow) {
	t.about.Notes.Add(raw.number)
	t.report(t.checkNote(raw))
	for _, c := range raw.cells {
		if text := fold(c.text); c.isOwn() && notable.MatchString(text) && parseUnit(normalize(text)) == "" {
			t.about.quote(c.text).Add(raw.number)
		}
	}
}

// notable is a note that explains something or speaks of amounts, as opposed to a plain title or a signature.
var notable = regexp.MustCompile(`^\PL*(备?注|附注|说明|notes?\b).*\pL|金额|数值|小数|倍|年[初末]|amount`)

func (t *Table) checkNote(raw rawRow) error {
	for at, c := range raw.cells {
		if !c.isOwn() {
			continue
		}
		if reason, fix := t.judgeNote(c.text); reason.EN != "" {
			return &RowError{Row: raw.number, Column: columnLetters(at), Reason: reason, Fix: fix}
		}
	}
	return t.checkComment(raw, false)
}

// checkComment checks the comments on the cells of a row, and lists the row if it has any.
func (t *Table) checkComment(raw rawRow, isRecord bool) error {
	if raw.comment == "" {
		return nil
	}
	t.about.Comments.Add(raw.number)
	reason, fix := t.judgeNote(raw.comment)
	if reason.EN == "" && isRecord && isVoidMark(fold(raw.comment), false) {
		reason, fix = voidReason(), bilingual.Text{EN: "delete the row, or the comment", ZH: "请删除本行，或删除批注"}
	}
	if reason.EN == "" {
		return nil
	}
	return &RowError{
		Row: raw.number, Found: bilingual.Text{EN: "a comment on a cell", ZH: "单元格批注"}, Reason: reason, Fix: fix,
	}
}

// makeRow returns the row with all its cells, even if there is an error.
func (t *Table) makeRow(raw rawRow) (Row, error) {
	l := &t.layout
	r := Row{Number: raw.number, layout: l, cells: make([]Cell, len(l.used))}
	err := cmp.Or(l.checkShape(raw), l.checkCutOff(raw))
	for i, u := range l.used {
		if u.at < 0 {
			r.cells[i] = Cell{Row: raw.number, Heading: u.Name}
			continue
		}
		r.cells[i] = l.makeCell(raw, u.at)
		c := &r.cells[i]
		text, wrong := c.readAs(u.Kind)
		if c.Text = text; err == nil && wrong != nil {
			err, r.Refused, r.reported = wrong, true, c.Column
		}
		t.about.noteCell(c, u)
	}
	if t.isForeign(r) {
		return r, cmp.Or(err, t.checkComment(raw, true))
	}
	return r, cmp.Or(err, t.checkOtherCells(raw, r), t.checkComment(raw, true))
}

func (t *Table) isForeign(r Row) bool { return t.options.Foreign != nil && t.options.Foreign(r) }

// readAs returns the text that the cell shows, and an error if its meaning is not certain.
func (c Cell) readAs(kind ColumnKind) (string, error) {
	switch {
	case c.raw.is(flagStruck) && !c.Empty():
		return c.Text, c.Refuse(bilingual.Text{EN: "the cell is struck through", ZH: "单元格带有删除线"},
			bilingual.Text{EN: "delete the row or the struck text, or remove the strikethrough", ZH: "请删除本行或被划掉的文字，或取消删除线"})
	case c.raw.is(flagCovered) && kind != Remarks, c.raw.is(flagRepeated) && kind == Amounts && !c.Empty():
		return c.Text, c.Refuse(bilingual.Text{
			EN: "the cell is merged, so it has no value of its own", ZH: "该单元格已与其他单元格合并，没有自己的值",
		},
			bilingual.Text{EN: "unmerge the cells and fill in each one", ZH: "请取消合并，并逐格填写"})
	}
	if err := c.checkReadable(); err != nil || kind == Amounts || kind == Dates {
		return c.Text, err
	}
	var err error
	if c.Text, err = c.shown(); err == nil && kind == Identifier {
		err = c.checkIdentifier()
	}
	return c.Text, err
}

// checkShape rejects a hidden row, and a line of text whose cells have slipped.
func (l *layout) checkShape(raw rawRow) error {
	if raw.hidden {
		return &RowError{
			Row: raw.number, Reason: bilingual.Text{EN: "the row is hidden or filtered out", ZH: "本行已被隐藏或筛选掉"},
			Fix: bilingual.Text{EN: "show all rows, and delete those that should not be processed", ZH: "请取消隐藏和筛选，并删除不应处理的行"},
		}
	}
	if !l.strict {
		return nil
	}
	fix := bilingual.Text{
		EN: "an amount with a comma, such as 4,084.00, must be in quotation marks", ZH: "含逗号的金额（如4,084.00）须加引号",
	}
	beyond := rawRow{cells: raw.cells[min(l.width, len(raw.cells)):]}
	for at := 1; at < len(raw.cells) && beyond.isEmpty(); at++ {
		u, next := l.column(min(at-1, l.width)).use, raw.cells[at].text
		afterAmount := l.commas && u != nil && u.Kind == Amounts && !l.column(at).expectsNumber(next)
		if (afterAmount || len(raw.cells) > l.cells) && isSplitAmount(raw.cells[at-1].text, next) {
			if len(raw.cells) <= l.cells {
				return l.columns[at-1].rowError(raw.number, bilingual.Text{
					EN: "a comma seems to have split the amount", ZH: "金额似被逗号分成了两格",
				},
					bilingual.Text{
						EN: fix.EN + "; if the amount is right, write it with two decimal places", ZH: fix.ZH + "；如金额无误，请写成两位小数",
					})
			}
			beyond = raw
		}
	}
	if beyond.isEmpty() {
		return nil
	}
	return &RowError{
		Row: raw.number, Column: columnLetters(l.width),
		Found:  bilingual.Text{EN: "a cell without a heading", ZH: "没有表头的单元格"},
		Reason: bilingual.Text{EN: "the row has more cells than the header", ZH: "本行的单元格比表头多"}, Fix: fix,
	}
}

var (
	thousands     = regexp.MustCompile(`^[-¥￥ ]*[1-9][0-9]{0,2}$`)
	numberHeading = regexp.MustCompile(`[额数费号码率龄缴金元币]|划入|合计|险种|amount|balance|number|code`)
	hundreds      = regexp.MustCompile(`^[0-9]{3}(\.[0-9]{1,2})?元?$`)
)

// expectsNumber reports whether a number can be the column's own, rather than the end of the amount to its left. No
// program writes 084.10, or 200.00 beside an amount without decimal places.
func (c *column) expectsNumber(text string) bool {
	isAmount, hasPoint := c.use != nil && c.use.Kind == Amounts, strings.Contains(text, ".")
	if strings.HasPrefix(text, "0") && (isAmount || hasPoint) {
		return false
	}
	if !hundreds.MatchString(text) || c.ignored || c.use != nil && !isAmount && c.use.Kind != Remarks {
		return true
	}
	return (isAmount || numberHeading.MatchString(fold(c.heading))) && (!hasPoint || !strings.HasSuffix(text, "0"))
}

// isSplitAmount reports whether two neighbours look like one amount that its comma has split: 4 and 084.00.
func isSplitAmount(left, right string) bool {
	return thousands.MatchString(left) && hundreds.MatchString(right)
}
