package raftlog_test

import (
	"errors"
	"iter"
	"slices"
	"testing"
	"testing/synctest"
	"time"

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

// TestOldMemberCannotJoinRestoredGroup: its log is longer and its term higher than the backup's. It neither leads nor
// loses its state, and it joins once its disk is empty.
func TestOldMemberCannotJoinRestoredGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, r, _ := newShippedGroup(t)
		r.Run(2)
		for i := range 2 {
			mustRestore(t, g.newReplay(t, i, nil))
			r.Run(i)
		}
		for range 20 {
			r.Do(r.Leader(), "add n 1")
			<-time.After(time.Second)
		}
		if got := r.Get(0, "n"); got != "125" {
			t.Errorf("the restored group has n %s, want 125", got)
		}
		old := nodeOf(t, r, 2)
		if lead, _ := old.Leadership(); lead.LeaderID != "" || lead.Term >= nodeOf(t, r, 0).Status().Term/2 {
			t.Errorf("the old member has joined: %+v", lead)
		}
		if err := r.Stop(2); err != nil {
			t.Fatal(err)
		}
		g.setDisk(2, consensustest.NewCrashFS())
		r.Run(2)
		if got := r.Get(2, "n"); got != "125" {
			t.Errorf("the emptied member has n %s, want 125", got)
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
