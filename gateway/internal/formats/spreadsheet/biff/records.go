package biff

// This file reads records and the strings in them.

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/transform"

	"gongji/gateway/internal/support/textfile"
)

// The types of records. A digit in a name is the first version that has this form of the record.
const (
	recordInteger2      = 0x0002
	recordNumber2       = 0x0003
	recordLabel2        = 0x0004
	recordBoolErr2      = 0x0005
	recordFormula       = 0x0006
	recordString2       = 0x0007
	recordRow2          = 0x0008
	recordBOF2          = 0x0009
	recordEOF           = 0x000a
	recordHeader        = 0x0014
	recordFooter        = 0x0015
	recordNote          = 0x001c
	recordFormat2       = 0x001e
	recordArray2        = 0x0021
	recordDate1904      = 0x0022
	recordColumnWidth2  = 0x0024
	recordFilePass      = 0x002f
	recordFont          = 0x0031
	recordTable2        = 0x0036
	recordContinue      = 0x003c
	recordCodePage      = 0x0042
	recordWriteAccess   = 0x005c
	recordObject        = 0x005d
	recordUncalculated  = 0x005e
	recordColumnInfo    = 0x007d
	recordBoundSheet    = 0x0085
	recordPalette       = 0x0092
	recordMulRK         = 0x00bd
	recordMulBlank      = 0x00be
	recordRichLabel     = 0x00d6
	recordDBCell        = 0x00d7
	recordXF            = 0x00e0
	recordMergedCells   = 0x00e5
	recordSharedStrings = 0x00fc
	recordSharedLabel   = 0x00fd
	recordCondition     = 0x01b1
	recordTextObject    = 0x01b6
	recordRecalcID      = 0x01c1
	recordNumber        = 0x0203
	recordLabel         = 0x0204
	recordBoolErr       = 0x0205
	recordFormula3      = 0x0206
	recordString        = 0x0207
	recordRow           = 0x0208
	recordBOF3          = 0x0209
	recordArray         = 0x0221
	recordDefaultRow    = 0x0225
	recordFont3         = 0x0231
	recordTable         = 0x0236
	recordXF3           = 0x0243
	recordRK            = 0x027e
	recordFormula4      = 0x0406
	recordBOF4          = 0x0409
	recordFormat        = 0x041e
	recordXF4           = 0x0443
	recordSharedFormula = 0x04bc
	recordBOF           = 0x0809
	recordCondition12   = 0x087a
	recordConditionMore = 0x087b
	recordFirstHeader   = 0x089c
)

func isBOF(id int) bool {
	return id == recordBOF || id == recordBOF2 || id == recordBOF3 || id == recordBOF4
}

// reader reads records. After its first error it returns zeros, so a caller checks err once for each record.
type reader struct {
	in   *bufio.Reader
	id   int
	data []byte // what is left of the record; valid until the next one is read
	size int    // of the record, which is still in the buffer of in
	err  error

	wide []byte // the characters of a string, in UTF-16
	text []byte // the same in UTF-8
}

func newReader(stream io.ReaderAt, from, to int64) *reader {
	const bufferSize = 2 * (4 + 1<<16) // two of the longest records
	return &reader{in: bufio.NewReaderSize(io.NewSectionReader(stream, from, to-from), bufferSize)}
}

func (r *reader) fail(err error) {
	if errors.Is(err, io.EOF) {
		err = ErrCorrupted
	}
	r.err, r.data = cmp.Or(r.err, err), nil
}

// peek returns the type of the next record, or -1 at the end. It may overwrite data.
func (r *reader) peek() int {
	head, err := r.in.Peek(r.size + 2)
	if err != nil {
		return -1
	}
	return u16(head, r.size)
}

// next reads a record. The end of the stream is an error, because an EOF record must come first.
func (r *reader) next() bool {
	if r.err != nil {
		return false
	}
	_, _ = r.in.Discard(r.size) // these bytes are in the buffer
	record, err := r.in.Peek(4)
	if err == nil {
		record, err = r.in.Peek(4 + u16(record, 2))
	}
	if err == nil && u32(record, 0) == 0 && r.id == 0 && r.size == len(record) {
		err = ErrCorrupted // A part of the file was overwritten with zeros. Some tools write one empty record.
	}
	if err != nil {
		r.fail(err)
		return false
	}
	r.id, r.data, r.size = u16(record, 0), record[4:], len(record)
	return true
}

