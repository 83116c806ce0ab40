package raftlog_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// TestHandOverToMember: only the leader hands over, and only to a voter that could serve.
func TestHandOverToMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, disks := newTightGroup(t, 3, 1e10)
		r := consensustest.Start(t, g.cluster())
		first := r.Leader()
		leader, full, well := nodeOf(t, r, first), (first+1)%3, (first+2)%3
		fillDisks(96, disks[full])
		if _, err := nodeOf(t, r, well).HandOverTo(t.Context(), g.id(full)); !errors.Is(err, consensus.ErrNoLeader) {
			t.Errorf("by a follower: %v", err)
		}
		if _, err := leader.HandOverTo(t.Context(), "stranger"); err == nil {
			t.Error("to a stranger: no error")
		}
		if done, err := leader.HandOverTo(t.Context(), g.id(full)); done || err != nil {
			t.Errorf("to a full disk: %v, %v", done, err)
		}
		if done, err := leader.HandOverTo(t.Context(), g.id(well)); !done || err != nil {
			t.Fatalf("to a member that is well: %v, %v", done, err)
		}
		r.Until("that member leads", func() bool { return r.Log(well).Status().State == "leader" })
	})
}

// TestHasDiskFailed: a node that is stopped during a write that does not end says so.
func TestHasDiskFailed(t *testing.T) {
	for _, used := range []uint64{0, 100} {
		synctest.Test(t, func(t *testing.T) {
			g, disks := newTightGroup(t, 1, 1e10)
			disks[0].used.Store(used)
			n, err := raftlog.New(g.config(0))
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			if err = n.Run(ctx); n.HasDiskFailed() != (used == 100) {
				t.Errorf("at %d %%: %v after %v", used, n.HasDiskFailed(), err)
			}
			fillDisks(0, disks...)
		})
	}
}
