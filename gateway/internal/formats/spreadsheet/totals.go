package spreadsheet

// This file recognizes rows of totals and subtotals, and checks them against the rows of the list.

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"gongji/gateway/internal/domain/money"
	"gongji/internal/bilingual"
)

// sum adds up one column of amounts, by the direction of the rows.
type sum struct{ in, out, unsigned, leftOut money.Amount }

// span adds up consecutive rows.
type span struct {
	rows       int
	leftOut    int // rows that the mapping skips, which a total may or may not include
	sums       map[*usedColumn]*sum
	unreadable bool     // a row was rejected or has no readable amount, so totals cannot be checked
	closed     bool     // a total has ended it, and the next row begins a new one
	leading    []rawRow // totals that are above their rows
}

type totals struct {
	all     span
	part    span // since the last total
	section span // since the last total or subtotal
}

func (t *totals) spans() [3]*span {
	for _, s := range []*span{&t.part, &t.section} {
		if s.closed {
			*s = span{}
		}
	}
	return [3]*span{&t.all, &t.part, &t.section}
}

func (t *totals) spoil() {
	for _, s := range t.spans() {
		s.unreadable = true
	}
}

func (t *totals) add(r Row, good bool) {
	spans, sign := t.spans(), r.sign()
	for i, u := range r.layout.used {
		if u.Kind != Amounts || r.cells[i].Omitted() {
			continue
		}
		a, err := r.cells[i].SignedAmount()
		good = good && err == nil
		for _, s := range spans {
			s.sumOf(u).add(a, sign)
		}
	}
	for _, s := range spans {
		s.rows++
		s.unreadable = s.unreadable || !good
	}
}

func (t *totals) leaveOut(l *layout, raw rawRow) {
	for _, s := range t.spans() {
		s.leftOut++
		for _, u := range l.used {
			if u.hasAmounts() {
				a, _ := l.makeCell(raw, u.at).SignedAmount() // a cell without an amount adds nothing
				s.sumOf(u).leftOut += a
			}
		}
	}
}

func (s *span) sumOf(u *usedColumn) *sum {
	if s.sums == nil {
		s.sums = map[*usedColumn]*sum{}
	}
	if s.sums[u] == nil {
		s.sums[u] = &sum{}
	}
	return s.sums[u]
}

func (s *sum) add(a money.Amount, sign int) {
	switch {
	case sign > 0:
		s.in += a
	case sign < 0:
		s.out += a
	default:
		s.unsigned += a
	}
}

// accepted returns what a total may say: the plain sum first, then the net sum. A total with a direction covers only
// the rows in that direction.
func (s *sum) accepted(sign int) []money.Amount {
	switch {
	case sign > 0 && s.in+s.out != 0:
		return []money.Amount{s.in}
	case sign < 0 && s.in+s.out != 0:
		return []money.Amount{s.out, -s.out}
	}
	return []money.Amount{s.in + s.out + s.unsigned, s.in + s.out, s.in - s.out, s.out - s.in}
}

var (
	totalLabel = regexp.MustCompile(`^[^\t]{0,20}?(合\s*计|合計|总\s*计|總計|小\s*计|共\s*计|累\s*计|汇\s*总|总金?额|总[人笔]数)` +
		`(金额|余额|人数|笔数)?\s*($|[:(\t0-9¥共])|^(grand |sub-?|page )?(totals?|sum)\s*($|[:(\t])|^共\s*[0-9]+\s*[人笔条户]|` +
		`^(合计|金额|人民币|[\s(])*大写`)
	subtotalLabel = regexp.MustCompile(`小\s*计|本页|汇\s*总|sub-?total|page total`)
	statedCount   = regexp.MustCompile(`([0-9][0-9,]*)\s*[人笔条户]|[人笔条]数[:\s]*([0-9]+)`)
	statedAmount  = regexp.MustCompile(`(?:^|[^0-9.,-])(-?[0-9][0-9,]*(?:\.[0-9]{1,2}(?:\s*元)?|\s*元))(?:$|[^0-9.])`)
	totalSign     = regexp.MustCompile(`划入|收入|退款|退费|支出|扣款|消费`)
)

// readTotal checks a row if it is a total or a subtotal, and reports whether it is one.
func (t *Table) readTotal(raw rawRow) bool {
	if !t.isTotal(raw) {
		return false
	}
	t.report(t.checkNote(raw, false)...)
	all, part, section := &t.totals.all, &t.totals.part, &t.totals.section
	isSubtotal := raw.number > t.about.HeaderRow && subtotalLabel.MatchString(fold(raw.join()))
	raw.cells = slices.Clone(raw.cells)
	switch {
	case isSubtotal && (all.rows == 0 || section.leading != nil):
		t.checkLeadingTotal(section)
		*section = span{leading: []rawRow{raw}}
	case all.rows == 0 && len(all.leading) < headerRows:
		all.leading = append(all.leading, raw)
	case isSubtotal:
		t.checkTotal(raw, section, all)
		section.closed = true
	default:
		t.checkLeadingTotal(section)
		t.checkTotal(raw, all, part)
		part.closed, section.closed = true, true
	}
	return true
}

