//go:build integration && unix

package scenario_test

// This file runs the testnet's program for the scenarios with processes.

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"gongji/testnet/programtest"
	"gongji/testnet/topology"
)

// allOK is the output of `testnet check` when everything agrees.
const allOK = "I-1 ok\nI-2 ok\nI-3 ok\nI-4 ok\nI-5 ok\nI-6 ok\nI-7 ok\nI-8 ok\nI-9 ok\nI-10 ok\nI-11 ok\n"

// programMax bounds a command of the testnet; endMax bounds the time from SIGINT to its end.
const (
	programMax = 5 * time.Minute
	endMax     = 30 * time.Second
)

// programs has the real programs for all tests of this package.
var programs programtest.Folder

func TestMain(m *testing.M) {
	defer programs.Remove()
	m.Run()
}

// runTestnet runs a command of the testnet until it ends.
func runTestnet(t *testing.T, args ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), programMax)
	defer cancel()
	var out, diagnosis bytes.Buffer
	cmd := exec.CommandContext(ctx, programs.Testnet(t), args...)
	cmd.Stdout, cmd.Stderr = &out, &diagnosis
	err := cmd.Run()
	if err != nil {
		t.Logf("%v: %v\n%s", args, err, &diagnosis)
	}
	return out.String(), err
}

// testnetProcess is a testnet that stays up. Its nodes are in its process group.
type testnetProcess struct {
	*testFederation

	cmd    *exec.Cmd
	ended  chan struct{} // closed when the process has ended; then err is set
	err    error
	output *outputTail
}

// outputTail keeps the last 8 KiB of a process's output.
type outputTail struct {
	mu   sync.Mutex
	text []byte
}

func (l *outputTail) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, p...)
	l.text = l.text[max(0, len(l.text)-8<<10):]
	return len(p), nil
}

func (l *outputTail) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return string(l.text)
}

// startTestnet starts a testnet and waits until its session.json is written.
func startTestnet(t *testing.T, dir string, args ...string) *testnetProcess {
	t.Helper()
	r := &testnetProcess{
		cmd:   exec.Command(programs.Testnet(t), append([]string{"--quiet", "--data", dir}, args...)...),
		ended: make(chan struct{}), output: &outputTail{},
	}
	r.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	r.cmd.Stderr = r.output
	out, err := r.cmd.StdoutPipe()
	if err == nil {
		err = r.cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		// The group has this testnet and its nodes.
		_ = syscall.Kill(-r.cmd.Process.Pid, syscall.SIGKILL)
		<-r.ended
	})
	session := make(chan struct{})
	go func() {
		told := false
		for s := bufio.NewScanner(out); s.Scan(); {
			if !told && strings.HasPrefix(s.Text(), "session: ") {
				told = true
				close(session)
			}
		}
		r.err = r.cmd.Wait()
		close(r.ended)
	}()
	select {
	case <-session:
	case <-r.ended:
		t.Fatalf("the testnet ended: %v\n%s", r.err, r.output)
	}
	r.testFederation = openFederation(t, dir)
	t.Cleanup(func() { // runs before the processes are killed
		if t.Failed() {
			r.printLogs(t)
		}
	})
	return r
}

// printLogs prints the end of every node's log.
func (r *testnetProcess) printLogs(t *testing.T) {
	t.Helper()
	const last = 3 << 10
	for _, region := range r.session.Regions {
		for _, n := range region.Nodes {
			raw, err := os.ReadFile(topology.Layout{Dir: r.dir}.Log(n.ID))
			t.Logf("the log of %s ends with (%v):\n%s", n.ID, err, raw[max(0, len(raw)-last):])
		}
	}
}

// endTestnet ends the testnet with SIGINT, as its user would.
func (r *testnetProcess) endTestnet(t *testing.T) {
	t.Helper()
	if err := r.cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	limit := time.NewTimer(endMax)
	defer limit.Stop()
	select {
	case <-r.ended:
		if r.err != nil {
			t.Errorf("after SIGINT: %v\n%s", r.err, r.output)
		}
	case <-limit.C:
		t.Errorf("%s after SIGINT it has not ended\n%s", endMax, r.output)
	}
}

// mustCheck runs `testnet check`: all eleven invariants must hold.
func (r *testnetProcess) mustCheck(t *testing.T) {
	t.Helper()
	if out, err := runTestnet(t, "check", "--data", r.dir); err != nil || out != allOK {
		t.Errorf("testnet check: %v\n%s", err, out)
	}
}

// awaitExit waits until a killed process has ended.
func awaitExit(t *testing.T, pid int) {
	t.Helper()
	awaitCondition(t, fmt.Sprintf("process %d is gone", pid), func(context.Context) bool {
		return errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
	})
}
