package raftlog_test

// This file damages the files of nodes as a failing disk does, and checks that they are repaired.

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// flipBits changes bits of one byte of a file, as a failing disk does.
func flipBits(t testing.TB, fs vfs.FS, path string, at int64, bits byte) {
	t.Helper()
	f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	var b [1]byte
	if _, err = f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= bits
	if _, err = f.WriteAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	if err = f.Sync(); err != nil {
		t.Fatal(err)
	}
	if err = f.Close(); err != nil {
		t.Fatal(err)
	}
}

// fileSize returns the size of a file.
func fileSize(t testing.TB, fs vfs.FS, path string) int64 {
	t.Helper()
	info, err := fs.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

// TestNoDamagedEntry: whatever byte of a log file is flipped, no entry is read that is not what was written.
func TestNoDamagedEntry(t *testing.T) {
	fs := vfs.NewMem()
	log, done, err := raftlog.OpenLogOn(fs, "wal", 64<<10)
	if err != nil {
		t.Fatal(err)
	}
	defer done()
	data := []byte("capture 512.34")
	var logs []*raft.Log
	for i := range uint64(5) {
		logs = append(logs, &raft.Log{Index: i + 1, Term: 2, Type: raft.LogCommand, Data: data})
	}
	if err = log.StoreLogs(logs); err != nil {
		t.Fatal(err)
	}
	names, err := fs.List("wal")
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, name := range names {
		if name == "meta" {
			continue
		}
		path := fs.PathJoin("wal", name)
		for at := range fileSize(t, fs, path) {
			flipBits(t, fs, path, at, 1<<(at%8))
			for i := range uint64(5) {
				var l raft.Log
				if err = log.GetLog(i+1, &l); err != nil {
					found++
				} else if l.Index != i+1 || l.Term != 2 || l.Type != raft.LogCommand || !bytes.Equal(l.Data, data) {
					t.Fatalf("byte %d: entry %d reads as %+v", at, i+1, l)
				}
			}
			flipBits(t, fs, path, at, 1<<(at%8))
		}
	}
	if found < 5*len(data) {
		t.Errorf("%d flips were found", found)
	}
	damaged := *logs[0]
	damaged.Index, damaged.Data = 6, []byte("capture 522.58")
	if err = log.StoreLog(&damaged); err == nil {
		t.Error("an entry that came damaged from another node is stored")
	}
}

// damageText flips a bit in each occurrence of a text in the files below a folder, and returns their number.
func damageText(t testing.TB, fs vfs.FS, dir, text string) int {
	t.Helper()
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, name := range names {
		path := fs.PathJoin(dir, name)
		info, err := fs.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if info.IsDir() {
			found += damageText(t, fs, path, text)
			continue
		}
		f, err := fs.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		data := make([]byte, info.Size())
		if _, err = f.ReadAt(data, 0); err != nil && len(data) > 0 && !errors.Is(err, io.EOF) {
			t.Fatal(err)
		}
		if err = f.Close(); err != nil {
			t.Fatal(err)
		}
		for at := 0; ; {
			next := bytes.Index(data[at:], []byte(text))
			if next < 0 {
				break
			}
			at += next + len(text)
			found++
			flipBits(t, fs, path, int64(at-1), 1)
		}
	}
	return found
}

// TestDamagedEntryIsHadAgain: a payment is in the logs of two members, and one of the logs has a flipped bit in
// it. With the third member, which never had it, the damaged one elects no leader; from the other one it gets it again.
func TestDamagedEntryIsHadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newMemGroup(t, 3)
		g.tune = func(t *raftlog.Tuning) { t.Heartbeat = time.Second }
		r := consensustest.Start(t, g.cluster())
		leader := r.Leader()
		helper, behind := (leader+1)%3, (leader+2)%3
		r.Do(leader, "set old 100.21")
		r.Same()
		if err := r.Stop(behind); err != nil {
			t.Fatal(err)
		}
		r.Do(leader, "set paid 512.34")
		r.StopAll()
		if damageText(t, g.disk(helper), g.dirs[helper]+"/wal", "old 100.21") != 1 {
			t.Fatal("the entry does not stand in the log")
		}
		r.Run(helper)
		r.Run(behind) // has the old one
		r.Until("the entry is there again", func() bool { return r.Log(helper).Status().State != "stopped" })
		if got := r.Get(helper, "old") + " " + r.Get(helper, "paid"); got != "100.21 512.34" {
			t.Errorf("read %q", got)
		}
		r.StopAll()
		if damageText(t, g.disk(helper), g.dirs[helper]+"/wal", "paid 512.34") != 1 {
			t.Fatal("the entry does not stand in the log")
		}
		g.setDisk(behind, consensustest.NewCrashFS())
		r.Run(helper)
		r.Run(behind) // has nothing
		<-time.After(2 * time.Minute)
		for _, i := range []int{helper, behind} {
			if l, _ := r.Log(i).Leadership(); l.Leader {
				t.Fatalf("node %d leads without the entry", i)
			}
		}
		if got := r.Log(helper).Status().Refused; got != "log_damaged" {
			t.Errorf("refused is %q", got)
		}
		r.Run(leader)
		r.Leader()
		r.Same()
		if got := r.Get(helper, "old") + " " + r.Get(helper, "paid"); got != "100.21 512.34" {
			t.Errorf("read %q", got)
		}
	})
}

