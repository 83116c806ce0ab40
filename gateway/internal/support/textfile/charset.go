package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"regexp"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/runes"
	"golang.org/x/text/transform"

	"gongji/internal/bilingual"
)

// Charset is an encoding of text, by the name that people know.
type Charset string

// The encodings that are read.
const (
	Unicode Charset = "Unicode" // UTF-8, or UTF-16 with a byte order mark
	GB18030 Charset = "GB18030 (GBK)"
)

// Decoder turns text of the encoding into UTF-8 without a byte order mark. What cannot be decoded becomes U+FFFD.
func (c Charset) Decoder() transform.Transformer {
	if c == GB18030 {
		return newGBKDecoder()
	}
	return transform.Chain(unicode.BOMOverride(transform.Nop), runes.ReplaceIllFormed())
}

// Detect reads a text until it knows the encoding. A text without a byte order mark is GB18030 unless it is valid
// UTF-8. Errors are those of r.
func Detect(r io.Reader) (Charset, error) {
	_, err := io.Copy(io.Discard, transform.NewReader(r, unicode.BOMOverride(encoding.UTF8Validator)))
	if errors.Is(err, encoding.ErrInvalidUTF8) {
		return GB18030, nil
	}
	return Unicode, err
}

// Errors of texts.
var (
	ErrText = bilingual.Errorf("textfile: the text is not UTF-8, UTF-16 or GBK: save it as UTF-8",
		"文本既不是UTF-8、UTF-16，也不是GBK编码：请另存为UTF-8")
	ErrUnmarked = bilingual.Errorf("textfile: the text is UTF-16 without a byte order mark: save it as UTF-8",
		"文本是不带字节顺序标记的UTF-16编码：请另存为UTF-8")
	ErrAmbiguous = bilingual.Errorf("textfile: the text may be UTF-8 or GBK: save it as UTF-8 with a byte order mark",
		"无法判断文本是UTF-8还是GBK编码：请另存为带BOM的UTF-8")
)

var unmarkedUTF16 = regexp.MustCompile(`\x00[0-9A-Za-z]\x00[0-9A-Za-z]\x00`)

// Limits of Check.
const (
	headSize  = 4096 // bytes that show UTF-16 without a mark
	brokenMax = 1000 // broken bytes that suffice to tell damaged UTF-8 from GBK
)

// Check returns an error for a text that would be misread in the encoding that Detect has found. GBK can happen to be
// valid UTF-8, where it has only characters of two bytes. UTF-8 with a broken byte can be valid GBK.
func Check(text io.Reader, found Charset) error {
	r := bufio.NewReaderSize(text, headSize)
	head, err := r.Peek(headSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if len(head) > 0 && head[0] < 0xfe && unmarkedUTF16.Match(head) {
		return ErrUnmarked
	}
	var short, long, broken int
	var previous rune
	for broken < brokenMax && (found == GB18030 || long+broken == 0) {
		c, size, err := r.ReadRune()
		if errors.Is(err, io.EOF) {
			break
		}
		switch {
		case err != nil:
			return err
		case size > 2:
			long++
		case c == utf8.RuneError:
			broken++
		case c == '·': // the separator in names
			c = 0
		case c > 0xff || min(c, previous) >= utf8.RuneSelf: // not a lone sign of Latin-1
			short++
		}
		previous = c
	}
	switch {
	case found == Unicode && short > 0 && long+broken == 0:
		return ErrAmbiguous
	case found == GB18030 && long > max(short, 3*broken):
		return ErrText
	}
	return nil
}

// DecodeText decodes a whole small text, such as a file of configuration. Errors: ErrText and those of Check.
func DecodeText(data []byte) ([]byte, error) {
	c, _ := Detect(bytes.NewReader(data)) // Reading from memory cannot fail.
	if err := Check(bytes.NewReader(data), c); err != nil {
		return nil, err
	}
	out, _, err := transform.Bytes(c.Decoder(), data)
	if err != nil || bytes.ContainsRune(out, utf8.RuneError) && !utf8.Valid(data) {
		return nil, ErrText
	}
	return out, nil
}
