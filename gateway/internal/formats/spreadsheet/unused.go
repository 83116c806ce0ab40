package spreadsheet

// This file watches the columns that are not used, and raises a question if one could change the meaning of the rows.

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

var (
	// otherTime is in the heading of an amount of another time than the row's.
	otherTime   = regexp.MustCompile(`年初|期初|月初|上[年月期]|[去历当本]年|累计`)
	finalAmount = regexp.MustCompile(`实|净|合计|总|可用|最终|核定|actual|net|total`)
	// ownAmount is in the heading of an amount that may be the one for the account, even if the amounts add up.
	ownAmount   = regexp.MustCompile(`[实净扣退冻未]|可用|最终|核定|个账|账户|actual|net`)
	flagName    = regexp.MustCompile(`(标[志识记]|flag)$`)
	outcomeName = regexp.MustCompile(`(情况|结论)$`)
	countName   = regexp.MustCompile(`[数号额龄级息]$`)
)

// examineUnused finds out what the headings of the columns that are not used say about the rows.
func (v *vocabulary) examineUnused(l *layout) {
	seeks := slices.ContainsFunc(l.used, func(u *usedColumn) bool { return u.Sought })
	l.listsEvents = slices.ContainsFunc(l.coded, func(u *usedColumn) bool {
		return !slices.ContainsFunc(u.Codes, func(c Code) bool { return !c.Reverses })
	})
	l.asksAll = seeks || l.listsEvents
	for at := range l.columns {
		c := &l.columns[at]
		heading := normalize(c.heading)
		if containsAny(heading, []string{"姓名", "户名", "name"}) || c.use != nil && strings.HasSuffix(c.use.Name, "name") {
			l.names = append(l.names, at)
		}
		if c.role = roleOf(c.heading); c.role == roleEarlier && seeks { // 被共济人 and 原钱包 describe the row itself
			c.role = roleOf(strings.TrimPrefix(strings.TrimLeft(heading, "原被"), "original"))
		}
		if c.use == nil && !c.ignored {
			v.watchColumn(l, at, heading)
		}
	}
}

// watchColumn chooses the checks of an unused column.
func (v *vocabulary) watchColumn(l *layout, at int, heading string) {
	c := &l.columns[at]
	if c.byValue {
		c.known, l.watched = map[string]bool{}, append(l.watched, at)
		return
	}
	if c.known != nil && (v.Frame == nil || c.role == roleState) {
		l.watched = append(l.watched, at)
	}
	if !l.asksAll {
		c.narrowRole(heading)
	}
	v.findSecondList(l, at, heading)
	l.relate(c, heading, v.Frame != nil)
	if c.rivalOf != nil {
		l.rivals = append(l.rivals, at)
	}
	if c.role == roleValidFlag || c.isFinal || len(v.Mapping.Header) > 0 && c.known == nil && c.hasListedValues() {
		l.confirming = append(l.confirming, at)
	}
}

// findSecondList treats a numbered heading such as 姓名2 as a second column for its field.
func (v *vocabulary) findSecondList(l *layout, at int, heading string) {
	if m := v.match(strings.TrimRight(heading, "0123456789二三"), ""); m.index >= 0 && l.columns[at].index < 0 {
		if u := l.used[m.index]; u.at >= 0 && u.Kind != Remarks {
			u.again = append(u.again, at)
		}
	}
}

// relate finds the fields that an unused column may repeat or supply.
func (l *layout) relate(c *column, heading string, isBooked bool) {
	if c.role == roleEarlier {
		return
	}
	for _, u := range l.used {
		switch {
		case u.at >= 0 && containsAny(heading, u.Rivals) && !otherTime.MatchString(heading):
			c.rivalOf, c.isFinal, c.unit = u, finalAmount.MatchString(heading), statedUnit(c.heading)
		case u.at < 0 && containsAny(heading, u.Hints):
			c.mayBe = u
		case u.at < 0 && u.Kind == Dates && !isBooked:
			c.mayBeDate, c.mayBeEnd = c.role != roleRemark, endName.MatchString(heading)
		case u.isEnd() && endName.MatchString(heading):
			c.rivalEnd = u
		case u.at < 0 && u.Sought && !numberName.MatchString(heading):
			c.sought = append(c.sought, u)
		}
	}
}

