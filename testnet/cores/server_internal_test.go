//go:build unix

package cores

import (
	"bufio"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// TestInterruptEndsTheServer: Ctrl-C reaches the whole process group, but a shell's background jobs ignore it.
func TestInterruptEndsTheServer(t *testing.T) {
	pid := filepath.Join(t.TempDir(), "pid")
	cmd := exec.CommandContext(t.Context(), "sh", "-c", superviseScript, pid,
		"sh", "-c", `until [ -s "$0" ]; do sleep 1; done; echo ready; exec sleep 60`, pid)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	giveUp := time.AfterFunc(time.Minute, func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) })
	for lines := bufio.NewScanner(out); lines.Scan(); { // The output ends with the last process.
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGINT)
		_ = in.Close()
	}
	if _ = cmd.Wait(); !giveUp.Stop() {
		t.Error("the server outlived its supervisor")
	}
}
