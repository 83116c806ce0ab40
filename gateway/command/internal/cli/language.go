package cli

// This file prints the commands' texts in the selected language. The folder gateway/command/zh has the translations, in
// the format of usage.ParseCatalog. The tests of package command check that they are complete.

import (
	"fmt"
	"io"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/usage"
	"gongji/internal/bilingual"
)

// Voice writes texts for one output stream. The zero value keeps them as the source has them.
type Voice struct{ usage.Translator }

// Print writes to standard output, with the format in that stream's language.
func (p *Program) Print(format string, args ...any) error {
	_, err := io.WriteString(p.Stdout, p.Out.Sprintf(format, args...))
	return err
}

// Warn writes to standard error, with the format in that stream's language.
func (p *Program) Warn(format string, args ...any) {
	_, _ = io.WriteString(p.Stderr, p.Err.Sprintf(format, args...))
}

// PrintPair prints a line that has a format for each language. Both take the same arguments.
func (p *Program) PrintPair(en, zh string, args ...any) error {
	t := bilingual.Format(en, zh, args...)
	return p.Print("%s\n", p.Out.SayPair(t.EN, t.ZH))
}

// Errorf is fmt.Errorf for an error that Program.Execute translates.
func Errorf(format string, args ...any) error { return usage.Errorf(format, args...) }

// translateError returns a command's error in the language of standard error. A library may know only English, so a
// Chinese user at least sees which command failed.
func (p *Program) translateError(err error) error {
	err = p.Err.Translate(err)
	if err != nil && p.Err.Language == usage.Chinese && !usage.HasChinese(err.Error()) {
		return fmt.Errorf("命令 %s 执行失败：%w", p.Command, err)
	}
	return err
}

// SayBoth returns the words in the selected language, or else in both, Chinese first.
func (v Voice) SayBoth(w admin.Words) string { return v.Choose(w.EN, w.ZH, w.ZH+" / "+w.EN) }

// SayPair returns a text in the selected language, or else in both, English first.
func (v Voice) SayPair(en, zh string) string { return v.Choose(en, zh, en+" / "+zh) }

// SayJoined returns an error or a warning that has arrived as text, in the selected language.
func (v Voice) SayJoined(text string) string {
	halves := bilingual.Split(text)
	return v.Choose(halves.EN, halves.ZH, text)
}

// SayReported is SayPair for a node's response, whose texts may each quote an error in both languages.
func (v Voice) SayReported(en, zh string) string { return v.SayPair(v.SayJoined(en), v.SayJoined(zh)) }

// SayLines returns a text in the selected language, or else one line for each language.
func (v Voice) SayLines(en, zh string) []string {
	if one := v.Choose(en, zh, ""); one != "" {
		return []string{one}
	}
	return []string{zh, en}
}

// SayRows is SayLines for a table. The label precedes the first line.
func (v Voice) SayRows(label, en, zh string) [][]string {
	var rows [][]string
	for _, line := range v.SayLines(en, zh) {
		rows, label = append(rows, []string{label, line}), ""
	}
	return rows
}

// Headings translates the first row of a table.
func (v Voice) Headings(names ...string) []string {
	row := make([]string, len(names))
	for i, name := range names {
		row[i] = v.Text(name)
	}
	return row
}

// NameTable translates a table's name and the note in parentheses separately, because each has both languages.
func (v Voice) NameTable(name string) string {
	if title, note, found := strings.Cut(name, " ("); found {
		return v.Text(title) + " (" + v.Text(strings.TrimSuffix(note, ")")) + ")"
	}
	return v.Text(name)
}

// FormatFinding is Finding.String in the selected language.
func (v Voice) FormatFinding(f finding.Finding) string {
	if v.Language == "" {
		return f.String()
	}
	line := fmt.Sprintf("%-4s  %-9s  %s", f.Verdict, f.Step, v.Choose(f.EN, f.ZH, f.EN))
	if f.Cause != nil {
		f.Seen = v.Translate(f.Cause).Error()
	} else {
		f.Seen = v.SayJoined(f.Seen)
	}
	if f.Seen != "" {
		line += ": " + DropControls(f.Seen)
	}
	if f.FixEN != "" {
		line += "\n      → " + v.Choose(f.FixEN, v.CitePages(f.FixZH), f.FixEN)
	}
	return line
}

// CitePages makes a Chinese text cite the Chinese pages if Chinese is selected. A test checks that they exist.
func (v Voice) CitePages(zh string) string {
	if v.Language != usage.Chinese {
		return zh
	}
	return bilingual.CitePages(zh)
}
