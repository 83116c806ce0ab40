package bankfile

// This file reads what surrounds the entries: the account, the period, opening and closing balances, and totals.

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

// The parts of the patterns, which apply to the folded cells of a row with tabs between them.
const (
	digits   = "0123456789"
	gap      = `[\s:=¥]*`
	number   = `([-+]?[0-9][0-9,]*(?:\.[0-9]+)?(?:e[-+]?[0-9]+)?)`
	anyDay   = `((?:19|20)[0-9]{2}(?:[0-9]{4}|[-/.年] ?[0-9]{1,2}[-/.月] ?[0-9]{1,2}日?))(?: +[0-9:]{4,8})?`
	opening  = `期初余额|期初结余|上期余额|上期结余|上期结转|起始余额|月初余额|上页余额|承[前上]页?(?:余额)?|opening balance`
	closing  = `期末余额|期末结余|本期余额|本期结余|月末余额|本页余额|[过转][次下]页|closing balance`
	sumWords = `(?:本[页日月期年]|当[页日月]|发生额)?(?:合 *计|总 *计|小 *计|累 *计)|(?:sub|grand )?total`
)

var (
	// decoration is a translation or a unit after a label.
	decoration   = regexp.MustCompile(`\[[^\]\t0-9]*\]|\((人民币)?元\)|\(笔\)|/元`)
	figureLabel  = regexp.MustCompile(`([笔条录总]数|额|计|结[余转]|收入|支出|[借贷]方|balance)[ :]*$`)
	onlyFigure   = regexp.MustCompile(`^` + gap + number + ` *[元笔条]?$`)
	dayCount     = regexp.MustCompile(`^[0-9]{5}(\.[0-9]+)?$`)
	onlyLabel    = regexp.MustCompile(`(^|\t)(` + opening + `|` + closing + `|` + sumWords + `):?(\t|$)`)
	balanceLabel = regexp.MustCompile(`(?:(` + opening + `)|` + closing + `)(?:` + gap + number + `)?`)
	sumLabel     = regexp.MustCompile(`(?:^|\t)(` + sumWords + `)(?:金额)?(?:$|[\s:(共])(?:` + gap + number + `(.?))?`)
	sideFigure   = regexp.MustCompile(`((?:本[页日月期年]|当[页日月])?(?:累计|合计|总)?(借方?|贷方?|收入|支出|[转汇][入出])` +
		`(?:累计|合计|小计|总计?|发生|交易|金额|额|笔数)*)` + gap + `共?` + number + `(?: *(笔)(?:[ ,;:共计合金额¥]+` + number + `)?)?`)
	rowCount = regexp.MustCompile(`(?:[笔条]数|记录数|记录总数)` + gap + `([0-9,]+)|[共计]:?\s*([0-9,]+) *[笔条]`)
	ownLabel = regexp.MustCompile(`(?:^|[^\p{Han}/]|本方|我方|查询|银行|企业|客户|账户|交易|卡号/)` +
		`(?:账 *号(?:/卡号)?|account (?:no\.?|number))` + gap +
		`'?([a-z]{0,4}[0-9*][0-9a-z*]*(?:[ -][0-9*]+)*)([.,][0-9]+e\+?[0-9]+|\+[0-9]+)?`)
	currencyLabel = regexp.MustCompile(`(?:币 *种|币别|货币|currency)[\s:]+([^\s:,;]+)(:?)`)
	dayRange      = regexp.MustCompile(`(?:^|[^0-9])` + anyDay + `\s*(?:至|到|to|[-~—–〜]+)\s*` + anyDay + `(?:$|[^0-9])`)
	periodLabel   = regexp.MustCompile(`(期间|起止日期|起止时间|范围|周期)` + gap + `[0-9]`)
	firstDay      = regexp.MustCompile(`(?:起始|开始)日[期]?` + gap + anyDay + `|(?:起始|开始)时间` + gap + anyDay)
	lastDay       = regexp.MustCompile(`(?:截止|结束|终止)日[期]?` + gap + anyDay + `|(?:截止|结束|终止)时间` + gap + anyDay)
	wholeMonth    = regexp.MustCompile(`(?:月份|期间|账期|周期|^)` + gap + `(20[0-9]{2})(?:年([0-9]{1,2})月|[-/.]?([0-9]{2}))` +
		`(?:$|[\t份\p{Han}])`)
)

