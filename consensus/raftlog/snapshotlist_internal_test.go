package raftlog

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// removingFS removes a snapshot just after it was listed.
type removingFS struct{ vfs.FS }

func (f removingFS) List(dir string) ([]string, error) {
	names, err := f.FS.List(dir)
	return names, errors.Join(err, f.RemoveAll("snapshots/old"))
}

func TestOnlyASnapshotThatStillExistsIsReportedAsUnusable(t *testing.T) {
	var log strings.Builder
	fs := removingFS{vfs.NewMem()}
	if err := errors.Join(fs.MkdirAll("snapshots/old", 0o700), fs.MkdirAll("snapshots/empty", 0o700)); err != nil {
		t.Fatal(err)
	}
	_, err := newSnapshotStore(fs, "snapshots", slog.New(slog.NewTextHandler(&log, nil))).allMetas()
	if err != nil || strings.Contains(log.String(), "id=old") || !strings.Contains(log.String(), "id=empty") {
		t.Errorf("%v\n%s", err, &log)
	}
}
