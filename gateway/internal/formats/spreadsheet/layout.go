package spreadsheet

// This file matches the headings of a file with the columns that the caller needs.

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/xuri/excelize/v2"

	"gongji/gateway/internal/formats/mapping"
	"gongji/internal/bilingual"
)

// usedColumn is a column of the caller and its place in the file.
type usedColumn struct {
	Column

	codes dictionary
	at    int   // from 0; -1 if the file does not have it
	again []int // further columns with such a heading
	more  []int // further columns of Remarks that are in several

	hasGaps bool // an empty cell got the default

	question *mapping.Question // asks for the column, if the file does not have it
}

func (u *usedColumn) isMissing() bool { return u.at < 0 && !u.Optional && u.Default == "" }

// defaultCode returns the code of rows that have none, or nil.
func (u *usedColumn) defaultCode() *Code { return u.codes[normalize(u.Default)] }

// hasAmounts reports whether this is a column of amounts that the file has.
func (u *usedColumn) hasAmounts() bool { return u.Kind == Amounts && u.at >= 0 }

// column is a column of the file.
type column struct {
	headingMatch

	letters, heading string
	key              string      // names the column in a mapping
	use              *usedColumn // nil if the caller does not need it
	role             columnRole  // of a column that is not used
	rivalOf          *usedColumn // the amount that this column must repeat, or nil
	rivalEnd         *usedColumn // the last day, which an earlier date in this column contradicts, or nil
	twinOf           *usedColumn // the field that has this heading too, or nil
	mayBe            *usedColumn // the missing field that the heading hints at, or nil
	mayBeDate        bool        // a date in it may be a missing field
	mayBeEnd         bool        // so may a date that has passed
	isFinal          bool        // a rival that claims to be what really counts, so it cannot be zero or empty
	ignored          bool        // by the user's choice
	hidden           bool
	hasValues        bool
	filled           int // rows with a value
	firstEmpty       int // the first row that a confirming column leaves empty

	sought   []*usedColumn    // missing fields that its values may fit
	harmless map[judged]*Rows // cells that raised no doubt, and where the summary lists their rows, or nil

	values     map[string]string // the mapping's decisions, by folded value
	hasDigests bool              // some of them are about free text
	seen       map[string]int    // the first row of each value that raised no doubt, up to answersMax values
	isStatus   bool              // the values have shown that the column tells valid rows from others

	counted   []countedValue   // up to one more than fewValues
	known     map[string]bool  // the values that the mapping has seen; nil if it does not watch the column
	byValue   bool             // the mapping must decide each value
	isTrait   bool             // the heading is not known to void rows, so yes and no only describe them
	askStatus func() *RowError // about the first row's unknown status, which matters if another row differs

	isAccepted bool // the mapping says that the rows count with the values that it has seen

	echo struct{ equal, lower, firstLower int } // rows in which a number repeats the amount, or is lower

	question *mapping.Question            // about the column
	asked    map[string]*mapping.Question // about its values

	rounded  Cell // the first identifier that looks rounded
	hasExact bool // a long identifier was not rounded
}

// layout is the header as it was understood.
type layout struct {
	used    []*usedColumn
	coded   []*usedColumn // those that have Codes
	columns []column
	amount  *usedColumn // the field that has Rivals, if the file has it

	names, rivals, confirming, decided, watched []int // places of the columns that are examined for each row

	width   int // columns up to the last one that has a heading
	cells   int // cells of the header row, empty ones too
	records int // rows whose unused columns were checked
	cached  int // entries in harmless, of all columns
	earlier recordEnds
	strict  bool // a cell without a heading is a mistake, as one comma too many makes in a text
	commas  bool // commas separate the cells

	listsEvents bool // each row ends something
	asksAll     bool // the rows are grants or life events, so any flag or status raises a question

	people map[uint64]struct{} // hashes of the names in the rows
}

// headingMatch is what a heading means.
type headingMatch struct {
	index     int  // of the caller's column, or -1
	rank      int  // of two columns for one field, the higher one is used
	isForeign bool // only the mapping knows the heading
	doubtful  bool // it has text in brackets that may change its meaning
	unit      string
}

const (
	rankAlso = iota
	rankKnown
	rankDecided
)

// vocabulary has the caller's headings and codes in normalized form.
type vocabulary struct {
	Options

	headings map[string]headingMatch
	codes    []dictionary
	decided  map[string]string // the mapping's columns, by headingKey
}

