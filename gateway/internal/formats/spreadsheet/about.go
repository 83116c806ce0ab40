package spreadsheet

// This file describes how a file was read, so that the user sees what was used and what was not.

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"gongji/gateway/internal/formats/mapping"
)

// About says how a file was read.
type About struct {
	Format        string // CSV, TSV, XLSX
	Encoding      string // of a text
	Sheet         string // of a workbook
	HeaderRow     int
	UnusedSheets  []string
	Columns       []string // each with its letters, its heading and its meaning
	UnusedColumns []string
	Skipped       []string // the titles, and the unused columns with their values; identities are masked

	Notes     Rows // titles, notes, signatures and repeated headers
	Totals    Rows // totals that agree with the list
	Unchecked Rows // totals that could not be compared
	Defaults  Rows // rows with an empty cell that got the column's default
	Comments  Rows // rows with a comment on a cell
	Red       Rows // rows with an amount in red, which in bookkeeping can mean a negative one
	Foreign   Rows // see Options.Foreign
	LeftOut   Rows // rows that the mapping skips

	Mapping mapping.Mapping // the decisions, with the layout of this file

	quotes   []*quote // remarks and notes that may matter, in the order of the file
	unquoted Rows     // rows with further ones
}

// quote is a text and the rows that have it.
type quote struct {
	text string
	rows Rows
}

// quote returns the list of the rows that have a remark or note.
func (a *About) quote(text string) *Rows {
	text = quoteName(personalNumber.ReplaceAllString(text, "…"))
	for _, q := range a.quotes {
		if q.text == text {
			return &q.rows
		}
	}
	if len(a.quotes) == listedMax {
		return &a.unquoted
	}
	q := &quote{text: text}
	a.quotes = append(a.quotes, q)
	return &q.rows
}

// listedMax is how many rows or names a line of the summary lists.
const listedMax = 50

// Rows counts rows and keeps the first ranges of their numbers.
type Rows struct {
	Count int

	ranges [][2]int
	listed int // rows in the ranges
	last   int
}

// Add counts a row, unless it was the previous one too.
func (r *Rows) Add(row int) {
	if row == r.last {
		return
	}
	r.Count, r.last = r.Count+1, row
	switch n := len(r.ranges); {
	case n > 0 && r.ranges[n-1][1] == row-1:
		r.ranges[n-1][1] = row
	case n < listedMax:
		r.ranges = append(r.ranges, [2]int{row, row})
	default:
		return
	}
	r.listed++
}

// String lists the rows, and is empty if there are none.
func (r *Rows) String() string {
	const rangeMin = 5
	var items []string
	for _, s := range r.ranges {
		if s[1]-s[0]+1 >= rangeMin {
			items = append(items, fmt.Sprintf("%d-%d", s[0], s[1]))
			continue
		}
		for row := s[0]; row <= s[1]; row++ {
			items = append(items, strconv.Itoa(row))
		}
	}
	return formatList(items, r.Count, r.listed < r.Count)
}

func formatList(items []string, count int, hasMore bool) string {
	text := strings.Join(items[:min(len(items), listedMax)], ", ")
	if hasMore || len(items) > listedMax {
		text += fmt.Sprintf(", … (%[1]d in all / 共%[1]d个)", count)
	}
	return text
}

// noteCell lists the row of a cell whose value the user may not expect.
func (a *About) noteCell(c *Cell, u *usedColumn) {
	if u.Default != "" && c.Empty() {
		a.Defaults.Add(c.Row)
		u.hasGaps = true
	}
	if u.Kind == Amounts && c.raw.is(flagRed) {
		a.Red.Add(c.Row)
	}
}

