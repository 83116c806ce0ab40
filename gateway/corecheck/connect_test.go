//go:build integration

package corecheck_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"gongji/internal/freeport"
)

// TestConnect runs the commands of the guide in an empty folder. Only the path of the repository and the port
// differ. A repository check makes sure that the Chinese page has the same commands.
func TestConnect(t *testing.T) {
	t.Parallel()
	const name = "connect.md"
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	var script strings.Builder
	script.WriteString("set -eu\n")
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		script.WriteString(block[1])
	}
	repository, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	address := freeport.Addr(t)
	text := strings.Replace(script.String(), "$HOME/gongji", repository, 1)
	text = strings.Replace(text, "--data core-data", "--data core-data --listen "+address, 1)
	text = strings.ReplaceAll(text, "127.0.0.1:8480", address)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	typed := exec.CommandContext(ctx, "bash", "-c", text) //nolint:gosec // the manual's own words
	typed.Dir, typed.WaitDelay = t.TempDir(), time.Second
	out, err := typed.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "\nconforms: it can be connected") {
		t.Errorf("%s: %v\n%s", name, err, out)
	}
	for _, ref := range []string{"h-1", "h-1/c"} {
		if !regexp.MustCompile(`"result": ?"done", ?"ref": ?"` + ref + `"`).Match(out) {
			t.Errorf("%s: the call %s was not executed\n%s", name, ref, out)
		}
	}
	report, err := os.ReadFile(filepath.Join(typed.Dir, "core-check.html"))
	if err != nil || !strings.Contains(string(report), "conforms: it can be connected") {
		t.Errorf("%s: the report: %v", name, err)
	}
}
