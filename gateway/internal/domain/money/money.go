// Package money parses, formats and calculates amounts of money. No other package converts between text and money
//
//
// All external interfaces use decimal yuan with two decimal places. The code and the log use whole fen (1/100 yuan).
// Text is parsed with shopspring/decimal. Arithmetic uses whole fen, and every overflow is an error. The package does
// not use floating point.
package money

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/shopspring/decimal"
)

// Amount is a sum of money in whole fen. Amounts of the domain lie from 0 to Max; only a
// difference that is shown to a person may be negative.
type Amount int64

// Max is the largest amount that the API's form can carry: 999,999,999,999.99 yuan.
const Max Amount = 99_999_999_999_999

// The kinds of failure.
var (
	// ErrForm: the text is not of the form that the API prescribes.
	ErrForm = errors.New("money: not of the form 0.00")
	// ErrRange: the result does not lie from 0 to Max.
	ErrRange = errors.New("money: out of range")
)

// places are the digits behind the point, as the API prescribes.
const places = 2

// wholeDigitsMax are the digits before the point that the API's form allows.
const wholeDigitsMax = 12

// Parse reads exactly the form of an amount in the API, ^(0|[1-9][0-9]{0,11})\.[0-9]{2}$. Signs, exponents, white space
// and leading zeros are ErrForm.
func Parse(s string) (Amount, error) {
	if !hasForm(s) {
		return 0, ErrForm
	}
	d, err := decimal.NewFromString(s)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrForm, err)
	}
	return Amount(d.Shift(places).IntPart()), nil
}

// hasForm checks the form of the API, since package decimal also reads others.
func hasForm(s string) bool {
	whole := len(s) - places - 1
	if whole < 1 || whole > wholeDigitsMax || s[whole] != '.' {
		return false
	}
	if s[0] == '0' && whole > 1 {
		return false
	}
	for i := range len(s) {
		if i != whole && (s[i] < '0' || s[i] > '9') {
			return false
		}
	}
	return true
}

// Fen gives the amount in whole fen, as it stands in the log.
func (a Amount) Fen() int64 { return int64(a) }

// String writes the form that Parse reads, with a minus sign before a negative difference.
func (a Amount) String() string {
	var buf [24]byte
	return string(a.appendText(buf[:0]))
}

func (a Amount) appendText(b []byte) []byte {
	u := uint64(a)
	if a < 0 {
		b = append(b, '-')
		u = -u // two's complement: right for the smallest int64 too
	}
	b = strconv.AppendUint(b, u/100, 10)
	return append(b, '.', byte('0'+u/10%10), byte('0'+u%10))
}

// MarshalText writes the API's form, so that an Amount in a JSON document is a string.
func (a Amount) MarshalText() ([]byte, error) { return a.appendText(nil), nil }

// UnmarshalText is Parse.
func (a *Amount) UnmarshalText(text []byte) error {
	v, err := Parse(string(text))
	if err != nil {
		return err
	}
	*a = v
	return nil
}

// Add gives a+b; ErrRange if the sum, a or b does not lie from 0 to Max.
func (a Amount) Add(b Amount) (Amount, error) {
	if a < 0 || b < 0 || a > Max || b > Max-a {
		return 0, ErrRange
	}
	return a + b, nil
}

// Less is what is left of a after b, never below 0, for limits: a limit that is overdrawn
// (a floor raised, a share lowered) allows nothing. A negative b counts as 0, so that no
// broken count ever raises a limit.
func (a Amount) Less(b Amount) Amount {
	b = max(b, 0)
	if a <= b {
		return 0
	}
	return a - b
}
