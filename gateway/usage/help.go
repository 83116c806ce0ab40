package usage

// This file prints the help, and has the commands help and version.

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// HelpCommands is embedded in a command line that Program parses.
type HelpCommands struct {
	// Lang only declares the flag. Program.NewTranslator reads it, because errors of the parser need it too.
	Lang string `enum:"both,zh,en" default:"both" help:"Language: zh, en or both. A terminal follows the locale."`

	Help        helpCommand    `cmd:"" help:"Show the flags and examples of a command."`
	ShowVersion versionCommand `cmd:"" advanced:"" name:"version" help:"Print the version."`
}

type helpCommand struct {
	Command []string `arg:"" optional:"" help:"Command to describe."`
	All     bool     `help:"List every command and subcommand."`
}

// Run lists all commands. Program.Parse has already handled every other use of help.
func (h *helpCommand) Run(k *kong.Context, t Translator) error {
	replaceHelp(k.Model.Node, t.Text)
	n, _ := findCommand(k.Model.Node, h.Command)
	var b strings.Builder
	b.WriteString(t.Text("Commands:\n"))
	for _, below := range listCommands(n) {
		if below.Leaf() {
			fmt.Fprintf(&b, "  %s\n      %s\n", below.Summary(), below.Help)
		}
	}
	_, err := io.WriteString(k.Stdout, b.String())
	return err
}

type versionCommand struct{}

// Run prints the same line as --version.
func (versionCommand) Run(k *kong.Context) error { return printVersion(k.Kong) }

func (t Translator) printHelp(options kong.HelpOptions, k *kong.Context) error {
	replaceHelp(k.Model.Node, t.Text)
	n := k.Selected()
	if n == nil {
		_, err := io.WriteString(k.Stdout, t.formatOverview(k.Model.Node))
		return err
	}
	var b strings.Builder
	switch {
	case n.Leaf() && t.Language == Chinese:
		b.WriteString(formatChineseHelp(n))
	case n.Leaf():
		if err := kong.DefaultHelpPrinter(options, k); err != nil {
			return err
		}
	default:
		b.WriteString(t.Sprintf("Usage: %s <command> [flags]\n\n", joinPath(n, " ")))
		b.WriteString(strings.TrimSpace(n.Help+"\n"+n.Detail) + t.Text("\n\nCommands:\n"))
		writeCommandList(&b, listCommon(n), listCommon(n))
		t.writeMore(&b, n)
		t.writeDefault(&b, n)
	}
	if examples := listExamples(n); len(examples) > 0 {
		b.WriteString(t.Text("\nExamples:\n  ") + strings.Join(examples, "\n  ") + "\n")
	}
	if !n.Leaf() {
		b.WriteString(t.Sprintf("\nRun \"%s COMMAND\" for the flags of a command.\n", helpLine(n)))
	}
	_, err := io.WriteString(k.Stdout, b.String())
	return err
}

// formatOverview lists the top-level commands by group, in the order of the grammar.
func (t Translator) formatOverview(root *kong.Node) string {
	var b strings.Builder
	b.WriteString(t.Sprintf("Usage: %s <command> [flags]\n", root.Name) + root.Help + "\n\n")
	all := listCommon(root)
	var titles []string
	groups := map[string][]*kong.Node{}
	for _, n := range all {
		title := t.Text("Get help")
		if n.Group != nil {
			title = n.Group.Title
		}
		if !slices.Contains(titles, title) {
			titles = append(titles, title)
		}
		groups[title] = append(groups[title], n)
	}
	for _, title := range titles {
		b.WriteString(t.Sprintf("%s:\n", title))
		writeCommandList(&b, groups[title], all)
	}
	t.writeMore(&b, root)
	t.writeDefault(&b, root)
	b.WriteString(t.Sprintf("Run \"%s help COMMAND\" for flags and examples, such as \"%[1]s help check\".\n", root.Name))
	return b.String()
}

// writeCommandList writes one line for each command. The names are as wide as the longest one in all.
func writeCommandList(b *strings.Builder, commands, all []*kong.Node) {
	width := 0
	for _, n := range all {
		width = max(width, len(n.Name))
	}
	for _, n := range commands {
		fmt.Fprintf(b, "  %-*s  %s\n", width, n.Name, n.Help)
	}
}

func (t Translator) writeMore(b *strings.Builder, n *kong.Node) {
	if len(listCommon(n)) < len(listChildren(n)) {
		b.WriteString(t.Sprintf("\nRun \"%s\" for the commands that are rarely needed.\n",
			strings.TrimSpace(findRoot(n).Name+" help --all "+n.Path())))
	}
}

func (t Translator) writeDefault(b *strings.Builder, n *kong.Node) {
	if n.DefaultCmd != nil {
		b.WriteString(t.Sprintf("\nWithout a command, %s runs %q.\n", joinPath(n, " "), joinPath(n.DefaultCmd, " ")))
	}
}

// helpLine returns the command line that shows the help of n.
func helpLine(n *kong.Node) string {
	return strings.TrimSpace(findRoot(n).Name + " help " + n.Path())
}

// formatValue adds the default of a flag where a placeholder hides it.
func formatValue(v *kong.Value) string {
	if v.Flag != nil && v.Flag.PlaceHolder != "" && v.Default != "" {
		return v.Help + " Default: " + v.Default + "."
	}
	return v.Help
}
