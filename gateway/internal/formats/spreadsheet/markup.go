package spreadsheet

// This file has what web pages and XML share: their encoding and their tokens. Both are read with the tokenizer of
// package html, which expands no declared entities. Package xml would take several times as long.

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/transform"

	"gongji/gateway/internal/support/textfile"
)

const (
	tokenMax = 4 << 20 // bytes of a tag, a comment or a text between two tags
	depthMax = 256     // elements inside each other
)

// opener returns a reader at the beginning of a text.
type opener func() io.Reader

func openSection(s *io.SectionReader) opener {
	return func() io.Reader { return bufio.NewReaderSize(io.NewSectionReader(s, 0, s.Size()), probeSize) }
}

var declaredCharset = regexp.MustCompile(
	`(?i)<(?:meta\b[^>]*\bcharset|\?xml\b[^>]*\bencoding)\s*=\s*["']?\s*([\w-]+)`)

// decodeMarkup returns the text in UTF-8. Exports often declare an encoding that they do not use, so a declaration
// counts only where the content leaves a doubt. The label is the encoding that a web archive declares for the text.
func decodeMarkup(open opener, label string) (opener, error) {
	const sampleSize = 16 << 20
	sample := func() io.Reader { return io.LimitReader(open(), sampleSize) }
	detected, err := textfile.Detect(sample())
	if err != nil {
		return nil, fmt.Errorf("spreadsheet: %w", err)
	}
	head, _ := io.ReadAll(io.LimitReader(open(), probeSize)) // Detect has read this without an error
	if m := declaredCharset.FindSubmatch(head); m != nil {
		label = string(m[1])
	}
	decoder := detected.Decoder
	if declared, unknown := htmlindex.Get(label); detected == textfile.GB18030 && unknown == nil {
		switch name, _ := htmlindex.Name(declared); { // every encoding of the index has a name
		case strings.HasPrefix(name, "gb"), strings.HasPrefix(name, "utf-16"):
		case name == "utf-8" && !isValid(sample(), declared.NewDecoder()):
		case name == "windows-1252" && isValid(sample(), decoder()):
		default:
			decoder = func() transform.Transformer { return declared.NewDecoder() }
		}
	}
	return func() io.Reader { return transform.NewReader(open(), decoder()) }, nil
}

// isValid reports whether a text can be decoded without losing a character.
func isValid(text io.Reader, decoder transform.Transformer) bool {
	for r := bufio.NewReader(transform.NewReader(text, decoder)); ; {
		if c, _, err := r.ReadRune(); err != nil || c == utf8.RuneError {
			return err != nil
		}
	}
}

// tokens reads the tokens of a web page or of XML. Names are in lower case.
type tokens struct {
	*html.Tokenizer

	attributes [][2][]byte // the names without a prefix, and the values; valid until the next token
}

func newTokens(r io.Reader) *tokens {
	t := &tokens{Tokenizer: html.NewTokenizer(r)}
	t.SetMaxBuf(tokenMax)
	return t
}

func withoutPrefix(name []byte) []byte { return name[bytes.IndexByte(name, ':')+1:] }

// readTag returns the name of the current tag, and reads its attributes.
func (t *tokens) readTag() []byte {
	name, more := t.TagName()
	for t.attributes = t.attributes[:0]; more; {
		var key, value []byte
		key, value, more = t.TagAttr()
		t.attributes = append(t.attributes, [2][]byte{withoutPrefix(key), value})
	}
	return name
}

// lookup returns the value of an attribute, and whether the tag has it.
func (t *tokens) lookup(name string) ([]byte, bool) {
	for _, a := range t.attributes {
		if string(a[0]) == name {
			return a[1], true
		}
	}
	return nil, false
}

func (t *tokens) value(name string) []byte {
	value, _ := t.lookup(name)
	return value
}

func (t *tokens) has(name string) bool {
	_, ok := t.lookup(name)
	return ok
}

// count returns the digits at the beginning of an attribute as a number, or a default if there are none.
func (t *tokens) count(name string, otherwise int) int {
	value := bytes.TrimSpace(t.value(name))
	if len(value) == 0 || value[0] < '0' || value[0] > '9' {
		return otherwise
	}
	digits := value[:len(value)-len(bytes.TrimLeft(value, "0123456789"))]
	n, _ := strconv.ParseInt(string(digits), 10, 30) // a larger number becomes the largest one
	return int(n)
}

// endError returns why there are no more tokens, or nil if the text has ended after a whole token.
func (t *tokens) endError() error {
	switch err := t.Err(); {
	case errors.Is(err, html.ErrBufferExceeded):
		return errLongText()
	case !errors.Is(err, io.EOF):
		return fmt.Errorf("spreadsheet: %w", err)
	case len(t.Raw()) > 0:
		return errCutOff()
	}
	return nil
}

func errCutOff() error {
	return fileError("the web page or XML is cut off before its end: export or copy it again; if it is complete, save "+
		"it as .xlsx in a spreadsheet", "网页或XML在结束前被截断：请重新导出或复制；如内容完整，请用表格软件另存为.xlsx")
}

func errLongText() error {
	return fileError("a cell, a tag or an embedded picture is too long: copy only the table into a new workbook",
		"单元格、标签或内嵌图片过长：请只把表格复制到新工作簿")
}

func errTooComplex() error {
	return fileError("it has too many nested elements or style rules: save it as .xlsx in a spreadsheet",
		"嵌套的元素或样式规则过多：请用表格软件另存为.xlsx")
}