// more reports whether the record has more data, and moves on to its continuation if necessary.
func (r *reader) more() bool {
	for len(r.data) == 0 {
		if r.peek() != recordContinue || !r.next() {
			return false
		}
	}
	return true
}

// has reports whether so many bytes are left. If not, the workbook is corrupted.
func (r *reader) has(n int) bool {
	if len(r.data) < n {
		r.fail(ErrCorrupted)
	}
	return r.err == nil
}

// number reads an unsigned number of so many bytes.
func (r *reader) number(size int) int {
	n := 0
	for i := range size {
		if !r.more() {
			r.fail(ErrCorrupted)
			return 0
		}
		n, r.data = n|int(r.data[0])<<(8*i), r.data[1:]
	}
	return n
}

// piece returns at least one and at most n bytes, unless there is an error.
func (r *reader) piece(n int) []byte {
	if !r.more() {
		r.fail(ErrCorrupted)
	}
	piece := r.data[:min(n, len(r.data))]
	r.data = r.data[len(piece):]
	return piece
}

func (r *reader) skip(n int) {
	for n > 0 && r.err == nil {
		n -= len(r.piece(n))
	}
}

// raw reads n bytes. They are valid until the next string is read.
func (r *reader) raw(n int) []byte {
	for r.text = r.text[:0]; len(r.text) < n && r.err == nil; {
		r.text = append(r.text, r.piece(n-len(r.text))...)
	}
	return r.text
}

// characters reads n characters as UTF-8. They take one byte or two, and each continuation says again which it is.
func (r *reader) characters(n int, wide bool) []byte {
	for r.wide = r.wide[:0]; len(r.wide) < 2*n && r.err == nil; {
		left := n - len(r.wide)/2
		switch {
		case len(r.data) == 0:
			wide = r.number(1)&1 != 0
		case !wide:
			for _, b := range r.piece(left) {
				r.wide = append(r.wide, b, 0)
			}
		case r.has(2):
			r.wide = append(r.wide, r.piece(min(2*left, len(r.data)&^1))...)
		}
	}
	r.text = appendUTF16(r.text[:0], r.wide)
	return r.text
}

// unicode reads a string of n characters in the form of BIFF8. It also reports whether a part has a struck font.
func (r *reader) unicode(n int, fonts fontList) ([]byte, bool) {
	const isWide, hasPhonetics, hasRuns = 1, 4, 8
	if n == 0 && !r.more() {
		return nil, false
	}
	flags, runs, phonetics := r.number(1), 0, 0
	if flags&hasRuns != 0 {
		runs = r.number(2)
	}
	if flags&hasPhonetics != 0 {
		phonetics = r.number(4)
	}
	text := r.characters(n, flags&isWide != 0)
	struck := r.hasStruckRun(runs, 2, n, fonts)
	r.skip(phonetics)
	return text, struck
}

// hasStruckRun reads the places at which the font changes in a text of a length. Each has two numbers of a size.
func (r *reader) hasStruckRun(runs, size, length int, fonts fontList) bool {
	struck := false
	for ; runs > 0 && r.err == nil; runs-- {
		from, font := r.number(size), r.number(size)
		struck = struck || from < length && fonts.get(font).struck
	}
	return struck
}

func appendUTF16(text, wide []byte) []byte {
	for i := 0; i+1 < len(wide); i += 2 {
		c := rune(u16(wide, i))
		if utf16.IsSurrogate(c) && i+3 < len(wide) {
			c, i = utf16.DecodeRune(c, rune(u16(wide, i+2))), i+2
		}
		text = utf8.AppendRune(text, c)
	}
	return text
}

// voteForUTF8 returns 1 if a string before BIFF8 looks like UTF-8, -1 if it is not UTF-8, and otherwise 0. Programs
// write GBK or UTF-8, whatever they declare, and may shorten a string in the middle of a character.
func voteForUTF8(text []byte) int {
	switch {
	case !utf8.Valid(text):
		return -1
	case bytes.ContainsFunc(text, func(c rune) bool { return c >= 0x800 }):
		return 1
	}
	return 0
}

func chooseDecoder(votes int) transform.Transformer {
	if votes > 0 {
		return textfile.Unicode.Decoder()
	}
	return textfile.GB18030.Decoder()
}

func decode(decoder transform.Transformer, text []byte) string {
	decoded, _, _ := transform.Bytes(decoder, text) // what cannot be decoded becomes U+FFFD
	return string(bytes.TrimRight(decoded, "\x00"))
}
