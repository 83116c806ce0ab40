package spreadsheet

// This file chooses the sheet to read, in a workbook of any format.

import (
	"slices"
	"strconv"
	"strings"

	"gongji/gateway/internal/support/bilingual"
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

// chooseSheet opens the sheet that the caller named, or else the only visible one that has a list.
func chooseSheet(b book, o Options) (*Table, error) {
	var tables []*Table
	var unused, names []string
	for _, s := range b.listSheets() {
		name := quoteName(s.Name)
		names = append(names, name)
		switch {
		case o.Sheet == "" && s.isHidden():
			unused = append(unused, name+" (hidden / 隐藏)")
		case o.Sheet != "" && !strings.EqualFold(s.Name, o.Sheet):
			unused = append(unused, name)
		case len(tables) == sheetsMax:
			return nil, fileError("it has more than 256 sheets: select one with --sheet", "工作表超过256个：请用 --sheet 指定其一")
		default:
			t, err := openSheet(b, s, o)
			if err != nil {
				return nil, err
			}
			tables = append(tables, t)
		}
	}
	if len(tables) == 0 {
		all := strings.Join(names, ", ")
		return nil, fileError("it has no such sheet: use --sheet with one of "+all, "没有这个工作表：请用 --sheet 指定其一："+all)
	}
	best := slices.MaxFunc(tables, func(x, y *Table) int { return x.rank() - y.rank() })
	if best.problem != nil {
		return nil, best.problem
	}
	for _, t := range tables {
		if t == best {
			continue
		}
		if err := best.checkOtherSheet(t); err != nil {
			return nil, err
		}
		unused = append(unused, quoteName(t.about.Sheet))
	}
	best.about.UnusedSheets = unused
	return best, nil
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
		if c.hidden = s.isHiddenColumn(i); c.hidden && c.use != nil {
			return c.headingError(t.about.HeaderRow, bilingual.Text{EN: "the column is hidden", ZH: "该列已隐藏"},
				bilingual.Text{EN: "unhide and check it, or delete it", ZH: "请取消隐藏并核对，或删除该列"})
		}
	}
	if s.mayStrike {
		return fileError("conditional formatting can strike through rows of sheet "+name+
			": delete the rows that should not be processed, and clear the rule",
			"工作表"+name+"的条件格式会给部分行加删除线：请删除不应处理的行，并清除该规则")
	}
	for _, text := range append(s.notes, t.about.Sheet) {
		if reason, fix := t.judgeNote(text); reason.EN != "" {
			return fileError("in the name, a text box or the page header of sheet "+name+", "+reason.EN+": "+fix.EN,
				"工作表"+name+"的名称、文本框或页眉页脚中，"+reason.ZH+"："+fix.ZH)
		}
	}
	return nil
}

// checkOtherSheet returns an error if another visible sheet has rows that would be left out, or states another unit.
func (t *Table) checkOtherSheet(other *Table) error {
	a, b := quoteName(t.about.Sheet), quoteName(other.about.Sheet)
	if other.hasList {
		return fileError("several sheets have a list, "+a+" and "+b+": read one at a time with --sheet NAME",
			"有多个工作表包含数据（"+a+"、"+b+"）：请用 --sheet 名称 逐个读取")
	}
	if other.otherUnit.name != "" && !t.layout.hasUnit(other.otherUnit.name) {
		where := strconv.Itoa(other.otherUnit.row)
		return fileError("row "+where+" of sheet "+b+" gives the unit "+other.otherUnit.name+": "+fixUnit().EN+
			", or use --sheet "+a+" if it does not apply", "工作表"+b+"第"+where+"行注明单位为"+other.otherUnit.name+"："+
			fixUnit().ZH+"；如与名单无关，请使用 --sheet "+a)
	}
	return nil
}
