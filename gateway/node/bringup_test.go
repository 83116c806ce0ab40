//go:build integration

package node_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"gongji/internal/freeport"
)

// TestBringUp runs the steps of docs/operations/bring-up.md in an empty folder, up to a payment between two
// regions of three processes each. Only the ports differ, and the broker runs in this process.
func TestBringUp(t *testing.T) {
	t.Parallel()
	base, bin := freeport.Base(t), t.TempDir()
	broker, err := kfake.NewCluster(kfake.Ports(base + 92))
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	repository, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s", "-o", bin, "..").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	typed := exec.CommandContext(ctx, "bash", "-c", bringUpScript(t, base))
	typed.Dir, typed.WaitDelay = t.TempDir(), 10*time.Second
	typed.Env = append(os.Environ(), "gongji="+repository, "PATH="+bin+":"+os.Getenv("PATH"))
	typed.Cancel = func() error { return typed.Process.Signal(syscall.SIGTERM) } // its trap ends the nodes
	out, err = typed.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`2 of 2 signatures`, `ok +kafka`, `"status":"captur(ed|ing)".*"held":"200.00"`, `lin, security_officer`,
		`leader .*: bj\d`, `node .*: bj3`, `link .*: 310000`, `ok +core .*embedded`,
	} {
		if !regexp.MustCompile(want).Match(out) {
			t.Errorf("the output has no %s", want)
		}
	}
}

// bringUpScript returns the page's steps, with its ports from 19000 on moved to base.
func bringUpScript(t *testing.T, base int) string {
	t.Helper()
	var script strings.Builder
	script.WriteString("set -eu\ntrap 'kill $(jobs -p); wait' EXIT\n")
	page := readText(t, manual+"bring-up.md")
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(page, -1)[1:] {
		script.WriteString(block[1])
	}
	// On a busy machine login and status may meet an election, and rightly fail: they are typed again, for a minute.
	steps := regexp.MustCompile(`(?m)^gateway (login|status) .*`).
		ReplaceAllString(script.String(), "SECONDS=0; until $0; do ((SECONDS < 60)); done")
	return regexp.MustCompile(`\b19\d{3}\b`).ReplaceAllStringFunc(steps, func(port string) string {
		n, _ := strconv.Atoi(port)
		return strconv.Itoa(base + n - 19000)
	})
}
