//go:build !race

package node_test

import (
	"archive/zip"
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/consensus/raftlog"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/ledger"
)

// readSnapshot returns all records of the only snapshot that matches a pattern, and its history.
func (d *backupDrill) readSnapshot(pattern string) (map[string]string, ledger.History) {
	d.t.Helper()
	found, err := filepath.Glob(pattern)
	if len(found) != 1 {
		d.t.Fatalf("%s: %q, %v", pattern, found, err)
	}
	var h ledger.History
	records := map[string]string{}
	d.must(raftlog.ViewBackup(found[0], func(r consensus.Reader, _ uint64, _ time.Time) error {
		r.Scan(nil, nil, func(key, value []byte) bool {
			if !bytes.HasSuffix(key, []byte("history")) {
				records[string(key)] = string(value)
			}
			return true
		})
		var v ledger.View
		v.State = r
		h, err = v.History()
		return err
	}))
	return records, h
}

// TestBackupsOfReleasesRestoreWhole: each file is what gateway backup of that release made of Beijing in the federation
// under .ci/releases. The restore changes no record, and marks the state as restored.
func TestBackupsOfReleasesRestoreWhole(t *testing.T) {
	t.Parallel()
	for release, state := range map[string]string{"0.1.0": "", "0.2.0": "/*/state"} {
		d := &backupDrill{testNode: newTestbed(t, beijing).newNodes(beijing, 1)[0], t: t}
		d.useFolder()
		d.cfg.Keys.Dir, d.cfg.Keys.KEKFile = "lost", "lost-kek"
		packed, err := zip.OpenReader("testdata/backup-" + release + ".zip")
		d.must(err, d.listener.Close())
		d.must(os.CopyFS(d.dir, packed), packed.Close())
		d.cfg.Backup.Target = d.dir
		d.restore(backup.ErrUnsigned)
		d.cfg.Backup.Target = ""
		said := d.restore(nil)
		d.wantText(said, "not signed")
		d.wantText(said, "keys were not compared")
		before, _ := d.readSnapshot(d.dir + state)
		after, h := d.readSnapshot(d.cfg.DataDir + "/state/checkpoints/*")
		if len(before) == 0 || !maps.Equal(before, after) || h.Stage != ledger.StageRestored {
			t.Errorf("%s: %d records became %d, with %+v", release, len(before), len(after), h)
		}
	}
}
