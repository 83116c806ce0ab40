package bankfile

// This file reads the cells of one entry.

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

// booking is a row before the meaning of its sign is known.
type booking struct {
	Entry

	value        money.Amount // with the sign that the file has
	isDebit      bool         // by its column or its direction
	hasSide      bool         // the file has two columns of amounts, or a direction
	hasPlus      bool
	balance      money.Amount
	hasBalance   bool
	clock        string // HHMMSS, or empty
	payer, payee string
}

// change returns what the row adds to the balance. Unless the file is signed, a negative debit is a reversal.
func (b *booking) change(isSigned bool) money.Amount {
	if b.isDebit && !isSigned {
		return -b.value
	}
	return b.value
}

func fold(text string) string {
	return strings.ReplaceAll(strings.ToLower(norm.NFKC.String(text)), "帐", "账")
}

func isHan(r rune) bool { return unicode.Is(unicode.Han, r) }

func (r *reader) readBooking() {
	b := booking{Entry: Entry{Row: r.Number}}
	var err error
	b.Day, b.clock, err = readMoment(r.Row)
	r.Keep(err)
	r.readAmounts(&b)
	if c := r.Cell(fieldBalance); !c.Omitted() {
		b.balance, b.hasBalance = r.readAmount(c), true
	}
	b.Serial, b.Account = r.readSerial(&b), r.readAccount(fieldCounterparty)
	b.payer, b.payee = r.readAccount(fieldPayer), r.readAccount(fieldPayee)
	if own := r.readAccount(fieldOwn); !r.Refused {
		r.Keep(r.noteAccount(own, r.Number))
	}
	r.checkCurrency()
	cells := r.Cells()
	b.Remark = r.readRemark(cells)
	if !b.hasSide && b.value != 0 && r.contradicts == 0 && namesSide(cells, b.value > 0) {
		r.contradicts = r.Number
	}
	if len(r.rows) == 0 {
		r.direction = r.Cell(fieldDirection)
	}
	r.rows = append(r.rows, b)
}

// namesSide reports whether a cell is a word for a debit, or else for a credit.
func namesSide(cells []spreadsheet.Cell, isDebit bool) bool {
	words := " " + creditWords + " c "
	if isDebit {
		words = " " + debitWords + " d "
	}
	return slices.ContainsFunc(cells, func(c spreadsheet.Cell) bool {
		return len(c.Text) <= len("借方") && strings.Contains(words, " "+fold(c.Text)+" ")
	})
}

var (
	// dayAndTime also has the forms that only banks use: 20270131093000 and 2027-01-31-09.30.00.123456.
	dayAndTime = regexp.MustCompile(`^([0-9]{8}|[0-9]{4}[-/.][0-9]{2}[-/.][0-9]{2}|` +
		`[0-9]{4}[-/.年][0-9]{1,2}[-/.月][0-9]{1,2}(?:日|\b))[-\st]*(.*)$`)
	timeOfDay = regexp.MustCompile(`^([01]?[0-9]|2[0-3])(?:[:.时]([0-5][0-9])(?:[:.分]([0-5][0-9])秒?)?|` +
		`([0-5][0-9])([0-5][0-9]))(?:\.[0-9]+|[0-9]{3})?(?:z|\+08:?00)?$`)
	// dayFraction is how a workbook stores a time, with or without a day.
	dayFraction = regexp.MustCompile(`^(0|[0-9]{5})\.[0-9]+$|^[0-9]\.[0-9]+e-0?[0-9]$`)
)

// readMoment returns the day and, if the row has a readable one, the time.
func readMoment(row spreadsheet.Row) (date.Date, string, error) {
	c, clock := row.Cell(fieldDate), row.Cell(fieldTime)
	if !row.Has(fieldDate) {
		c = clock
	}
	day, err := c.Date()
	if m := dayAndTime.FindStringSubmatch(fold(c.Text)); err != nil && m != nil && timeOfDay.MatchString(m[2]) {
		if plain, wrong := (spreadsheet.Cell{Text: m[1]}).Date(); wrong == nil {
			day, err = plain, nil
		}
	}
	return day, cmp.Or(parseClock(clock.Text), parseClock(c.Text)), err
}

