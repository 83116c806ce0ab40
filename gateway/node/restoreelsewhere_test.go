//go:build !race

package node_test

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"gongji/gateway/command"
	"gongji/gateway/internal/cluster/backup"
)

// TestRestoreBeforeNowIsComparedWithTheTarget: the operator has chosen neither a backup nor an earlier end, and
// backup.target has a payment from before that time.
func TestRestoreBeforeNowIsComparedWithTheTarget(t *testing.T) {
	t.Parallel()
	r := newShippingRegion(t, 1, (*backupDrill).useFolder)
	elsewhere := t.TempDir()
	r.run(nil, "backup", "--now", "--config", r.saveConfig(), "--out", elsewhere)
	r.pay(r.nodes)
	awaitShipped(t, r.nodes)
	r.loseAll()
	r.restoreNode(r.testNode, backup.ErrOutdated, "--from", elsewhere, "--before", "now")
}

// TestOldCopyIsRestoredOnlyToAChosenEnd: the copy has a log. A time inside that log loses nothing that
// backup.target could add. A later time or index does, and the flags that the error names then restore the copy.
func TestOldCopyIsRestoredOnlyToAChosenEnd(t *testing.T) {
	t.Parallel()
	r := newShippingRegion(t, 1, (*backupDrill).useFolder)
	pay := func() {
		r.pay(r.nodes)
		awaitShipped(t, r.nodes)
	}
	pay()
	elsewhere, inside := t.TempDir(), time.Now().Format(time.RFC3339Nano)
	pay()
	until(t, "the target is copied", func() bool { // A temporary file may vanish meanwhile.
		return os.RemoveAll(elsewhere) == nil && os.CopyFS(elsewhere, os.DirFS(r.dir)) == nil
	})
	pay()
	restore := func(want error, more ...string) {
		r.loseAll()
		r.restoreNode(r.testNode, want, append([]string{"--from", elsewhere}, more...)...)
	}
	restore(nil, "--before", inside)
	end := must(r.openTarget(r.dir).ReadMark(t.Context())).Index
	restore(backup.ErrOutdated, "--incomplete", "--index", fmt.Sprint(end))
	program := command.Program{Stdout: t.Output(), Stderr: t.Output()}
	err := program.Run(t.Context(), []string{"restore", "--config", r.saveConfig(), "--from", elsewhere, "--before=now"})
	if !errors.Is(err, backup.ErrOutdated) {
		t.Fatalf("with --before now: %v", err)
	}
	advice := strings.Fields(regexp.MustCompile(`--name \S+ --index \d+`).FindString(err.Error()))
	r.wantText(r.restoreNode(r.testNode, nil, append(advice, "--from", elsewhere)...), "backup.target has newer data")
}