// checkOtherCells checks the remarks of a row and its cells in unused columns. It returns the first error, and reports
// the others.
func (t *Table) checkOtherCells(raw rawRow, r Row) error {
	l := &t.layout
	var first error
	keep := func(e *RowError) {
		if e != nil && first == nil {
			first = e
		} else if e != nil {
			t.report(e)
		}
	}
	l.records++
	addsUp, codes := l.addsUp(raw, r), r.joinCodes()
	for at, stored := range raw.cells {
		if stored.isEmpty() || l.strict && at >= l.width {
			continue
		}
		column := l.column(at)
		column.hasValues = true
		if column.use == nil || column.use.Kind == Remarks {
			keep(t.checkOtherCell(raw, r, l.makeCell(raw, at), codes, addsUp))
		}
	}
	if first == nil { // otherwise one cell could raise two questions
		for _, at := range l.watched {
			keep(l.checkSeen(r, l.makeCell(raw, at)))
		}
	}
	l.noteUnconfirmed(raw, r, addsUp)
	return first
}

// noteUnconfirmed remembers the first row that each confirming column leaves empty.
func (l *layout) noteUnconfirmed(raw rawRow, r Row, addsUp bool) {
	for _, at := range l.confirming {
		c := l.makeCell(raw, at)
		if c.Empty() && c.column.firstEmpty == 0 && c.decision() == "" &&
			(!c.column.isFinal || !addsUp && !r.Cell(c.column.rivalOf.Name).Empty()) {
			c.column.firstEmpty = raw.number
		}
	}
}

func (t *Table) checkOtherCell(raw rawRow, r Row, c Cell, codes string, addsUp bool) *RowError {
	l, column := &t.layout, c.column
	if c.Empty() && !c.Lost() {
		return nil
	}
	column.countValue(r, c)
	column.filled++
	switch {
	case column.ignored, column.byValue, c.decision() != "":
		return nil
	case column.twinOf != nil:
		return l.compareTwin(raw, c)
	case t.options.Frame != nil && column.mayBe == nil && (column.use != nil || column.role.isFree()):
		return nil
	case c.Heading == "" && recordKey.MatchString(c.Text):
		return c.refuse("a second list seems to be beside the first", "名单旁边似乎还有另一份名单").
			advise("move it below the first", "请上下排列")
	}
	if l.isPremature(c, t.options.Today) {
		return l.refuseValue(column, c.Row, dateKey, "",
			bilingual.Format("this date is in the future, but the event would take effect now", "该日期尚未到来，而变动会立即生效"))
	}
	if fields := r.findCandidates(c, t.options.Today); len(fields) > 0 {
		return l.refuseAsField(c, fields)
	}
	l.countEcho(r, c)
	quotedIn, isHarmless := column.harmless[judged{c.raw, codes}]
	if !isHarmless {
		if e := t.judgeValue(r, c); e != nil {
			return e
		}
		if column.role == roleRemark && !r.isRoutine(c.Text) {
			quotedIn = t.about.quote(l.hideNames(raw, c.Text))
		}
		l.keepHarmless(column, judged{c.raw, codes}, quotedIn)
	}
	if quotedIn != nil {
		quotedIn.Add(raw.number)
	}
	if column.rivalOf == nil || addsUp {
		return nil
	}
	return r.compareRival(c)
}

// judged is a cell and the codes of its row, which together decide whether it raises a doubt.
type judged struct {
	cell  rawCell
	codes string
}

