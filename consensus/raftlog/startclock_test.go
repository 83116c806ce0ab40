package raftlog_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// TestOldSnapshotConfirmsNoClock: nodes start with clocks that are behind their log, but close to the time of their
// last snapshot. The correction of those clocks needs no operator, however long the first election takes.
func TestOldSnapshotConfirmsNoClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ahead = 4 * 24 * time.Hour
		g, clock := newMemGroup(t, 3), &wrongClock{}
		g.with = func(_ int, c *raftlog.Config) {
			c.Clock, c.CheckClock = clock.now, func(context.Context, time.Time) bool { return true }
		}
		r := consensustest.Start(t, g.cluster())
		r.Do(0, "add n 1")
		r.Same()
		if err := nodeOf(t, r, 0).Snapshot(); err != nil {
			t.Fatal(err)
		}
		r.StopAll()
		clock.setOffset(ahead)
		for node := range 3 {
			r.Run(node)
		}
		r.Do(0, "add n 1")
		r.Same()
		r.StopAll()

		clock.setOffset(0)
		r.Run(0)
		<-time.After(2 * time.Second)
		r.Run(1)
		r.Run(2)
		r.Same()
		clock.setOffset(ahead)
		<-time.After(2 * time.Second)
		for node := range 3 {
			if why := r.Log(node).Status().Refused; why != "" {
				t.Errorf("node %d refuses to lead: %s", node, why)
			}
		}
	})
}
