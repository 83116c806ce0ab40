package raftlog_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// TestNoReadUnderLeaseAfterHandover: the leader hands over inside its lease and never hears of the election. It
// must serve no read once its successor leads. The test fails without the wait in voteGuard.RequestVote.
func TestNoReadUnderLeaseAfterHandover(t *testing.T) {
	for _, restart := range []bool{false, true} {
		for offset := range 10 {
			synctest.Test(t, func(t *testing.T) { readAfterHandover(t, restart, time.Duration(offset)*3*time.Millisecond) })
		}
	}
}

func readAfterHandover(t *testing.T, restart bool, offset time.Duration) {
	t.Helper()
	g := newMemGroup(t, 3)
	var deaf atomic.Value
	g.with = func(_ int, c *raftlog.Config) {
		dial := c.Dial
		c.Dial = func(ctx context.Context, network, to string) (net.Conn, error) {
			conn, err := dial(ctx, network, to)
			return mutedConn{conn, func() bool { return deaf.Load() == to }}, err
		}
	}
	r := consensustest.Start(t, g.cluster())
	r.Leader()
	time.Sleep(2*time.Second + offset)
	old := r.Leader()
	heir, third := (old+1)%3, (old+2)%3
	r.Do(old, "set k old")
	if restart {
		_ = r.Stop(third)
		r.Run(third)
	}
	synctest.Wait()
	deaf.Store(g.addrs[old])
	go func() {
		_ = nodeOf(t, r, old).PassLeadership(t.Context(), consensus.Member{ID: g.id(heir), Addr: g.addrs[heir]})
	}()
	synctest.Wait()
	g.net.isolate(g.addrs[old], true)
	leads := func(node int) bool { return r.Log(node).Status().State == "leader" }
	for began := time.Now(); time.Since(began) < 100*time.Millisecond; time.Sleep(time.Millisecond) {
		if !leads(heir) {
			continue
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Microsecond)
		err := r.Log(old).Read(ctx, func(consensus.Reader) error { return nil })
		if cancel(); err == nil {
			t.Fatalf("restart %t: the old leader reads %v after the handover", restart, time.Since(began))
		}
	}
	r.Until("a successor", func() bool { return leads(heir) || leads(third) })
}

// mutedConn is a connection whose writes fail while isMuted says so.
type mutedConn struct {
	net.Conn

	isMuted func() bool
}

func (m mutedConn) Write(p []byte) (int, error) {
	if m.isMuted() {
		return 0, errors.New("lost")
	}
	return m.Conn.Write(p)
}
