package spreadsheet

// This file matches the headings of a file with the columns that the caller needs.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/xuri/excelize/v2"

	"gongji/gateway/internal/support/bilingual"
)

// usedColumn is a column of the caller and its place in the file.
type usedColumn struct {
	Column

	codes dictionary
	at    int // from 0; -1 if the file does not have it
	again int // a second column with such a heading; -1 if there is none
}

func (u *usedColumn) isMissing() bool { return u.at < 0 && !u.Optional && u.Default == "" }

// column is a column of the file.
type column struct {
	headingMatch

	letters, heading string
	use              *usedColumn // nil if the caller does not need it
	role             columnRole  // of a column that is not used
	rivalOf          *usedColumn // the amount that this column must repeat, or nil
	isFinal          bool        // a rival that claims to be what really counts, so it cannot be zero or empty
	ignored          bool        // by the user's choice
	hidden           bool
	hasValues        bool
	firstEmpty       int // the first row that a confirming column leaves empty

	accepted   rawCell // the last cell that was found harmless, which the next row often repeats
	acceptedIn []Cell  // the row of that cell
	quotedIn   *Rows   // where the summary lists the rows with that cell, or nil

	rounded  Cell // the first identifier that looks rounded
	hasExact bool // a long identifier was not rounded
}

// layout is the header as it was understood.
type layout struct {
	used    []*usedColumn
	coded   []*usedColumn // those that have Codes
	columns []column
	width   int // columns up to the last one that has a heading
	cells   int // cells of the header row, empty ones too
	earlier recordEnds
	strict  bool // a cell without a heading is a mistake, as one comma too many makes in a text
	commas  bool // commas separate the cells
}

// headingMatch is what a heading means.
type headingMatch struct {
	index    int  // of the caller's column, or -1
	fallback bool // it is one of Column.Also
	doubtful bool // it has text in brackets that may change its meaning
	unit     string
}

// vocabulary has the caller's headings and codes in normalized form.
type vocabulary struct {
	Options

	headings map[string]headingMatch
	codes    []dictionary
}

func newVocabulary(o Options) *vocabulary {
	v := &vocabulary{Options: o, headings: map[string]headingMatch{}}
	for i := range o.Columns {
		c := &o.Columns[i]
		for _, h := range c.Also {
			v.headings[normalize(h)] = headingMatch{index: i, fallback: true}
		}
		for _, h := range append([]string{c.Name}, c.Headings...) {
			v.headings[normalize(h)] = headingMatch{index: i}
		}
		v.codes = append(v.codes, newDictionary(c.Codes))
	}
	return v
}

var (
	unitSuffix = regexp.MustCompile(`^(.+?)((?:单位)?(?:人民币)?(?:[百千万]?元|[分角]|yuan|fen))$`)
	// harmlessHint is text in brackets that only says how to fill in a column, or names a group of columns.
	harmlessHint = regexp.MustCompile(`^(必填项?|选填项?|可选|可空|非必填|文本|格式|数字|数值|代码|编码|名称|中文|全称|唯一|本人|参保人员?|` +
		`人员|个人|基本|身份|参保|业务|交易|信息|情况|账户|个账|医保|[0-9]+位|(保留)?[两二2]位小数|精确到分|required|optional|text|code)*$`)
	// harmlessDate says when a current balance was taken.
	harmlessDate = regexp.MustCompile(`^(当前|现有|实时|期末|截[至止]到?[0-9年月日]+)$`)
)

func (v *vocabulary) match(heading string) headingMatch {
	const headingMax = 400 // bytes
	if heading == "" || len(heading) > headingMax {
		return headingMatch{index: -1}
	}
	base, brackets := splitBrackets(fold(heading))
	if base == "" { // the whole heading is in brackets
		base, brackets = normalize(heading), nil
	}
	m, ok := v.headings[base]
	if parts := unitSuffix.FindStringSubmatch(base); !ok && parts != nil {
		m, ok = v.headings[parts[1]]
		ok, brackets = ok && v.Columns[m.index].Kind == Amounts, append(brackets, parts[2])
	}
	if !ok {
		return headingMatch{index: -1}
	}
	for _, text := range brackets {
		if v.Columns[m.index].Kind == Remarks || v.codes[m.index].isLegend(text) {
			continue
		}
		for part := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(",;、", r) }) {
			v.readBracket(&m, normalize(part))
		}
	}
	return m
}

