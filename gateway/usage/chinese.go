package usage

// This file translates the help and the parser's errors into Chinese, and wraps text by its width in a terminal.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

const (
	helpColumns = 80
	nameColumns = 30 // the help of a longer flag begins on the next line
)

// replaceHelp replaces every text of the help at and below n. A remark in the examples begins with "# ".
func replaceHelp(n *kong.Node, replace func(string) string) {
	texts := []*string{&n.Help, &n.Detail}
	addGroup := func(g **kong.Group) {
		if *g != nil {
			*g = new(**g) // commands and flags may share a group
			texts = append(texts, &(*g).Title, &(*g).Description)
		}
	}
	addGroup(&n.Group)
	for _, f := range n.Flags {
		addGroup(&f.Group)
		texts = append(texts, &f.Help)
	}
	for _, argument := range n.Positional {
		texts = append(texts, &argument.Help)
	}
	for _, text := range texts {
		if *text != "" {
			*text = replace(*text)
		}
	}
	if n.Tag != nil && n.Tag.Vars[examplesKey] != "" {
		n.Tag.Vars[examplesKey] = remarkForm.ReplaceAllStringFunc(n.Tag.Vars[examplesKey], replace)
	}
	for _, child := range n.Children {
		replaceHelp(child, replace)
	}
}

var remarkForm = regexp.MustCompile(`(?m)^# .*`)

// ListHelp returns the help texts of grammar that Program.Translations must translate, in the order of the commands.
// Tests use it to find missing and unused translations.
func (p Program) ListHelp(grammar any) ([]string, error) {
	parser, err := p.NewParser(grammar)
	if err != nil {
		return nil, err
	}
	var texts []string
	own := ParseCatalog(ownTranslations)
	replaceHelp(parser.Model.Node, func(text string) string {
		if _, found := own[text]; !found && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
		return text
	})
	return texts, nil
}

// formatChineseHelp replaces kong's help of one command, which has English headings and breaks lines only at spaces.
func formatChineseHelp(n *kong.Node) string {
	var b strings.Builder
	fmt.Fprintf(&b, "用法：%s %s\n", findRoot(n).Name, strings.Replace(n.Summary(), "[flags]", "[选项]", 1))
	for _, text := range []string{n.Help, n.Detail} {
		if text != "" {
			b.WriteString("\n" + wrapText(text, 0) + "\n")
		}
	}
	var titles []string
	sections := map[string][][2]string{}
	add := func(title, name, help string) {
		if sections[title] == nil {
			titles = append(titles, title)
		}
		sections[title] = append(sections[title], [2]string{name, help})
	}
	for _, argument := range n.Positional {
		add("参数：", argument.Summary(), argument.Help)
	}
	for _, f := range slices.Concat(n.AllFlags(true)...) {
		title, name, help := "选项：", formatNames(f), f.Help
		if f.Group != nil {
			title = strings.TrimSpace(f.Group.Title + "\n  " + wrapText(f.Group.Description, 2))
		}
		if f.Short == 0 {
			name = "    " + name
		}
		if f.PlaceHolder != "" && f.Default != "" {
			help += "默认值：" + f.Default + "。"
		}
		add(title, name, help)
	}
	for _, title := range titles {
		b.WriteString("\n" + title + "\n")
		writeColumns(&b, sections[title])
	}
	return b.String()
}

// writeColumns writes names with their wrapped help beside them.
func writeColumns(b *strings.Builder, rows [][2]string) {
	width := 0
	for _, row := range rows {
		if len(row[0]) <= nameColumns {
			width = max(width, len(row[0]))
		}
	}
	for _, row := range rows {
		if len(row[0]) > width {
			row[0] += "\n" + strings.Repeat(" ", 2+width)
		}
		fmt.Fprintf(b, "  %-*s  %s\n", width, row[0], wrapText(row[1], width+4))
	}
}

// unbreakable matches a Chinese character or a word, with the punctuation that must stay on its line.
var unbreakable = regexp.MustCompile(` *[（“]*(?:[!-~]+|[^ ])[，。、；：！？）”]*`)

// wrapText breaks a text that begins at column indent into lines of at most helpColumns, and indents them.
func wrapText(text string, indent int) string {
	var b strings.Builder
	column := indent
	for _, part := range unbreakable.FindAllString(strings.ReplaceAll(text, "\n", " "), -1) {
		if column > indent && column+CountColumns(part) > helpColumns {
			b.WriteString("\n" + strings.Repeat(" ", indent))
			column, part = indent, strings.TrimLeft(part, " ")
		}
		b.WriteString(part)
		column += CountColumns(part)
	}
	return b.String()
}

// parserErrors translates the errors of kong, which have no types. Each pattern matches the whole text after the name
// of a flag or an argument, so that what the user typed is only copied.
var parserErrors = [][2]string{
	{`missing flags: (.*)`, "缺少选项：$1"},
	{`missing positional arguments (.*)`, "缺少参数：$1"},
	{`expected one of (.*)`, "应为以下之一：$1"},
	{`expected ("[^"]*")`, "缺少参数 $1"},
	{`unexpected argument (.*), did you mean (?:one of )?(.*)\?`, "多余的参数 ${1}，是否要输入 ${2}？"},
	{`unexpected argument (.*)`, "多余的参数 $1"},
	{`(\S+) must be one of (.*?) but got (.*)`, "$1 应为 $2 之一，实际为 $3"},
	{`(--\S+) and (--\S+) can't be used together`, "$1 和 $2 不能同时使用"},
	{`(--\S+) and (--\S+) must be used together`, "$1 和 $2 必须同时使用"},
	{`expected \S+ value but got "EOL" .*`, "缺少取值"},
	{`expected \S+ value but got .*; perhaps try (.*)\?`, "缺少取值。如取值以连字符开头，请写作 $1"},
	{`missing value, expecting (.*)`, "缺少取值，格式为 $1"},
	{`expected a valid \d+ bit int but got (.*)`, "应为范围内的整数，实际为 $1"},
	{`expected a valid \d+ bit uint but got (.*)`, "应为范围内的非负整数，实际为 $1"},
	{`expected a float but got (".*").*`, "应为数字，实际为 $1"},
	{`expected duration but got (".*?"): .*`, "应为时长（如 30s、10m、24h），实际为 $1"},
	{`bool value must be .*? but got (.*)`, "应为 true 或 false，实际为 $1"},
	{`(".*") exists but is not a directory`, "$1 不是目录"},
	{`(".*") exists but is a directory`, "$1 是目录，应为文件"},
	{`stat (.*): no such file or directory`, "$1 不存在"},
	{`flag (\S+) applies to the default command (.*), not (.*)`, "选项 $1 属于默认命令 ${2}，不属于 $3"},
}

// translateParserError returns kong's error with a Chinese version.
func translateParserError(err error) error {
	return &textError{cause: err, render: func(t Translator) string {
		text := t.describeError(err)
		if t.Language != Chinese {
			return text
		}
		name := regexp.MustCompile(`^(?:--|\[?<)[^:]*: `).FindString(text)
		for _, e := range parserErrors {
			if form := regexp.MustCompile(`(?s)^` + e[0] + `$`); form.MatchString(text[len(name):]) {
				return name + form.ReplaceAllString(text[len(name):], e[1])
			}
		}
		return "命令行有误：" + text
	}}
}
