//go:build integration && !race

package node_test

import (
	"bytes"
	"os"
	"testing"
	"time"

	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/directorywatch"
	"gongji/gateway/internal/fsm/ledger"
)

// TestVerifyUsesDirectoryInForce: the node copies a directory that never was in its configured file, and backup
// verify therefore knows of a revocation that the target lacks.
func TestVerifyUsesDirectoryInForce(t *testing.T) {
	t.Parallel()
	r := newShippingRegion(t, 1, (*backupDrill).useFolder)
	older := t.TempDir()
	until(t, "the target is copied", func() bool {
		return os.RemoveAll(older) == nil && os.CopyFS(older, os.DirFS(r.dir)) == nil
	})
	verify := []string{"backup", "verify", "--config", r.saveConfig(), "--from", older}
	r.run(nil, verify...)

	key, _ := r.f.keys.Directory.SignKey(shanghai, time.Now())
	next := root.Next(r.f.keys.Directory, time.Now(), time.Time{})
	r.must(root.Revoke(&next, shanghai, key.ID))
	signed := must(federation.SignDirectory(next, r.f.keys.Root.Sign))
	until(t, "the directory is in force", func() bool { return r.propose(&ledger.SetDirectory{Signed: signed}) })
	until(t, "the node has copied it", func() bool {
		copied, _ := os.ReadFile(directorywatch.CopyPath(r.cfg.DataDir))
		return bytes.Equal(copied, signed)
	})
	r.run(backup.ErrUntrusted, verify...)
}