func newVocabulary(o Options) *vocabulary {
	v := &vocabulary{Options: o, headings: map[string]headingMatch{}, decided: map[string]string{}}
	for key, field := range o.Mapping.Columns {
		v.decided[headingKey(key)] = field
	}
	for i := range o.Columns {
		c := &o.Columns[i]
		for _, h := range c.Also {
			v.headings[normalize(h)] = headingMatch{index: i, rank: rankAlso}
		}
		for _, h := range append([]string{c.Name}, c.Headings...) {
			v.headings[normalize(h)] = headingMatch{index: i, rank: rankKnown}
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

// match returns what the mapping or else the vocabulary says about a heading. place names its column, or is empty.
func (v *vocabulary) match(heading, place string) headingMatch {
	m := v.matchKnown(heading)
	if len(v.decided) == 0 || heading == "" {
		return m
	}
	field := cmp.Or(v.decided[normalize(place)], v.decided[headingKey(heading)])
	if field == "" {
		return m
	}
	index := slices.IndexFunc(v.Columns, func(c Column) bool { return c.Name == field })
	if index >= 0 && v.Columns[index].Kind == Amounts && (m.index != index || m.doubtful) {
		m.isForeign, m.unit = true, headingUnit(heading)
	}
	return headingMatch{index: index, rank: rankDecided, unit: m.unit, isForeign: m.isForeign}
}

// headingUnit returns the unit or currency in a heading that the vocabulary does not know, or "".
func headingUnit(heading string) string {
	unit := statedUnit(heading)
	if _, brackets := splitBrackets(fold(heading)); unit == "" && len(brackets) > 0 {
		return parseUnit(normalize(brackets[len(brackets)-1]))
	}
	return unit
}

func (v *vocabulary) matchKnown(heading string) headingMatch {
	const headingMax = 400 // bytes
	if heading == "" || len(heading) > headingMax {
		return headingMatch{index: -1}
	}
	base, brackets := splitBrackets(fold(heading))
	if base == "" { // the whole heading is in brackets
		base, brackets = normalize(heading), nil
	}
	if whole, ok := v.headings[normalize(heading)]; ok && v.Columns[whole.index].Kind == Identifier { // 收(付)方账号
		return whole
	}
	m, ok := v.headings[base]
	if parts := unitSuffix.FindStringSubmatch(base); !ok && parts != nil {
		m, ok = v.headings[parts[1]]
		ok, brackets = ok && v.Columns[m.index].Kind == Amounts, append(brackets, parts[2])
	}
	if !ok {
		return headingMatch{index: slices.IndexFunc(v.Columns, func(c Column) bool {
			return c.isJoined() && containsAny(base, c.Hints)
		})}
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

// countHeadings rates a row as the header. If no heading is known, a row with more cells rates higher.
func (v *vocabulary) countHeadings(cells []string) int {
	l := v.makeLayout(cells)
	return cmp.Or(l.countFound()*answersMax, min(len(cells), answersMax)-1)
}

// makeLayout looks for the caller's columns among the headings.
func (v *vocabulary) makeLayout(headings []string) layout {
	l := layout{cells: len(headings), people: map[uint64]struct{}{}}
	for i := range v.Columns {
		u := &usedColumn{Column: v.Columns[i], codes: v.codes[i], at: -1}
		if l.used = append(l.used, u); len(u.Codes) > 0 && !u.Several {
			l.coded = append(l.coded, u)
		}
	}
	for at, text := range headings[:min(len(headings), excelize.MaxColumns)] {
		c := l.column(at)
		if c.heading = strings.TrimFunc(text, isBlank); c.heading != "" {
			l.width = at + 1
		}
		c.ignored = slices.ContainsFunc(v.Ignore, c.isNamed)
		if c.headingMatch = v.match(c.heading, c.key); c.index >= 0 && !c.ignored {
			l.place(l.used[c.index], at)
		}
	}
	for _, u := range l.used {
		if u.at < 0 {
			u.Optional = u.Optional || len(u.Unless) > 0 && l.hasAll(u.Unless)
			continue
		}
		c := &l.columns[u.at]
		if c.use = u; u.Kind == Amounts {
			c.unit = cmp.Or(c.unit, v.Mapping.Unit)
		}
		if len(u.Rivals) > 0 && l.amount == nil {
			l.amount = u
		}
	}
	return l
}

// column returns a column of the file, and adds it if it is beyond the header.
func (l *layout) column(at int) *column {
	for len(l.columns) <= at {
		letters := columnLetters(len(l.columns))
		l.columns = append(l.columns, column{letters: letters, key: "column " + letters, role: roleRemark})
	}
	return &l.columns[at]
}

func (c *column) isNamed(name string) bool {
	return strings.EqualFold(name, c.letters) || c.heading != "" && normalize(name) == normalize(c.heading)
}

func (l *layout) place(u *usedColumn, at int) {
	switch rank := l.columns[at].rank; {
	case u.at >= 0 && u.isJoined():
		u.more, l.columns[at].use = append(u.more, at), u
	case u.at < 0, l.columns[u.at].rank < rank:
		u.at, u.again = at, nil
	case l.columns[u.at].rank == rank && (u.Kind != Remarks || rank == rankDecided):
		u.again = append(u.again, at)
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
		return u.hasAmounts() && cmp.Or(l.columns[u.at].unit, yuan) != unit
	})
}

// isCertain reports whether each field has one column with a clear heading.
func (l *layout) isCertain() bool {
	return !slices.ContainsFunc(l.used, func(u *usedColumn) bool {
		return u.at >= 0 && (l.columns[u.at].doubtful || len(u.again) > 0 || l.lacksUnit(u))
	})
}

// lacksUnit reports whether an amount has no unit, although another one is not in yuan.
func (l *layout) lacksUnit(u *usedColumn) bool {
	return u.Kind == Amounts && l.columns[u.at].unit == "" && !l.hasUnit(yuan)
}

func (c *column) rowError(row int, reason, fix bilingual.Text) *RowError {
	return &RowError{Row: row, Column: c.letters, Heading: c.heading, Reason: reason, Fix: fix}
}

func (c *column) headingError(row int, reason, fix bilingual.Text) error {
	return fileError("%s", "%s", c.rowError(row, reason, fix).Describe())
}

// columnLetters is the name of a column, from 0: A, B, …, AA.
func columnLetters(at int) string {
	name, err := excelize.ColumnNumberToName(at + 1)
	if err != nil {
		return "?"
	}
	return name
}

// columnPlace is the reverse of columnLetters.
func columnPlace(letters string) (int, bool) {
	n, err := excelize.ColumnNameToNumber(letters)
	return n - 1, err == nil
}
