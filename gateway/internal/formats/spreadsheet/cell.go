package spreadsheet

// This file reads the values of cells as a spreadsheet shows them: texts, identifiers and amounts.

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/shopspring/decimal"
	"github.com/xuri/excelize/v2"
	"golang.org/x/text/unicode/norm"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/mapping"
	"gongji/internal/bilingual"
)

// exactDigits is how many digits of a number a spreadsheet keeps.
const exactDigits = 15

type cellFlags uint16

const (
	flagNumber cellFlags = 1 << iota // stored as a number
	flagText                         // stored or marked as text, so no spreadsheet has changed it
	flagDate
	flagError
	flagNoResult // a formula without a stored result
	flagStruck
	flagRed
	flagRepeated // the value of a merged range that begins in a row above
	flagCovered  // hidden by a merged range that begins in a column to the left
	flag1904     // the workbook counts days from 1904
)

func (f *cellFlags) set(flag cellFlags, on bool) {
	if on {
		*f |= flag
	}
}

// rawCell is a cell as the file stores it.
type rawCell struct {
	text   string
	format *numberFormat // nil outside a workbook
	flags  cellFlags
}

func (c rawCell) is(flags cellFlags) bool { return c.flags&flags != 0 }

func (c rawCell) isEmpty() bool { return isBlankText(c.text) && !c.is(flagNoResult) }

func (c rawCell) isDate() bool { return c.is(flagDate) || c.is(flagNumber) && c.section().date }

// Cell is one cell as a spreadsheet shows it, without blanks around it.
type Cell struct {
	Row     int
	Column  string
	Heading string
	Text    string

	raw    rawCell
	column *column // nil if the file has no such column

	question  *mapping.Question // asks for the column, if the file has none
	isOutflow bool              // the row takes money out of an account
	isNegated bool              // the mapping says that such amounts have a minus sign
}

// isBlank also takes what looks like a blank: full-width and no-break blanks, and characters without a width.
func isBlank(r rune) bool {
	switch r {
	case '\u200b', '\u200c', '\u200d', '\u2060', '\ufeff', '\u3164', '\u00ad':
		return true
	}
	return r <= '\u3000' && unicode.IsSpace(r) // Most Chinese characters follow the last space.
}

func isBlankText(s string) bool { return strings.TrimLeftFunc(s, isBlank) == "" }

// cleanText removes blanks and the marks that force a value to be text: an apostrophe, or ="…". It reports whether
// there was such a mark.
func cleanText(text string) (string, bool) {
	s := strings.TrimFunc(text, isBlank)
	if len(s) > 2 && strings.HasPrefix(s, `="`) && strings.Index(s[2:], `"`) == len(s)-3 {
		return strings.TrimFunc(s[2:len(s)-1], isBlank), true
	}
	if first, size := utf8.DecodeRuneInString(s); len(s) > size && strings.ContainsRune("'`‘’＇", first) {
		return strings.TrimFunc(s[size:], isBlank), true
	}
	return s, strings.Contains(text, "\t")
}

// Refuse makes the RowError of this cell.
func (c Cell) Refuse(reason, fix bilingual.Text) *RowError {
	return &RowError{
		Row: c.Row, Column: c.Column, Heading: c.Heading, Found: c.valueKind(), Reason: reason, Fix: fix,
		Question: c.question,
	}
}

// refuse is Refuse for a reason that needs no fix, or whose fix is added with advise.
func (c Cell) refuse(en, zh string) *RowError {
	return c.Refuse(bilingual.Text{EN: en, ZH: zh}, bilingual.Text{})
}

// isNull reports whether the text is how a database exports a missing value.
func isNull(text string) bool {
	return len(text) <= len("(null)") && (text == `\N` || strings.EqualFold(strings.Trim(text, "()<>[]"), "null"))
}

// Empty tells whether nothing stands there.
func (c Cell) Empty() bool { return c.Text == "" }

