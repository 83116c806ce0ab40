package command

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"gongji/gateway/command/internal/cli"
)

// TestTypedCommands: the program can parse every command line in the manual.
func TestTypedCommands(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob("../../docs/operations/*.md")
	if err != nil {
		t.Fatal(err)
	}
	typed := 0
	for _, name := range []string{
		"rules", "kafka", "embedded-store", "capacity", "connect", "reference/commands",
		"guides/pilot", "guides/hospital", "guides/day", "guides/clearing", "guides/restore",
	} {
		pages = append(pages, "../../docs/"+name+".md")
	}
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range regexp.MustCompile("(?s)```(\\w*)\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
			if block[1] != "" && block[1] != "sh" {
				continue
			}
			for _, args := range commandLines(block[2]) {
				typed++
				if err := parseLine(t.Context(), args); err != nil {
					t.Errorf("%s: gateway %s: %v", page, strings.Join(args, " "), err)
				}
			}
		}
	}
	if typed < 50 {
		t.Errorf("only %d command lines found: the search is broken", typed)
	}
}

// commandLines finds the calls of the gateway in a piece of shell, split into words. The output of another command is
// replaced by a 1, and the Kafka flags of the first guide by an example.
func commandLines(text string) [][]string {
	text = regexp.MustCompile(`\\\n\s*`).ReplaceAllString(text, "")
	text = strings.NewReplacer("$kafka", "--brokers kafka:9093", "$make", "--make", "$authority", "--keys a",
		"$beijing", "--url https://bj1.example:18000 --key app").Replace(text)
	text = regexp.MustCompile(`\$\([^)]*\)`).ReplaceAllString(text, "1")
	call := regexp.MustCompile(`(?m)(?:^|[;({])\s*(?:\./)?gateway ([^|;&<>)\n]*)`)
	var lines [][]string
	for _, m := range call.FindAllStringSubmatch(text, -1) {
		lines = append(lines, splitWords(m[1]))
	}
	return lines
}

// splitWords splits as a shell does, as far as the manual needs it.
func splitWords(line string) []string {
	var out []string
	for _, word := range regexp.MustCompile(`(?:'[^']*'|"[^"]*"|[^\s'"])+`).FindAllString(line, -1) {
		if strings.HasPrefix(word, "#") {
			break
		}
		out = append(out, strings.Trim(word, `'"`))
	}
	return out
}

// parseLine parses a command line without running it. Folders that the manual names need not exist.
func parseLine(ctx context.Context, args []string) error {
	program := &cli.Program{Environment: cli.Environment{Stdout: io.Discard, Stderr: io.Discard}}
	if _, _, err := parse(describe(ctx, program), args); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// TestSmallModelHasOnlyTheNamedCommand: without it, every command would still work, but slowly.
func TestSmallModelHasOnlyTheNamedCommand(t *testing.T) {
	t.Parallel()
	program := &cli.Program{Environment: cli.Environment{Stdout: io.Discard, Stderr: io.Discard}}
	for line, small := range map[string]bool{
		"holds in-doubt --admin http://127.0.0.1:1": true, "--config gateway.yaml": true, "completion bash": false,
	} {
		parsed, _, err := parse(describe(t.Context(), program), strings.Fields(line))
		if err != nil {
			t.Fatal(err)
		}
		if commands := len(parsed.Model.Leaves(false)); (commands == 1) != small {
			t.Errorf("gateway %s was parsed with %d commands", line, commands)
		}
	}
}

// TestSmallModelKeepsEveryFlag: a pattern that matched the field of a flag would drop the flag's default.
func TestSmallModelKeepsEveryFlag(t *testing.T) {
	t.Parallel()
	list := func(ignored []string) map[string][]string {
		program := describe(t.Context(), &cli.Program{})
		program.Examples, program.Options = "", append(program.Options, kong.IgnoreFields(ignored...))
		parser, err := program.NewParser(&commandLine{})
		if err != nil {
			t.Fatal(err)
		}
		commands := map[string][]string{}
		for _, leaf := range parser.Model.Leaves(false) {
			values := []string{strings.TrimSuffix(leaf.Summary(), " [flags]")}
			for n := leaf; n.Parent != nil; n = n.Parent {
				for _, flag := range n.Flags {
					values = append(values, flag.Name)
				}
			}
			commands[leaf.Path()] = values
		}
		return commands
	}
	for path, want := range list(nil) {
		if got := list(matchOtherCommands(strings.Fields(path)))[path]; !slices.Equal(got, want) {
			t.Errorf("gateway %s has %q, want %q", path, got, want)
		}
	}
}

// TestEveryConnectionIsFilledIn: a command that embedded cli.Remote would compile, and ignore the profile.
func TestEveryConnectionIsFilledIn(t *testing.T) {
	t.Parallel()
	program := describe(t.Context(), &cli.Program{})
	parser, err := program.NewParser(&commandLine{})
	if err != nil {
		t.Fatal(err)
	}
	for _, leaf := range parser.Model.Leaves(false) {
		_, isRemote := leaf.Target.Addr().Interface().(cli.RemoteCommand) //nolint:modernize // reflect is not imported
		if !isRemote && slices.ContainsFunc(leaf.Flags, func(f *kong.Flag) bool { return f.Name == "session" }) {
			t.Errorf("gateway %s must embed cli.RemoteFlags", leaf.Path())
		}
	}
}

// TestCommandsOverrideIsOffline: a method with another name would compile, and that of cli.RemoteFlags would apply.
func TestCommandsOverrideIsOffline(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"book post f --dry-run", "people import f --dry-run", "people events f --dry-run",
		"institutions import f --dry-run", "members move --offline", "status --config f",
	} {
		parsed, _, err := parse(describe(t.Context(), &cli.Program{}), strings.Fields(line))
		if err != nil {
			t.Fatal(err)
		}
		selected := parsed.Selected().Target.Addr().Interface()
		if c, ok := selected.(cli.RemoteCommand); !ok || !c.IsOffline() {
			t.Errorf("gateway %s needs a node", line)
		}
	}
}
