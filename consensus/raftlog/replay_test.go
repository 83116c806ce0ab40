package raftlog_test

import (
	"errors"
	"iter"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

func yieldEntries(entries []consensus.Entry) iter.Seq2[consensus.Entry, error] {
	return func(yield func(consensus.Entry, error) bool) {
		for _, e := range entries {
			if !yield(e, nil) {
				return
			}
		}
	}
}

// newShippedGroup returns a stopped group whose n is 8, with a backup in which n is 5, and the entries since.
func newShippedGroup(t *testing.T) (*group, *consensustest.Running, []consensus.Entry) {
	t.Helper()
	g, r, saved := newBackupGroup(t)
	for i := range g.size {
		r.Run(i)
	}
	leader := r.Leader()
	r.Do(leader, "add n 1")
	r.Do(leader, "add n 1")
	entries, err := nodeOf(t, r, leader).ReadCommitted(saved.Index+1, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	r.StopAll()
	return g, r, entries
}

// newReplay gives a member an empty disk with the backup on it.
func (g *group) newReplay(t *testing.T, member int, entries []consensus.Entry) raftlog.Replay {
	t.Helper()
	fresh := consensustest.NewCrashFS()
	copyTree(t, g.backupDisk, fresh, "backup")
	g.setDisk(member, fresh)
	return raftlog.Replay{
		FS: fresh, From: "backup", Dir: g.dirs[member], Peers: g.peers(), Machine: new(consensustest.Machine),
		Entries: yieldEntries(entries), Last: []byte("add n 100"),
	}
}

func mustRestore(t *testing.T, replay raftlog.Replay) raftlog.Saved {
	t.Helper()
	saved, err := raftlog.RestoreWith(replay)
	if err != nil {
		t.Fatal(err)
	}
	return saved
}

// TestRestoreReplaysEntriesAndLastCommand: the entries span a change of leader.
func TestRestoreReplaysEntriesAndLastCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, r, entries := newShippedGroup(t)
		for i := range g.size {
			if saved := mustRestore(t, g.newReplay(t, i, entries)); saved.Index != entries[len(entries)-1].Index+1 {
				t.Errorf("restored to %d", saved.Index)
			}
			r.Run(i)
		}
		r.Do(r.Leader(), "add n 1")
		for i := range g.size {
			if got := r.Get(i, "n"); got != "109" {
				t.Errorf("member %d has n %s, want 109", i, got)
			}
		}
		if _, err := nodeOf(t, r, 0).ReadCommitted(1, 1); !errors.Is(err, consensus.ErrCompacted) {
			t.Errorf("an entry before the snapshot: %v", err)
		}
		r.StopAll()
	})
}

// TestReplayRefusesGapsAndUsedFolders: a refused restore can be repeated, and deletes nothing.
func TestReplayRefusesGapsAndUsedFolders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, r, entries := newShippedGroup(t)
		replay := g.newReplay(t, 0, slices.Delete(slices.Clone(entries), 1, 2))
		refuse := func(want error) {
			t.Helper()
			if _, err := raftlog.RestoreWith(replay); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
		refuse(raftlog.ErrSnapshot)
		replay.Entries = yieldEntries(entries)
		mustRestore(t, replay)
		refuse(raftlog.ErrOccupied)
		r.Run(0)
		synctest.Wait()
		if err := vfs.Copy(replay.FS, "backup/meta.json", replay.Dir+"/"+raftlog.AwaitsRestoreName); err != nil {
			t.Fatal(err)
		}
		refuse(raftlog.ErrInUse)
		r.StopAll()
		mustRestore(t, replay)
		if _, err := replay.FS.Stat(replay.Dir + "/before-restore/001/state"); err != nil {
			t.Errorf("the earlier content is gone: %v", err)
		}
	})
}
