package api

import (
	"context"
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
)

// TestHoldBackEnds: how long a request waits, in virtual time.
func TestHoldBackEnds(t *testing.T) {
	for name, c := range map[string]struct {
		why              hindrance
		leaderless, want time.Duration
	}{
		"a leader has seen it":    {},
		"overload":                {why: hindranceBusy},
		"no leader answers":       {why: hindranceNoLeader, want: 3 * time.Second},
		"a long hand-over":        {why: hindranceChange, want: 10 * time.Second},
		"in an election":          {hindranceNoLeader, time.Second, 2 * time.Second},
		"long without any leader": {hindranceNoLeader, time.Minute, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &Server{Deps: Deps{HoldBack: 3 * time.Second}}
			s.gate.noteLeader(c.leaderless == 0)
			time.Sleep(c.leaderless)
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			began := time.Now()
			s.holdBack(ctx, func() hindrance { return c.why })
			if took := time.Since(began); took < c.want || took > c.want+holdMax {
				t.Errorf("%s: %s", name, took)
			}
		})
	}
}

// TestPauseWaitsForRequests: and lets no new one in.
func TestPauseWaitsForRequests(t *testing.T) {
	var s Server
	s.gate.admitRequest()
	empty := s.PauseRequests()
	select {
	case <-empty:
		t.Error("a request is under way")
	default:
	}
	if s.gate.admitRequest() {
		t.Fatal("admitted in the pause")
	}
	s.gate.endRequest()
	<-empty
	if s.ResumeRequests(); !s.gate.admitRequest() {
		t.Error("kept out after the pause")
	}
}

// TestNoReadWorksTwice: also if there were more than can be handed on, or a term lies between the leaders.
func TestNoReadWorksTwice(t *testing.T) {
	began := time.Unix(1e9, 0)
	read := func(at *term, i int) bool {
		var id nonceID
		binary.BigEndian.PutUint64(id[:], uint64(i))
		dated := began.Add(time.Duration(i) * 1001)
		return at.knowsReadsOf(dated) && at.recordRead(id, dated)
	}
	const reads = readsMax + 100
	old := &Server{auth: &auth{}}
	old.auth.term.updateLeadership(consensus.Leadership{Term: 5, Leader: true}, began)
	for i := range reads {
		if !read(&old.auth.term, i) {
			t.Fatalf("read %d is refused", i)
		}
	}
	for number, inherits := range map[uint64]bool{6: true, 7: false} {
		next := &term{fetch: old.HandOnReads}
		next.updateLeadership(consensus.Leadership{Term: number, Leader: true}, began.Add(time.Minute))
		for i := range reads {
			if read(next, i) {
				t.Fatalf("term %d: read %d works twice", number, i)
			}
		}
		if read(next, reads) != inherits {
			t.Errorf("term %d: a read that has waited: want %t", number, inherits)
		}
	}
	if read(&old.auth.term, reads) {
		t.Error("the old leader takes a read after it has handed its own on")
	}
}
