package cli

// This file asks the person at the terminal before a command acts.

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"gongji/gateway/usage"
)

// Confirm asks whether to go on with what the command has just printed, and returns ErrRefused unless the answer is
// yes. It asks nothing if the input or the output is redirected, so scripts keep working.
func (p *Program) Confirm(ctx context.Context, en, zh string) error {
	if !p.IsAttended() {
		return ctx.Err()
	}
	answer, err := p.AskLine(ctx, p.Err.SayPair(en, zh)+" [y/N] ")
	if err != nil || ctx.Err() != nil || answer != "y" && answer != "yes" && answer != "是" {
		return RefuseWith("nothing was signed or approved, because you did not answer yes", "您没有回答 yes，因此未作任何签名或批准")
	}
	return nil
}

// IsAttended reports whether Confirm asks.
func (p *Program) IsAttended() bool {
	return p.Terminal != nil && usage.IsTerminal(p.Stdout) && !isNullDevice(p.Stdout)
}

// isNullDevice recognizes the one character device to which scripts redirect their output.
func isNullDevice(w io.Writer) bool {
	f, isFile := w.(*os.File)
	null, err := os.Stat(os.DevNull)
	if !isFile || err != nil {
		return false
	}
	own, err := f.Stat()
	return err == nil && os.SameFile(own, null)
}

// AskLine prints a prompt, and returns the next line of Terminal in lower case. It fails only if ctx ends.
func (p *Program) AskLine(ctx context.Context, prompt string) (string, error) {
	_, _ = io.WriteString(p.Stderr, prompt)
	typed := make(chan string, 1)
	go func() { typed <- readTyped(p.Terminal) }()
	select {
	case <-ctx.Done():
		_, _ = fmt.Fprintln(p.Stderr)
		return "", ctx.Err()
	case line := <-typed:
		return line, nil
	}
}

// readTyped reads one line and nothing after it. The end of the input and an endless line count as "q".
func readTyped(terminal io.Reader) string {
	const lineMax = 4096
	var line []byte
	for next := make([]byte, 1); len(line) < lineMax; line = append(line, next[0]) {
		if _, err := io.ReadFull(terminal, next); err != nil {
			break
		}
		if next[0] == '\n' {
			return strings.ToLower(strings.TrimSpace(string(line)))
		}
	}
	return "q"
}