// damageTables flips a bit in the middle of each table of a folder.
func damageTables(t testing.TB, fs vfs.FS, dir string) int {
	t.Helper()
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	tables := 0
	for _, name := range names {
		if strings.HasSuffix(name, ".sst") {
			path := fs.PathJoin(dir, name)
			flipBits(t, fs, path, fileSize(t, fs, path)/3, 4)
			tables++
		}
	}
	return tables
}

// stateGroup is a group whose members have a state on disk that the log alone cannot restore, since it was cut.
func stateGroup(t *testing.T) (*group, *consensustest.Running) {
	t.Helper()
	g := newMemGroup(t, 3)
	g.tune = func(t *raftlog.Tuning) {
		t.Heartbeat, t.TrailingLogs, t.SegmentSize = time.Second, 4, 64<<10
		t.SnapshotInterval, t.SnapshotThreshold = time.Hour, 1<<30
		t.ScrubInterval, t.CacheSize = 10*time.Second, 1 // what is read is read from the disk
	}
	r := consensustest.Start(t, g.cluster())
	leader := r.Leader()
	r.Do(leader, "set paid 512.34")
	for i := range 30 {
		r.Do(leader, fmt.Sprintf("set k%d %s", i, strings.Repeat("x", 10_000)))
	}
	r.Same()
	for i := range 3 {
		if err := nodeOf(t, r, i).Snapshot(); err != nil {
			t.Fatal(err)
		}
	}
	r.Do(leader, "set later 7.01")
	r.Same()
	return g, r
}

// TestDamagedStateIsMadeAnew: a leader whose state is damaged gives leadership up at the first read, answers
// nothing from the damaged state, and gets its state from another member.
func TestDamagedStateIsMadeAnew(t *testing.T) {
	for _, how := range []string{"read", "start", "scrub"} {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g, r := stateGroup(t)
				leader := r.Leader()
				before, _ := r.Log(leader).Leadership()
				if damageTables(t, g.disk(leader), g.dirs[leader]+"/state/live") == 0 {
					t.Fatal("the state has no table")
				}
				switch how {
				case "read":
					err := r.Log(leader).ReadStale(func(v consensus.Reader) error {
						seen := 0
						v.Scan([]byte("k"), []byte("l"), func(_, _ []byte) bool { seen++; return true })
						got, ok := v.Get([]byte("paid"))
						t.Errorf("a damaged state says %q, %v, and has %d of 30 keys", got, ok, seen)
						return nil
					})
					if !errors.Is(err, consensus.ErrNoLeader) {
						t.Errorf("answered %v", err)
					}
					// It may be elected again, with the state that it was given.
					r.Until("a new term", func() bool {
						now, _ := r.Log(r.Leader()).Leadership()
						return now.Term > before.Term
					})
				case "start":
					if err := r.Stop(leader); err != nil {
						t.Fatal(err)
					}
					r.Run(leader)
				case "scrub":
					<-time.After(11 * time.Second)
				}
				r.Until("it is back", func() bool { return r.Log(leader).Status().State != "stopped" })
				r.Leader()
				r.Same()
				if r.Stopped(leader) {
					t.Fatalf("node ended: %v", r.Ended(leader))
				}
				if got := r.Get(leader, "paid") + " " + r.Get(leader, "later"); got != "512.34 7.01" {
					t.Errorf("read %q", got)
				}
				if r.Log(leader).Status().Refused != "" {
					t.Errorf("still refuses: %s", r.Log(leader).Status().Refused)
				}
				if spoilt := checkNodeState(t, g, leader); spoilt != nil {
					t.Errorf("still damaged: %v", spoilt)
				}
			})
		})
	}
}

