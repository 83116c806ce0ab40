package usage_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"gongji/gateway/usage"
)

func runProgram(t *testing.T, args ...string) string {
	t.Helper()
	var line struct {
		usage.Commands

		Tea struct {
			Brew struct {
				Kind   string `enum:"green,black" default:"green" help:".茶 from C:\\tea"`
				Hot    bool   `negatable:""`
				Secret bool   `hidden:""`
			} `cmd:""`
			Secret struct{} `cmd:"" hidden:""`
		} `cmd:""`
	}
	var out strings.Builder
	parsed, err := kong.Must(&line, kong.Name("pot"), kong.Writers(&out, &out)).Parse(args)
	if err == nil {
		err = parsed.Run()
	}
	if err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// TestNewCommand: a command gets its page and its completion by standing in the command line; what is hidden does not.
func TestNewCommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runProgram(t, "manual", "--out", dir)
	page, err := os.ReadFile(filepath.Join(dir, "pot-tea.1"))
	if err != nil {
		t.Fatal(err)
	}
	all := string(page) + runProgram(t, "completion", "bash")
	for _, want := range []string{
		`\&pot tea brew`, `\-\-hot, \-\-no\-hot`, `\&.\[u8336] from C:\etea One of: green, black. Default: green.`,
		`'pot tea') commands='brew'`, `'pot tea brew --kind') values='green black'`, `--hot --no-hot' valued='--kind'`,
	} {
		if !strings.Contains(all, want) {
			t.Errorf("no %s in:\n%s", want, all)
		}
	}
	if strings.Contains(all, "secret") {
		t.Errorf("something hidden is shown:\n%s", all)
	}
}
