package command

// This file has the functions that a main package puts into a Program.

import (
	"io"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/keycmd"
)

// NoCoreDumps keeps the system from writing this process's memory to disk, and other programs of the same user from
// reading it. This cannot be undone while the process runs. It does nothing on systems other than Linux.
func NoCoreDumps() error { return keycmd.NoCoreDumps() }

// AskTerminal asks a question on the terminal and reads a line. It fails on systems other than Linux.
func AskTerminal(question string) (string, error) { return cli.AskTerminal(question) }

// AskSecret is AskTerminal, but the terminal does not show what is typed.
func AskSecret(question string) ([]byte, error) { return cli.AskSecret(question) }

// TerminalInput returns standard input if a user can see questions and type answers. It returns nil otherwise, and on
// systems other than Linux.
func TerminalInput() io.Reader { return cli.TerminalInput() }