// checkNodeState returns an error if a table or a snapshot in a node's folder is damaged.
func checkNodeState(t *testing.T, g *group, node int) error {
	t.Helper()
	return raftlog.CheckState(g.disk(node), g.dirs[node])
}

// filesBelow names all files that hold something.
func filesBelow(t testing.TB, fs vfs.FS, dir string) []string {
	t.Helper()
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(names)
	var files []string
	for _, name := range names {
		path := fs.PathJoin(dir, name)
		info, err := fs.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		switch {
		case info.IsDir():
			files = append(files, filesBelow(t, fs, path)...)
		case info.Size() > 0:
			files = append(files, path)
		}
	}
	return files
}

// TestForgottenVote: a node whose metadata is damaged in both places has its log, and votes only after it has
// caught up.
func TestForgottenVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, r := stateGroup(t)
		victim := (r.Leader() + 1) % 3
		if err := r.Stop(victim); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"meta", "meta.second"} {
			flipBits(t, g.disk(victim), g.dirs[victim]+"/wal/"+name, 40, 1)
		}
		r.Run(victim)
		rejoining := func() bool {
			_, err := g.disk(victim).Stat(g.dirs[victim] + "/rejoining")
			return err == nil
		}
		r.Until("it does not vote", rejoining)
		r.Until("it votes again", func() bool { return !rejoining() })
		r.Same()
		if n := r.Log(victim).Status().Snapshots; n != 0 {
			t.Errorf("%d snapshots were sent: its log was lost", n)
		}
	})
}

// TestDamagedSnapshotIsNotSent: a member that lost its disk gets no damaged snapshot, and none is a backup.
func TestDamagedSnapshotIsNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, r := stateGroup(t)
		leader := r.Leader()
		lost := (leader + 1) % 3
		if err := r.Stop(lost); err != nil {
			t.Fatal(err)
		}
		checkpoints := g.dirs[leader] + "/state/checkpoints"
		names, err := g.disk(leader).List(checkpoints)
		if err != nil || len(names) != 1 {
			t.Fatalf("snapshots %v, %v", names, err)
		}
		// Not the tables: the live state has the same files.
		for _, path := range filesBelow(t, g.disk(leader), checkpoints+"/"+names[0]+"/db") {
			if strings.Contains(path, "MANIFEST") {
				flipBits(t, g.disk(leader), path, fileSize(t, g.disk(leader), path)/2, 1)
			}
		}
		if _, err = raftlog.Backup(g.disk(leader), g.dirs[leader], "backup"); !errors.Is(err, raftlog.ErrSnapshot) {
			t.Errorf("a backup of a damaged snapshot: %v", err)
		}
		g.setDisk(lost, consensustest.NewCrashFS())
		r.Run(lost)
		r.Until("it has a state", func() bool { return r.Stopped(lost) || r.Log(lost).Status().AppliedIndex > 30 })
		if r.Stopped(lost) {
			t.Fatalf("node ended: %v", r.Ended(lost))
		}
		r.Leader()
		r.Same()
	})
}

