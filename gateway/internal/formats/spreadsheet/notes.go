package spreadsheet

// This file checks the text around the list: titles, section headings, notes and comments.

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"gongji/gateway/internal/formats/mapping"
	"gongji/internal/bilingual"
)

var (
	// notable is a note that explains something or speaks of amounts, as opposed to a plain title or a signature.
	notable = regexp.MustCompile(`^\PL*(备?注|附注|说明|notes?\b).*\pL|金额|数值|小数|倍|年[初末]|amount`)
	// signedName is a person's name after a label, or alone in a cell. It is not searched for units.
	signedName = regexp.MustCompile(`(\p{Han}[人员长]|制表|[审复]核|经办|会计|出纳)[:\s]+[^\P{Han}单金币]\p{Han}{1,2}($|\P{Han})|` +
		`(^|[:\s])[^\P{Han}以按为十百千万拾佰仟澳]\p{Han}[金元]($|\s)`)
	statedYuan = regexp.MustCompile(`单位[:为\s]*(人民币)?元`)
	// noStatement says what the list does not contain, or when a printed form would be void.
	noStatement = regexp.MustCompile(
		`(不含|不包[含括]|剔除)[^,;。)]*|(涂改|[无未][^,;。]{0,8}[章字]|否则|[逾过]期|复印)[^;。行笔条的已0-9]{0,8}作废`)
	// hasEnded reports an ending as a fact, as opposed to a rule about such rows.
	hasEnded      = regexp.MustCompile(`已[^,;。]{0,16}(` + endings + `)[^,;。的者人不]{0,4}($|[,;。])`)
	redIsNegative = regexp.MustCompile(`红[^,;。]{0,8}负`)
	aboutRows     = regexp.MustCompile(`^\PL*(以下|下列|以上|上述)|第[0-9、,至-]+[行笔条]|(冲正|红冲|撤销|失败)(明细|清单|名单)`)
)

// readNote checks a title, a note or a signature row, and lists it. Below the header, a note counts as a title only if
// rows follow it.
func (t *Table) readNote(raw rawRow) {
	t.about.Notes.Add(raw.number)
	t.addTitle(raw)
	if errs := t.checkNote(raw, raw.number < t.about.HeaderRow); len(errs) > 0 {
		t.report(errs...)
		return
	}
	if len(t.sectionDoubts) < answersMax {
		t.sectionDoubts = append(t.sectionDoubts, t.checkNote(raw, true)...)
	}
	for _, c := range raw.cells {
		if text := fold(c.text); c.isOwn() && notable.MatchString(text) && parseUnit(normalize(text)) == "" {
			t.about.quote(c.text).Add(raw.number)
		}
	}
}

func (t *Table) checkNote(raw rawRow, isTitle bool) []error {
	var errs []error
	for at, c := range raw.cells {
		if !c.isOwn() {
			continue
		}
		if e := t.judgeNote(c.text, isTitle); e != nil {
			e.Row, e.Column = raw.number, columnLetters(at)
			errs = append(errs, e)
		}
	}
	if err := t.checkComment(raw, false); err != nil {
		errs = append(errs, err)
	}
	return errs
}

// checkComment checks the comments on the cells of a row, and lists the row if it has any.
func (t *Table) checkComment(raw rawRow, isRecord bool) error {
	if raw.comment == "" {
		return nil
	}
	t.about.Comments.Add(raw.number)
	e := t.judgeNote(raw.comment, false)
	if e == nil && isRecord && isVoidMark(fold(raw.comment), false) {
		e = t.doubtNote(raw.comment, voidReason())
	}
	if e == nil {
		return nil
	}
	e.Row, e.Found = raw.number, bilingual.Format("a comment on a cell", "单元格批注")
	return e
}

// judgeNote returns an error without a place if a text may change the meaning of the list, and otherwise nil.
func (t *Table) judgeNote(note string, isTitle bool) *RowError {
	if e := t.judgeUnit(noteUnit(note, t.options.Mapping.Unit)); e != nil {
		return e
	}
	text := noStatement.ReplaceAllString(negatedVoid.ReplaceAllString(fold(note), ""), "")
	var reason bilingual.Text
	switch {
	case containsAny(text, voidWords), hasEnded.MatchString(text) && !t.layout.flagEnding(""),
		aboutRows.MatchString(text) && (containsAny(text, doubtfulWords) || containsAny(text, failureWords)):
		reason = bilingual.Format("a note says that rows are void", "说明文字表示有记录已作废")
	case amended.MatchString(text), redIsNegative.MatchString(text),
		aboutRows.MatchString(text) && withheld.MatchString(text):
		reason = bilingual.Format("a note withholds a row or changes its amount", "说明文字表示某行暂不处理或金额有变")
	case isTitle && !strings.ContainsAny(text, ",;。") && !noteLabel.MatchString(text):
		reason = cmp.Or(t.layout.compareDefaults(text), t.layout.judgeTitle(text))
	default:
		reason = t.layout.compareDefaults(text)
	}
	if reason.EN == "" {
		return nil
	}
	return t.doubtNote(note, reason)
}

