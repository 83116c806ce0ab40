package raftlog_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

func (g *group) hasFile(node int, name string) bool {
	_, err := g.disk(node).Stat(g.dirs[node] + "/" + name)
	return err == nil
}

// TestMoveOffline: all members move at once, two of them to each other's address, with logs of different lengths.
// Nothing is lost, and in the end the log has the addresses.
func TestMoveOffline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newMemGroup(t, 3)
		r := consensustest.Start(t, g.cluster())
		leader := r.Leader()
		r.Same()
		if err := r.Stop((leader + 1) % 3); err != nil {
			t.Fatal(err)
		}
		r.Do(leader, "add n 1")
		r.StopAll()
		if err := raftlog.MoveOffline(g.disk(0), "nowhere", g.peers()); !errors.Is(err, raftlog.ErrNoState) {
			t.Errorf("a folder without a log: %v", err)
		}
		g.addrs = []string{g.addrs[1], g.addrs[0], "far:3"}
		var want []consensus.Member
		for i := range g.size {
			if err := raftlog.MoveOffline(g.disk(i), g.dirs[i], g.peers()); err != nil {
				t.Fatal(err)
			}
			r.Run(i)
			want = append(want, consensus.Member{ID: g.id(i), Addr: g.addrs[i], Voter: true})
		}
		r.Do(r.Leader(), "add n 1")
		for i := range g.size {
			r.Until("the log has the addresses", func() bool { return !g.hasFile(i, "moved") })
			if got, n := nodeOf(t, r, i).Members(), r.Get(i, "n"); !slices.Equal(got, want) || n != "2" {
				t.Errorf("node %d has %v, and n is %s", i, got, n)
			}
		}
		r.StopAll()
	})
}

// TestRestoreAsOthers: the backup of three members becomes a group of two, with other ids and addresses.
func TestRestoreAsOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, _, _ := newBackupGroup(t)
		g := newMemGroup(t, 2)
		g.addrs = []string{"far:1", "far:2"}
		peers := []raftlog.Peer{{ID: "x", Addr: "far:1"}, {ID: "y", Addr: "far:2"}}
		g.with = func(node int, c *raftlog.Config) { c.NodeID, c.Peers = peers[node].ID, peers }
		for i := range g.size {
			copyTree(t, old.backupDisk, g.disk(i), "backup")
			if _, err := raftlog.RestoreAs(g.disk(i), "backup", g.dirs[i], nil); !errors.Is(err, raftlog.ErrConfig) {
				t.Errorf("no members: %v", err)
			}
			if _, err := raftlog.RestoreAs(g.disk(i), "backup", g.dirs[i], peers); err != nil {
				t.Fatal(err)
			}
		}
		r := consensustest.Start(t, g.cluster())
		r.Do(r.Leader(), "add n 1")
		if n, ids := r.Get(1, "n"), r.Log(1).Status().Peers; n != "6" || !slices.Equal(ids, []string{"x", "y"}) {
			t.Errorf("n is %s, the members are %v", n, ids)
		}
		r.StopAll()
	})
}

// TestRepairFromNewMember: a node gets its lost state from a member that only the log names.
func TestRepairFromNewMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newMemGroup(t, 2)
		g.tune = func(t *raftlog.Tuning) { t.TrailingLogs = 1 }
		g.with = func(node int, c *raftlog.Config) { c.Peers, c.Bootstrap = c.Peers[:node+1], node == 0 }
		r := consensustest.Start(t, g.cluster())
		first := nodeOf(t, r, r.Leader())
		if err := first.AddNode(t.Context(), raftlog.Peer{ID: g.id(1), Addr: g.addrs[1]}); err != nil {
			t.Fatal(err)
		}
		r.Do(0, "add n 1")
		r.Same()
		r.Until("the members are noted", func() bool { return g.hasFile(0, "members") && !g.hasFile(1, "rejoining") })
		if err := errors.Join(first.Snapshot(), r.Stop(0), g.disk(0).RemoveAll(g.dirs[0]+"/state")); err != nil {
			t.Fatal(err)
		}
		r.Run(0)
		if n := r.Get(0, "n"); n != "1" {
			t.Errorf("n is %q", n)
		}
		r.StopAll()
	})
}