// TestOnlyTheLostEntry: what another member has at the place of a lost entry is taken only if it must be the
// same, or is committed. Then the entries around it stay only if they can be of the same history.
func TestOnlyTheLostEntry(t *testing.T) {
	entry := func(term uint64, data string) *raft.Log {
		return &raft.Log{Index: 5, Term: term, Type: raft.LogCommand, Data: []byte(data)}
	}
	for _, c := range []struct {
		what          string
		before, after uint64 // terms of the entries around it
		left          *raft.Log
		offer         *raft.Log
		committed     bool
		taken         bool
		stay          []uint64
	}{
		{what: "one term all around", before: 3, after: 3, offer: entry(3, "a"), taken: true, stay: []uint64{4, 6}},
		{what: "another term", before: 3, after: 3, offer: entry(2, "a"), stay: []uint64{4, 6}},
		{what: "the end, nothing left", before: 3, offer: entry(3, "a"), stay: []uint64{4}},
		{
			what: "the end, its content left", before: 3, left: entry(3, "a"), offer: entry(3, "a"), taken: true,
			stay: []uint64{4},
		},
		{what: "the end, other content", before: 3, left: entry(3, "b"), offer: entry(3, "a"), stay: []uint64{4}},
		{what: "committed", before: 3, offer: entry(3, "a"), committed: true, taken: true, stay: []uint64{4}},
		{
			what: "committed over a history given up", before: 4, after: 3, offer: entry(4, "a"), committed: true,
			taken: true, stay: []uint64{4},
		},
		{what: "committed behind a history given up", before: 2, offer: entry(3, "a"), committed: true, taken: true},
	} {
		taken, stay := raftlog.AcceptEntry(c.before, c.after, c.left, c.offer, c.committed)
		if taken != c.taken || !slices.Equal(stay, c.stay) {
			t.Errorf("%s: taken %v, %v stay", c.what, taken, stay)
		}
	}
}

// TestLogOfAnotherHistory: a log is kept beside a newer snapshot only if its terms can follow the snapshot's.
func TestLogOfAnotherHistory(t *testing.T) {
	for _, c := range []struct {
		first, term, snapshot uint64
		kept                  bool
	}{{5, 3, 3, true}, {5, 2, 3, false}, {5, 4, 3, false}, {11, 3, 3, true}, {11, 4, 3, true}, {11, 2, 3, false}} {
		if kept, err := raftlog.KeepsLog(c.first, c.term, c.snapshot); err != nil || kept != c.kept {
			t.Errorf("entries from %d of term %d, snapshot of term %d: kept %v, %v", c.first, c.term, c.snapshot, kept, err)
		}
	}
}

// TestEntriesGivenUp: a deposed leader has two entries that nobody else has, and the last one is damaged. It
// gets those that the others have committed in their place, and not only the last.
func TestEntriesGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newMemGroup(t, 3)
		g.tune = func(t *raftlog.Tuning) { t.Heartbeat, t.LeaderLease = 2*time.Second, 2*time.Second }
		r := consensustest.Start(t, g.cluster())
		old := r.Leader()
		r.Do(old, "set k 1")
		r.Same()
		g.net.isolate(g.addrs[old], true)
		var proposing sync.WaitGroup
		for _, command := range []string{"set first 1.00", "set second 2.00"} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			proposing.Go(func() { _, _ = r.Log(old).Propose(ctx, []byte(command)) })
			<-time.After(100 * time.Millisecond)
		}
		proposing.Wait()
		if err := r.Stop(old); err != nil {
			t.Fatal(err)
		}
		g.net.isolate(g.addrs[old], false)
		if damageText(t, g.disk(old), g.dirs[old]+"/wal", "second 2.00") != 1 {
			t.Fatal("the entry does not stand in the log")
		}
		for i := range 8 {
			r.Do((old+1)%3, fmt.Sprintf("set k%d 1", i))
		}
		next := r.Leader() // the one that leads now has to be another one than that of these entries
		if err := r.Stop(next); err != nil {
			t.Fatal(err)
		}
		r.Run(old)
		r.Run(next)
		r.Leader()
		r.Same()
		if got := r.Get(old, "first"); got != "" {
			t.Errorf("an entry that was never committed is applied: %q", got)
		}
	})
}

