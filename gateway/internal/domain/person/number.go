package person

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// This file has identity numbers, and the type that keeps them from being printed.

// ErrNumber: not of the form that a document of this kind has. It never carries the number.
var ErrNumber = errors.New("person: not a valid identity number")

// numberLen are the characters of a number: six of region, eight of birth date, three of
// sequence, one check character (GB 11643-1999 clause 4).
const numberLen = 18

// weights and checks are the MOD 11-2 system of ISO 7064 as GB 11643-1999 applies it.
var (
	weights = [numberLen - 1]int{7, 9, 10, 5, 8, 4, 2, 1, 6, 3, 7, 9, 10, 5, 8, 4, 2}
	checks  = [11]byte{'1', '0', 'X', '9', '8', '7', '6', '5', '4', '3', '2'}
)

// Number is the checked number of a document. It prints masked with every verb of fmt and
// in JSON; only Clear gives it away. The zero value is no number. Compare with Equal.
type Number struct{ text secret }

// secret keeps a text where fmt does not find it: fmt reads the unexported fields of a
// struct without asking their methods, but prints a pointer below the first level as an
// address. Two pointers to the same text differ, so == on it is a compile error.
type secret struct {
	_     [0]func()
	clear *string
}

// newSecret keeps s.
func newSecret(s string) secret { return secret{clear: &s} }

// get is the text, "" for the zero value.
func (s secret) get() string {
	if s.clear == nil {
		return ""
	}
	return *s.clear
}

// ParseNumber reads 18 characters with a real birth date and the right check character;
// a final x counts as X. The first six digits are not held against today's list of regions:
// numbers keep codes that were withdrawn long ago.
func ParseNumber(s string) (Number, error) {
	if len(s) != numberLen {
		return Number{}, ErrNumber
	}
	sum := 0
	for i, w := range weights {
		if s[i] < '0' || s[i] > '9' {
			return Number{}, ErrNumber
		}
		sum += w * int(s[i]-'0')
	}
	last := s[numberLen-1]
	if last == 'x' {
		last = 'X'
	}
	if last != checks[sum%len(checks)] || !validBirth(s[6:14]) {
		return Number{}, ErrNumber
	}
	if s[numberLen-1] != last {
		s = s[:numberLen-1] + "X"
	}
	return Number{text: newSecret(s)}, nil
}

// birthYearMin refuses years such as 0000, which are typing errors: nobody insured was born before 1800.
const birthYearMin = 1800

// validBirth tells whether the eight digits are a day of the calendar.
func validBirth(digits string) bool {
	n := 0
	for i := range len(digits) {
		n = n*10 + int(digits[i]-'0')
	}
	year, month, day := n/10_000, n/100%100, n%100
	if year < birthYearMin || month < 1 || month > 12 || day < 1 {
		return false
	}
	// Day 0 of the next month is the last day of this one.
	return day <= time.Date(year, time.Month(month)+1, 0, 0, 0, 0, 0, time.UTC).Day()
}

// Clear gives the number itself, for the core system, a sealed message or a token, and for nothing else.
func (n Number) Clear() string { return n.text.get() }

// Equal reports whether the two are written identically. DocumentKey also accepts other forms.
func (n Number) Equal(other Number) bool { return n.Clear() == other.Clear() }

// IsZero tells whether there is no number.
func (n Number) IsZero() bool { return n.Clear() == "" }

// Mask is six digits, eight stars, four characters, or MaskNumber's form of a shorter number; "" for no number.
func (n Number) Mask() string { return MaskNumber(n.Clear()) }

// shortMin is from which length on a shorter number shows its first character and its last two.
const shortMin = 8

// MaskNumber masks a number of 18 characters, and shorter ones of capital letters and digits (H******78); everything
// else becomes stars altogether.
func MaskNumber(s string) string {
	switch {
	case len(s) == numberLen:
		return s[:6] + "********" + s[14:]
	case len(s) >= shortMin && len(s) <= passportMax && strings.Trim(s, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "":
		return s[:1] + strings.Repeat("*", len(s)-3) + s[len(s)-2:]
	}
	return strings.Repeat("*", min(len(s), numberLen))
}

// String is the masked number.
func (n Number) String() string { return n.Mask() }

// Format writes the masked number whatever the verb, so that no %d or %#v leaks it.
func (n Number) Format(f fmt.State, _ rune) { writeMasked(f, n.Mask()) }

// MarshalText writes the masked number, in case one gets into a JSON document by mistake. An answer or command that
// needs the number writes Clear itself.
func (n Number) MarshalText() ([]byte, error) { return []byte(n.Mask()), nil }

// writeMasked writes s. A Formatter cannot return an error.
func writeMasked(f fmt.State, s string) {
	if _, err := f.Write([]byte(s)); err != nil {
		return
	}
}
