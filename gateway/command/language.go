package command

// This file prints the commands' texts in the selected language. The folder zh has the translations, in the format of
// usage.ParseCatalog. language_internal_test.go checks that they are complete.

import (
	_ "embed"
	"fmt"
	"io"
	"regexp"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/usage"
)

//go:embed zh/help.txt
var helpTranslations string

//go:embed zh/messages.txt
var messageTranslations string

// voice writes texts for one output stream. The zero value keeps them as the source has them.
type voice struct{ usage.Translator }

// print writes to standard output, with the format in that stream's language.
func (p *Program) print(format string, args ...any) error {
	_, err := io.WriteString(p.Stdout, p.out.Sprintf(format, args...))
	return err
}

// warn writes to standard error, with the format in that stream's language.
func (p *Program) warn(format string, args ...any) {
	_, _ = io.WriteString(p.Stderr, p.err.Sprintf(format, args...))
}

// onStderr returns a program that prints its results to standard error.
func (p *Program) onStderr() *Program {
	step := *p
	step.Stdout, step.out = p.Stderr, p.err
	return &step
}

// errorf is fmt.Errorf for an error that Program.Run translates.
func errorf(format string, args ...any) error { return usage.Errorf(format, args...) }

// translateError returns a command's error in the language of standard error. A library may know only English, so a
// Chinese user at least sees which command failed.
func (p *Program) translateError(err error) error {
	err = p.err.Translate(err)
	if err != nil && p.err.Language == usage.Chinese && !usage.HasChinese(err.Error()) {
		return fmt.Errorf("命令 %s 执行失败：%w", p.command, err)
	}
	return err
}

// pairError has a format for each language.
type pairError struct {
	en, zh string
	args   []any
}

func (e *pairError) Error() string { return e.TranslateWith(usage.Translator{}) }

// TranslateWith implements usage.Translatable.
func (e *pairError) TranslateWith(t usage.Translator) string {
	v := voice{t}
	return v.sayPair(fmt.Sprintf(e.en, e.args...), fmt.Sprintf(v.citePages(e.zh), e.args...))
}

// sayBoth returns the words in the selected language, or else in both, Chinese first.
func (v voice) sayBoth(w admin.Words) string { return v.Choose(w.EN, w.ZH, w.ZH+" / "+w.EN) }

// sayPair returns a text in the selected language, or else in both, English first.
func (v voice) sayPair(en, zh string) string { return v.Choose(en, zh, en+" / "+zh) }

// sayLines returns a text in the selected language, or else one line for each language.
func (v voice) sayLines(zh, en string) []string {
	if one := v.Choose(en, zh, ""); one != "" {
		return []string{one}
	}
	return []string{zh, en}
}

// sayRows is sayLines for a table. The label precedes the first line.
func (v voice) sayRows(label, zh, en string) [][]string {
	var rows [][]string
	for _, line := range v.sayLines(zh, en) {
		rows, label = append(rows, []string{label, line}), ""
	}
	return rows
}

// headings translates the first row of a table.
func (v voice) headings(names ...string) []string {
	row := make([]string, len(names))
	for i, name := range names {
		row[i] = v.Text(name)
	}
	return row
}

// formatFinding is Finding.String in the selected language.
func (v voice) formatFinding(f finding.Finding) string {
	if v.Language == "" {
		return f.String()
	}
	line := fmt.Sprintf("%-4s  %-9s  %s", f.Verdict, f.Step, v.Choose(f.EN, f.ZH, f.EN))
	if f.Seen != "" {
		line += ": " + dropControls(f.Seen)
	}
	if f.FixEN != "" {
		line += "\n      → " + v.Choose(f.FixEN, v.citePages(f.FixZH), f.FixEN)
	}
	return line
}

var citedPage = regexp.MustCompile(`(docs/[a-z/-]+)\.md`)

// citePages makes a Chinese text cite the Chinese pages if Chinese is selected. A test checks that they exist.
func (v voice) citePages(zh string) string {
	if v.Language != usage.Chinese {
		return zh
	}
	return citedPage.ReplaceAllString(zh, "${1}.zh-CN.md")
}
