package raftlog_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// TestLeaseNeedsDelayedVotes: reads in quick succession cost calls to the followers only where elections are too short
// for a lease.
func TestLeaseNeedsDelayedVotes(t *testing.T) {
	const reads = 100
	for election, leased := range map[time.Duration]bool{199 * time.Millisecond: false, 200 * time.Millisecond: true} {
		synctest.Test(t, func(t *testing.T) {
			g := newMemGroup(t, 3)
			g.tune = func(t *raftlog.Tuning) { t.Heartbeat = election }
			r := consensustest.Start(t, g.cluster())
			r.Leader()
			time.Sleep(2 * time.Second) // the members have told each other their statuses
			leader := nodeOf(t, r, r.Leader())
			before := raftlog.CountCalls(leader)
			for range reads {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				err := leader.Read(ctx, func(consensus.Reader) error { return nil })
				if cancel(); err != nil {
					t.Fatal(err)
				}
			}
			if calls := raftlog.CountCalls(leader) - before; (calls < reads) != leased {
				t.Errorf("elections of %v: %d calls for %d reads", election, calls, reads)
			}
		})
	}
}
