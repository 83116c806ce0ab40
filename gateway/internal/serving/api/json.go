package api

// This file parses the JSON of requests strictly.

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/support/jsonstring"
)

// Bounds of a request's body. A body within BodyMax cannot make the reader work more than a small multiple of its
// length.
const (
	BodyMax   = 64 << 10 // bytes
	depthMax  = 32       // objects and arrays inside each other
	valuesMax = 4096     // values of all kinds in one body; the largest form has some hundreds
)

// kind is the JSON type of a node.
type kind uint8

const (
	kindNull kind = iota
	kindBool
	kindNumber
	kindString
	kindArray
	kindObject
)

// node is one JSON value. encoding/json is not strict enough: it takes the last of two equal keys, replaces broken
// UTF-8 and lone surrogates, and ignores the case of keys.
type node struct {
	kind  kind
	flag  bool     // of a bool
	text  string   // of a string, decoded; of a number, canonical
	items []node   // of an array, or the values of an object
	keys  []string // of an object, beside items
}

// member finds a value of an object, nil if it has none.
func (n *node) member(key string) *node {
	if i := slices.Index(n.keys, key); i >= 0 {
		return &n.items[i]
	}
	return nil
}

// parser walks over the bytes of one document.
type parser struct {
	data      []byte
	at        int
	values    int
	keepNulls bool
	path      []string // of keys and indexes, for the pointer of an error
}

// parseJSON reads one JSON document strictly: UTF-8, no key twice at any depth, no lone surrogates, nothing behind it,
// at most depthMax deep. Null members of objects are left out unless keepNulls (PATCH gives them a meaning).
func parseJSON(data []byte, keepNulls bool) (node, error) {
	if len(data) > BodyMax {
		return node{}, errTooLarge()
	}
	if !utf8.Valid(data) {
		return node{}, refuseEncoding(data)
	}
	p := parser{data: data, keepNulls: keepNulls}
	p.takeWord("\ufeff") // the byte-order mark that .NET writes
	root, err := p.parseValue(0)
	if err != nil {
		return node{}, err
	}
	p.skipSpace()
	if p.at != len(p.data) {
		return node{}, invalidRequest("", "The body has extra data after the JSON document.", "JSON 文档之后有多余内容。")
	}
	return root, nil
}

// invalidRequest is an invalid_request of the form.
func invalidRequest(field, detail, detailZH string) *Error {
	return &Error{Code: code.InvalidRequest, Field: field, Detail: detail, DetailZH: detailZH}
}

// errTooLarge is the one refusal with a status of its own.
func errTooLarge() *Error {
	return &Error{
		Code: code.InvalidRequest, status: 413,
		Detail: "The body is larger than 64 KiB.", DetailZH: "请求体超过 64 KiB。",
	}
}

func (p *parser) syntaxError() error {
	a := advisef("The body is not valid JSON, starting at byte %d.", "自第 %d 个字节起不是有效的 JSON。", p.at+1)
	return invalidRequest(jsonPointer(p.path), a.EN, a.ZH)
}

func (p *parser) skipSpace() {
	for p.at < len(p.data) {
		switch p.data[p.at] {
		case ' ', '\t', '\n', '\r':
			p.at++
		default:
			return
		}
	}
}

// peek is the next byte behind white space, 0 at the end (a zero byte is no JSON either).
func (p *parser) peek() byte {
	p.skipSpace()
	if p.at == len(p.data) {
		return 0
	}
	return p.data[p.at]
}

func (p *parser) parseValue(depth int) (node, error) {
	if p.values++; p.values > valuesMax {
		return node{}, invalidRequest("", "The document has too many values.", "JSON 内容过多。")
	}
	switch c := p.peek(); {
	case c == '{' || c == '[':
		if depth == depthMax {
			return node{}, invalidRequest("", "The document is nested too deeply.", "JSON 嵌套过深。")
		}
		if c == '{' {
			return p.parseObject(depth + 1)
		}
		return p.parseArray(depth + 1)
	case c == '"':
		s, err := p.parseString()
		return node{kind: kindString, text: s}, err
	case c == '-' || c >= '0' && c <= '9':
		return p.parseNumber()
	case p.takeWord("true"):
		return node{kind: kindBool, flag: true}, nil
	case p.takeWord("false"):
		return node{kind: kindBool}, nil
	case p.takeWord("null"):
		return node{}, nil
	default:
		return node{}, p.syntaxError()
	}
}

func (p *parser) takeWord(w string) bool {
	if !bytes.HasPrefix(p.data[p.at:], []byte(w)) {
		return false
	}
	p.at += len(w)
	return true
}

func (p *parser) parseArray(depth int) (node, error) {
	n := node{kind: kindArray}
	err := p.parseItems(']', func() error {
		p.path = append(p.path, strconv.Itoa(len(n.items)))
		item, err := p.parseValue(depth)
		p.path = p.path[:len(p.path)-1]
		n.items = append(n.items, item)
		return err
	})
	return n, err
}

// parseItems reads an opening bracket, then items with commas between them, and then the closing bracket.
func (p *parser) parseItems(closing byte, parseItem func() error) error {
	p.at++
	if p.peek() == closing {
		p.at++
		return nil
	}
	for {
		if err := parseItem(); err != nil {
			return err
		}
		p.skipSpace()
		if p.takeByte(closing) {
			return nil
		}
		if !p.takeByte(',') {
			return p.syntaxError()
		}
	}
}

