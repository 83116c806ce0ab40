//go:build !linux

package cli

import (
	"io"
	"os/exec"
)

func runInteractive(c *exec.Cmd) error { return c.Run() }

// AskTerminal always fails: on this system the program cannot ask on a terminal.
func AskTerminal(string) (string, error) {
	return "", UsageErrorf("terminal prompts are not supported on this system")
}

// TerminalInput returns nil, so no questions about a file are asked.
func TerminalInput() io.Reader { return nil }

// AskSecret always fails, as AskTerminal does.
func AskSecret(string) ([]byte, error) {
	return nil, UsageErrorf("terminal prompts are not supported on this system: pass the secret in a file")
}