// parseClock returns the time in a text as HHMMSS, or nothing.
func parseClock(text string) string {
	const minute, hour, day = 60, 60 * 60, 24 * 60 * 60
	text = fold(text)
	if dayFraction.MatchString(text) {
		days, _ := strconv.ParseFloat(text, 64) // the pattern admits only numbers
		s := int(math.Round(days*day)) % day
		return fmt.Sprintf("%02d%02d%02d", s/hour, s%hour/minute, s%minute)
	}
	if m := dayAndTime.FindStringSubmatch(text); m != nil {
		text = m[2]
	}
	m := timeOfDay.FindStringSubmatch(text)
	if m == nil {
		return ""
	}
	return fmt.Sprintf("%02s%s%02s", m[1], m[2]+m[4], m[3]+m[5])
}

// parseAmount also accepts +12.00 and 12.00-. An empty cell is zero.
func parseAmount(c spreadsheet.Cell) (money.Amount, error) {
	if c.Omitted() {
		return 0, nil
	}
	text := norm.NFKC.String(c.Text)
	if rest, ok := strings.CutPrefix(text, "+"); ok && !strings.ContainsAny(rest, "-(") {
		c.Text = rest
	} else if rest, ok = strings.CutSuffix(text, "-"); ok && !strings.ContainsAny(rest, "-(") {
		c.Text = "-" + rest
	}
	return c.SignedAmount()
}

func (r *reader) readAmount(c spreadsheet.Cell) money.Amount {
	a, err := parseAmount(c)
	r.Keep(err)
	return a
}

func (r *reader) readAmounts(b *booking) {
	c := r.Cell(fieldAmount)
	if r.Has(fieldDebit, fieldCredit) {
		r.readSides(b)
		return
	}
	if c.Omitted() {
		r.Keep(c.Refuse(noAmount(), exportAgain()))
	}
	b.value, b.hasPlus = r.readAmount(c), strings.HasPrefix(c.Text, "+")
	if b.hasSide = r.Has(fieldDirection); b.hasSide && b.value != 0 {
		side, err := r.Code(fieldDirection)
		r.Keep(err)
		b.isDebit = side == fieldDebit
	}
}

func noAmount() bilingual.Text {
	return bilingual.Format("the row has no amount", "本行没有金额")
}

func (r *reader) readSides(b *booking) {
	out, in := r.Cell(fieldDebit), r.Cell(fieldCredit)
	debit, credit, both := r.readAmount(out), r.readAmount(in), r.readAmount(r.Cell(fieldAmount))
	b.value, b.isDebit, b.hasSide = debit+credit, debit != 0, true
	side, _ := r.Code(fieldDirection) // the columns already give the direction, so an unknown word does not matter
	switch {
	case r.Refused:
	case out.Omitted() && in.Omitted():
		r.Keep(out.Refuse(noAmount(), exportAgain()))
	case debit != 0 && credit != 0:
		r.Keep(in.Refuse(bilingual.Format("the row has both a debit and a credit", "本行同时有借方和贷方金额"), exportAgain()))
	case both != 0 && both != b.value && both != -b.value, b.value > 0 && side != "" && b.isDebit != (side == fieldDebit):
		r.Keep(out.Refuse(bilingual.Format(
			"the debit and the credit contradict the row's amount or direction", "借方、贷方金额与本行的交易金额或借贷标志不一致"),
			exportAgain()))
	}
}

func (r *reader) readSerial(b *booking) string {
	c := r.Cell(fieldSerial)
	serial := strings.Join(strings.Fields(norm.NFKC.String(c.Text)), "")
	switch {
	case len(serial) > NumberMax || strings.ContainsFunc(serial, func(r rune) bool { return r < '!' || r > '~' }):
		r.Keep(c.Refuse(bilingual.Format("a serial number must have at most %d letters, digits and signs",
			"流水号须为不超过%d位的字母、数字或符号", NumberMax), exportAgain()))
	case serial != "":
	case b.hasBalance:
		return b.Day.String() + "T" + b.clock + "/" + b.balance.String()
	case b.value != 0:
		r.Keep(c.Refuse(bilingual.Format(
			"the row has neither a serial number nor a balance, so it could be counted twice",
			"本行既没有流水号也没有余额，无法防止重复计入"),
			bilingual.Format("export the statement with one of these columns", "请导出带有流水号或余额的对账单")))
	}
	return serial
}

// ParseBuiltSerial returns the time, which may be empty, and the balance in the serial of a row for which the bank has
// given none. Both are empty for a serial number of the bank.
func ParseBuiltSerial(day date.Date, serial string) (string, string) {
	rest, isBuilt := strings.CutPrefix(serial, day.String()+"T")
	if !isBuilt {
		return "", ""
	}
	clock, rest, _ := strings.Cut(rest, "/")
	balance, _, _ := strings.Cut(rest, "#")
	return clock, balance
}

