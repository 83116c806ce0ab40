package spreadsheet

// This file chooses the sheet to read, in a workbook of any format.

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gongji/gateway/internal/formats/mapping"
	"gongji/internal/bilingual"
)

// sheetsMax is how many sheets are open at a time.
const sheetsMax = 256

// book is a file with sheets. Several sheets can be read side by side.
type book interface {
	listSheets() []sheetEntry
	readSheet(entry sheetEntry) (sheet, error)
}

// sheet is an open sheet: its rows, and what it has outside its cells.
type sheet struct {
	source

	format         string                // for the summary, such as "XLSX"
	isHiddenColumn func(column int) bool // columns count from 0
	notes          []string              // text boxes, page headers and footers
	mayStrike      bool                  // conditional formatting can strike through cells
}

// chooseSheet opens the sheet that the caller or the mapping names, or else the only visible one that has a list.
func chooseSheet(b book, o Options) (*Table, error) {
	var others otherSheets
	tables, err := openSheets(b, o, &others)
	if err != nil {
		return nil, err
	}
	best, err := chooseTable(tables, o, b.listSheets())
	if err != nil {
		return nil, err
	}
	for _, t := range tables {
		if t == best {
			continue
		}
		if err = best.checkOtherSheet(t); err != nil {
			return nil, err
		}
		others.names = append(others.names, quoteName(t.about.Sheet))
	}
	// The names are recorded as they are today, so they replace those of the mapping.
	best.about.UnusedSheets, best.options.Mapping.Sheets = others.names, nil
	best.learned = append(best.learned, append(others.skipped, decideOn(best.about.Sheet, mapping.Read))...)
	return best, nil
}

func decideOn(sheet, decision string) mapping.Decision {
	return mapping.Decision{Section: mapping.Sheets, Key: printable(sheet), Value: decision}
}

// otherSheets are the sheets that are not read.
type otherSheets struct {
	names   []string           // for the summary
	skipped []mapping.Decision // those that the user has excluded
}

// openSheets opens the sheets that may have the list, and adds the rest to others.
func openSheets(b book, o Options, others *otherSheets) ([]*Table, error) {
	var tables []*Table
	var names []string
	all := b.listSheets()
	for _, s := range all {
		name, decision := quoteName(s.Name), decideSheet(o.Mapping.Sheets, s.Name, all)
		names = append(names, name)
		switch {
		case o.Sheet == "" && s.isHidden() && decision != mapping.Read:
			others.names = append(others.names, name+" (hidden / 隐藏)")
		case o.Sheet != "" && !strings.EqualFold(s.Name, o.Sheet), o.Sheet == "" && decision == mapping.Skip:
			others.names, others.skipped = append(others.names, name), append(others.skipped, decideOn(s.Name, mapping.Skip))
		case len(tables) == sheetsMax:
			return nil, fileError("it has more than 256 sheets: save the one with the list as a file of its own",
				"工作表超过256个：请把所需的工作表另存为单独的文件")
		default:
			t, err := openSheet(b, s, o)
			if err != nil {
				return nil, err
			}
			tables = append(tables, t)
		}
	}
	if len(tables) == 0 {
		return nil, fileError("it has no such sheet: use --sheet with one of %s",
			"没有这个工作表：请用 --sheet 指定其一：%s", strings.Join(names, ", "))
	}
	return tables, nil
}

// chooseTable returns the table that the mapping reads, or else the one that looks most like the list.
func chooseTable(tables []*Table, o Options, all []sheetEntry) (*Table, error) {
	for _, d := range o.Mapping.Decisions() {
		if d.Section != mapping.Sheets || d.Value != mapping.Read || o.Sheet != "" {
			continue
		}
		tables = slices.DeleteFunc(slices.Clone(tables), func(t *Table) bool {
			return decideSheet(o.Mapping.Sheets, t.about.Sheet, all) != mapping.Read
		})
		if len(tables) == 0 {
			return nil, changedError("there is no sheet %s", "没有工作表%s", quoteName(d.Key))
		}
	}
	best := slices.MaxFunc(tables, func(x, y *Table) int { return x.rank() - y.rank() })
	return best, best.problem
}

// openSheet opens a sheet and looks for its header. The table may have a problem.
func openSheet(b book, entry sheetEntry, o Options) (*Table, error) {
	s, err := b.readSheet(entry)
	if err != nil {
		return nil, err
	}
	t := &Table{source: s.source, options: o, about: About{Format: s.format, Sheet: entry.Name}}
	if err = t.findHeader(); err == nil && t.problem == nil {
		t.problem = t.checkSheet(s)
	}
	return t, err
}

