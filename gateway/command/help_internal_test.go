//go:build !race

package command

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"go.yaml.in/yaml/v3"
)

// listNodes returns every command of the program, including the old forms.
func listNodes(t *testing.T) []*kong.Node {
	t.Helper()
	parser, err := (&Program{}).describe(t.Context()).NewParser(&commandLine{})
	if err != nil {
		t.Fatal(err)
	}
	all := slices.Clone(parser.Model.Children)
	for i := 0; i < len(all); i++ {
		all = append(all, all[i].Children...)
	}
	return all
}

func readHelp(t *testing.T, args ...string) string {
	t.Helper()
	var out strings.Builder
	if err := (&Program{Stdout: &out, Stderr: io.Discard}).Run(t.Context(), args); err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return out.String()
}

func TestOverviewIsShortAndComplete(t *testing.T) {
	t.Parallel()
	help := readHelp(t, "--help")
	lines := strings.Split(help, "\n")
	if len(lines) > 60 || help != readHelp(t, "help") {
		t.Errorf("%d lines:\n%s", len(lines), help)
	}
	for _, n := range listNodes(t) {
		if n.Depth() == 0 && strings.Contains(help, "\n  "+n.Name+" ") == n.Hidden {
			t.Errorf("%s is hidden: %t, but the overview disagrees", n.Name, n.Hidden)
		}
	}
}

// TestOldFormsParseLikeDocumentedForms compares the values that both forms give the command.
func TestOldFormsParseLikeDocumentedForms(t *testing.T) {
	t.Parallel()
	parse := func(line string) string {
		parsed, _, err := (&Program{}).describe(t.Context()).Parse(&commandLine{}, strings.Fields(line))
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		return fmt.Sprintf("%#v", parsed.Selected().Target.Interface())
	}
	for _, c := range []struct{ line, old, documented string }{
		{"%s check --key k", "platform", "platforms"},
		{"%s call GET /v1/x --key k --url u", "platform", "platforms"},
		{"%s list --admin a", "keyring", "keys cluster"},
		{"%s nodes --admin a", "keyring", "keys cluster"},
		{"%s offer --admin a --keys k --out o", "keyring", "keys cluster"},
		{"%s destroy id --admin a --reason r", "keyring", "keys cluster"},
		{"%s destroyed --admin a", "keyring", "keys cluster"},
		{"%s start data --admin a --operator o", "rotation", "keys rotation"},
		{"%s show --admin a", "rotation", "keys rotation"},
		{"%s cancel --admin a --operator o", "rotation", "keys rotation"},
		{"directory root-key --keys k %s f", "--kek", "--kek-file"},
		{"keys list %s d", "--dir", "--keys"},
		{"keys pin --role user %s d", "--dir", "--keys"},
		{"login --name n --key k --passphrase-file p %s f", "--key-passphrase", "--key-passphrase-file"},
		{"kafka needs %s f", "--password-file", "--admin-password-file"},
	} {
		old, documented := parse(fmt.Sprintf(c.line, c.old)), parse(fmt.Sprintf(c.line, c.documented))
		if old != documented {
			t.Errorf("%s: %s differs from %s", c.line, old, documented)
		}
	}
}

// TestReferencePageMatchesTheProgram checks docs/reference/commands.md. TestTypedCommands parses its command lines, and
// TestDocumentedProfileFileIsValid reads its profile file.
func TestReferencePageMatchesTheProgram(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("../../docs/reference/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{fmt.Sprintf("%d KiB", profileFileMax>>10), "`" + envProfile + "`", "`" + envProfileFile + "`"}
	var keys map[string]string // each key of a profile, with its variable
	text, err := yaml.Marshal(connection{envAdmin, envCA, envTLSCert, envTLSKey, envSession})
	if err = errors.Join(err, yaml.Unmarshal(text, &keys)); err != nil {
		t.Fatal(err)
	}
	for key, name := range keys {
		want = append(want, fmt.Sprintf("| `--%s` | `%s` | `%s` |", strings.ReplaceAll(key, "_", "-"), name, key))
	}
	for _, status := range []int{StatusGood, StatusRefused, StatusUsage, StatusDoubtful, StatusUnjudged} {
		want = append(want, fmt.Sprintf("\n| %d | ", status))
	}
	inGroup := map[string][]string{}
	for _, n := range listNodes(t) {
		if n.Group != nil {
			inGroup[n.Group.Title] = append(inGroup[n.Group.Title], n.Name)
		}
		if documented := n.Tag.Get("replacedby"); documented != "" {
			want = append(want, fmt.Sprintf("| `gateway %s` | `gateway %s` |", n.Name, documented))
		}
		for _, f := range n.Flags {
			for _, alias := range f.Aliases {
				want = append(want, fmt.Sprintf("| `--%s` | `--%s` |", alias, f.Name))
			}
			if f.Hidden {
				want = append(want, fmt.Sprintf("| `--%s` | `%s` |", f.Name, f.Tag.Get("replacedby")))
			}
		}
	}
	for title, names := range inGroup {
		want = append(want, fmt.Sprintf("| %s | `%s` |", title, strings.Join(names, "`, `")))
	}
	for _, part := range want {
		if !strings.Contains(string(data), part) {
			t.Errorf("docs/reference/commands.md lacks %q", part)
		}
	}
}
