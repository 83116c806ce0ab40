// Package tags splits HTML and XML into tags and text, by the rules of HTML. It builds no tree, and expands only
// character references, never declared entities.
//
// The tokenizers of encoding/xml and golang.org/x/net/html allocate memory for each name and attribute, which takes
// much of the time for a large table. A fuzz test compares this package with the latter.
package tags

import (
	"bufio"
	"bytes"
	"errors"
	"html"
	"io"
	"strconv"
)

// TokenMax is the most bytes of a tag, a comment or a text between two tags.
const TokenMax = 4 << 20

// The reasons why a text cannot be split.
var (
	ErrTooLong = errors.New("tags: a token is too long")
	ErrCutOff  = errors.New("tags: the text ends inside a tag or a comment")
)

// Kind is the kind of a token.
type Kind int

// The kinds of tokens.
const (
	Text Kind = iota
	Start
	SelfClosing
	End
	Comment // also a processing instruction
	Doctype
)

// attribute has a name in lower case without a prefix, and a value that is not yet unescaped.
type attribute struct{ name, value []byte }

// Scanner reads tokens. All bytes that it returns are valid until the next call of Scan.
type Scanner struct {
	Kind Kind
	Name []byte // of a tag, in lower case

	in         *bufio.Scanner
	isXML      bool
	attributes []attribute
	text       []byte
	literal    bool   // the text has no character references
	closer     []byte // the end tag of the open element whose content is not markup, such as a script
}

// NewScanner reads UTF-8. XML has CDATA sections, and no special elements such as scripts.
func NewScanner(r io.Reader, isXML bool) *Scanner {
	s := &Scanner{in: bufio.NewScanner(fullReader{r}), isXML: isXML}
	s.in.Buffer(make([]byte, 16<<10), TokenMax)
	s.in.Split(s.split)
	return s
}

// fullReader fills the buffer, so that a long token is scanned again only when the buffer has doubled.
type fullReader struct{ io.Reader }

func (r fullReader) Read(p []byte) (int, error) {
	n, err := io.ReadFull(r.Reader, p)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = io.EOF
	}
	return n, err
}

// Scan moves to the next token. It returns false at the end, or after an error.
func (s *Scanner) Scan() bool { return s.in.Scan() }

// Err returns nil at the end of a complete text, and otherwise one of the package's errors or that of the reader.
func (s *Scanner) Err() error {
	if errors.Is(s.in.Err(), bufio.ErrTooLong) {
		return ErrTooLong
	}
	return s.in.Err()
}

// Raw returns the token as it is written, except that names are in lower case.
func (s *Scanner) Raw() []byte { return s.in.Bytes() }

// Text returns the characters of a text token.
func (s *Scanner) Text() []byte {
	if s.literal {
		return s.text
	}
	return unescape(s.text)
}

func unescape(text []byte) []byte {
	if bytes.IndexByte(text, '&') < 0 {
		return text
	}
	return []byte(html.UnescapeString(string(text)))
}

// Value returns the value of an attribute, or nil if there is none. The name is in lower case without a prefix.
func (s *Scanner) Value(name string) []byte {
	for _, a := range s.attributes {
		if string(a.name) == name {
			return unescape(a.value)
		}
	}
	return nil
}

// Has reports whether the tag has an attribute.
func (s *Scanner) Has(name string) bool { return s.Value(name) != nil }

// Count returns the digits at the beginning of an attribute as a number below 2²⁹, or a default if there are none.
func (s *Scanner) Count(name string, otherwise int) int {
	value := bytes.TrimSpace(s.Value(name))
	if len(value) == 0 || value[0] < '0' || value[0] > '9' {
		return otherwise
	}
	digits := value[:len(value)-len(bytes.TrimLeft(value, "0123456789"))]
	n, _ := strconv.ParseInt(string(digits), 10, 30) // a larger number becomes the largest one
	return int(n)
}

// WithoutPrefix returns the part of a name after its namespace.
func WithoutPrefix(name []byte) []byte {
	for i, c := range name {
		if c == ':' {
			return name[i+1:]
		}
	}
	return name
}
