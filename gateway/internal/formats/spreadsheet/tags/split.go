package tags

// This file finds the end of a token. Each function returns the token's length, or 0 if the data ends before it.

import "bytes"

const cdataStart, cdataEnd = "<![CDATA[", "]]>"

// The classes of bytes.
const (
	space = 1 << iota
	slash
	closing
	equals
)

var classes = [256]uint8{
	' ': space, '\t': space, '\n': space, '\r': space, '\f': space, '/': slash, '>': closing, '=': equals,
}

func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }

func (s *Scanner) split(data []byte, atEOF bool) (int, []byte, error) {
	if len(data) == 0 || len(data) < len(cdataStart) && !atEOF {
		return 0, nil, nil
	}
	var length int
	s.attributes, s.literal = s.attributes[:0], false
	switch {
	case len(s.closer) > 0 && !s.isCloser(data):
		length = s.splitContent(data, atEOF)
	case len(data) < 2 || data[0] != '<':
		length = s.splitText(data, atEOF)
	case isLetter(data[1]):
		length = s.splitTag(data, Start, 1)
	case data[1] == '/' && len(data) > 2 && isLetter(data[2]):
		length = s.splitTag(data, End, 2)
	case data[1] == '!', data[1] == '?', data[1] == '/':
		length = s.splitOther(data)
	default:
		length = s.splitText(data, atEOF)
	}
	switch {
	case length > 0:
		return length, data[:length], nil
	case atEOF:
		return 0, nil, ErrCutOff
	}
	return 0, nil, nil
}

func (s *Scanner) splitText(data []byte, atEOF bool) int {
	length := bytes.IndexByte(data[1:], '<') + 1
	if length == 0 && atEOF {
		length = len(data)
	}
	s.Kind, s.text = Text, data[:length]
	return length
}

func (s *Scanner) isCloser(data []byte) bool {
	n := len(s.closer)
	return len(data) > n && data[0] == '<' && bytes.EqualFold(data[:n], s.closer) && classes[data[n]]&^equals != 0
}

// splitContent reads the content of an element such as a script.
func (s *Scanner) splitContent(data []byte, atEOF bool) int {
	length := 0
	for length < len(data) && !s.isCloser(data[length:]) {
		length++
	}
	if length == len(data) && !atEOF {
		return 0
	}
	s.Kind, s.text, s.literal = Text, data[:length], string(s.closer) != "</title" && string(s.closer) != "</textarea"
	return length
}

// splitOther reads a comment, a declaration or a CDATA section.
func (s *Scanner) splitOther(data []byte) int {
	const doctype = "<!doctype"
	end := ">"
	switch s.Kind = Comment; {
	case bytes.HasPrefix(data, []byte("<!--")):
		end = "-->"
	case s.isXML && bytes.HasPrefix(data, []byte(cdataStart)):
		s.Kind, s.literal, end = Text, true, cdataEnd
	case len(data) >= len(doctype) && bytes.EqualFold(data[:len(doctype)], []byte(doctype)):
		s.Kind = Doctype
	}
	at := bytes.Index(data, []byte(end))
	if at < 0 {
		return 0
	}
	if s.Kind == Text {
		s.text = data[len(cdataStart):at]
	}
	return at + len(end)
}

// readName returns the end of a name, which it changes to lower case.
func readName(data []byte, at int, stop uint8) int {
	for ; at < len(data) && classes[data[at]]&stop == 0; at++ {
		if data[at]-'A' < 26 {
			data[at] |= 0x20
		}
	}
	return at
}

func skip(data []byte, at int, class uint8) int {
	for at < len(data) && classes[data[at]]&class != 0 {
		at++
	}
	return at
}

func (s *Scanner) splitTag(data []byte, kind Kind, start int) int {
	at := readName(data, start, space|slash|closing)
	s.Kind, s.Name = kind, data[start:at]
	for {
		next := skip(data, at, space|slash)
		if next == len(data) {
			return 0
		}
		if data[next] == '>' {
			if kind == Start && next > at && data[next-1] == '/' {
				s.Kind = SelfClosing
			}
			s.noteContent()
			return next + 1
		}
		at = s.readAttribute(data, next)
	}
}

// readAttribute returns the end of an attribute, or of the data.
func (s *Scanner) readAttribute(data []byte, start int) int {
	const attributesMax = 256 // Further ones are dropped.
	if data[start]-'A' < 26 {
		data[start] |= 0x20
	}
	end := readName(data, start+1, space|slash|closing|equals)
	a := attribute{WithoutPrefix(data[start:end]), data[end:end]}
	if at := skip(data, end, space); at < len(data) && data[at] == '=' {
		a.value, end = readValue(data, skip(data, at+1, space))
	}
	if len(s.attributes) < attributesMax {
		s.attributes = append(s.attributes, a)
	}
	return end
}

func readValue(data []byte, start int) ([]byte, int) {
	if start < len(data) && (data[start] == '"' || data[start] == '\'') {
		length := bytes.IndexByte(data[start+1:], data[start])
		if length < 0 {
			return nil, len(data)
		}
		return data[start+1:][:length], start + length + 2
	}
	end := start
	for end < len(data) && classes[data[end]]&(space|closing) == 0 {
		end++
	}
	return data[start:end], end
}

// noteContent notes whether the content after a tag is not markup. Unlike in a browser, <script/> has no content.
func (s *Scanner) noteContent() {
	if s.closer = s.closer[:0]; s.Kind != Start || s.isXML {
		return
	}
	switch string(s.Name) {
	case "script", "style", "title", "textarea", "xmp", "iframe", "noembed", "noframes", "noscript":
		s.closer = append(append(s.closer, "</"...), s.Name...)
	}
}
