package money

// This file reads amounts as offices and spreadsheets write them.

import (
	"strings"

	"github.com/shopspring/decimal"
)

// officeMax are the characters of an amount as offices write it, at most.
const officeMax = 40

// significantDigits is how many digits of a number a spreadsheet keeps. Further digits are rounding errors of its
// floating point: 512.34 is stored in a workbook as 512.34000000000003.
const significantDigits = 15

// noisePlaces is the last decimal place of a yuan that counts. A difference keeps the rounding errors of its larger
// operands: 4084.10 - 4000 is stored as 84.09999999999991.
const noisePlaces = 7

// ParseOffice reads an amount as offices and spreadsheets write it: 4084, 4084.1, 4,084.10, ¥4084.10, 4084.10元,
// -12.00, (12.00). It may be below zero. More than two places are ErrForm unless they are zeros, as nobody can tell
// which fen is meant; ErrRange beyond Max.
func ParseOffice(s string) (Amount, error) { return ParseOfficeUnit(s, 0) }

// ParseOfficeUnit is ParseOffice for a number in a unit of 10^power yuan: -2 for fen, 4 for 万元. Only an amount in yuan
// may name its currency.
func ParseOfficeUnit(s string, power int32) (Amount, error) {
	text, negative := officeNumber(s)
	if !isOfficeNumber(text) || power != 0 && strings.ContainsAny(s, "元¥￥") {
		return 0, ErrForm
	}
	d, err := decimal.NewFromString(strings.ReplaceAll(text, ",", ""))
	if err != nil {
		return 0, ErrForm
	}
	d = d.Shift(power)
	// Round off the digits that are rounding errors.
	if kept := significantDigits - (d.NumDigits() + int(d.Exponent())); -int(d.Exponent()) > kept && kept >= places {
		d = d.Round(int32(kept)) //nolint:gosec // from 2 to 15 and the 99 places that isOfficeNumber lets through
	}
	if -d.Exponent() > noisePlaces {
		d = d.Round(noisePlaces)
	}
	fen := d.Shift(places)
	if !fen.IsInteger() {
		return 0, ErrForm
	}
	if fen.GreaterThan(decimal.NewFromInt(int64(Max))) {
		return 0, ErrRange
	}
	if negative {
		return -Amount(fen.IntPart()), nil
	}
	return Amount(fen.IntPart()), nil
}

// officeNumber takes away the currency, and the signs of an amount below zero.
func officeNumber(s string) (string, bool) {
	if len(s) > officeMax {
		return "", false
	}
	s, negative := strings.TrimSpace(s), false
	if inner, ok := strings.CutPrefix(s, "("); ok && strings.HasSuffix(inner, ")") {
		s, negative = strings.TrimSuffix(inner, ")"), true
	}
	for _, sign := range []string{"-", "−"} {
		if rest, ok := strings.CutPrefix(s, sign); ok && !negative {
			s, negative = rest, true
		}
	}
	for _, currency := range []string{"¥", "￥", "CNY", "RMB", "人民币"} {
		s = strings.TrimSpace(strings.TrimPrefix(s, currency))
	}
	s = strings.TrimSpace(strings.TrimSuffix(s, "元"))
	if rest, ok := strings.CutPrefix(s, "-"); ok && !negative { // ¥-12.00
		s, negative = rest, true
	}
	return s, negative
}

// isOfficeNumber reports whether s matches ([0-9]+|[0-9]{1,3}(,[0-9]{3})+)(\.[0-9]+)?(E[+-]?[0-9]{1,2})?: the last is
// how a workbook keeps 0.01.
func isOfficeNumber(s string) bool {
	if at := strings.IndexAny(s, "eE"); at >= 0 {
		exponent := strings.TrimLeft(s[at+1:], "+-")
		if len(s[at+1:])-len(exponent) > 1 || len(exponent) > 2 || !isDigits(exponent) {
			return false
		}
		s = s[:at]
	}
	whole, fraction, point := strings.Cut(s, ".")
	if point && !isDigits(fraction) {
		return false
	}
	groups := strings.Split(whole, ",")
	for i, g := range groups {
		if !isDigits(g) || len(groups) > 1 && (len(g) > 3 || i > 0 && len(g) != 3) {
			return false
		}
	}
	return true
}

func isDigits(s string) bool {
	return s != "" && strings.Trim(s, "0123456789") == ""
}