// TestUndamagedStateStays: a node whose snapshots are lost keeps its state until it has another one. With all
// others away it may be the last copy.
func TestUndamagedStateStays(t *testing.T) {
	for _, c := range []struct {
		what   string
		damage func(t *testing.T, disk vfs.FS, checkpoints, snapshot string)
		alone  bool // the node needs nobody: its state gives a new snapshot
	}{
		{"content", func(t *testing.T, disk vfs.FS, checkpoints, snapshot string) {
			t.Helper()
			for _, path := range filesBelow(t, disk, disk.PathJoin(checkpoints, snapshot, "db")) {
				if strings.Contains(path, "MANIFEST") { // the live state has the same tables, but its own list of them
					flipBits(t, disk, path, fileSize(t, disk, path)/2, 1)
				}
			}
		}, true},
		{"metadata", func(t *testing.T, disk vfs.FS, checkpoints, snapshot string) {
			t.Helper()
			flipBits(t, disk, disk.PathJoin(checkpoints, snapshot, "meta.json"), 30, 1)
		}, false},
		{"removed", func(t *testing.T, disk vfs.FS, checkpoints, snapshot string) {
			t.Helper()
			if err := disk.RemoveAll(disk.PathJoin(checkpoints, snapshot)); err != nil {
				t.Fatal(err)
			}
		}, false},
	} {
		t.Run(c.what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g, r := stateGroup(t)
				r.StopAll()
				checkpoints := g.dirs[0] + "/state/checkpoints"
				names, err := g.disk(0).List(checkpoints)
				if err != nil || len(names) != 1 {
					t.Fatalf("snapshots %v, %v", names, err)
				}
				c.damage(t, g.disk(0), checkpoints, names[0])
				r.Run(0)
				<-time.After(time.Minute)
				if starts := r.Log(0).Status().State != "stopped"; starts != c.alone {
					t.Errorf("starts without the others: %v", starts)
				}
				if files := filesBelow(t, g.disk(0), g.dirs[0]+"/state/live"); !slices.ContainsFunc(files, isTable) {
					t.Errorf("the state has %v", files)
				}
				if c.alone {
					err = r.Log(0).ReadStale(func(v consensus.Reader) error {
						if paid, ok := v.Get([]byte("paid")); !ok || !bytes.Contains(paid, []byte("512.34")) {
							t.Errorf("read %q", paid)
						}
						return nil
					})
					if err != nil {
						t.Errorf("read: %v", err)
					}
					if _, err = raftlog.Backup(g.disk(0), g.dirs[0], "backup"); err != nil {
						t.Errorf("no backup of the new snapshot: %v", err)
					}
				}
				r.Run(1)
				r.Run(2)
				r.Until("it is back", func() bool { return r.Stopped(0) || r.Log(0).Status().State != "stopped" })
				if r.Stopped(0) {
					t.Fatalf("node ended: %v", r.Ended(0))
				}
				r.Leader()
				r.Same()
			})
		})
	}
}

func isTable(path string) bool { return strings.HasSuffix(path, ".sst") }

// TestLogWithoutMetadata: the files of a log name its entries, also after its end was cut off and the power
// failed before the files of that end were removed.
func TestLogWithoutMetadata(t *testing.T) {
	got := raftlog.ListSegments([]string{
		"meta", "00000000000000000001-0000000000000001.wal", "00000000000000000100-0000000000000002.wal",
		"00000000000000000051-0000000000000003.wal", "00000000000000000070-0000000000000004.wal", "LOCK.wal",
	})
	want := []string{"file 1: 1 to 50", "file 3: 51 to 69", "file 4: 70 to 0", "next file 5"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

// TestLaterVersion: what a later version has written is no damage. The node neither removes it nor forgets its vote.
func TestLaterVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, r := stateGroup(t)
		r.StopAll()
		disk, checkpoints := g.disk(0), g.dirs[0]+"/state/checkpoints"
		names, err := disk.List(checkpoints)
		if err != nil || len(names) != 1 {
			t.Fatalf("snapshots %v, %v", names, err)
		}
		meta := disk.PathJoin(checkpoints, names[0], "meta.json")
		text := rewrite(t, disk, meta, func(b []byte) []byte {
			b = bytes.Replace(b, []byte(`"version":1`), []byte(`"version":2`), 1)
			return append(b[:bytes.LastIndex(b, []byte(`,"sum":`))], '}') // as the first release, without a checksum
		})
		for i := range 3 {
			r.Run(i)
		}
		r.Leader()
		r.Same()
		r.StopAll()
		if got := rewrite(t, disk, meta, bytes.Clone); !bytes.Equal(got, text) {
			t.Errorf("the snapshot is now %q", got)
		}
		for _, name := range []string{"meta", "meta.second"} {
			rewrite(t, disk, g.dirs[0]+"/wal/"+name, func(b []byte) []byte {
				b = bytes.Replace(b, []byte(`"version":1`), []byte(`"version":2`), 1)
				binary.BigEndian.PutUint32(b, crc32.Checksum(b[4:], crc32.MakeTable(crc32.Castagnoli)))
				return b
			})
		}
		r.Run(0)
		if err = r.Ended(0); err == nil || !strings.Contains(err.Error(), "metadata version 2") {
			t.Errorf("ended with %v", err)
		}
	})
}