// checkSheet checks what a sheet has outside its cells.
func (t *Table) checkSheet(s sheet) error {
	name := quoteName(t.about.Sheet)
	for i := range t.layout.columns {
		c := &t.layout.columns[i]
		if c.hidden = s.isHiddenColumn(i); c.hidden && c.use != nil && c.use.Kind != Remarks {
			return c.headingError(t.about.HeaderRow, bilingual.Format("the column is hidden", "该列已隐藏"),
				bilingual.Format("unhide and check it, or delete it", "请取消隐藏并核对，或删除该列"))
		}
	}
	if s.mayStrike {
		return fileError("conditional formatting can strike through rows of sheet %s: "+
			"delete the rows that should not be processed, and clear the rule",
			"工作表%s的条件格式会给部分行加删除线：请删除不应处理的行，并清除该规则", name)
	}
	for i, text := range append(slices.Clip(s.notes), t.about.Sheet) {
		if e := t.judgeNote(text, i == len(s.notes)); e != nil {
			return t.doubt(bilingual.Format("in the name, a text box or the page header of sheet %s, %s",
				"工作表%s的名称、文本框或页眉页脚中，%s", name, e.Reason), e.Fix, e.Question)
		}
	}
	return nil
}

// checkOtherSheet returns an error if another visible sheet has rows that would be left out, or states another unit.
func (t *Table) checkOtherSheet(other *Table) error {
	a, b := quoteName(t.about.Sheet), quoteName(other.about.Sheet)
	if other.hasListLike(t) {
		e := t.doubt(bilingual.Format("several sheets have a list, %s and %s", "有多个工作表包含数据（%s、%s）", a, b),
			bilingual.Format("read one at a time with --sheet NAME", "请用 --sheet 名称 逐个读取"),
			askSheet(t.about.Sheet, other.about.Sheet))
		e.Mapping = t.options.Mapping.Clone()
		return e
	}
	if e := t.judgeUnit(other.otherUnit.name); e != nil {
		return t.doubt(bilingual.Format("row %d of sheet %s gives the unit %s", "工作表%[2]s第%[1]d行注明单位为%[3]s",
			other.otherUnit.row, b, other.otherUnit.name), e.Fix, e.Question)
	}
	return nil
}

var (
	letterRuns = regexp.MustCompile(`[A-Za-z]+`)
	longCode   = regexp.MustCompile(`^[A-Za-z]{1,3}[0-9]{8,}$`)
)

// shapeOf is equal for numbers of the same form. It is empty if any figure could have that form.
func shapeOf(number string) string {
	const digitsMin = 7
	if len(number) > answersMax || !digitRuns.MatchString(number) ||
		storedForm.MatchString(number) && len(number) < digitsMin {
		return ""
	}
	return digitRuns.ReplaceAllStringFunc(letterRuns.ReplaceAllString(number, "A"), func(digits string) string {
		return strconv.Itoa(len(digits))
	})
}

// hasListLike reports whether the first rows of the sheet identify people, institutions or entries. Totals do not, and
// neither does a row of instructions, which names a heading beside its example.
func (t *Table) hasListLike(list *Table) bool {
	if t.layout.isComplete() && len(t.ahead) > 0 {
		return true
	}
	shapes := map[string]bool{}
	for _, u := range list.layout.used {
		for _, number := range sample(list.ahead, u.at) {
			if shape := shapeOf(number); u.Kind == Identifier && shape != "" {
				shapes[shape] = true
			}
		}
	}
	v := newVocabulary(list.options)
	isHeading := func(text string) bool { return v.match(text, "").index >= 0 && !v.isCode(text) }
	isKey := func(text string) bool { return shapes[shapeOf(text)] || longCode.MatchString(text) }
	return slices.ContainsFunc(slices.Concat(t.above, t.ahead), func(r readRow) bool {
		texts := r.texts()
		isRecord := r.hasRecord() || r.isData && (slices.ContainsFunc(texts, isKey) ||
			t.layout.countFound() > 1 && t.layout.hasIdentifier(r.rawRow))
		return isRecord && !slices.ContainsFunc(texts, isHeading)
	})
}

// isCode reports whether a text is a value of a dictionary. 身份证 is both a value and a heading.
func (v *vocabulary) isCode(text string) bool {
	return slices.ContainsFunc(v.codes, func(d dictionary) bool { return d.find(text) != nil })
}