// readBracket adds the meaning of a normalized text in brackets to a heading.
func (v *vocabulary) readBracket(m *headingMatch, text string) {
	amounts := v.Columns[m.index].Kind == Amounts
	if unit := parseUnit(harmlessGroup.ReplaceAllString(text, "")); amounts && unit != "" {
		m.doubtful = m.doubtful || m.unit != "" && m.unit != unit
		m.unit = unit
		return
	}
	synonym, ok := v.headings[text]
	if ok && synonym.index == m.index || harmlessHint.MatchString(text) ||
		amounts && (harmlessDate.MatchString(text) || harmlessGroup.ReplaceAllString(text, "") == "") {
		return
	}
	m.doubtful = true
}

// harmlessGroup is a heading above several columns of amounts.
var harmlessGroup = regexp.MustCompile(`^(个人账户|个账|账户)?(余额|金额)?`)

func (v *vocabulary) countHeadings(cells []string) int {
	l := v.makeLayout(cells)
	return l.countFound()
}

// makeLayout looks for the caller's columns among the headings.
func (v *vocabulary) makeLayout(headings []string) layout {
	l := layout{cells: len(headings)}
	for i := range v.Columns {
		u := &usedColumn{Column: v.Columns[i], codes: v.codes[i], at: -1, again: -1}
		if l.used = append(l.used, u); len(u.Codes) > 0 {
			l.coded = append(l.coded, u)
		}
	}
	for at, text := range headings[:min(len(headings), excelize.MaxColumns)] {
		c := l.column(at)
		if c.heading = strings.TrimFunc(text, isBlank); c.heading != "" {
			l.width = at + 1
		}
		c.ignored = slices.ContainsFunc(v.Ignore, c.isNamed)
		if c.headingMatch = v.match(c.heading); c.index >= 0 && !c.ignored {
			l.place(l.used[c.index], at)
		}
	}
	for _, u := range l.used {
		if u.at >= 0 {
			l.columns[u.at].use = u
		}
	}
	return l
}

var (
	// otherTime is in the heading of an amount of another time than the row's.
	otherTime   = regexp.MustCompile(`年初|期初|月初|上[年月期]|[去历当本]年|累计`)
	finalAmount = regexp.MustCompile(`实|净|合计|总|可用|最终|核定|actual|net|total`)
)

// examineUnused finds out what the headings of the columns that are not used say about the rows.
func (v *vocabulary) examineUnused(l *layout) {
	for at := range l.columns {
		c := &l.columns[at]
		if c.role = roleOf(c.heading); c.use != nil || c.ignored {
			continue
		}
		heading := normalize(c.heading)
		// A numbered heading such as 姓名2 belongs to a second list beside the first.
		if m := v.match(strings.TrimRight(heading, "0123456789二三")); m.index >= 0 && c.index < 0 {
			if u := l.used[m.index]; u.at >= 0 && u.again < 0 && u.Kind != Remarks {
				u.again = at
			}
		}
		for _, u := range l.used {
			if u.at >= 0 && containsAny(heading, u.Rivals) && c.role != roleEarlier && !otherTime.MatchString(heading) {
				c.rivalOf, c.isFinal, c.unit = u, finalAmount.MatchString(heading), statedUnit(c.heading)
			}
		}
	}
}

// column returns a column of the file, and adds it if it is beyond the header.
func (l *layout) column(at int) *column {
	for len(l.columns) <= at {
		l.columns = append(l.columns, column{letters: columnLetters(len(l.columns)), role: roleRemark})
	}
	return &l.columns[at]
}

func (c *column) isNamed(name string) bool {
	return strings.EqualFold(name, c.letters) || c.heading != "" && normalize(name) == normalize(c.heading)
}

func (l *layout) place(u *usedColumn, at int) {
	switch fallback := l.columns[at].fallback; {
	case u.at < 0, l.columns[u.at].fallback && !fallback:
		u.at, u.again = at, -1
	case u.again < 0 && u.Kind != Remarks && l.columns[u.at].fallback == fallback:
		u.again = at
	}
}

