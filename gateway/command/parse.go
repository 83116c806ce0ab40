package command

// This file parses a command line without building the model of all commands, which takes longer than most commands.

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"gongji/gateway/usage"
)

var commandWord = regexp.MustCompile(`^[a-z][a-z-]{0,19}$`)

// parse returns what usage.Program.Parse does. It first tries a model that has only the named command. Help, errors and
// the commands that describe the program need the whole model.
func parse(program usage.Program, args []string) (*kong.Context, bool, error) {
	if others := matchOtherCommands(args); len(others) > 0 {
		small := program
		small.Examples, small.Stdout, small.Stderr = "", io.Discard, io.Discard
		small.Options = append(slices.Clone(program.Options), kong.IgnoreFields(others...))
		if parsed, run, err := small.Parse(&commandLine{}, args); err == nil && run {
			return parsed, true, nil
		}
	}
	return program.Parse(&commandLine{}, args)
}

// matchOtherCommands returns patterns for the fields of the commands that the first two words rule out.
func matchOtherCommands(args []string) []string {
	if len(args) == 2 && args[0] == "--config" {
		args = []string{"serve"}
	}
	describing := []string{"help", "version", "completion", "manual"}
	if len(args) == 0 || !commandWord.MatchString(args[0]) || slices.Contains(describing, args[0]) {
		return nil
	}
	others := []string{matchOtherFields("commandLine", args[0])}
	unmatched := []string{"run", "cluster", "rotation"} // Their fields have other names, or contain further commands.
	if len(args) > 1 && commandWord.MatchString(args[1]) && !slices.Contains(unmatched, args[1]) {
		others = append(others, matchOtherFields(`([A-Z]\w*)?Commands`, args[1]))
	}
	return others
}

// matchOtherFields returns a pattern for the fields of these types whose names differ from a word in some letter.
func matchOtherFields(types, word string) string {
	word = strings.ReplaceAll(word, "-", "")
	differences := make([]string, len(word))
	for i := range word {
		differences[i] = fmt.Sprintf("%s[^%c]", word[:i], word[i])
	}
	return "^" + types + `\.(?i:` + strings.Join(differences, "|") + ")"
}
