package raftlog_test

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// TestLargeEntriesMakeASnapshotDue: the log that a start must replay is limited in bytes, not only in entries.
func TestLargeEntriesMakeASnapshotDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newMemGroup(t, 1)
		g.tune = func(tuning *raftlog.Tuning) { tuning.SnapshotInterval = time.Second }
		r := consensustest.Start(t, g.cluster())
		node := nodeOf(t, r, r.Leader())
		findSnapshot := func() uint64 {
			r.Do(0, "set key value")
			time.Sleep(5 * time.Second)
			return node.Status().Snapshot
		}
		before := findSnapshot()
		if err := raftlog.CountLargeEntries(node); err != nil {
			t.Fatal(err)
		}
		if due, after := findSnapshot(), findSnapshot(); before != 0 || due == 0 || after != due {
			t.Errorf("the newest snapshot was at %d, then at %d and %d", before, due, after)
		}
	})
}