// Omitted reports whether the cell is empty or has a dash, a slash or 无 in place of a value.
func (c Cell) Omitted() bool { return isDash(c.Text) || c.Text == "无" }

// Lost reports whether the cell has a formula's error, or a formula without a result, in place of its value.
func (c Cell) Lost() bool { return c.raw.is(flagNoResult) || c.isError() }

var (
	scientific = regexp.MustCompile(`^[0-9]([.,][0-9]+[eE][+-]?|[eE]\+)[0-9]{1,3}$`)
	storedForm = regexp.MustCompile(`^-?[0-9]{0,40}\.?[0-9]{1,40}([eE][+-]?[0-9]{1,2})?$`)
	errorValue = regexp.MustCompile(
		`^(#(N/A|REF!|VALUE!|NAME\?|DIV/0!|NUM!|NULL!|SPILL!|CALC!|#+)|Err:5[0-9][0-9]$)`)
	// reformatted is what a spreadsheet makes of a number such as 11-3 or 1234 when it saves it as text.
	reformatted = regexp.MustCompile(`^([0-9]{4}/[0-9]{1,2}/[0-9]{1,2}|[0-9]{1,2}/[0-9]{1,2}/[0-9]{4}|` +
		`[0-9]{4}年[0-9]{1,2}月|([0-9]{4}年)?[0-9]{1,2}月[0-9]{1,2}日|[0-9]{1,2}-` + months + `(-[0-9]{2})?|` +
		months + `-[0-9]{2}|[0-9]+\.00?|[0-9]{1,3}(,[0-9]{3})+(\.00)?)$`)
)

const months = `(Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)`

func isDigits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// isNumber reports whether the cell has a number in E notation, such as 1.10101E+17.
func (c Cell) isNumber() bool {
	return strings.ContainsAny(c.Text, "eEＥ") && scientific.MatchString(norm.NFKC.String(c.Text))
}

func (c Cell) isError() bool {
	return c.raw.is(flagError) || !c.Empty() && (c.Text[0] == '#' || c.Text[0] == 'E') && errorValue.MatchString(c.Text)
}

// endsInRoundedZeros reports whether a long number has only zeros after the digits that a spreadsheet keeps.
func endsInRoundedZeros(s string) bool {
	return len(s) > exactDigits && isDigits(s) && strings.Trim(s[exactDigits:], "0") == ""
}

// valueKind says what kind of value the cell has, without quoting more than its length.
func (c Cell) valueKind() bilingual.Text {
	count := strconv.Itoa(utf8.RuneCountInString(c.Text))
	plural := "s"
	if count == "1" {
		plural = ""
	}
	switch {
	case c.raw.is(flagNoResult):
		return bilingual.Format("a formula", "公式")
	case c.Text == "":
		return bilingual.Format("nothing", "空")
	case c.isError():
		return bilingual.Format("a formula error", "表格公式错误")
	case c.raw.isDate():
		return bilingual.Format("a date", "日期")
	case c.isNumber():
		return bilingual.Format("a number like 1.10101E+17", "形如1.10101E+17的数字")
	case isDigits(c.Text):
		return bilingual.Text{EN: count + " digit" + plural, ZH: count + "位数字"}
	}
	return bilingual.Text{EN: count + " character" + plural, ZH: count + "个字符"}
}

// checkReadable rejects a cell whose value is lost or too long, whatever is expected there.
func (c Cell) checkReadable() error {
	switch {
	case c.raw.is(flagNoResult):
		return c.refuse("the formula has no stored result", "公式没有保存计算结果").
			advise("open the file in a spreadsheet, recalculate and save it", "请用表格软件打开文件，重新计算后保存")
	case c.isError():
		return c.refuse("the formula does not return a value", "公式没有结果").
			advise("fix it, or paste the values", "请修正公式，或粘贴为数值")
	case strings.ContainsRune(c.Text, utf8.RuneError):
		return c.refuse("a character was lost when the file was saved", "保存文件时有字符丢失").
			advise("save it as .xlsx, or as CSV in UTF-8", "请另存为.xlsx或“CSV UTF-8”")
	case len(c.Text) > CellMax && utf8.RuneCountInString(c.Text) > CellMax:
		return c.refuse("the cell is too long", "单元格内容过长").
			advise("shorten it", "请缩短内容")
	}
	return nil
}

