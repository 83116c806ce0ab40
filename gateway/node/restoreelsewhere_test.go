//go:build !race

package node_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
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

// TestNamedBackupIsComparedWithTheTarget: a name selects where the log begins, and gives up no entry.
func TestNamedBackupIsComparedWithTheTarget(t *testing.T) {
	t.Parallel()
	r := newShippingRegion(t, 1, (*backupDrill).useFolder)
	elsewhere := t.TempDir()
	r.run(nil, "backup", "--now", "--config", r.saveConfig(), "--out", elsewhere)
	r.pay(r.nodes)
	awaitShipped(t, r.nodes)
	r.loseAll()
	name := must(r.openTarget(elsewhere).List(t.Context()))[0]
	r.restoreNode(r.testNode, backup.ErrOutdated, "--from", elsewhere, "--name", name)
}

// TestTargetWithAGapIsRestoredUnderAnySpelling: the entries after the gap are not another target's newer data.
func TestTargetWithAGapIsRestoredUnderAnySpelling(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]func(*backupDrill){
		"folder": (*backupDrill).useFolder, "bucket": (*backupDrill).useBucket,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newShippingRegion(t, 1, use)
			for range 3 {
				r.pay(r.nodes)
				awaitShipped(t, r.nodes)
			}
			r.loseAll()
			segments := must(filepath.Glob(r.dir + "/encrypted/log/*/*/*-*-????????????????"))
			r.must(os.Remove(segments[len(segments)-2]))
			spellings := []string{r.target, r.target + "/"}
			if name == "folder" {
				link := t.TempDir() + "/link"
				r.must(os.Symlink(r.dir, link))
				spellings = append(spellings, link, must(filepath.Rel(must(os.Getwd()), r.dir)))
			}
			for _, from := range spellings {
				r.loseAll()
				said := r.restoreNode(r.testNode, nil, append([]string{"--incomplete", "--from", from}, r.flags...)...)
				r.wantText(said, "the log ends at entry")
			}
		})
	}
}

// TestReplicaOfTheBucketIsComparedWithTheTarget: an older copy has the target's address at another endpoint.
func TestReplicaOfTheBucketIsComparedWithTheTarget(t *testing.T) {
	t.Parallel()
	r, replica := newShippingRegion(t, 1, (*backupDrill).useBucket), &backupDrill{t: t}
	replica.useBucket()
	r.stop()
	r.must(os.CopyFS(replica.dir, os.DirFS(r.dir)))
	startAll(t, r.testNode)
	r.pay(r.nodes)
	awaitShipped(t, r.nodes)
	for _, from := range [][]string{{"--from", replica.target}, nil} {
		r.loseAll()
		r.restoreNode(r.testNode, backup.ErrOutdated, append(from, replica.flags...)...)
	}
}
