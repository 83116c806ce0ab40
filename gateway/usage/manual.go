package usage

// This file writes manual pages in roff: one for the program, and one for each of its commands with all below it.

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/alecthomas/kong"

	"gongji/gateway/version"
)

type manual struct {
	Out string `required:"" type:"existingdir" placeholder:"DIR" help:"Folder for the pages, such as /usr/local/man/man1."`
}

// Run writes the pages.
func (m *manual) Run(k *kong.Context) error {
	for _, n := range append(listChildren(k.Model.Node), k.Model.Node) {
		name := filepath.Join(m.Out, joinPath(n, "-")+".1")
		if err := os.WriteFile(name, []byte(formatPage(n)), 0o644); err != nil { //nolint:gosec // for everybody to read
			return Errorf("无法写入手册，请用 --out 指定可写目录 / failed to write the manual: set --out to a writable folder: %w", err)
		}
	}
	return nil
}

func formatPage(n *kong.Node) string {
	var b strings.Builder
	name := joinPath(n, "-")
	fmt.Fprintf(&b, ".TH %s 1 \"\" %q \"Gongji Gateway\"\n.nh\n.ad l\n", strings.ToUpper(name), version.String())
	fmt.Fprintf(&b, ".SH NAME\n%s \\- %s\n.SH SYNOPSIS\n", name, escapeText(n.Help))
	writeCommand(&b, n)
	if !n.Leaf() {
		b.WriteString(".SH COMMANDS\n")
	}
	if n.Parent == nil {
		for _, child := range listChildren(n) {
			writeItem(&b, joinPath(child, "-")+"(1)", child.Help)
		}
		return b.String()
	}
	for _, below := range listCommands(n)[1:] {
		fmt.Fprintf(&b, ".SS\n%s\n%s\n.PP\n", escapeText(joinPath(below, " ")), escapeText(below.Help))
		writeCommand(&b, below)
	}
	fmt.Fprintf(&b, ".SH SEE ALSO\n.BR %s (1)\n", n.Parent.Name)
	return b.String()
}

// writeCommand writes how a command is called, its arguments and its own flags.
func writeCommand(b *strings.Builder, n *kong.Node) {
	program, _, _ := strings.Cut(n.FullPath(), " ")
	fmt.Fprintf(b, ".B %s\n%s\n", program, escapeText(n.Summary()))
	if n.Detail != "" {
		fmt.Fprintf(b, ".PP\n%s\n", escapeText(n.Detail))
	}
	if n.DefaultCmd != nil {
		fmt.Fprintf(b, ".PP\nWithout a command: %s.\n", escapeText(n.DefaultCmd.Name))
	}
	for _, argument := range n.Positional {
		writeItem(b, argument.Summary(), describeValue(argument))
	}
	for _, f := range n.Flags {
		if !f.Hidden {
			writeItem(b, formatNames(f), describeValue(f.Value))
		}
	}
	if examples := listExamples(n); n.Leaf() && len(examples) > 0 {
		b.WriteString(".PP\nExamples:\n.RS\n")
		for _, line := range examples {
			b.WriteString(escapeText(line) + "\n.br\n")
		}
		b.WriteString(".RE\n")
	}
}

func describeValue(v *kong.Value) string {
	text := v.Help
	if v.Enum != "" {
		text += " One of: " + strings.Join(v.EnumSlice(), ", ") + "."
	}
	if v.Default != "" {
		text += " Default: " + v.Default + "."
	}
	return text
}

func writeItem(b *strings.Builder, name, text string) {
	fmt.Fprintf(b, ".TP\n\\fB%s\\fR\n%s\n", escapeText(name), escapeText(text))
}

// escapeText makes one line of ASCII in which roff finds no request, and whose hyphens can be pasted into a shell.
func escapeText(text string) string {
	var b strings.Builder
	b.WriteString(`\&`)
	for _, r := range strings.Join(strings.Fields(text), " ") {
		switch {
		case r == '\\':
			b.WriteString(`\e`)
		case r == '-':
			b.WriteString(`\-`)
		case r > unicode.MaxASCII:
			fmt.Fprintf(&b, `\[u%04X]`, r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}