// shown returns the text that a spreadsheet shows for a cell that is not an amount. Errors: a *RowError if the format
// makes something else of the value.
func (c Cell) shown() (string, error) {
	s, text := c.raw.section(), c.Text
	if c.Empty() {
		return "", nil
	}
	if c.raw.is(flagNumber) && storedForm.MatchString(text) {
		d, err := decimal.NewFromString(text)
		if err != nil {
			return text, c.shownOtherwise()
		}
		text = d.Round(int32(max(exactDigits-d.NumDigits()-int(d.Exponent()), 0))).String()
		if c.column.use.Kind == Remarks && s.date {
			return dateText(d, text), nil
		}
		if len(d.Truncate(0).String()) > exactDigits && c.column.use.Kind != Remarks {
			return text, c.lostDigits()
		}
	}
	switch {
	case c.column.use.Kind == Remarks:
	case c.raw.isDate():
		return text, c.Refuse(bilingual.Format("the spreadsheet has turned the value into a date", "表格软件已把该值变成日期"),
			fixDigits())
	case s.changesValue(), c.raw.is(flagNumber) && !s.general && !isDigits(text):
		return text, c.shownOtherwise()
	}
	return s.show(text), nil
}

// dateText returns the day of a spreadsheet's serial number, or otherwise if it is none.
func dateText(serial decimal.Decimal, otherwise string) string {
	day, err := excelize.ExcelDateToTime(serial.InexactFloat64(), false)
	if err != nil {
		return otherwise
	}
	return day.Format("2006-01-02")
}

func fixDigits() bilingual.Text {
	return bilingual.Format(
		"format the column as text and copy the values from the source again", "请把该列设为“文本”格式，并从原始数据重新导入")
}

func (c Cell) lostDigits() error {
	return c.Refuse(bilingual.Format(
		"a spreadsheet program converted the number (E notation or 15 digits), and its last digits are lost",
		"表格软件把号码当作数值（科学计数法或只保留15位），末尾几位已丢失"), fixDigits())
}

func (c Cell) shownOtherwise() error {
	return c.refuse("the cell's number format shows a different value, unit or currency than the cell stores",
		"单元格的数字格式使显示的数值、单位或币种与实际存储的不同").
		advise("set the format to General and check the value", "请把格式设为“常规”并核对数值")
}

// placeholders are what programs and people write for a missing value.
var placeholders = []string{"n/a", "na", "nan", "none", "-", "--", "—", "/", "无"}

// checkIdentifier rejects a number that a spreadsheet has changed. A long number that ends in zeros may be rounded or
// right: the column remembers it, and the other numbers decide at the end of the file.
func (c Cell) checkIdentifier() error {
	switch {
	case c.isNumber():
		return c.lostDigits()
	case slices.Contains(placeholders, strings.ToLower(c.Text)):
		return c.refuse("this is a placeholder for a missing number", "这是表示缺失的占位文字，不是号码").
			advise("write the number, or leave the cell empty", "请填写号码，或留空")
	case !c.column.use.Opaque && !isDigits(c.Text) && isVoidMark(fold(c.Text), false):
		return c.Refuse(voidReason(), bilingual.Format("delete the row, or the mark", "请删除本行，或删去该标记"))
	case !c.raw.is(flagText) && strings.ContainsAny(c.Text, "/.,年月JFMASOND") && reformatted.MatchString(c.Text):
		return c.Refuse(bilingual.Format(
			"a spreadsheet has turned the number into a date or an amount", "表格软件已把号码变成日期或金额的形式"),
			bilingual.Format("%s; if it is right, put an apostrophe (') before it",
				"%s；如无误，请在前面加半角单引号（'）", fixDigits()))
	case len(c.Text) <= exactDigits || !isDigits(c.Text):
	case !endsInRoundedZeros(c.Text):
		c.column.hasExact = true
	case !c.raw.is(flagText) && c.column.rounded.Row == 0:
		c.column.rounded = c
	}
	return nil
}

