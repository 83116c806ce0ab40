package bilingual

// This file has the errors that a command can print in one language.

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Errorf is fmt.Errorf with a format for each language. Error returns "English / 中文", and Describe returns each
// language alone. Both formats count the arguments from 1. An argument of the type Text is inserted in the language of
// the format.
//
// An argument that only one format uses belongs to both languages, as the path and the cause do in
// Errorf("%s is corrupted", "文件已损坏: %[2]w", path, err). Describe puts it before the Chinese text or after the English
// one. To prevent that for an error, use it without printing it, with %.0w.
func Errorf(en, zh string, args ...any) error { return englishFirst.Errorf(en, zh, args...) }

// Layout is the format with which Error joins the English and the Chinese text.
type Layout string

// The layouts other than that of Errorf exist so that the texts of older errors do not change.
const (
	englishFirst  Layout = "%v / %v"
	ChineseFirst  Layout = "%[2]v / %[1]v"
	Parenthesized Layout = "%v (%v)"
)

// Errorf is the function Errorf with another layout.
func (l Layout) Errorf(en, zh string, args ...any) error {
	english, chinese := splitArguments(args)
	first, second := fill(en, english), fill(zh, chinese)
	e := &pairError{joined: fmt.Sprintf(string(l), first, second)}
	e.causes = slices.Concat(listCauses(first), listCauses(second))

	inEnglish, inChinese := findUsed(en), findUsed(zh)
	var head, tail string
	for i, arg := range args {
		if err, isError := arg.(error); isError {
			english[i], chinese[i] = translateArgument(err)
		}
		switch {
		case inEnglish[i+1] && !inChinese[i+1]:
			head += fmt.Sprintf("%v: ", chinese[i])
		case inChinese[i+1] && !inEnglish[i+1]:
			tail += fmt.Sprintf(": %v", english[i])
		}
	}
	e.text.EN = fill(en, english).Error() + tail
	e.text.ZH = head + fill(CitePages(zh), chinese).Error()
	return e
}

// translateArgument keeps an error that has no translation, because its type may matter to the verb.
func translateArgument(err error) (any, any) {
	text := Describe(err)
	if text.EN == text.ZH {
		return err, err
	}
	return errors.New(text.EN), errors.New(text.ZH)
}

// fill is fmt.Errorf for a format that may leave arguments unused. fmt accepts that only if a verb has an index.
func fill(format string, args []any) error {
	args = append(slices.Clip(args), "")
	return fmt.Errorf(format+"%["+strconv.Itoa(len(args))+"]s", args...)
}

var verbForm = regexp.MustCompile(`%[-+# 0-9.]*(?:\[(\d+)\])?([a-zA-Z%])`)

// findUsed returns the numbers of the arguments that a format uses.
func findUsed(format string) map[int]bool {
	used := map[int]bool{}
	number := 0
	for _, verb := range verbForm.FindAllStringSubmatch(format, -1) {
		if verb[2] == "%" {
			continue
		}
		number++
		if verb[1] != "" {
			number, _ = strconv.Atoi(verb[1])
		}
		used[number] = true
	}
	return used
}

var citedPage = regexp.MustCompile(`(docs/[a-z/-]+)\.md`)

// CitePages makes a Chinese text cite the Chinese pages of the manual.
func CitePages(zh string) string { return citedPage.ReplaceAllString(zh, "${1}.zh-CN.md") }

type pairError struct {
	joined string
	text   Text
	causes []error
}

func (e *pairError) Error() string { return e.joined }

func (e *pairError) Unwrap() []error { return e.causes }

// Describe returns the error's text in each language.
func (e *pairError) Describe() Text { return e.text }

// List returns an error whose texts are those of errs, with a separator between them. It does not wrap them.
func List(errs []error, separator string) error {
	var joined, english, chinese []string
	for _, err := range errs {
		text := Describe(err)
		joined = append(joined, err.Error())
		english = append(english, text.EN)
		chinese = append(chinese, text.ZH)
	}
	return &pairError{
		joined: strings.Join(joined, separator),
		text:   Text{EN: strings.Join(english, separator), ZH: strings.Join(chinese, separator)},
	}
}

// Edit returns an error whose texts are those of err after the same change. It does not wrap err.
func Edit(err error, change func(string) string) error {
	text := Describe(err)
	return &pairError{
		joined: change(err.Error()),
		text:   Text{EN: change(text.EN), ZH: change(text.ZH)},
	}
}

// Describe returns the text of an error in each language. It translates each error in the tree of err that has a method
// Describe, and keeps the words around it. That method returns either the whole error as a Text, or the two strings
// that its Error joins.
func Describe(err error) Text {
	return DescribeWith(err, func(error) string { return "" })
}

// DescribeWith is Describe for a caller that can translate further errors. translate returns "" for all others.
func DescribeWith(err error, translate func(error) string) Text {
	if own := translate(err); own != "" {
		return Text{EN: own, ZH: own}
	}
	text := Text{EN: err.Error(), ZH: err.Error()}
	switch e := err.(type) { //nolint:errorlint // each level of the tree has its own text
	case interface{ Describe() Text }:
		own := e.Describe()
		text = Text{EN: own.EN, ZH: cmp.Or(own.ZH, own.EN)}
		if page := citedPage.FindString(text.EN); page != "" && !strings.Contains(text.ZH, "docs/") {
			// The Chinese half relies on the English one to name the page.
			text.ZH += "（" + page + "）"
		}
	case interface{ Describe() (string, string) }:
		var own Text
		own.EN, own.ZH = e.Describe()
		text = text.replace(own.Join(), own)
	}
	return text.replaceCauses(err, translate)
}

// replaceCauses translates the errors that err wraps, where t quotes them. If t lacks the text of one, it may still
// quote an error further down.
func (t Text) replaceCauses(err error, translate func(error) string) Text {
	for _, cause := range listCauses(err) {
		if cause == nil {
			continue
		}
		if quoted := cause.Error(); strings.Contains(t.EN, quoted) || strings.Contains(t.ZH, quoted) {
			t = t.replace(quoted, DescribeWith(cause, translate))
		} else {
			t = t.replaceCauses(cause, translate)
		}
	}
	return t
}

func (t Text) replace(old string, with Text) Text {
	return Text{EN: strings.Replace(t.EN, old, with.EN, 1), ZH: strings.Replace(t.ZH, old, with.ZH, 1)}
}

func listCauses(err error) []error {
	switch e := err.(type) { //nolint:errorlint // only the next level of the tree is wanted
	case interface{ Unwrap() error }:
		if cause := e.Unwrap(); cause != nil {
			return []error{cause}
		}
	case interface{ Unwrap() []error }:
		return e.Unwrap()
	}
	return nil
}
