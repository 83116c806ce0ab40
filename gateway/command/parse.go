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

var commandWord = regexp.MustCompile(`^[a-z]{1,20}$`)

// parse returns what usage.Program.Parse does. It first tries a model that has only the named command. Help, errors and
// the commands that describe the program need the whole model.
func parse(program usage.Program, args []string) (*kong.Context, bool, error) {
	describing := []string{"help", "version", "completion", "manual"}
	if len(args) > 0 && commandWord.MatchString(args[0]) && !slices.Contains(describing, args[0]) {
		small := program
		small.Examples, small.Stdout, small.Stderr = "", io.Discard, io.Discard
		small.Options = append(slices.Clone(program.Options), kong.IgnoreFields(matchOtherFields(args[0])))
		if parsed, run, err := small.Parse(&commandLine{}, args); err == nil && run {
			return parsed, true, nil
		}
	}
	return program.Parse(&commandLine{}, args)
}

// matchOtherFields returns a pattern for the fields of commandLine whose names differ from a word in some letter.
func matchOtherFields(word string) string {
	differences := make([]string, len(word))
	for i := range word {
		differences[i] = fmt.Sprintf("%s[^%c]", word[:i], word[i])
	}
	return `^commandLine\.(?i:` + strings.Join(differences, "|") + ")"
}
