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
		go func() { done <- writeCopy(CopyPath(dataDir), d.Signed()) }()
		select {
		case <-ctx.Done():
		case err := <-done:
			if err != nil && !failing {
				w.Logger.LogAttrs(ctx, slog.LevelWarn, "failed to write the copy of the current directory; retrying",
					slog.String("error", err.Error()))
			}
			if failing = err != nil; !failing {
				written = d
			}
		}
	}
	return nil
}

// writeCopy replaces the copy. It does not sync, because the node writes the copy again after every start.
func writeCopy(path string, content []byte) error {
	if err := os.WriteFile(path+".new", content, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
