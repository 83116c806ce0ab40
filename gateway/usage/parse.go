package usage

// This file builds a program's parser and parses its command line.

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// Program describes a command line.
type Program struct {
	Name        string
	Description string
	// Examples has one command line for each line. Each must begin with Name and a command. Comment lines, which begin
	// with #, are shown together with the next example.
	Examples       string
	Stdout, Stderr io.Writer
	Options        []kong.Option
	// Translations has the Chinese versions of the program's help and messages, in the format of ParseCatalog.
	Translations string
	// LookupEnv reads the locale's variables. If it is nil, only --lang selects a language.
	LookupEnv func(name string) (string, bool)
}

// Keys in the tag of a command or flag.
const (
	// advancedKey marks a command that the lists of the help omit. It is still in help --all, the completion, the manual
	// pages and the reference.
	advancedKey = "advanced"
	examplesKey = "examples"
)

// NewParser returns the parser for grammar, a pointer to a struct with kong's tags.
func (p Program) NewParser(grammar any) (*kong.Kong, error) {
	return p.newParser(grammar, Translator{})
}

func (p Program) newParser(grammar any, t Translator) (*kong.Kong, error) {
	options := []kong.Option{
		kong.Name(p.Name), kong.Description(p.Description), kong.Writers(p.Stdout, p.Stderr),
		kong.Help(t.printHelp), kong.Bind(t), kong.ValueFormatter(formatValue),
	}
	parser, err := kong.New(grammar, append(options, p.Options...)...)
	if err != nil {
		return nil, err
	}
	return parser, attachExamples(parser.Model.Node, p.Examples)
}

// Parse parses args into grammar. It returns false if nothing is left to run, because it has printed the help or the
// version. An error says what is wrong with the command line, and suggests a correction, in the language of
// Stderr. The Run method of a command can take the Translator of Stdout as a parameter.
func (p Program) Parse(grammar any, args []string) (*kong.Context, bool, error) {
	value, words, given := cutLanguage(args)
	if err := checkLanguage(value); given && err != nil {
		return nil, false, err
	}
	t := p.NewTranslator(args, p.Stdout)
	parser, err := p.newParser(grammar, t)
	if err != nil {
		return nil, false, err
	}
	printed := false
	parser.Exit = func(int) { printed = true }
	line := args
	if rewritten := rewriteHelp(parser.Model.Node, words); !slices.Equal(rewritten, words) {
		line, words = rewritten, rewritten
	}
	parsed, err := parser.Parse(line)
	if printed {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, p.NewTranslator(args, p.Stderr).Translate(explainError(parser.Model.Node, words, err))
	}
	if given && parsed.Command() == "manual" { // files do not follow the locale
		replaceHelp(parser.Model.Node, t.Text)
	}
	return parsed, true, nil
}

// rewriteHelp turns "help keys list" and "keys help list" into "keys list --help".
func rewriteHelp(root *kong.Node, args []string) []string {
	at := slices.Index(args, "help")
	if at < 0 || at == 0 && len(args) > 1 && strings.HasPrefix(args[1], "-") {
		return args
	}
	if n, rest := findCommand(root, args[:at]); n.Leaf() || len(rest) > 0 {
		return args // the word is an argument
	}
	words := slices.Concat(args[:at], args[at+1:])
	n, rest := findCommand(root, words)
	if !n.Leaf() {
		return slices.Insert(words, firstDash(words), "--help")
	}
	// The flag comes directly after the command. Later, it could be read as an argument, and the command would run.
	return slices.Insert(words, len(words)-len(rest), "--help")
}

// firstDash returns the position of the first word that begins with a dash, or the number of words.
func firstDash(words []string) int {
	if at := slices.IndexFunc(words, func(word string) bool { return strings.HasPrefix(word, "-") }); at >= 0 {
		return at
	}
	return len(words)
}

// findCommand follows the leading words that name commands. It returns the last command and the remaining words.
func findCommand(n *kong.Node, words []string) (*kong.Node, []string) {
	for len(words) > 0 {
		at := slices.IndexFunc(n.Children, func(child *kong.Node) bool { return child.Name == words[0] })
		if at < 0 {
			break
		}
		n, words = n.Children[at], words[1:]
	}
	return n, words
}

func findRoot(n *kong.Node) *kong.Node {
	for n.Parent != nil {
		n = n.Parent
	}
	return n
}

// attachExamples stores each example in the tag of its command, where the help and the manual find it.
func attachExamples(root *kong.Node, text string) error {
	comments := ""
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		if words[0] == "#" {
			comments += line
			continue
		}
		n, _ := findCommand(root, words[1:])
		if words[0] != root.Name || !n.Leaf() {
			return fmt.Errorf("usage: the example %q names no command", strings.TrimSpace(line))
		}
		n.Tag.Vars = n.Tag.Vars.CloneWith(kong.Vars{examplesKey: n.Tag.Vars[examplesKey] + comments + line})
		comments = ""
	}
	for _, n := range listChildren(root) {
		if own := ownExamples[n.Name]; own != "" && n.Leaf() && n.Tag.Vars[examplesKey] == "" {
			n.Tag.Vars = n.Tag.Vars.CloneWith(kong.Vars{examplesKey: strings.ReplaceAll(own, "PROGRAM", root.Name)})
		}
	}
	return nil
}

// ownExamples are the examples of the commands that this package provides.
var ownExamples = map[string]string{
	"help":       "PROGRAM help check\nPROGRAM help --all\n",
	"version":    "PROGRAM version\n",
	"completion": "PROGRAM completion bash > /etc/bash_completion.d/PROGRAM\n",
	"manual":     "PROGRAM manual --out /usr/local/man/man1\n",
}

// listExamples returns the lines of a command's examples. A command with subcommands borrows the first example of each
// of its first three.
func listExamples(n *kong.Node) []string {
	if n.Leaf() {
		return strings.FieldsFunc(n.Tag.Vars[examplesKey], func(r rune) bool { return r == '\n' })
	}
	const borrowedMax = 3
	var lines []string
	children := listCommon(n)
	for _, child := range children[:min(len(children), borrowedMax)] {
		all := listExamples(child)
		first := slices.IndexFunc(all, func(line string) bool { return !strings.HasPrefix(line, "#") })
		lines = append(lines, all[:first+1]...)
	}
	return lines
}