// balance is an opening or closing balance of the statement, or of one of its pages.
type balance struct {
	row    int
	amount money.Amount
}

// total is a sum or a count that the file states.
type total struct {
	row     int
	after   int    // entries above it
	label   string // it covers all entries, or those since the previous total with this label
	side    string // fieldDebit, fieldCredit, or empty for both
	isCount bool
	value   int64 // fen or rows
}

// joinCells returns the folded text of a row.
func joinCells(row spreadsheet.Row) string {
	var texts []string
	for _, c := range row.Cells() {
		if day, err := c.Date(); err == nil && dayCount.MatchString(c.Text) {
			c.Text = day.String()
		}
		texts = append(texts, c.Text)
	}
	return foldLabel(strings.Join(texts, "\t"))
}

func foldLabel(text string) string { return decoration.ReplaceAllString(fold(text), "") }

// joinLabeled returns the text of a row with each cell after the label above it, and whether these are stated figures.
// Below the header, every number needs the label of a figure. A date has none, so no entry is taken for a total.
func joinLabeled(labels map[string]string, row spreadsheet.Row, isTitle bool) (string, bool) {
	var texts []string
	isStated := false
	for _, c := range row.Cells() {
		label, text := labels[c.Column], fold(c.Text)
		isFigure := figureLabel.MatchString(label) && onlyFigure.MatchString(text)
		if !isFigure && !isTitle && strings.ContainsAny(text, digits) {
			return "", false
		}
		if isStated = isStated || isFigure; label != "笔数" { // this may count only the side that is next to it
			texts = append(texts, label+":"+text)
		}
	}
	return strings.Join(texts, "\t"), isStated
}

// hasFigure reports whether one of these cells has digits and no Chinese text.
func hasFigure(row spreadsheet.Row, fields ...string) bool {
	return slices.ContainsFunc(fields, func(field string) bool {
		text := strings.TrimSuffix(row.Cell(field).Text, "元")
		return strings.ContainsAny(text, digits) && !strings.ContainsFunc(text, isHan)
	})
}

// readFrame reads a row unless it is an entry. A payer writes the remark, so no text makes an entry anything else.
func (r *reader) readFrame(row spreadsheet.Row, isTitle bool) (spreadsheet.Part, error) {
	if r.labels != nil {
		text, isStated := joinLabeled(r.labels, row, isTitle)
		if r.labels = nil; isStated {
			return r.readStated(row, text, true, false) // as in a title, the header does not apply to these cells
		}
	}
	_, _, undated := readMoment(row)
	if undated == nil && !isTitle && hasFigure(row, fieldSerial, fieldCounterparty, fieldPayer, fieldPayee) {
		return spreadsheet.PartList, nil
	}
	text, hasAmount := joinCells(row), hasFigure(row, fieldDebit, fieldCredit, fieldAmount)
	if undated == nil && !isTitle && hasAmount && !onlyLabel.MatchString(text) {
		return spreadsheet.PartList, nil
	}
	if !strings.ContainsAny(text, digits) {
		r.labels = map[string]string{}
		for _, c := range row.Cells() {
			r.labels[c.Column] = foldLabel(c.Text)
		}
	}
	mayBeEntry := hasFigure(row, fieldDate, fieldTime, fieldSerial, fieldDebit, fieldCredit, fieldAmount, fieldBalance) &&
		!ownLabel.MatchString(text) || hasAmount && hasFigure(row, fieldSerial)
	if isTitle {
		mayBeEntry = undated == nil && hasAmount && !firstDay.MatchString(text) && !lastDay.MatchString(text)
	}
	return r.readStated(row, text, isTitle, mayBeEntry)
}