var accountPart = regexp.MustCompile(`[A-Z]*[0-9*][0-9A-Z*]*`)

// parseAccount drops separators, and all words without a digit, because they may be a name.
func parseAccount(text string) string {
	return strings.Join(accountPart.FindAllString(strings.ToUpper(norm.NFKC.String(text)), -1), "")
}

func (r *reader) readAccount(field string) string {
	c := r.Cell(field)
	number := parseAccount(c.Text)
	if len(number) > NumberMax {
		r.Keep(c.Refuse(longAccount(), exportAgain()))
		return ""
	}
	return number
}

func longAccount() bilingual.Text {
	return bilingual.Format("an account must have at most %d letters and digits", "账号不得超过%d位", NumberMax)
}

// SameAccount reports whether two numbers can be the same account. Of a masked number, it compares what is before the
// first and after the last *. An empty number matches none.
func SameAccount(a, b string) bool {
	if a == "" || b == "" || !strings.Contains(a+b, "*") {
		return a == b && a != ""
	}
	headA, _, _ := strings.Cut(a, "*")
	headB, _, _ := strings.Cut(b, "*")
	tailA, tailB := a[strings.LastIndex(a, "*")+1:], b[strings.LastIndex(b, "*")+1:]
	return (strings.HasPrefix(headA, headB) || strings.HasPrefix(headB, headA)) &&
		(strings.HasSuffix(tailA, tailB) || strings.HasSuffix(tailB, tailA))
}

// noteAccount keeps the own account, and returns an error for a second one.
func (r *reader) noteAccount(number string, row int) error {
	switch {
	case number == "":
	case len(number) > NumberMax:
		return &spreadsheet.RowError{Row: row, Reason: longAccount(), Fix: exportAgain()}
	case r.account != "" && !SameAccount(r.account, number):
		return &spreadsheet.RowError{
			Row: row, Reason: bilingual.Format("the file has more than one own account", "文件中有多个本方账号"),
			Fix: bilingual.Format("export the statement of the clearing account alone", "请单独导出清算账户的对账单"),
		}
	case r.account == "" || !strings.Contains(number, "*"):
		r.account, r.accountRow = number, cmp.Or(r.accountRow, row)
	}
	return nil
}

var (
	isYuan = regexp.MustCompile(`^(人民币|cny|rmb|156|元|yuan|[-/()\s¥])*$`)
	// bankCode is a bank's own number for a currency, which a mapping can explain.
	bankCode = regexp.MustCompile(`^(00)?[0-9]$|^[0-9]{2}$`)
)

func otherCurrency(row int) error {
	return &spreadsheet.RowError{
		Row: row, Reason: bilingual.Format("the currency is not CNY", "币种不是人民币"),
		Fix: bilingual.Format("export the statement of the clearing account in CNY", "请导出清算账户的人民币对账单"),
	}
}

func (r *reader) checkCurrency() {
	switch text := fold(r.Cell(fieldCurrency).Text); {
	case isYuan.MatchString(text):
	case bankCode.MatchString(text):
		_, err := r.Code(fieldCurrency)
		r.Keep(err)
	default:
		r.Keep(otherCurrency(r.Number))
	}
}

var nameHeading = regexp.MustCompile(`户名|姓名|(对方|对手|[收付]款?\)?[人方]).*(名称|单位)`)

// readRemark removes the row's names, unless a name could be part of a transfer's reference.
func (r *reader) readRemark(cells []spreadsheet.Cell) string {
	c := r.Cell(fieldRemark)
	if len(c.Text) > RemarkMax {
		r.Keep(c.Refuse(bilingual.Format("the remarks have more than %d bytes", "附言、摘要等超过%d字节", RemarkMax), exportAgain()))
		return ""
	}
	text := c.Text
	for _, name := range cells {
		isName := strings.ContainsFunc(name.Text, func(r rune) bool { return r == ' ' || isHan(r) })
		if isName && strings.Contains(text, name.Text) && nameHeading.MatchString(fold(name.Heading)) {
			text = strings.ReplaceAll(text, name.Text, "…")
		}
	}
	isBreak := func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }
	return strings.Join(strings.FieldsFunc(text, isBreak), " ")
}