func (p *parser) parseObject(depth int) (node, error) {
	n := node{kind: kindObject}
	seen := keySet{}
	err := p.parseItems('}', func() error { return p.parseMember(&n, &seen, depth) })
	return n, err
}

// parseMember reads one key and its value into n.
func (p *parser) parseMember(n *node, seen *keySet, depth int) error {
	if p.peek() != '"' {
		return p.syntaxError()
	}
	key, err := p.parseString()
	if err != nil {
		return err
	}
	p.path = append(p.path, key)
	if !seen.add(key) {
		return invalidRequest(jsonPointer(p.path), "The JSON object has a duplicate key.", "同一字段出现两次。")
	}
	if p.peek() != ':' {
		return p.syntaxError()
	}
	p.at++
	v, err := p.parseValue(depth)
	if err != nil {
		return err
	}
	p.path = p.path[:len(p.path)-1]
	if v.kind == kindNull && !p.keepNulls {
		return nil
	}
	if n.keys == nil {
		const usual = 4 // members of an object
		n.keys, n.items = make([]string, 0, usual), make([]node, 0, usual)
	}
	n.keys = append(n.keys, key)
	n.items = append(n.items, v)
	return nil
}

// keySet finds a key that comes twice. A body of 64 KiB can hold thousands of keys, so that comparing each with each
// would take too long.
type keySet struct {
	few   [keysFew]string
	count int             // of few
	many  map[string]bool // those that few has no room for
}

// keysFew are compared one by one, which is faster than a map.
const keysFew = 24

func (s *keySet) add(key string) bool {
	if s.many[key] || slices.Contains(s.few[:s.count], key) {
		return false
	}
	if s.count < keysFew {
		s.few[s.count] = key
		s.count++
		return true
	}
	if s.many == nil {
		s.many = map[string]bool{}
	}
	s.many[key] = true
	return true
}

// parseString reads a string; the bytes are known to be UTF-8.
func (p *parser) parseString() (string, error) {
	p.at++
	start := p.at
	var decoded []byte // nil while the text stands in the input as it is
	for p.at < len(p.data) {
		c := p.data[p.at]
		switch {
		case c == '"':
			text := p.data[start:p.at]
			if p.at++; decoded != nil {
				text = append(decoded, text...) //nolint:gocritic // decoded is not used again
			}
			return string(text), nil
		case c < ' ':
			return "", p.syntaxError()
		case c == '\\':
			decoded = append(decoded, p.data[start:p.at]...)
			r, end, ok := jsonstring.Unescape(p.data, p.at)
			if !ok {
				return "", p.syntaxError()
			}
			decoded = utf8.AppendRune(decoded, r)
			p.at, start = end, end
		default:
			p.at++
		}
	}
	return "", p.syntaxError()
}

// parseNumber reads a number of the JSON grammar into its canonical text.
func (p *parser) parseNumber() (node, error) {
	start := p.at
	p.takeByte('-')
	whole := p.takeDigits()
	if whole == "" || len(whole) > 1 && whole[0] == '0' {
		return node{}, p.syntaxError()
	}
	fraction, exponent := "", ""
	if p.takeByte('.') {
		if fraction = p.takeDigits(); fraction == "" {
			return node{}, p.syntaxError()
		}
	}
	if p.takeByte('e') || p.takeByte('E') {
		from := p.at
		if !p.takeByte('+') {
			p.takeByte('-')
		}
		if p.takeDigits() == "" {
			return node{}, p.syntaxError()
		}
		exponent = string(p.data[from:p.at])
	}
	raw := string(p.data[start:p.at])
	return node{kind: kindNumber, text: canonicalNumber(raw, whole, fraction, exponent)}, nil
}

func (p *parser) takeByte(c byte) bool {
	if p.at < len(p.data) && p.data[p.at] == c {
		p.at++
		return true
	}
	return false
}

func (p *parser) takeDigits() string {
	start := p.at
	for p.at < len(p.data) && p.data[p.at] >= '0' && p.data[p.at] <= '9' {
		p.at++
	}
	return string(p.data[start:p.at])
}

// pointerKeyMax are the characters of a key that a pointer may show.
const pointerKeyMax = 40

// jsonPointer makes a JSON pointer (RFC 6901). It ends before the first key that is not in snake_case or camelCase: a
// wrong key may hold personal data, and problems carry none.
func jsonPointer(path []string) string {
	var b strings.Builder
	for _, key := range path {
		if !isPlainKey(key) {
			break
		}
		b.WriteByte('/')
		b.WriteString(key)
	}
	return b.String()
}

func isPlainKey(key string) bool {
	if index, err := strconv.Atoi(key); err == nil && index >= 0 && index < BodyMax {
		return true
	}
	if key == "" || len(key) > pointerKeyMax {
		return false
	}
	for i := range len(key) {
		if c := key[i]; (c < 'a' || c > 'z') && (c < 'A' || c > 'Z' || i == 0) && c != '_' {
			return false
		}
	}
	return true
}
