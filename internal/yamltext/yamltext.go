// Package yamltext finds the characters that a Chinese input method puts into a YAML file in place of YAML's own, such
// as full-width colons and curly quotes. A parser reads them as a part of a value, or reports another line.
//
// Chinese text may have its own punctuation. A value in ASCII quotes, a block of text and a comment may have anything.
package yamltext

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"gongji/internal/bilingual"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// trapsMax keeps a message readable.
const trapsMax = 20

// Trap is a character that looks like YAML's punctuation, but is not. Its texts quote nothing else from the file.
type Trap struct {
	Line      int
	Character string // such as ： (U+FF1A)
}

// Fix says how to correct any Trap.
func Fix() bilingual.Text {
	return bilingual.Text{
		EN: "use ASCII punctuation and spaces, with a space after each colon and before a comment. " +
			`If the character belongs to the value, put the value in "ASCII quotes"`,
		ZH: `请改用半角标点和空格，冒号之后、注释之前各留一个空格。如果该字符是取值的一部分，请给取值加上 "半角引号"`,
	}
}

// Check returns an error with the line and the character of each Trap, or nil if there is none.
func Check(text []byte) error {
	var all []error
	for _, t := range Find(text) {
		all = append(all, bilingual.Errorf("line %d has the character %s", "第 %d 行含有字符 %s", t.Line, t.Character))
	}
	if all == nil {
		return nil
	}
	return errors.Join(append(all, bilingual.Errorf("%s", "%s", Fix()))...)
}

// Find returns the first traps of a text in UTF-8, at most one for each line. The text need not be valid YAML.
func Find(text []byte) []Trap {
	text, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), text) // It replaces what it cannot decode.
	lines := strings.Split(string(text), "\n")
	var found []Trap
	add := func(line int, character string) {
		isNew := len(found) == 0 || found[len(found)-1].Line != line
		if character != "" && isNew && len(found) < trapsMax {
			found = append(found, Trap{line, fmt.Sprintf("%s (%U)", character, []rune(character)[0])})
		}
	}
	var document yaml.Node
	if yaml.Unmarshal(text, &document) != nil {
		for i, line := range lines {
			add(i+1, judgeLine(line))
		}
		return found
	}
	walk(&document, place{isAlone: true}, func(n *yaml.Node, character string) {
		rest := lines[min(n.Line-1, len(lines)):] // A value can continue on the next lines.
		add(n.Line+max(0, slices.IndexFunc(rest, func(line string) bool { return strings.Contains(line, character) })),
			character)
	})
	return found
}

// Quote puts the values that Find would report in quotes, so that a program can write them.
func Quote(n *yaml.Node) {
	walk(n, place{}, func(value *yaml.Node, _ string) { value.Style = yaml.DoubleQuotedStyle })
}

// place is where a value stands.
type place struct {
	inBrackets bool // where a comma ends it
	isAlone    bool // on a line without a key, where a colon would have made it one
}

func walk(n *yaml.Node, at place, visit func(n *yaml.Node, character string)) {
	if n.Kind == yaml.ScalarNode && n.Style == 0 {
		if character := judge(n.Value, at); character != "" {
			visit(n, character)
		}
	}
	for i, child := range n.Content {
		isBelowKey := n.Kind == yaml.MappingNode && i%2 == 1 && child.Line > n.Content[i-1].Line
		walk(child, place{at.inBrackets || n.Style&yaml.FlowStyle != 0, isBelowKey || n.Kind == yaml.DocumentNode}, visit)
	}
}

const (
	spaces  = `\x{a0}\x{2000}-\x{200f}\x{202f}\x{3000}\x{feff}`
	opening = `“”‘’＂＇「【［｛`
	closing = `“”‘’＂＇」】］｝`
)

var (
	chinese = regexp.MustCompile(`\p{Han}`)
	// anyMark applies to a value without Chinese text, such as a path, a code or an amount.
	anyMark = regexp.MustCompile(`([` + spaces + `‘’“”\x{3001}-\x{301f}\x{ff01}-\x{ff5e}]|^[—–])`)
	// textMarks are the places in Chinese text where a character was meant as syntax.
	textMarks = []*regexp.Regexp{
		regexp.MustCompile(`^([` + opening + `]).*["'\]}` + closing + `]$`),
		regexp.MustCompile(`^["'].*([` + closing + `])`),
		regexp.MustCompile(`^([－—–]\s|[／～` + spaces + `])`),
		regexp.MustCompile(`(?::|^-)([` + spaces + `])`),
		regexp.MustCompile(`([` + spaces + `])(?:#|$)`),
		regexp.MustCompile(`(＃|#\s)`),
		regexp.MustCompile(`(?:^|[\s，])[a-z][a-z0-9_]*(：)`),
		regexp.MustCompile(`^/.*([／，；])`),
	}
	separator = regexp.MustCompile(`([，、；】］｝])`)
	colon     = regexp.MustCompile(`(：)`)
)

// judge returns the first misplaced character of a value without quotes, or "".
func judge(value string, at place) string {
	forms := []*regexp.Regexp{anyMark}
	if chinese.MatchString(value) {
		forms = slices.Clone(textMarks)
		if at.inBrackets {
			forms = append(forms, separator)
		}
		if at.isAlone {
			forms = append(forms, colon)
		}
	}
	for _, form := range forms {
		if m := form.FindStringSubmatch(value); m != nil {
			return string([]rune(m[1])[:1])
		}
	}
	return ""
}

var (
	literal = regexp.MustCompile(`"(?:[^"“”]|“[^"”]*”)*"|'[^']*'|(?:^|\s)#.*`)
	syntax  = regexp.MustCompile(`:\s|:$|^\s*- |[\[\]{},]`)
)

// judgeLine is judge for a line of a file that cannot be parsed, which it splits at YAML's punctuation.
func judgeLine(line string) string {
	line = literal.ReplaceAllString(line, "")
	values := syntax.Split(line, -1)
	for _, value := range values {
		at := place{inBrackets: strings.ContainsAny(line, "[]{}"), isAlone: len(values) == 1}
		if character := judge(strings.Trim(value, " \t\r"), at); character != "" {
			return character
		}
	}
	return ""
}
