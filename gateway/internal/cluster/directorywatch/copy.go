package directorywatch

// This file keeps a copy of the directory in force in the node's data folder. Commands such as gateway check read it,
// because they cannot open the state of a running node and have no operator's session.

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"

	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/support/textfile"
)

// CopyPath returns where a node keeps its copy of the directory in force.
func CopyPath(dataDir string) string { return filepath.Join(dataDir, "directory-in-force.json") }

// KeepCopy keeps the copy up to date until ctx ends, on leaders and followers alike. The node never uses the copy, so a
// failure is only logged, and retried.
func (w *Watch) KeepCopy(ctx context.Context, dataDir string) error {
	var written *federation.Directory
	for failing := false; ctx.Err() == nil; leader.Pause(ctx, fileEvery) {
		d := w.Ledger.InForce().Directory
		if d == nil || d == written {
			continue
		}
		done := make(chan error, 1) // a disk that hangs must not keep the node from stopping
		go func() { done <- w.writeCopy(CopyPath(dataDir), d) }()
		select {
		case <-ctx.Done():
		case err := <-done:
			if err != nil && !failing {
				w.Logger.WarnContext(ctx, "failed to write the copy of the current directory; retrying",
					slog.String("error", err.Error()))
			}
			if failing = err != nil; !failing {
				written = d
			}
		}
	}
	return nil
}

// writeCopy replaces the copy, unless that is genuine and newer. A restarted node has the directory of its last
// snapshot until a leader lets it replay its log, and commands must know of revocations and new root keys meanwhile.
// It does not sync, because the node repairs the copy after every start.
func (w *Watch) writeCopy(path string, d *federation.Directory) error {
	if signed, err := textfile.Read(path, federation.DirectoryMax); err == nil {
		if known, failed := federation.ReadDirectory(w.Sealer, w.Roots, signed, d); failed == nil &&
			known.Version() > d.Version() {
			return nil
		}
	}
	if err := os.WriteFile(path+".new", d.Signed(), 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
