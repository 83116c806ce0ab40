package bilingual

// This file recovers the languages of an error of which only the text is left, such as one in a node's response.

import (
	"regexp"
	"slices"
	"strings"
)

// JoinedError is an error of which only the text is left. Describe translates it with Split.
type JoinedError string

// Error returns the text unchanged.
func (e JoinedError) Error() string { return string(e) }

// Describe returns the text in each language.
func (e JoinedError) Describe() Text { return Split(string(e)) }

// chinesePart matches one character of a Chinese half, or a value inside it. Chinese has its own punctuation, so ASCII
// punctuation ends the half.
const chinesePart = `(?:[^ \n]\([^()\n]*\)|: true|": |:[^ \n]| [^ (/\n]|[^ :;()\n])`

var (
	// pairForm matches English words in one line, and the Chinese half that follows them in either layout.
	pairForm = regexp.MustCompile(`([^\n]*?\w \w[^\n]*?)` +
		`(?: / (` + chinesePart + `*\p{Han}` + chinesePart + `*)| \((\p{Han}[^()\n]*)\))`)
	// clauseEnd also matches parentheses, so that the punctuation inside them is skipped.
	clauseEnd = regexp.MustCompile(`\([^()]*\)|([:;] |：|；|，请)`)
	// valueForm matches what cannot be an English word, such as a path, a number, a setting or a quotation.
	valueForm = regexp.MustCompile("`[^`]+`|\"[^\"]+\"|" +
		`[\w./-]*(?:[\d/_\p{Han}]|\w\.\w)(?:[\w.:/\p{Han}-]*[\w\p{Han}])?`)
)

// Split returns a text that contains "English / 中文" in each language. It keeps a text that has no such pair.
//
// A joined text does not show where the English half begins. Split assumes that it has as many clauses as the Chinese
// half, and keeps those of its values that the Chinese half lacks. So use it only where the error itself is gone, and
// never on a user's text.
func Split(text string) Text {
	var out Text
	end := 0
	for _, at := range pairForm.FindAllStringSubmatchIndex(text, -1) {
		between, english := text[end:at[0]], text[at[2]:at[3]]
		chinese := text[max(at[4], at[6]):max(at[5], at[7])]
		out.EN += between + english
		out.ZH += between + dropTranslated(english, chinese) + chinese
		end = at[1]
	}
	return Concat(out, Text{EN: text[end:], ZH: text[end:]})
}

// dropTranslated returns what a reader of the Chinese half still needs from the words before it.
func dropTranslated(english, chinese string) string {
	starts := []int{len(english) - len(strings.TrimLeft(english, ":;) "))} // An earlier pair's separator stays.
	starts = append(starts, findClauseEnds(english)...)
	clauses := len(findClauseEnds(chinese)) + 1
	start := starts[max(0, len(starts)-clauses)]
	values := slices.DeleteFunc(valueForm.FindAllString(english[start:], -1), func(value string) bool {
		return strings.Contains(chinese, strings.Trim(value, "`\""))
	})
	if len(values) == 0 {
		return english[:start]
	}
	return english[:start] + strings.Join(values, " ") + ": "
}

func findClauseEnds(text string) []int {
	var ends []int
	for _, at := range clauseEnd.FindAllStringSubmatchIndex(text, -1) {
		if at[2] >= 0 {
			ends = append(ends, at[1])
		}
	}
	return ends
}