func (r Row) joinCodes() string {
	var codes strings.Builder
	for i, u := range r.layout.used {
		if len(u.Codes) > 0 {
			codes.WriteString(r.cells[i].Text)
			codes.WriteByte(0)
		}
	}
	return codes.String()
}

// keepHarmless spares later rows the judgment of the same cell, within limits of memory.
func (l *layout) keepHarmless(c *column, j judged, quotedIn *Rows) {
	const columnMax, allMax, bytesMax = 1 << 12, 1 << 15, 200
	if len(c.harmless) == columnMax || l.cached == allMax || len(j.cell.text)+len(j.codes) > bytesMax {
		return
	}
	if c.harmless == nil {
		c.harmless = map[judged]*Rows{}
	}
	j.cell.text = strings.Clone(j.cell.text)
	c.harmless[j], l.cached = quotedIn, l.cached+1
}

// judgeValue returns an error if a value could change the meaning of its row, and otherwise remembers it.
func (t *Table) judgeValue(r Row, c Cell) *RowError {
	l, column := &t.layout, c.column
	reason := r.judgeCell(c)
	if unit := l.otherUnit(c); reason.EN == "" && unit != "" {
		reason = bilingual.Format("this unit or currency differs from that of the amounts", "此处的单位或币种与金额列不一致")
		if slices.Contains(units, unit) && column.role != roleRemark {
			return c.Refuse(reason, fixUnit()).asking(askUnit(unit))
		}
	}
	isListed := !column.role.isFree() || column.hasListedValues()
	switch {
	case reason.EN != "":
	case len(t.options.Mapping.Header) > 0 && column.known == nil && len(column.values) > 0 && column.hasListedValues():
		reason = newValueReason()
	case column.role == roleRemark, column.role == roleOther, len(column.seen) > answersMax, column.seen[c.Text] > 0:
		return nil
	case column.role == roleUnknown && r.sign() != 0 && !r.reverses() && saysYes.MatchString(fold(c.Text)) &&
		!column.isTrait && flagName.MatchString(normalize(c.Heading)):
		reason, isListed, column.isStatus = markedReason(), true, true
	default:
		column.remember(valueKey(c, r.mayShow(c.Text)), c.Row)
		return nil
	}
	// A status that is merely unknown is more often harmless than not, but no guess is offered for a row with money.
	proposed := ""
	if r.sign() == 0 && !r.reverses() && (column.role == roleState || column.role == roleValidFlag) &&
		!doubtWord.MatchString(c.Heading+c.Text) && !strings.Contains(c.Heading, "有效") && !isDigits(c.Text) {
		proposed = mapping.Read
	}
	key, row := valueKey(c, isListed && r.mayShow(c.Text)), c.Row
	ask := func() *RowError { return l.refuseValue(column, row, key, proposed, reason) }
	if reason == unknownStatus() && t.mayBeUniform(c) {
		column.askStatus = ask
		return nil
	}
	return ask()
}

// mayBeUniform reports whether an unknown status is harmless if all rows have it. That is not so with a saved mapping
// that cannot tell whether the status is new.
func (t *Table) mayBeUniform(c Cell) bool {
	column, text := c.column, fold(c.Text)
	return !t.layout.asksAll && column.role == roleState && len(column.counted) == 1 &&
		(column.known != nil || len(t.options.Mapping.Header)+len(column.values) == 0) &&
		!saysNo.MatchString(text) && !voiding.MatchString(text) && !doubtWord.MatchString(text)
}

func (c *column) remember(key string, row int) {
	if c.seen == nil {
		c.seen = map[string]int{}
	}
	c.seen[key] = cmp.Or(c.seen[key], row)
}

func markedReason() bilingual.Text {
	return bilingual.Format("the column marks some rows, which may be void or reversed", "该列标记了部分行，这些行可能已作废或方向相反")
}

