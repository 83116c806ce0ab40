package bench

// This file runs the side that is being measured as a process of its own.

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"gongji/testnet/runner"
)

const (
	startWait = 5 * time.Minute
	stopWait  = 30 * time.Second // then it is killed
)

// server is a process that has said that it is ready.
type server struct {
	pid      int
	greeting string // what stood behind the words by which it said so
	stop     func() // returns when it has ended
}

// startServer starts a program and waits for a line that begins with ready.
func startServer(ctx context.Context, ready, program string, args ...string) (*server, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer time.AfterFunc(startWait, cancel).Stop()
	cmd := exec.CommandContext(ctx, program, args...) //nolint:gosec // this program, or one that it has built
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(os.Interrupt) }, stopWait
	// The skeleton gets what the testnet sets for itself.
	cmd.Env = append(os.Environ(), "GOGC=400", fmt.Sprint("GOMAXPROCS=", runner.CountThreads()))
	out, err := cmd.StdoutPipe()
	if cmd.Stderr = cmd.Stdout; err == nil {
		err = cmd.Start()
	}
	if err != nil {
		cancel()
		return nil, fmt.Errorf("bench: %w", err)
	}
	s := &server{pid: cmd.Process.Pid, stop: func() {
		cancel()
		_ = cmd.Wait() // it was interrupted
	}}
	last := ""
	for lines := bufio.NewScanner(out); lines.Scan(); last = lines.Text() {
		if rest, found := strings.CutPrefix(lines.Text(), ready); found {
			s.greeting = strings.TrimSpace(rest)
			go func() { _, _ = io.Copy(io.Discard, out) }() // ends when Wait closes the pipe
			return s, nil
		}
	}
	s.stop()
	return nil, fmt.Errorf("bench: %s did not become ready; if its ports are in use, choose others with --base-port "+
		"(程序未能就绪；如端口被占用，请用 --base-port 另选): %s", program, last)
}
