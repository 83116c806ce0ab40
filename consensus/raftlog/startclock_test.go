package raftlog_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

func startWithSharedClock(t *testing.T) (*consensustest.Running, *wrongClock) {
	t.Helper()
	g, clock := newMemGroup(t, 3), &wrongClock{}
	g.tune = func(t *raftlog.Tuning) { t.Heartbeat, t.CommitInterval = time.Second, time.Second }
	g.with = func(_ int, c *raftlog.Config) {
		c.Clock, c.CheckClock = clock.now, func(context.Context, time.Time) bool { return true }
	}
	r := consensustest.Start(t, g.cluster())
	r.Do(0, "add n 1")
	r.Same()
	return r, clock
}

func wantNoRefusal(t *testing.T, r *consensustest.Running) {
	t.Helper()
	<-time.After(2 * time.Second)
	for node := range 3 {
		if why := r.Log(node).Status().Refused; why != "" {
			t.Errorf("node %d refuses to lead: %s", node, why)
		}
	}
}

// TestOldSnapshotConfirmsNoClock: nodes start with clocks that are behind their log, but close to the time of their
// last snapshot. The correction of those clocks needs no operator, however long the first election takes.
func TestOldSnapshotConfirmsNoClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ahead = 4 * 24 * time.Hour
		r, clock := startWithSharedClock(t)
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
		wantNoRefusal(t, r)
	})
}

// TestClockThatReachesTheLogTime: clocks that start behind the log come close to its time, which waits for them. Their
// later correction needs no operator either.
func TestClockThatReachesTheLogTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, clock := startWithSharedClock(t)
		r.StopAll()
		clock.setOffset(-90 * time.Second)
		for node := range 3 {
			r.Run(node)
		}
		<-time.After(40 * time.Second)
		clock.setOffset(0)
		wantNoRefusal(t, r)
		r.Do(0, "add n 1")
	})
}

// TestJumpLongAfterCatchingUp: clocks start behind the log, reach its time and are never set. A jump long afterward is
// not their correction. CheckClock returns true, as the real one does with a single witness.
func TestJumpLongAfterCatchingUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, clock := startWithSharedClock(t)
		r.StopAll()
		clock.setOffset(-90 * time.Second)
		for node := range 3 {
			r.Run(node)
		}
		for range 22 { // 11 minutes of ordinary work
			<-time.After(30 * time.Second)
			r.Do(0, "add n 1")
		}
		clock.setOffset(365 * 24 * time.Hour)
		<-time.After(5 * time.Second)
		for node := range 3 {
			if s := r.Log(node).Status(); s.Refused != "clock_jump" || time.Until(s.LastStamp) > time.Minute {
				t.Errorf("node %d: the log's time is %v ahead; refused %q", node, time.Until(s.LastStamp), s.Refused)
			}
		}
	})
}
