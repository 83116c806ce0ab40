package raftlog_test

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// TestFirstCommand: each leader's own command comes before those that have waited for it.
func TestFirstCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newMemGroup(t, 3)
		g.with = func(node int, c *raftlog.Config) {
			c.FirstCommand = func(time.Time) []byte { return []byte("once " + g.id(node) + " n 10") }
		}
		r := consensustest.Start(t, g.cluster())
		old := r.Leader()
		if got := r.Do(old, "once a n 1"); got != "11" {
			t.Errorf("with the first leader: %s", got)
		}
		if err := r.Stop(old); err != nil {
			t.Fatal(err)
		}
		if got := r.Do((old+1)%3, "once b n 1"); got != "22" {
			t.Errorf("with the second leader: %s", got)
		}
	})
}