func (r *reader) readStated(row spreadsheet.Row, text string, isTitle, mayBeEntry bool) (spreadsheet.Part, error) {
	stated := len(r.totals) + len(r.openings) + len(r.closings)
	if r.others++; max(r.others, stated) > RowsMax {
		return spreadsheet.PartNote, tooLong()
	}
	if strings.Contains(text, "本年累计") || strings.Contains(text, "本年合计") {
		return spreadsheet.PartUnchecked, nil
	}
	err := cmp.Or(r.readBalances(row, text, isTitle), r.readTotals(row, text, isTitle))
	part := spreadsheet.PartNote
	if len(r.totals)+len(r.openings)+len(r.closings) > stated {
		part = spreadsheet.PartTotal
	} else if mayBeEntry {
		return spreadsheet.PartList, err
	}
	return part, cmp.Or(err, r.readOwnAccount(row, text), checkStatedCurrency(row, text), r.readPeriod(row, text, isTitle))
}

// parseFigure reads a stated amount in the unit of the entries.
func parseFigure(row spreadsheet.Row, text string) (money.Amount, error) {
	c := row.Cell(fieldAmount)
	if row.Has(fieldDebit, fieldCredit) {
		c = row.Cell(fieldDebit)
	}
	return c.TotalOf(strings.TrimRight(strings.TrimPrefix(text, "+"), ","))
}

func (r *reader) readBalances(row spreadsheet.Row, text string, isTitle bool) error {
	all := balanceLabel.FindAllStringSubmatch(text, -1)
	for _, m := range all {
		if len(all) == 1 && !isTitle && onlyLabel.MatchString(text) && hasFigure(row, fieldBalance) {
			m[2] = row.Cell(fieldBalance).Text
		}
		if m[2] == "" {
			continue
		}
		a, err := parseFigure(row, m[2])
		if err != nil {
			return err
		}
		if m[1] != "" {
			r.openings = append(r.openings, balance{row.Number, a})
		} else {
			r.closings = append(r.closings, balance{row.Number, a})
		}
	}
	return nil
}

func (r *reader) readTotals(row spreadsheet.Row, text string, isTitle bool) error {
	var err error
	hasSums := false
	add := func(label, side, figure string, isCount bool) {
		t := total{row: row.Number, after: len(r.rows), label: label, side: side, isCount: isCount}
		if isCount {
			t.value, _ = strconv.ParseInt(strings.ReplaceAll(figure, ",", ""), 10, 64) // otherwise 0, which is compared
		} else {
			a, wrong := parseFigure(row, figure)
			t.value, err, hasSums = a.Fen(), cmp.Or(err, wrong), true
		}
		r.totals = append(r.totals, t)
	}
	for _, m := range findSideFigures(row, text, isTitle) {
		side := fieldCredit
		if strings.ContainsAny(m[2], "借出") {
			side = fieldDebit
		}
		if add(m[1], side, m[3], m[4] != "" || strings.Contains(m[1], "笔数")); m[5] != "" {
			add(m[1], side, m[5], false)
		}
	}
	label := sumLabel.FindStringSubmatch(text)
	if m := rowCount.FindStringSubmatch(sideFigure.ReplaceAllString(text, "")); m != nil {
		add(append(label, "", "")[1], "", m[1]+m[2], true)
	}
	if label != nil && !hasSums {
		for _, side := range findSums(row, label, isTitle) {
			add(label[1], side[0], side[1], false)
		}
	}
	return err
}

// findSideFigures returns the matches of sideFigure. In an entry whose date is damaged, 贷 beside the amount is none.
func findSideFigures(row spreadsheet.Row, text string, isTitle bool) [][]string {
	mayBeEntry := !isTitle && hasFigure(row, fieldDate, fieldTime, fieldSerial, fieldCounterparty, fieldBalance)
	return slices.DeleteFunc(sideFigure.FindAllStringSubmatch(text, -1), func(m []string) bool {
		return mayBeEntry && strings.HasPrefix(m[0], m[2]+"\t") && m[4] == ""
	})
}

