package usage

// This file explains errors in a command line, and suggests corrections.

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"gongji/gateway/internal/support/lists"
)

// unknownFlag matches kong's error, whose type is not exported. kong's own suggestion may name hidden flags.
var unknownFlag = regexp.MustCompile(`^unknown flag (-[^\s,]*)`)

// explainError adds a suggestion to the parser's error, and says where the help is.
func explainError(root *kong.Node, args []string, err error) error {
	n, rest := findCommand(root, args)
	flag := unknownFlag.FindStringSubmatch(err.Error())
	switch {
	case !n.Leaf() && len(rest) > 0 && !strings.HasPrefix(rest[0], "-"):
		err = addSuggestions(Errorf("unknown command %q / 未知命令", strings.TrimSpace(n.Path()+" "+rest[0])),
			suggestCommands(n, rest[0]))
	case !n.Leaf() && n.DefaultCmd == nil:
		err = Errorf("%q needs a subcommand before any flag / 请先指定子命令: %s", n.Path(), joinNames(listChildren(n)))
	case flag != nil:
		word := findTypedFlag(flag[1], rest)
		err = Errorf("unknown flag %s / 未知选项", word)
		if strings.EqualFold(strings.TrimLeft(word, "-"), "json") {
			err = suggestJSON(err, cmp.Or(n.DefaultCmd, n))
		} else {
			err = addSuggestions(err, suggestFlags(n, word, rest))
		}
	default:
		err = translateParserError(err)
	}
	return Errorf("%w\nFor usage and examples / 用法和示例: %s", err, helpLine(n))
}

// findTypedFlag returns the whole word for a long flag with only one dash. The parser reports "-admin" as "-a".
func findTypedFlag(flag string, args []string) string {
	at := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, flag) })
	if at < 0 || strings.HasPrefix(flag, "--") {
		return flag
	}
	word, _, _ := strings.Cut(args[at], "=")
	return word
}

func joinNames(commands []*kong.Node) string {
	names := make([]string, len(commands))
	for i, n := range commands {
		names[i] = n.Name
	}
	return strings.Join(names, ", ")
}

func addSuggestions(err error, list []string) error {
	const suggestionsMax = 5
	if len(list) == 0 {
		return err
	}
	return Errorf("%w\nDid you mean / 是否要输入: %s", err, strings.Join(list[:min(len(list), suggestionsMax)], ", "))
}

// suggestJSON names the flag that other programs call --json.
func suggestJSON(err error, n *kong.Node) error {
	for _, f := range slices.Concat(n.AllFlags(false)...) {
		if f.Name == "output" && f.EnumMap()["json"] {
			return addSuggestions(err, []string{"--output json"})
		}
	}
	return Errorf("%w\nThis command has no --output json either. / 此命令也不支持 --output json。", err)
}

// synonyms map the words that other programs use to the names of our commands.
var synonyms = map[string]string{"start": "serve", "run": "serve", "status": "show"}

// suggestCommands returns the commands below n that resemble word. A command with exactly that name anywhere in the
// program, such as "acts approve" for "approve", is offered too.
func suggestCommands(n *kong.Node, word string) []string {
	forms := map[string]string{}
	for _, child := range n.Children {
		if !child.Hidden {
			forms[child.Name] = joinPath(child, " ")
		}
	}
	if form := cmp.Or(forms[word], forms[synonyms[word]]); form != "" {
		return []string{form}
	}
	found := findClosest(word, forms)
	for _, other := range listCommands(findRoot(n))[1:] {
		if other.Name == word && !slices.Contains(found, joinPath(other, " ")) {
			found = append(found, joinPath(other, " "))
		}
	}
	return found
}

// suggestFlags returns the flags of n that resemble word. If the user has put a flag before the command, it suggests
// the right order.
func suggestFlags(n *kong.Node, word string, rest []string) []string {
	for i := range rest {
		if later, _ := findCommand(n, rest[i:]); later != n && listFlagForms(later)[strings.TrimLeft(word, "-")] != "" {
			return []string{joinPath(later, " ") + " " + word}
		}
	}
	return findClosest(strings.TrimLeft(word, "-"), listFlagForms(n))
}

// listFlagForms maps the names of a command's documented flags to their form with dashes.
func listFlagForms(n *kong.Node) map[string]string {
	if n.DefaultCmd != nil {
		n = n.DefaultCmd
	}
	forms := map[string]string{}
	for _, f := range slices.Concat(n.AllFlags(false)...) {
		if !f.Hidden {
			forms[f.Name] = "--" + f.Name
		}
	}
	return forms
}

// findClosest returns the forms whose names are closest to word. A name that begins with word counts as one edit.
func findClosest(word string, forms map[string]string) []string {
	const shortWord, nameMax = 4, 64
	word = strings.ToLower(word)
	if len(word) > nameMax {
		return nil
	}
	best := 2
	if len(word) <= shortWord {
		best = 1
	}
	var found []string
	for _, name := range lists.Keys(forms) {
		edits := countEdits(word, name)
		if len(word) > 1 && strings.HasPrefix(name, word) {
			edits = min(edits, 1)
		}
		if edits < best {
			best, found = edits, nil
		}
		if edits == best && !slices.Contains(found, forms[name]) {
			found = append(found, forms[name])
		}
	}
	return found
}

// countEdits returns how many insertions, deletions, replacements and swaps of adjacent bytes turn a into b.
func countEdits(a, b string) int {
	d := make([][]int, len(a)+1)
	for i := range d {
		d[i] = make([]int, len(b)+1)
		for j := range d[i] {
			if i == 0 || j == 0 {
				d[i][j] = i + j
				continue
			}
			d[i][j] = 1 + min(d[i-1][j], d[i][j-1], d[i-1][j-1])
			if a[i-1] == b[j-1] {
				d[i][j] = d[i-1][j-1]
			} else if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				d[i][j] = min(d[i][j], d[i-2][j-2]+1)
			}
		}
	}
	return d[len(a)][len(b)]
}
