package usage

// This file formats the reference page of a program, in Markdown.

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// FormatReference describes every documented command and flag of grammar. It fails if a help text is missing in
// either language. A test of the program keeps the result in the manual.
func (p Program) FormatReference(grammar any, l Language) (string, error) {
	parser, err := p.NewParser(grammar)
	if err != nil {
		return "", err
	}
	root := parser.Model.Node
	r := reference{Translator: Translator{Language: l, Catalog: ParseCatalog(ownTranslations + p.Translations)}}
	replaceHelp(root, func(text string) string {
		if _, found := r.Catalog.Find(text); !found {
			r.err = errors.Join(r.err, fmt.Errorf("usage: %q has no Chinese version", text))
		}
		return r.Text(text)
	})
	for _, n := range listCommands(root) {
		for _, f := range n.Flags {
			f.PlaceHolder = choosePlaceholder(f)
		}
	}
	r.writeSharedFlags(root)
	title := ""
	for _, n := range listCommands(root)[1:] {
		group := r.Text("Get help")
		if g := n.ClosestGroup(); g != nil {
			group = g.Title
		}
		if group != title {
			title = group
			r.page.WriteString("\n## " + title + "\n")
		}
		r.writeCommand(n)
	}
	return r.page.String(), r.err
}

// choosePlaceholder names the value of a flag. kong would show the name of its Go type, or its default.
func choosePlaceholder(f *kong.Flag) string {
	switch {
	case f.PlaceHolder != "" || f.IsMap():
		return f.PlaceHolder
	case f.Enum != "" || f.IsSlice():
		return strings.ToUpper(f.Name)
	case f.Tag.TypeName == "Duration":
		return "DURATION"
	case strings.HasPrefix(strings.TrimPrefix(f.Tag.TypeName, "u"), "int"):
		return "N"
	}
	return "TEXT"
}

// reference is a page in one language.
type reference struct {
	Translator

	page strings.Builder
	err  error
}

func (r *reference) write(en, zh string, args ...any) {
	fmt.Fprintf(&r.page, r.Choose(en, zh, en), args...)
}

// writeHelp writes the help of the command, argument or flag with the given name.
func (r *reference) writeHelp(name, help string) {
	if help == "" {
		r.err = errors.Join(r.err, fmt.Errorf("usage: %s has no help", name))
	}
	r.page.WriteString(strings.NewReplacer("*", `\*`, "<", `\<`).Replace(help))
}

func formatGroupTitle(g *kong.Group) string { return strings.TrimRight(g.Title, ":：") }

// writeSharedFlags writes the flags of all commands, and each group of flags once.
func (r *reference) writeSharedFlags(root *kong.Node) {
	r.write("\n## Flags of all commands\n\n", "\n## 所有命令的选项\n\n")
	for _, f := range root.Flags {
		r.writeFlag(f, nil)
	}
	first := map[string]*kong.Node{} // by the key of the group
	for _, n := range listCommands(root) {
		for _, f := range n.Flags {
			if f.Group != nil && first[f.Group.Key] == nil {
				first[f.Group.Key] = n
				r.page.WriteString("\n## " + formatGroupTitle(f.Group) + "\n\n")
			}
			if f.Group != nil && first[f.Group.Key] == n {
				r.writeFlag(f, n.Flags)
			}
		}
	}
}

func (r *reference) writeCommand(n *kong.Node) {
	name := joinPath(n, " ")
	r.page.WriteString("\n###" + strings.Repeat("#", min(n.Depth(), 1)) + " " + name + "\n\n")
	r.writeHelp(name, strings.TrimSpace(n.Help+"\n"+n.Detail))
	if n.Parent.DefaultCmd == n {
		r.write("\nThis is the default command of `%s`.", "\n这是 `%s` 的默认命令。", joinPath(n.Parent, " "))
	}
	r.page.WriteString("\n")
	if !n.Leaf() {
		return
	}
	r.write("\nUsage: `%s %s`\n", "\n用法：`%s %s`\n", findRoot(n).Name, n.Summary())
	flags := slices.Concat(n.AllFlags(true)[1:]...) // without those of the root
	if len(n.Positional)+len(flags) > 0 {
		r.page.WriteString("\n")
	}
	for _, argument := range n.Positional {
		r.writeValue(argument.Summary(), argument)
		r.page.WriteString("\n")
	}
	var groups []string
	for _, f := range flags {
		if f.Group == nil {
			r.writeFlag(f, flags)
		} else {
			groups = append(groups, formatGroupTitle(f.Group))
		}
	}
	for _, title := range slices.Compact(groups) {
		r.page.WriteString("- [" + title + "](#" + strings.ToLower(strings.ReplaceAll(title, " ", "-")) + ")\n")
	}
	if examples := listExamples(n); len(examples) > 0 {
		r.page.WriteString("\n```sh\n" + strings.Join(examples, "\n") + "\n```\n")
	}
}

func (r *reference) writeValue(name string, v *kong.Value) {
	r.write("- `%s`: ", "- `%s`：", name)
	r.writeHelp(name, v.Help)
	if values := slices.DeleteFunc(v.EnumSlice(), func(s string) bool { return s == "" }); len(values) > 0 {
		r.write(" Values: `%s`.", "取值：`%s`。", strings.Join(values, r.Choose("`, `", "`、`", "")))
	}
	if v.Default != "" {
		r.write(" Default: `%s`.", "默认值：`%s`。", v.Default)
	}
}

// writeFlag writes one item of a list. all has the command's flags, which f may exclude or require.
func (r *reference) writeFlag(f *kong.Flag, all []*kong.Flag) {
	r.writeValue(formatNames(f), f.Value)
	overlap := func(a, b []string) bool {
		return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
	}
	required := f.Required
	for _, other := range all {
		switch {
		case other == f:
		case overlap(f.Xor, other.Xor) && f.Required:
			required = false
			r.write(" Use either this or `--%s`.", "与 `--%s` 二选一。", other.Name)
		case overlap(f.Xor, other.Xor):
			r.write(" Cannot be used with `--%s`.", "不能与 `--%s` 同时使用。", other.Name)
		case overlap(f.And, other.And):
			r.write(" Requires `--%s`.", "须与 `--%s` 同时使用。", other.Name)
		}
	}
	if required {
		r.write(" Required.", "必填。")
	}
	r.page.WriteString("\n")
}
