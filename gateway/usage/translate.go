package usage

// This file translates messages. It works on the program's own texts and format strings, before any argument is
// inserted. It therefore never changes or splits a user's text.

import (
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"gongji/internal/bilingual"
)

//go:embed zh.txt
var ownTranslations string

// Translation is a text in each language.
type Translation struct{ EN, ZH string }

// Catalog maps the texts in a program's source, without the space around them, to their translations.
type Catalog map[string]Translation

// ParseCatalog reads entries of two lines: the text as the source has it, and its Chinese version after a tab. If the
// source has the text in both languages, a third line has its English version after a tab. \n stands for a line break.
// Empty lines and lines that begin with // are ignored.
func ParseCatalog(text string) Catalog {
	c, key := Catalog{}, ""
	for line := range strings.Lines(text) {
		value := strings.ReplaceAll(strings.TrimSpace(line), `\n`, "\n")
		switch {
		case value == "" || strings.HasPrefix(line, "//"):
		case line[0] != '\t':
			key = value
			c[key] = Translation{EN: key}
		case c[key].ZH == "":
			c[key] = Translation{EN: key, ZH: value}
		default:
			c[key] = Translation{EN: value, ZH: c[key].ZH}
		}
	}
	return c
}

// Find returns both versions of a text or format string, and false if it has no Chinese version. A text that is written
// as "English / 中文", "中文 / English" or "中文 HEADING" needs no entry if both halves use the same arguments.
func (c Catalog) Find(text string) (Translation, bool) {
	key := strings.TrimSpace(text)
	t := c[key]
	if t.ZH == "" {
		t = splitHalves(key)
	}
	if t.ZH == "" {
		return Translation{}, false
	}
	before, after, _ := strings.Cut(text, key)
	return Translation{EN: before + t.EN + after, ZH: before + t.ZH + after}, true
}

var (
	headingForm = regexp.MustCompile(`^(\p{Han}+) ([A-Za-z][A-Za-z ]*)$`)
	verbForm    = regexp.MustCompile(`%([-+# 0-9.]*)(?:\[(\d+)\])?([a-zA-Z%])`)
	// sharedHead and sharedTail match what both halves of "%s: English / 中文: %d" have in common.
	sharedHead = regexp.MustCompile(`^(?:%\[\d+\][a-z](?:: |\n))+`)
	sharedTail = regexp.MustCompile(`(?s):(?: [^\p{Han}]*)?$`)
)

// HasChinese reports whether a text contains a Chinese character.
func HasChinese(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return unicode.Is(unicode.Han, r) })
}

// splitHalves returns the halves of a text in both languages, or nothing if it cannot tell them apart.
func splitHalves(text string) Translation {
	if m := headingForm.FindStringSubmatch(text); m != nil {
		return Translation{EN: m[2], ZH: m[1]}
	}
	first, second, found := strings.Cut(numberVerbs(text), " / ")
	if !found || HasChinese(first) == HasChinese(second) || strings.Contains(second, " / ") {
		return Translation{}
	}
	if head := sharedHead.FindString(first); !strings.HasPrefix(second, head) && !usesAny(second, head) {
		second = head + second
	}
	tail := sharedTail.FindString(second)
	isProse := !HasChinese(second) && len(tail) > 1 && !strings.HasPrefix(tail, ": gateway ") && len(ListVerbs(tail)) == 0
	if !isProse && !usesAny(first, tail) {
		first += tail
	}
	switch {
	case !slices.Equal(ListVerbs(first), ListVerbs(second)):
		return Translation{}
	case HasChinese(first):
		return Translation{EN: second, ZH: first}
	}
	return Translation{EN: first, ZH: second}
}

// usesAny reports whether format uses an argument that part uses.
func usesAny(format, part string) bool {
	return slices.ContainsFunc(ListVerbs(part), func(verb string) bool { return slices.Contains(ListVerbs(format), verb) })
}

// numberVerbs gives each verb of a format string the index of its argument.
func numberVerbs(format string) string {
	index := 0
	return verbForm.ReplaceAllStringFunc(format, func(verb string) string {
		m := verbForm.FindStringSubmatch(verb)
		if m[3] == "%" {
			return verb
		}
		if index++; m[2] != "" {
			index, _ = strconv.Atoi(m[2])
		}
		return fmt.Sprintf("%%%s[%d]%s", m[1], index, m[3])
	})
}

// ListVerbs returns the sorted, distinct arguments of a format string with their verbs, such as "1s" and "2d". A
// translation must have the same list as its original, unless the original passes an argument once for each language.
func ListVerbs(format string) []string {
	var verbs []string
	for _, m := range verbForm.FindAllStringSubmatch(numberVerbs(format), -1) {
		if m[3] != "%" {
			verbs = append(verbs, m[2]+m[3])
		}
	}
	slices.Sort(verbs)
	return slices.Compact(verbs)
}

// Translator writes texts in one language. The zero value changes nothing.
type Translator struct {
	Language

	Catalog Catalog
}

// Text returns one of the program's own texts in the selected language. Never pass a user's text.
func (t Translator) Text(text string) string {
	if t.Language == "" {
		return text
	}
	found, _ := t.Catalog.Find(text)
	return t.Choose(found.EN, found.ZH, text)
}

// Sprintf is fmt.Sprintf with the format in the selected language. Of the arguments, it translates only errors.
func (t Translator) Sprintf(format string, args ...any) string {
	if t.Language == "" {
		return fmt.Sprintf(format, args...)
	}
	return t.fill(t.Text(format), args)
}

func (t Translator) fill(format string, args []any) string {
	args = slices.Clone(args)
	for i, arg := range args {
		if err, ok := arg.(error); ok {
			args[i] = t.Translate(err)
		}
	}
	return fmt.Errorf(format, args...).Error() // only Errorf knows %w
}

// Translatable is an error that can state its text in the language of a translator.
type Translatable interface {
	error
	TranslateWith(t Translator) string
}

// Errorf is fmt.Errorf for an error that Translator.Translate can translate later.
func Errorf(format string, args ...any) error {
	return &textError{cause: fmt.Errorf(format, args...), render: func(t Translator) string {
		return t.fill(t.Text(format), args)
	}}
}

type textError struct {
	cause  error
	text   string // replaces the text of cause if it is not empty
	render func(Translator) string
}

func (e *textError) Error() string {
	if e.text != "" {
		return e.text
	}
	return e.cause.Error()
}

func (e *textError) Unwrap() error { return e.cause }

// TranslateWith implements Translatable.
func (e *textError) TranslateWith(t Translator) string { return e.render(t) }

// Translate returns an error that wraps err and has its text in the selected language. It translates Translatable
// errors and the gateway's bilingual errors, also inside other errors. All other words stay as they are.
func (t Translator) Translate(err error) error {
	if err == nil || t.Language == "" {
		return err
	}
	render := func(t Translator) string { return t.describeError(err) }
	return &textError{cause: err, text: render(t), render: render}
}

func (t Translator) describeError(err error) string {
	text := bilingual.DescribeWith(err, func(err error) string {
		if e, ok := err.(Translatable); ok { //nolint:errorlint // DescribeWith visits each level of the tree
			return e.TranslateWith(t)
		}
		return ""
	})
	return t.Choose(text.EN, text.ZH, err.Error())
}
