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
		nodeOf(t, r, well).SetLeaving(true)
		if heirs := leader.ListHeirs(t.Context()); len(heirs) > 0 {
			t.Errorf("one is full, one is leaving: %v", heirs)
		}
		nodeOf(t, r, well).SetLeaving(false)
		heirs := leader.ListHeirs(t.Context())
		if len(heirs) != 1 || heirs[0].ID != g.id(well) {
			t.Fatalf("one is well: %v", heirs)
		}
		if err := nodeOf(t, r, full).PassLeadership(t.Context(), heirs[0]); !errors.Is(err, consensus.ErrNoLeader) {
			t.Errorf("by a follower: %v", err)
		}
		if err := leader.PassLeadership(t.Context(), heirs[0]); err != nil {
			t.Fatal(err)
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
