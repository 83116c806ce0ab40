//go:build !linux

package command

import (
	"io"
	"os/exec"
)

func runInteractive(c *exec.Cmd) error { return c.Run() }

// NoCoreDumps does nothing on this system: turn core dumps off in its settings.
func NoCoreDumps() error { return nil }

// AskTerminal always fails: on this system the program cannot ask on a terminal.
func AskTerminal(string) (string, error) {
	return "", usageErrorf("terminal prompts are not supported on this system")
}

// TerminalInput returns nil, so no questions about a file are asked.
func TerminalInput() io.Reader { return nil }

// AskSecret always fails, as AskTerminal does.
func AskSecret(string) ([]byte, error) {
	return nil, usageErrorf("terminal prompts are not supported on this system: pass the secret in a file")
}