// checkColumn makes the checks of an unused column that need all its rows.
func (t *Table) checkColumn(c *column) {
	l := &t.layout
	if c.askStatus != nil && c.known == nil && (len(l.listValues(c)) != 1 || l.records == 1) {
		t.report(c.askStatus())
	}
	if c.firstEmpty > 0 && (c.hasValues || len(c.values) > 0) {
		t.report(l.refuseValue(c, c.firstEmpty, emptyKey, "",
			bilingual.Format("the cell is empty, although the column confirms other rows", "该列确认了其他行，本行却为空")))
	}
	if c.echo.lower > 0 && c.echo.equal >= c.echo.lower {
		t.report(c.rowError(c.echo.firstLower, bilingual.Format(
			"the column repeats the amount of most rows, but is lower in this one", "该列在多数行与金额相同，在本行却较小"),
			c.fixMeaning()).asking(l.askColumn(c, "", l.amount)))
	}
	if c.role != roleUnknown || len(c.values)+len(c.asked) > 0 || !l.marksRows(c) {
		return
	}
	c.isStatus = true
	for _, key := range lists.Keys(c.seen) {
		t.report(l.refuseValue(c, c.seen[key], key, "", markedReason()))
	}
	c.seen = nil
}

// marksRows reports whether a column with an unknown heading has only a few values, and these set some rows apart: by
// yes and no, by a word and its negation, or by a mark that other rows lack.
func (l *layout) marksRows(c *column) bool {
	const valuesMax = 4
	heading := normalize(c.heading)
	if len(c.seen) == 0 || len(c.seen) > valuesMax || countName.MatchString(heading) || l.hasOwnStatus() {
		return false
	}
	yes, hasBlanks := 0, c.filled < l.records
	for value := range c.seen {
		if c.onlyDescribes(value) {
			continue
		}
		if c.hasOpposite(value) {
			return true
		}
		isOne := value == "1" && len(c.seen) == 2 && c.seen["0"]+c.seen["-1"] > 0
		if isOne || value != "1" && saysYes.MatchString(value) || l.flagEnding(value) {
			yes++
		}
	}
	switch {
	case outcomeName.MatchString(heading):
		return yes < len(c.seen) && (len(c.seen) > 1 || l.flagEnding(""))
	case hasBlanks && c.seen[dateKey] > 0:
		return l.movesMoney()
	}
	return yes > 0 && (yes < len(c.seen) || hasBlanks)
}

// onlyDescribes reports whether a value is a bare mark under a heading that is not known to void rows.
func (c *column) onlyDescribes(value string) bool {
	return c.isTrait && (utf8.RuneCountInString(value) == 1 || value == "yes" || value == "true")
}

// hasOpposite reports whether a value negates or reverses another one of the column, as 反交易 does 正交易.
func (c *column) hasOpposite(value string) bool {
	rest := strings.TrimLeft(value, "未不反退撤")
	return rest != value && rest != "" && slices.ContainsFunc(slices.Collect(maps.Keys(c.seen)), func(other string) bool {
		_, size := utf8.DecodeRuneInString(other)
		return other == rest || other[size:] == rest && strings.TrimLeft(other, "未不反退撤") == other
	})
}

func (l *layout) movesMoney() bool {
	return slices.ContainsFunc(l.coded, func(u *usedColumn) bool { return u.Codes[0].Sign != 0 })
}

// hasOwnStatus reports whether a list of people or institutions has a column that says which rows have ended. No column
// with an unknown heading can then be that one.
func (l *layout) hasOwnStatus() bool {
	return !l.movesMoney() && slices.ContainsFunc(l.coded, func(u *usedColumn) bool {
		return u.at >= 0 && slices.ContainsFunc(u.Codes, func(c Code) bool { return c.Reverses })
	})
}

// flagEnding reports whether a flag gives all rows a code that ends something, and the word, if any, is that code.
func (l *layout) flagEnding(word string) bool {
	return slices.ContainsFunc(l.coded, func(u *usedColumn) bool {
		own := u.defaultCode()
		return u.at < 0 && own != nil && own.Reverses && (word == "" || u.codes[strings.TrimPrefix(word, "已")] == own)
	})
}

