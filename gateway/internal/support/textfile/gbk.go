package textfile

// This file decodes the user-defined characters of GBK, which agencies use for rare characters in names. Package
// simplifiedchinese treats them as errors. GB 18030 and Windows map them to Unicode's private use area.

import (
	"bytes"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/transform"
)

// lateAdditions are the second bytes after 0xFE of the characters that Unicode lacked when GB 18030 was published.
const lateAdditions = "\x51\x52\x53\x59\x61\x66\x67\x6c\x6d\x76\x7e\x90\x91\xa0"

// privateCharacter returns the private-use character for two bytes of GBK, or 0 if they are something else.
func privateCharacter(first, second byte) rune {
	row, high, low := rune(first), rune(second)-0xa1, rune(second)-0x40
	if second > 0x7f {
		low--
	}
	switch {
	case high >= 0 && first >= 0xaa && first <= 0xaf:
		return 0xe000 + (row-0xaa)*94 + high
	case high >= 0 && first >= 0xf8:
		return 0xe234 + (row-0xf8)*94 + high
	case high < 0 && first >= 0xa1 && first <= 0xa7 && (first != 0xa3 || second != 0xa0): // A3A0 is in use as a space.
		return 0xe4c6 + (row-0xa1)*96 + low
	case first == 0xd7 && second >= 0xfa:
		return 0xe810 + rune(second-0xfa)
	case first == 0xfe && bytes.IndexByte([]byte(lateAdditions), second) >= 0:
		return 0xe815 + low - 0x10
	}
	return 0
}

// findPrivate returns the first user-defined character and its position, or 0 and the length of the text.
func findPrivate(text []byte) (rune, int) {
	for i := 0; i+1 < len(text); i++ {
		first, second := text[i], text[i+1]
		if first <= 0x80 || first == 0xff || second < 0x40 || second == 0x7f || second == 0xff {
			continue
		}
		if c := privateCharacter(first, second); c != 0 {
			return c, i
		}
		i++
	}
	return 0, len(text)
}

type gbkDecoder struct {
	transform.NopResetter

	standard transform.Transformer
}

func newGBKDecoder() gbkDecoder { return gbkDecoder{standard: simplifiedchinese.GB18030.NewDecoder()} }

func (d gbkDecoder) Transform(dst, src []byte, atEOF bool) (int, int, error) {
	written, read := 0, 0
	for {
		c, length := findPrivate(src[read:])
		w, r, err := d.standard.Transform(dst[written:], src[read:read+length], atEOF || c != 0)
		if written, read = written+w, read+r; err != nil || c == 0 {
			return written, read, err
		}
		if len(dst)-written < utf8.RuneLen(c) {
			return written, read, transform.ErrShortDst
		}
		written, read = written+utf8.EncodeRune(dst[written:], c), read+2
	}
}