// isTotal reports whether one of the first cells of a row has the label of a total. A row with all required cells is
// never one, and a title is one only if it has a figure.
func (t *Table) isTotal(raw rawRow) bool {
	const labelWithin = 2
	texts := strings.SplitN(fold(raw.join()), "\t", labelWithin+1)
	if !slices.ContainsFunc(texts[:min(len(texts), labelWithin)], totalLabel.MatchString) {
		return false
	}
	if text := fold(raw.join()); raw.number < t.about.HeaderRow {
		return !strings.Contains(text, "汇总") &&
			(statedCount.MatchString(text) || statedAmount.MatchString(text) || capitalAmount.MatchString(text))
	}
	return slices.ContainsFunc(t.layout.used, func(u *usedColumn) bool {
		c := raw.cell(u.at)
		return !u.Optional && u.Kind != Amounts && u.Default == "" &&
			(!c.isOwn() || normalize(c.text) == "" || totalLabel.MatchString(fold(c.text)))
	})
}

func (t *Table) checkLeadingTotal(s *span) {
	for _, raw := range s.leading {
		t.checkTotal(raw, s, s)
	}
	s.leading = nil
}

// checkTotal compares a total with the rows that it usually covers, and else with those that it may also cover.
func (t *Table) checkTotal(raw rawRow, usual, other *span) {
	checked, err := t.compareTotal(raw, usual)
	if err != nil {
		if ok, wrong := t.compareTotal(raw, other); ok && wrong == nil {
			err = nil
		}
	}
	switch {
	case err != nil:
		t.report(err)
	case checked:
		t.about.Totals.Add(raw.number)
	default:
		t.about.Unchecked.Add(raw.number)
	}
}

// compareTotal reports whether the row has a figure that could be compared, and returns an error if it differs.
func (t *Table) compareTotal(raw rawRow, s *span) (bool, error) {
	if s.unreadable {
		return false, nil
	}
	text := fold(raw.join())
	sign := 0
	if words := totalSign.FindAllString(text, 2); len(words) == 1 {
		sign = direction(words[0])
	}
	fix := bilingual.Format("look for missing or changed rows, or correct the total", "请检查是否有行缺失或被改动，或更正合计")
	cells := append(t.totalCells(raw), t.capitalCells(raw)...)
	for _, c := range cells {
		a, err := c.totalAmount()
		if err = cmp.Or(c.checkReadable(), err); err != nil {
			return true, err
		}
		own := s.sumOf(c.column.use)
		if accepted := own.accepted(sign); !slices.Contains(accepted, a) &&
			!slices.Contains(accepted, a-own.leftOut) && !slices.Contains(accepted, a+own.leftOut) {
			return true, c.column.rowError(raw.number, bilingual.Format("the total is %s yuan, but the rows add up to %s",
				"合计为%s元，但各行之和为%s元", a, accepted[0]), fix)
		}
	}
	m := statedCount.FindStringSubmatch(text)
	if m == nil || sign != 0 {
		return len(cells) > 0, nil
	}
	if count := strings.ReplaceAll(m[1]+m[2], ",", ""); count != strconv.Itoa(s.rows) &&
		count != strconv.Itoa(s.rows+s.leftOut) {
		return true, &RowError{
			Row: raw.number, Fix: fix,
			Reason: bilingual.Format("the total counts %s rows, but there are %d", "合计为%s条，但实际有%d条", printable(count), s.rows),
		}
	}
	return true, nil
}

// totalAmount rounds to whole fen and disregards the format, because a formula's sum of many rows has rounding errors.
func (c Cell) totalAmount() (money.Amount, error) {
	if d, ok := parseStored(c.Text); ok {
		c.Text, c.raw = d.Round(2+unitShifts[c.column.unit]).String(), rawCell{}
	}
	return c.SignedAmount()
}

// totalCells returns the amounts of a total: those in the columns of amounts, or else one in its text, which counts for
// the first of these columns.
func (t *Table) totalCells(raw rawRow) []Cell {
	var all, figures []Cell
	for _, u := range t.layout.used {
		if !u.hasAmounts() {
			continue
		}
		c := t.layout.makeCell(raw, u.at)
		all = append(all, c)
		isFigure := strings.ContainsFunc(c.Text, unicode.IsDigit) && !totalLabel.MatchString(fold(c.Text))
		if raw.number > t.about.HeaderRow && (isFigure || c.Lost()) {
			figures = append(figures, c)
		}
	}
	if len(figures) > 0 || len(all) == 0 {
		return figures
	}
	// Below the header, a bare number in another column is the total of that column.
	raw.cells = slices.Clone(raw.cells)
	for at, c := range raw.cells {
		isUnused := at > 0 && raw.number > t.about.HeaderRow && t.layout.column(at).use == nil
		if isUnused && !strings.ContainsFunc(c.text, isHan) {
			raw.cells[at] = rawCell{}
		}
	}
	m := statedAmount.FindStringSubmatch(fold(raw.join()))
	if m == nil {
		return nil
	}
	all[0].Text, all[0].raw = m[1], rawCell{}
	return all[:1]
}
