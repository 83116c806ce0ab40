package policy

import (
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	"gongji/gateway/internal/support/jsonstring"
)

// reader reads JSON strictly, for DecodeRules. The caller says what comes next, so that only the expected shape is
// read and the depth needs no bound. encoding/json is not used because it allows keys twice and in any case of
// letters. After the first failure every method does nothing.
type reader struct {
	b   []byte
	i   int
	err error
}

// field is one key of an object.
type field struct {
	name     string
	required bool
	read     func()
}

// integerDigitsMax: no number of the rules is longer, and an int holds it on any machine.
const integerDigitsMax = 9

func (s *reader) fail(why string) {
	if s.err == nil {
		s.err = fmt.Errorf("%w: at byte %d: %s", ErrRules, s.i, why)
	}
}

// peek skips white space and gives the next byte, 0 at the end or after a failure.
func (s *reader) peek() byte {
	for s.err == nil && s.i < len(s.b) {
		switch c := s.b[s.i]; c {
		case ' ', '\t', '\n', '\r':
			s.i++
		default:
			return c
		}
	}
	return 0
}

// expectByte reads one expected byte.
func (s *reader) expectByte(c byte) {
	if s.peek() != c {
		s.fail("expected " + strconv.QuoteRune(rune(c)))
		return
	}
	s.i++
}

// expectEnd demands that nothing but white space is left.
func (s *reader) expectEnd() {
	if s.peek() != 0 || s.err == nil && s.i != len(s.b) {
		s.fail("bytes behind the document")
	}
}

// list reads elements between brackets until the closing one.
func (s *reader) list(opening, closing byte, element func()) {
	s.expectByte(opening)
	if s.peek() == closing {
		s.i++
		return
	}
	for s.err == nil {
		element()
		if s.peek() == closing {
			s.i++
			return
		}
		s.expectByte(',')
	}
}

// array reads at most n elements.
func (s *reader) array(n int, element func()) {
	s.list('[', ']', func() {
		if n--; n < 0 {
			s.fail("too many elements")
			return
		}
		element()
	})
}

// entries reads an object with keys that are data, at most n; a key that comes twice is
// found by Validate, which wants each word once.
func (s *reader) entries(n int, entry func(key string)) {
	s.list('{', '}', func() {
		if n--; n < 0 {
			s.fail("too many keys")
			return
		}
		key := s.text(wordMax)
		s.expectByte(':')
		entry(key)
	})
}

// object reads an object with known keys, each at most once.
func (s *reader) object(fields []field) {
	seen := make([]bool, len(fields))
	s.list('{', '}', func() {
		key := s.text(wordMax)
		s.expectByte(':')
		if s.err != nil {
			return
		}
		switch i := slices.IndexFunc(fields, func(f field) bool { return f.name == key }); {
		case i < 0:
			s.fail("unknown key")
		case seen[i]:
			s.fail("key twice: " + key)
		default:
			seen[i] = true
			fields[i].read()
		}
	})
	for i, f := range fields {
		if f.required && !seen[i] {
			s.fail("missing key: " + f.name)
		}
	}
}

// integer reads a whole number that is not negative: no sign, point, exponent or leading 0.
func (s *reader) integer() int {
	s.peek()
	start, n := s.i, 0
	for s.err == nil && s.i < len(s.b) && s.b[s.i] >= '0' && s.b[s.i] <= '9' {
		n = n*10 + int(s.b[s.i]-'0')
		s.i++
		if s.i-start > integerDigitsMax {
			s.fail("number too long")
		}
	}
	if digits := s.i - start; digits == 0 || digits > 1 && s.b[start] == '0' {
		s.fail("expected a whole number")
	}
	return n
}

// boolean reads true or false.
func (s *reader) boolean() bool {
	s.peek()
	for _, word := range []string{"true", "false"} {
		if s.err == nil && len(s.b)-s.i >= len(word) && string(s.b[s.i:s.i+len(word)]) == word {
			s.i += len(word)
			return word == "true"
		}
	}
	s.fail("expected true or false")
	return false
}

// text reads a string of at most bytesMax bytes of valid UTF-8.
func (s *reader) text(bytesMax int) string {
	s.expectByte('"')
	var out []byte
	for s.err == nil {
		if s.i >= len(s.b) {
			s.fail("string without end")
			break
		}
		c := s.b[s.i]
		s.i++
		switch {
		case c == '"':
			if !utf8.Valid(out) {
				s.fail("not UTF-8")
			}
			return string(out)
		case c < 0x20:
			s.fail("control character")
		case c == '\\':
			r, end, ok := jsonstring.Unescape(s.b, s.i-1)
			if !ok {
				s.fail("unknown escape")
			}
			out, s.i = utf8.AppendRune(out, r), end
		default:
			out = append(out, c)
		}
		if len(out) > bytesMax {
			s.fail("string too long")
		}
	}
	return ""
}