func (l *layout) compareTwin(raw rawRow, c Cell) *RowError {
	u := c.column.twinOf
	if l.makeCell(raw, u.at).Text == c.Text {
		return nil
	}
	return c.Refuse(bilingual.Format("this differs from column %s, which is also %s", "与同为%[2]s的%[1]s列不一致",
		l.columns[u.at].letters, u.title()), c.column.fixMeaning()).asking(l.askColumn(c.column, "", u))
}

// compareRival returns an error if a second column of amounts disagrees with the one that is used.
func (r Row) compareRival(c Cell) *RowError {
	u := c.column.rivalOf
	own, wrong := r.Cell(u.Name).SignedAmount()
	other, err := c.totalAmount()
	if capitals := capitalAmount.FindString(c.Text); capitals != "" {
		other, err = parseCapitals(capitals), nil
	}
	isFigure := err != nil && strings.ContainsFunc(c.Text, unicode.IsDigit)
	isComparable, isEqual := wrong == nil, err == nil && other == own
	if !isComparable || isEqual || !isFigure && other == 0 && !c.column.isFinal {
		return nil
	}
	proposed := mapping.Ignore
	if ownAmount.MatchString(c.Heading) {
		proposed = ""
	}
	return c.Refuse(bilingual.Format("this amount differs from the one in column %s, which is used",
		"该金额与实际采用的%s列金额不一致", r.layout.columns[u.at].letters), c.column.fixMeaning()).
		asking(r.layout.askColumn(c.column, proposed, u))
}

// addsUp reports whether arithmetic explains the other amounts of a row. They may be the parts of a credit or a
// balance, or a bill's total and the parts that others pay.
func (l *layout) addsUp(raw rawRow, r Row) bool {
	if len(l.rivals) < 2 || l.amount == nil {
		return false
	}
	own, err := r.Cell(l.amount.Name).SignedAmount()
	var sum, largest money.Amount
	for _, at := range l.rivals {
		c := l.makeCell(raw, at)
		if c.Omitted() {
			continue
		}
		a, wrong := c.totalAmount()
		if wrong != nil || a < 0 || c.column.rivalOf != l.amount || ownAmount.MatchString(c.Heading) ||
			r.sign() >= 0 && c.column.isFinal {
			return false
		}
		sum, largest = sum+a, max(largest, a)
	}
	if r.sign() < 0 {
		return err == nil && largest == own+sum-largest
	}
	return err == nil && sum == own
}

// countEcho compares a number under an unknown heading with the row's amount.
func (l *layout) countEcho(r Row, c Cell) {
	const amountMin = 1000 // fen; smaller numbers may be equal by chance
	column := c.column
	if l.amount == nil || column.role != roleUnknown || column.rivalOf != nil || c.Empty() || c.Text[0] > '9' {
		return
	}
	switch own, other := roughFen(r.Cell(l.amount.Name).Text), roughFen(c.Text); {
	case other == own && own >= amountMin && !otherTime.MatchString(c.Heading):
		column.echo.equal++
	case other > 0 && other < own:
		column.echo.lower, column.echo.firstLower = column.echo.lower+1, cmp.Or(column.echo.firstLower, c.Row)
	}
}

// roughFen reads a plain number quickly, for comparison only. Other text counts as zero.
func roughFen(text string) int {
	whole, fraction, _ := strings.Cut(strings.ReplaceAll(text, ",", ""), ".")
	if !isDigits(whole) {
		return 0
	}
	fen, _ := strconv.Atoi(whole + (fraction + "00")[:2])
	return fen
}

// hideNames removes the names in a row from a text that the summary quotes.
func (l *layout) hideNames(raw rawRow, text string) string {
	for _, at := range l.names[:min(len(l.names), answersMax)] {
		if name, _ := cleanText(raw.cell(at).text); name != "" {
			text = strings.ReplaceAll(text, name, "…")
		}
	}
	return text
}
