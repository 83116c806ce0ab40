package textfile

import (
	"bytes"
	"errors"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"gongji/internal/bilingual"
)

// Charset is an encoding of text.
type Charset int

// The encodings that are read.
const (
	UTF8 Charset = iota
	UTF16LE
	UTF16BE
	GB18030
)

// charsets has the name and the implementation of each encoding.
var charsets = [...]struct {
	name     string
	encoding encoding.Encoding
}{
	UTF8:    {"UTF-8", unicode.UTF8BOM},
	UTF16LE: {"UTF-16LE", unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)},
	UTF16BE: {"UTF-16BE", unicode.UTF16(unicode.BigEndian, unicode.UseBOM)},
	GB18030: {"GB18030 (GBK)", simplifiedchinese.GB18030},
}

// String is the name that people know.
func (c Charset) String() string { return charsets[c].name }

// Decoder turns text of the encoding into UTF-8 without a byte-order mark. What cannot be decoded becomes U+FFFD.
func (c Charset) Decoder() transform.Transformer {
	if c == GB18030 {
		return newGBKDecoder()
	}
	return charsets[c].encoding.NewDecoder()
}

// ErrText: a small text is in none of the encodings.
var ErrText = bilingual.Errorf("textfile: the text is not UTF-8, UTF-16 or GBK: save it as UTF-8",
	"文本既不是UTF-8、UTF-16，也不是GBK编码：请另存为UTF-8")

// DecodeText decodes a whole small text, such as a file of configuration. Text that is UTF-8 comes back as it is,
// without its byte-order mark. Errors: ErrText.
func DecodeText(data []byte) ([]byte, error) {
	c, err := Detect(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	if c == UTF8 {
		return bytes.TrimPrefix(data, []byte("\xef\xbb\xbf")), nil
	}
	out, _, err := transform.Bytes(c.Decoder(), data)
	if err != nil || bytes.ContainsRune(out, utf8.RuneError) {
		return nil, ErrText
	}
	return out, nil
}

// headSize is how much of a text shows whether it is UTF-16 without a mark.
const headSize = 4096

// Detect reads a text to its end and says in which encoding it is. It keeps nothing of it. Errors are those of r.
func Detect(r io.Reader) (Charset, error) {
	head := make([]byte, headSize)
	n, err := io.ReadFull(r, head)
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, io.EOF) {
		return UTF8, err
	}
	head = head[:n]
	if c, sure := detectMark(head); sure {
		return c, nil
	}
	s := &sequences{}
	s.countSequences(head)
	buf := make([]byte, 64<<10)
	for err == nil {
		n, err = r.Read(buf)
		s.countSequences(buf[:n])
	}
	if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return UTF8, err
	}
	return s.likelyCharset(), nil
}

// detectMark looks for a byte-order mark, and for the zeros that stand in every other byte of UTF-16 without one.
// A single zero is a stray character.
func detectMark(head []byte) (Charset, bool) {
	switch {
	case bytes.HasPrefix(head, []byte("\xef\xbb\xbf")):
		return UTF8, true
	case bytes.HasPrefix(head, []byte("\xff\xfe")):
		return UTF16LE, true
	case bytes.HasPrefix(head, []byte("\xfe\xff")):
		return UTF16BE, true
	}
	zeros := [2]int{}
	for i, b := range head {
		if b == 0 {
			zeros[i%2]++
		}
	}
	switch {
	case zeros[1] > 1 && zeros[0]*8 < zeros[1]:
		return UTF16LE, true
	case zeros[0] > 1 && zeros[1]*8 < zeros[0]:
		return UTF16BE, true
	}
	return UTF8, false
}

// sequences counts the sequences of UTF-8 in a text: good ones of two bytes, good longer ones, and bytes that belong to
// none.
type sequences struct {
	two, long, bad int
	rest           []byte // the beginning of a sequence at the end of a piece
}

func (s *sequences) countSequences(piece []byte) {
	data := piece
	if len(s.rest) > 0 {
		data = append(s.rest, piece...)
		s.rest = nil
	}
	for len(data) > 0 {
		if data[0] < utf8.RuneSelf {
			data = data[1:]
			continue
		}
		if !utf8.FullRune(data) {
			s.rest = bytes.Clone(data)
			return
		}
		r, size := utf8.DecodeRune(data)
		switch {
		case r == utf8.RuneError && size == 1:
			s.bad++
		case size == 2 && r > 0xff: // not the signs of Latin-1, as the separator in names
			s.two++
		case size > 2:
			s.long++
		}
		data = data[size:]
	}
}

// likelyCharset decides between UTF-8 and GBK. Some pairs of bytes in GBK are also valid in UTF-8, as letters that no
// Chinese file has without any Chinese character. One broken byte does not turn UTF-8 into GBK.
func (s *sequences) likelyCharset() Charset {
	bad := s.bad + len(s.rest)
	if bad == 0 && (s.two == 0 || s.long > 0) || s.long > 10*bad && s.long > s.two {
		return UTF8
	}
	return GB18030
}