// findSums returns the side and the figure of each sum in a row with a match of sumLabel.
func findSums(row spreadsheet.Row, label []string, isTitle bool) [][2]string {
	var sums [][2]string
	for _, f := range [][2]string{{fieldDebit, fieldDebit}, {fieldCredit, fieldCredit}, {"", fieldAmount}} {
		if !isTitle && hasFigure(row, f[1]) {
			sums = append(sums, [2]string{f[0], row.Cell(f[1]).Text})
		}
	}
	if len(sums) == 0 && (strings.Contains(label[2], ".") || label[3] == "元") && !hasFigure(row, fieldBalance) {
		return [][2]string{{"", label[2]}}
	}
	return sums
}

func (r *reader) readOwnAccount(row spreadsheet.Row, text string) error {
	for _, m := range ownLabel.FindAllStringSubmatch(text, -1) {
		damaged := spreadsheet.Cell{Row: row.Number, Text: m[1] + m[2]}
		for _, c := range row.Cells() {
			if c.Text == m[1] {
				damaged = c
			}
		}
		if err := cmp.Or(damaged.CheckDigits(), r.noteAccount(parseAccount(m[1]), row.Number)); err != nil {
			return err
		}
	}
	return nil
}

func checkStatedCurrency(row spreadsheet.Row, text string) error {
	for _, m := range currencyLabel.FindAllStringSubmatch(text, -1) {
		// An empty value is followed by the next label, and another header has more headings after 币种.
		isValue := m[2] == "" && !strings.ContainsAny(m[1], "额号名期要注部") && !bankCode.MatchString(m[1])
		if isValue && !isYuan.MatchString(m[1]) {
			return otherCurrency(row.Number)
		}
	}
	return nil
}

func (r *reader) readPeriod(row spreadsheet.Row, text string, isTitle bool) error {
	var from, until string
	if m := dayRange.FindStringSubmatch(text); m != nil && (isTitle || periodLabel.MatchString(text)) {
		from, until = m[1], m[2]
	}
	if m := firstDay.FindStringSubmatch(text); m != nil {
		from = cmp.Or(from, m[1]+m[2])
	}
	if m := lastDay.FindStringSubmatch(text); m != nil && (isTitle || from != "") {
		until = cmp.Or(until, m[1]+m[2])
	}
	if m := wholeMonth.FindStringSubmatch(text); m != nil && isTitle {
		if first, err := (spreadsheet.Cell{Text: m[1] + "-" + m[2] + m[3] + "-1"}).Date(); err == nil {
			r.month = [2]date.Date{first, date.Of(first.Start().In(date.Beijing()).AddDate(0, 1, -1))}
		}
	}
	return cmp.Or(setDay(&r.from, from, row.Number), setDay(&r.until, until, row.Number), r.checkPeriod(row.Number))
}

func setDay(day *date.Date, text string, row int) error {
	if text == "" {
		return nil
	}
	stated, err := spreadsheet.Cell{Row: row, Text: text}.Date()
	if err == nil && *day != 0 && *day != stated {
		return &spreadsheet.RowError{
			Row: row, Reason: bilingual.Format("the file states more than one period", "文件中有多个不同的起止日期"),
			Fix: bilingual.Format("save each statement as its own file", "请把每份对账单分别存为单独的文件"),
		}
	}
	*day = stated
	return err
}

func (r *reader) checkPeriod(row int) error {
	if r.until == 0 || r.from <= r.until {
		return nil
	}
	return &spreadsheet.RowError{
		Row: row, Reason: bilingual.Format("the period ends before it begins", "截止日期早于起始日期"), Fix: exportAgain(),
	}
}