// rewrite changes the content of a file, and returns the new one.
func rewrite(t *testing.T, fs vfs.FS, path string, change func([]byte) []byte) []byte {
	t.Helper()
	f, err := fs.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	old, err := io.ReadAll(f)
	if err = errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	text := change(old)
	if f, err = fs.Create(path, vfs.WriteCategoryUnspecified); err != nil {
		t.Fatal(err)
	}
	_, err = f.Write(bytes.Clone(text))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		t.Fatal(err)
	}
	return text
}

// TestCheckedSnapshotStays: a snapshot that is due to be removed stays while it is checked, so that missing
// files are not taken for damage.
func TestCheckedSnapshotStays(t *testing.T) {
	meanwhile, afterwards, err := raftlog.CheckDuringRemoval(vfs.NewMem())
	if err != nil || meanwhile != 3 || afterwards != 2 {
		t.Errorf("%d snapshots during the check, %d afterwards, %v", meanwhile, afterwards, err)
	}
}

// TestAnswerOfDeposedLeader: that there is no entry at an index is believed of a leader only, so a node that has
// just learned of a newer leader does not answer as one.
func TestAnswerOfDeposedLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := consensustest.Start(t, newMemGroup(t, 3).cluster())
		leader := r.Leader()
		for i := range 3 {
			if raftlog.AnswersAsLeader(nodeOf(t, r, i)) != (i == leader) {
				t.Errorf("node %d answers wrongly; node %d leads", i, leader)
			}
		}
	})
}

// TestRestartWithoutLeadership: a node that ends raft because of damage does not start again as the leader.
func TestRestartWithoutLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if raftlog.LeadsAfterRestart() {
			t.Error("it leads")
		}
	})
}

// fullFS takes only some files of metadata, as a disk that fills up.
type fullFS struct {
	vfs.FS
	left *atomic.Int32
}

var errFull = errors.New("no space")

func (f fullFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if strings.HasSuffix(name, "meta.tmp") && f.left.Add(-1) < 0 {
		return nil, errFull
	}
	return f.FS.Create(name, category)
}

// TestRepairOnFullDisk: a log that cannot be written again is an error, not an endless wait.
func TestRepairOnFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logs := make(map[uint64]*raft.Log)
		for i := range uint64(8) {
			logs[i+1] = &raft.Log{Index: i + 1, Term: 1, Data: make([]byte, 30_000)}
		}
		for files := range int32(3) {
			fs := fullFS{FS: vfs.NewMem(), left: &atomic.Int32{}}
			fs.left.Store(files)
			if err := raftlog.RebuildLogOn(fs, "node", 64<<10, logs); err == nil {
				t.Errorf("the disk was full after %d files, and the log is written", files)
			}
		}
	})
}

// TestEmptyLogWithoutSnapshot: a node that has got a snapshot, and no entry since, comes back if that snapshot
// is damaged: its state is not ahead of the log.
func TestEmptyLogWithoutSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, r := stateGroup(t)
		leader := r.Leader()
		victim := (leader + 1) % 3
		if err := r.Stop(victim); err != nil {
			t.Fatal(err)
		}
		r.Do(leader, "set last 3.05")
		if err := nodeOf(t, r, leader).Snapshot(); err != nil {
			t.Fatal(err)
		}
		g.setDisk(victim, consensustest.NewCrashFS())
		r.Run(victim)
		r.Until("it has the state", func() bool { return r.Log(victim).Status().AppliedIndex > 30 })
		if err := r.Stop(victim); err != nil {
			t.Fatal(err)
		}
		checkpoints := g.dirs[victim] + "/state/checkpoints"
		names, err := g.disk(victim).List(checkpoints)
		if err != nil || len(names) != 1 {
			t.Fatalf("snapshots %v, %v", names, err)
		}
		flipBits(t, g.disk(victim), checkpoints+"/"+names[0]+"/meta.json", 30, 1)
		r.Run(victim)
		r.Until("it is back", func() bool { return r.Stopped(victim) || r.Log(victim).Status().State != "stopped" })
		if r.Stopped(victim) {
			t.Fatalf("node ended: %v", r.Ended(victim))
		}
		r.Same()
	})
}