// Amount reads money as offices write it (4084, 4,084.10, ¥4084.10, 4084.10元), in the unit of the column's heading.
// Errors: a *RowError.
func (c Cell) Amount() (money.Amount, error) {
	a, err := c.SignedAmount()
	switch {
	case c.isNegated && a > 0:
		return 0, c.refuse("the amount has no minus sign, although outflows were said to have one",
			"已确认支出为负数，该金额却没有负号").
			advise("check whether the row is a refund", "请核对本行是否为退款")
	case c.isNegated:
		return -a, err
	case a < 0:
		if c.isOutflow {
			c.question = askOutflow()
		}
		return 0, c.refuse("the amount is negative", "金额小于零").
			advise("check the row, and write the amount without a sign or brackets", "请核对本行，金额不带负号或括号")
	}
	return a, err
}

var yuanSigns = regexp.MustCompile(`^([¥￥元\s\p{Zs}]|人民币|CNY|RMB)*$`)

// SignedAmount is Amount for a cell that may be negative.
func (c Cell) SignedAmount() (money.Amount, error) {
	s, text, shift := c.raw.section(), norm.NFKC.String(c.Text), int32(0)
	if c.column != nil {
		shift = unitShifts[c.column.unit]
	}
	if strings.HasPrefix(strings.TrimPrefix(text, "-"), ".") { // databases write 0.5 as .5
		text = strings.Replace(text, ".", "0.", 1)
	}
	a, err := money.ParseOfficeUnit(text, shift)
	switch literal := s.before + s.after; {
	case c.Empty():
		return 0, c.refuse("an amount is missing", "缺少金额").
			advise("write 0.00 if there is no amount", "没有金额请填0.00")
	case c.raw.isDate():
		return 0, c.refuse("the cell has a date, not an amount", "单元格中是日期，不是金额").
			advise("set the format to General and enter the amount again", "请把格式设为“常规”并重新输入金额")
	case s.changesValue(), literal != "" && !c.isOwnUnit(literal, shift):
		return 0, c.shownOtherwise()
	case !c.raw.is(flagNumber) && c.isNumber() && !hasPlaces(text, 2+shift):
		return 0, c.refuse("the amount is in E notation, so digits may be lost", "金额是科学计数法，末尾数字可能已丢失").
			advise("copy it from the source again, and write it as 4084.00", "请从原始数据重新取得，并写成4084.00")
	case err != nil && shift != 0:
		return 0, c.refuse("this is not a plain number of whole fen in the heading's unit", "按表头的单位，这不是精确到分的纯数字").
			advise("check the amount and the unit", "请核对金额和单位")
	case err != nil:
		return 0, c.refuse("this is not an amount in yuan with at most two decimal places", "不是最多两位小数的金额（元）").
			advise("write it as 4084.00, and use ROUND(…, 2) if a formula returns more decimal places",
				"请写成4084.00；公式结果多于两位小数时请用ROUND(…, 2)")
	case !s.general && !decimal.New(a.Fen(), int32(s.places())-2-shift).IsInteger():
		return 0, c.shownOtherwise()
	}
	return a, nil
}

// isOwnUnit reports whether the literal text of a number format only repeats the unit of the column.
func (c Cell) isOwnUnit(literal string, shift int32) bool {
	if shift == 0 {
		return yuanSigns.MatchString(literal)
	}
	return isBlankText(strings.Replace(literal, c.column.unit, "", 1))
}

// hasPlaces reports whether a number in E notation spells out at least so many decimal places.
func hasPlaces(text string, places int32) bool {
	d, err := decimal.NewFromString(text)
	return err == nil && -d.Exponent() >= places
}