func (l *layout) countFound() int {
	n := 0
	for _, u := range l.used {
		if u.at >= 0 {
			n++
		}
	}
	return n
}

func (l *layout) isComplete() bool {
	return l.countFound() > 0 && !slices.ContainsFunc(l.used, (*usedColumn).isMissing)
}

// hasUnit reports whether the headings of all amounts give this unit.
func (l *layout) hasUnit(unit string) bool {
	return !slices.ContainsFunc(l.used, func(u *usedColumn) bool {
		return u.Kind == Amounts && u.at >= 0 && l.columns[u.at].unit != unit
	})
}

// check returns an error if the meaning of a column is not certain.
func (l *layout) check(row int, ignore []string) error {
	for _, u := range l.used {
		if u.at < 0 {
			continue
		}
		c := &l.columns[u.at]
		switch {
		case c.doubtful:
			return c.headingError(row, bilingual.Text{
				EN: "the text in brackets may change the meaning of the column", ZH: "表头括号中的文字可能改变该列的含义",
			},
				bilingual.Text{
					EN: "remove it if the column is " + u.Name + ", or else rename the column",
					ZH: "如该列确为“" + u.Headings[0] + "”请删去括号，否则请改用其他表头",
				})
		case u.again >= 0:
			a, b := c.letters, columnLetters(u.again)
			return fileError(
				fmt.Sprintf("columns %s and %s are both %s: delete or rename the one that should not be used, or move a "+
					"second list below the first", a, b, u.Name),
				fmt.Sprintf("%s列和%s列都是“%s”：请删除或改名不用的一列；如为并排的两份名单，请上下排列", a, b, printable(c.heading)))
		case u.Kind == Amounts && c.unit == "" && slices.ContainsFunc(l.columns, hasOtherUnit):
			return c.headingError(row, bilingual.Text{
				EN: "another amount column is not in yuan, and this column has no unit", ZH: "另一金额列的单位不是元，而本列未注明单位",
			},
				bilingual.Text{EN: "write the unit in this heading too, as in （元） or （分）", ZH: "请在本列表头也注明单位，如（元）或（分）"})
		}
	}
	for _, name := range ignore {
		if !slices.ContainsFunc(l.columns, func(c column) bool { return c.isNamed(name) }) {
			return fileError("--ignore-column "+quoteName(name)+" matches no column heading or column letter",
				"--ignore-column "+quoteName(name)+" 不是表头中的列名或列号")
		}
	}
	return l.checkHints(row)
}

// checkHints rejects an unused column that seems to be one of the optional columns under an unknown heading.
func (l *layout) checkHints(row int) error {
	for _, u := range l.used {
		at := slices.IndexFunc(l.columns, func(c column) bool {
			return u.at < 0 && c.use == nil && !c.ignored && containsAny(normalize(c.heading), u.Hints)
		})
		if at < 0 {
			continue
		}
		c := &l.columns[at]
		return c.headingError(row, bilingual.Text{
			EN: "the column may be " + u.Name + ", but its heading is not known", ZH: "该列可能是“" + u.Headings[0] + "”，但表头无法识别",
		}, bilingual.Text{
			EN: "change the heading to " + u.Name + ", or add --ignore-column " + c.letters,
			ZH: "请把表头改为“" + u.Headings[0] + "”，或加 --ignore-column " + c.letters,
		})
	}
	return nil
}

func hasOtherUnit(c column) bool { return c.use != nil && unitShifts[c.unit] != 0 }

func (c *column) rowError(row int, reason, fix bilingual.Text) *RowError {
	return &RowError{Row: row, Column: c.letters, Heading: c.heading, Reason: reason, Fix: fix}
}

func (c *column) headingError(row int, reason, fix bilingual.Text) error {
	return fmt.Errorf("%w: %s", ErrFile, c.rowError(row, reason, fix).Error())
}

// columnLetters is the name of a column, from 0: A, B, …, AA.
func columnLetters(at int) string {
	name, err := excelize.ColumnNumberToName(at + 1)
	if err != nil {
		return "?"
	}
	return name
}
