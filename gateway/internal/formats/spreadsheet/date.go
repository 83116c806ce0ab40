package spreadsheet

// This file reads the cells of a column of dates.

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/shopspring/decimal"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/mapping"
	"gongji/internal/bilingual"
)

// yearFirst is a date that begins with its year, so that month and day cannot be confused. A time may follow.
var yearFirst = regexp.MustCompile(`^([0-9]{4})(?:\s*[-/.年]\s*([0-9]{1,2})\s*[-/.月]\s*([0-9]{1,2})\s*日?|` +
	`([0-9]{2})([0-9]{2}))(?:[ t]+[0-9]{1,2}:[0-9]{2}(?::[0-9]{2}(?:\.[0-9]+)?)?(?:\+08:?00)?)?$`)

var (
	// dateLike begins with a day or a month in any common form.
	dateLike = regexp.MustCompile(`^((19|2[0-9]|99)[0-9]{2}([-/.年](0?[1-9]|1[0-2])($|[^0-9])|` +
		`[01][0-9][0-3][0-9]($|[^0-9]))|` +
		`[0-9]{1,2}[-/.][0-9]{1,2}[-/.]20[0-9]{2})`)
	yearAndMonth = regexp.MustCompile(`^([0-9]{4})[-/.年]([0-9]{1,2})月?$`)
	// bareSerial is a workbook's count of days that has lost its format.
	bareSerial = regexp.MustCompile(`^([3-7][0-9]{4}|2958465)$`)
	// noLimit may stand for the absence of a date: words about time, or zeros.
	noLimit = regexp.MustCompile(`^(\p{Han}{0,5}[期限今久效]\p{Han}{0,3}|[-0/: ]+)$`)
)

func (c Cell) isDateLike() bool {
	return c.raw.isDate() || !c.Empty() && c.Text[0] <= '9' && dateLike.MatchString(c.Text)
}

// mayLimit reports whether a cell of an unused column may be a date that limits its row. A date that has passed matters
// only if it is an end.
func (c Cell) mayLimit(today date.Date) bool {
	if !c.isDateLike() {
		return c.column.mayBeEnd && bareSerial.MatchString(c.Text)
	}
	day, err := c.Date()
	if m := yearAndMonth.FindStringSubmatch(c.Text); m != nil {
		day, err = parseYearFirst(m[1]+"-"+m[2]+"-1"), nil
	}
	return c.column.mayBeEnd || err != nil || day > today
}

// yearMin rejects the dates that a spreadsheet shows for an empty value or a small number.
const yearMin = 1950

// Date reads a cell that a workbook stores as a date, or a text such as 2027-01-31, 2027/1/31, 2027年1月31日 or
// 20270131. It drops a time of day. It returns a *RowError for any other form, because 01/02/2027 is ambiguous.
func (c Cell) Date() (date.Date, error) {
	day := parseYearFirst(fold(c.Text))
	if c.raw.is(flagDate) { // stored in ISO form
		day = parseYearFirst(strings.TrimSuffix(fold(c.Text), "z"))
	} else if c.raw.isDate() {
		day = c.serialDate()
	}
	if !day.Valid() || day.Year() < yearMin {
		if c.column != nil && noLimit.MatchString(c.Text) {
			c.question = c.column.askValue(fold(c.Text), func(q *mapping.Question) {
				q.Add(mapping.Empty, bilingual.Format("there is no such date", "没有该日期（不限）"))
			})
		}
		return 0, c.refuse("this is not a valid date that begins with a four-digit year", "不是以四位年份开头的有效日期").
			advise("write it as 2027-01-31", "请写成2027-01-31")
	}
	return day, nil
}

// parseYearFirst returns 0 if the text is not a date.
func parseYearFirst(text string) date.Date {
	m := yearFirst.FindStringSubmatch(text)
	if m == nil {
		return 0
	}
	number := func(digits string) int { n, _ := strconv.Atoi(digits); return n } // the pattern admits only digits
	day, _ := date.New(number(m[1]), time.Month(number(m[2]+m[4])), number(m[3]+m[5]))
	return day
}

// serialDate converts a workbook's count of days. It returns 0 if the cell has no such number.
func (c Cell) serialDate() date.Date {
	const serialMax = 3_000_000 // beyond the year 9999
	serial, ok := parseStored(c.Text)
	if !ok || serial.IsNegative() || serial.GreaterThan(decimal.NewFromInt(serialMax)) {
		return 0
	}
	epoch := "1899-12-30"
	if c.raw.is(flag1904) {
		epoch = "1904-01-01"
	}
	return parseYearFirst(epoch).AddDays(int(serial.IntPart()))
}

// IsText reports whether the file stores or marks the cell as text, so that no spreadsheet has changed its digits.
func (c Cell) IsText() bool { return c.raw.is(flagText) }