// doubtNote returns an error without a place, or nil if the mapping ignores the note.
func (t *Table) doubtNote(note string, reason bilingual.Text) *RowError {
	key := digestKey(note)
	if t.options.Mapping.Notes[key] == mapping.Ignore {
		return nil
	}
	return &RowError{Reason: reason, Question: askNote(key), Fix: bilingual.Format(
		"correct the file or the flags, or confirm with a mapping that the text has no effect",
		"请更正文件或参数，或用映射确认该文字不影响处理")}
}

// noteUnit returns the unit that a note gives. Yuan counts only if another unit was decided.
func noteUnit(note, decided string) string {
	text := signedName.ReplaceAllString(fold(note), " ")
	unit := statedUnit(text)
	if unit == "" && unitShifts[decided] != 0 && statedYuan.MatchString(text) {
		return yuan
	}
	return unit
}

// judgeUnit returns an error without a place if a stated unit is neither that of the amounts nor already decided on.
func (t *Table) judgeUnit(unit string) *RowError {
	if unit == "" {
		return nil
	}
	if !t.layout.hasUnit(unit) && !slices.Contains(t.options.Mapping.StatedUnits, unit) {
		t.newUnit = unit
		return &RowError{
			Reason: bilingual.Format("a note gives the unit %s, which the headings do not", "说明文字注明单位为%s，与表头不一致", unit),
			Fix:    fixUnit(), Question: askUnit(unit, unit),
		}
	}
	if d := (mapping.Decision{Section: mapping.StatedUnits, Value: unit}); !slices.Contains(t.learned, d) {
		t.learned = append(t.learned, d)
	}
	return nil
}

// checkStatedUnits rejects a file that no longer states the unit for which its amounts are converted.
func (t *Table) checkStatedUnits() error {
	m := &t.options.Mapping
	for _, unit := range m.StatedUnits {
		isStated := slices.Contains(t.learned, mapping.Decision{Section: mapping.StatedUnits, Value: unit})
		switch old := printable(unit); {
		case isStated, unitShifts[m.Unit] == 0:
		case t.newUnit != "":
			return changedError("a note gives the unit %s instead of %s", "说明文字注明的单位由%[2]s变为%[1]s", t.newUnit, old)
		default:
			return changedError("no note gives the unit %s any more", "已没有说明文字注明单位为%s", old)
		}
	}
	return nil
}

// compareDefaults returns a reason if a note mentions another code than the one that a flag gives to all rows.
func (l *layout) compareDefaults(text string) bilingual.Text {
	for _, u := range l.coded {
		own := u.defaultCode()
		if said := u.mentioned(text, own); u.at < 0 && own != nil && said != nil && said != own {
			return bilingual.Format("a note mentions %s, but --%s says %s", "说明文字提到“%s”，与 --%s %s 不一致",
				said.Words[0], u.Name, u.Default)
		}
	}
	return bilingual.Text{}
}

var (
	dayInHeading = regexp.MustCompile(`[0-9]{4}([-/.年][0-9]{1,2}[-/.月][0-9]{1,2}|[0-9]{4})`)
	amountSuffix = regexp.MustCompile(`(金额|发生额|额|amount).*`)
)

// compareFlags reports a heading that contradicts what a flag says about the rows.
func (t *Table) compareFlags(c *column) {
	l := &t.layout
	if c.use == nil && (!l.listsEvents || c.filled == 0 || c.ignored) {
		return
	}
	report := func(name, value string) {
		t.reportAt(c, t.about.HeaderRow, t.doubtNote(c.heading+" "+value,
			bilingual.Format("the heading contradicts --%s %s", "表头与 --%s %s 不一致", name, value)))
	}
	if day := parseYearFirst(dayInHeading.FindString(fold(c.heading))); day.Valid() && t.options.AsOf != "" &&
		day.String() != t.options.AsOf {
		report("as-of", t.options.AsOf)
	}
	for _, u := range l.coded {
		if u.Default != "" && (u.at < 0 || u.hasGaps) && c.use != u && c.contradictsDefault(u) {
			report(u.Name, u.Default)
		}
	}
}

func (c *column) contradictsDefault(u *usedColumn) bool {
	heading, own := normalize(c.heading), u.defaultCode()
	said := cmp.Or(u.mentioned(heading, own), own)
	switch {
	case own == nil:
		return false
	case own.Sign != 0:
		return c.use.Kind == Amounts && (said != own || direction(amountSuffix.ReplaceAllString(heading, "")) == -own.Sign)
	case u.Name == "scheme":
		return said != own && c.use.Kind != Identifier // employees have a 居民身份证 too
	}
	return said != own && u.Name == "kind" // the words of other codes occur in any heading, as in 参保人姓名
}

// judgeTitle returns a reason if a title restricts the list to rows that have ended or are not final. An ending is
// expected if the rows can state it themselves, or a flag does.
func (l *layout) judgeTitle(text string) bilingual.Text {
	for _, word := range doubtWord.FindAllString(text, -1) {
		expected := slices.ContainsFunc(l.coded, func(u *usedColumn) bool {
			return u.at >= 0 && slices.ContainsFunc(u.Codes, func(c Code) bool {
				return strings.Contains(strings.Join(c.Words, " "), word)
			})
		})
		if !expected && !l.flagEnding("") || tentativeWord.MatchString(word) {
			return bilingual.Format("the title says %q, so the rows may have ended or may not be final",
				"标题中有“%s”，各行可能已终止或尚未确定", word)
		}
	}
	return bilingual.Text{}
}