// About says how the file is read. It is complete once Next has returned io.EOF.
func (t *Table) About() About {
	a := t.about
	a.Mapping, a.Skipped = t.makeMapping(), t.listSkipped()
	for _, q := range a.quotes {
		q.text = t.layout.mask(q.text, len(q.text))
	}
	for i := range t.layout.columns {
		c := &t.layout.columns[i]
		name := c.letters + " " + printable(c.heading)
		switch {
		case c.use != nil && unitShifts[c.unit] != 0:
			a.Columns = append(a.Columns, name+" = "+c.use.Name+" (converted from "+c.unit+" to yuan / 已换算为元)")
		case c.use != nil:
			a.Columns = append(a.Columns, name+" = "+c.use.Name)
		case c.heading == "" && c.hasValues:
			a.UnusedColumns = append(a.UnusedColumns, name+"(no heading / 无表头)")
		case c.heading == "":
		case c.hidden:
			a.UnusedColumns = append(a.UnusedColumns, name+" (hidden / 隐藏)")
		default:
			a.UnusedColumns = append(a.UnusedColumns, name)
		}
	}
	return a
}

// Summary returns lines for the user, in both languages.
func (a *About) Summary() string {
	var b strings.Builder
	source := a.Encoding
	if a.Sheet != "" {
		source = "sheet / 工作表 " + quoteName(a.Sheet)
	}
	fmt.Fprintf(&b, "%s %s, header in row %[3]d / 表头在第%[3]d行\n", a.Format, source, a.HeaderRow)
	for _, line := range [][2]string{
		{"sheets not used / 未使用的工作表", formatList(a.UnusedSheets, len(a.UnusedSheets), false)},
		{"columns used / 已使用的列", formatList(a.Columns, len(a.Columns), false)},
		{"columns not used / 未使用的列", formatList(a.UnusedColumns, len(a.UnusedColumns), false)},
		{"rows skipped as titles, notes or signatures / 作为标题、说明或签字跳过的行", a.Notes.String()},
		{"rows LEFT OUT by the mapping / 按映射跳过、未处理的行", a.LeftOut.String()},
		{"total rows, checked / 已核对的合计行", a.Totals.String()},
		{"total rows, NOT checked / 未能核对的合计行", a.Unchecked.String()},
		{"rows with an empty cell that was filled from a flag or a default / 空单元格采用命令行取值或默认值的行", a.Defaults.String()},
		{"rows with comments, which were not used / 带有批注（未使用）的行", a.Comments.String()},
		{"rows with an amount in red, read as positive / 金额为红色、按正数读取的行", a.Red.String()},
	} {
		if line[1] != "" {
			fmt.Fprintf(&b, "%s: %s\n", line[0], line[1])
		}
	}
	if len(a.Skipped) > 0 {
		fmt.Fprintf(&b, "skipped titles and columns (value ×rows) / 已跳过的标题和列（取值 ×行数）:\n  %s\n",
			strings.Join(a.Skipped, "\n  "))
	}
	if len(a.quotes) > 0 {
		b.WriteString("remarks and notes that had no effect, please check / 以下备注和说明未影响处理，请核对:\n")
	}
	for _, q := range a.quotes {
		fmt.Fprintf(&b, "  %s, rows / 行: %s\n", q.text, q.rows.String())
	}
	if a.unquoted.Count > 0 {
		fmt.Fprintf(&b, "  others / 其他, rows / 行: %s\n", a.unquoted.String())
	}
	return b.String()
}

var (
	longNumber = regexp.MustCompile(`[0-9]{15,}[Xx]?`)
	// personalNumber may be the number of a phone, a card or a document.
	personalNumber = regexp.MustCompile(`\p{Nd}([ -]?\p{Nd}){7,}[Xx]?`)
)

// printable makes a heading or the name of a sheet safe to print: one short line without an identity number.
func printable(s string) string { return shorten(s, printedMax) }

const printedMax = 40 // characters

func shorten(s string, runesMax int) string {
	runes := []rune(longNumber.ReplaceAllString(s, "…"))
	if len(runes) > runesMax {
		runes = append(runes[:runesMax], '…')
	}
	for i, r := range runes {
		if !unicode.IsPrint(r) {
			runes[i] = ' '
		}
	}
	return string(runes)
}

func quoteName(s string) string { return `"` + printable(s) + `"` }
