// Package jsonstring encodes and decodes JSON strings. Decoding is strict, and each text has exactly one encoding.
package jsonstring

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// unitLen are the bytes of an escape by number: \u0041.
const unitLen = 6

// Unescape reads the escape at a place, a surrogate pair as one, and returns where it ends; false if there is none.
// Half a pair, which package encoding/json replaces, is none.
func Unescape(data []byte, at int) (rune, int, bool) {
	if at+1 >= len(data) {
		return 0, at, false
	}
	if i := strings.IndexByte(`"\/bfnrt`, data[at+1]); i >= 0 {
		return rune("\"\\/\b\f\n\r\t"[i]), at + 2, true
	}
	first, ok := unit(data, at)
	if !ok || !utf16.IsSurrogate(first) {
		return first, at + unitLen, ok
	}
	second, ok := unit(data, at+unitLen)
	r := utf16.DecodeRune(first, second)
	return r, at + 2*unitLen, ok && r != utf8.RuneError
}

func unit(data []byte, at int) (rune, bool) {
	if at+unitLen > len(data) || data[at] != '\\' || data[at+1] != 'u' {
		return 0, false
	}
	v, err := strconv.ParseUint(string(data[at+2:at+unitLen]), 16, 16)
	return rune(v), err == nil //nolint:gosec // 16 bits
}

// AppendQuoted writes a string, and escapes what JSON must have escaped and nothing else (as RFC 8785 does).
func AppendQuoted(dst []byte, s string) []byte {
	dst = append(dst, '"')
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c < ' ':
			const hex = "0123456789abcdef"
			dst = append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		default:
			dst = append(dst, c)
		}
	}
	return append(dst, '"')
}
