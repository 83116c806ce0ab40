//go:build integration && linux

package runbook_test

import (
	"bufio"
	"context"
	"io"
	"os/exec"
	"strings"
	"testing"
)

// TestPromptEnds: a prompt ends at Ctrl-C, and a wrong passphrase is named as such.
func TestPromptEnds(t *testing.T) {
	t.Parallel()
	dir, program := t.TempDir(), programs.Gateway(t)
	run := func(command, typed string) string {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		c := exec.CommandContext(ctx, "script", "-qec", "exec "+program+" --lang en "+command, "/dev/null")
		c.Dir = dir
		keyboard, err := c.StdinPipe()
		must(t, err)
		screen, err := c.StdoutPipe()
		must(t, err)
		must(t, c.Start())
		shown := bufio.NewReader(screen)
		_, err = shown.ReadString(':')
		must(t, err)
		_, err = io.WriteString(keyboard, typed)
		must(t, err)
		rest, _ := io.ReadAll(shown)
		_ = c.Wait() // The output says how it has ended.
		return string(rest)
	}
	const create = "operators enroll --name gao"
	for _, c := range [][2]string{
		{"\x03", "the prompt was interrupted"},
		{strings.Repeat(keyPassphrase+"\n", 2) + strings.Repeat(loginPassphrase+"\n", 2), "fingerprint"},
		{"another passphrase\n", "the passphrase does not open"},
	} {
		if out := run(create, c[0]); !strings.Contains(out, c[1]) {
			t.Errorf("after %q, want %q in %s", c[0], c[1], out)
		}
	}
}
