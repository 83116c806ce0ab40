package leader_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/leader"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// group is a node's view of who leads.
type group struct {
	consensus.Log

	mu     sync.Mutex
	leads  bool
	change chan struct{}
}

func (g *group) Leadership() (consensus.Leadership, <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return consensus.Leadership{Leader: g.leads}, g.change
}

func (g *group) setLeader(leads bool) {
	g.mu.Lock()
	g.leads = leads
	close(g.change)
	g.change = make(chan struct{})
	g.mu.Unlock()
	synctest.Wait()
}

// TestRun: work begins once in each leadership, ends with it, and never runs twice at once; only its own fault ends
// Run.
func TestRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := &group{change: make(chan struct{})}
		fault := errors.New("a damaged state")
		begun, running := 0, 0
		var failure error
		done := make(chan error, 1)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		work := func(ctx context.Context) error {
			begun++
			running++
			defer func() { running-- }()
			if failure != nil {
				return failure
			}
			if begun == 1 {
				return nil // all is done; it is not done again before the next leadership
			}
			leader.Pause(ctx, time.Hour)
			return ctx.Err()
		}
		go func() { done <- leader.Run(ctx, g, work) }()
		want := func(what string, wantBegun, wantRunning int) {
			t.Helper()
			synctest.Wait()
			if begun != wantBegun || running != wantRunning {
				t.Fatalf("%s: begun %d times, %d run", what, begun, running)
			}
		}
		want("a follower", 0, 0)
		g.setLeader(true)
		want("the first leadership", 1, 0)
		g.setLeader(false)
		g.setLeader(true)
		want("the second one", 2, 1)
		g.setLeader(false)
		want("a follower again", 2, 0)
		failure = fault
		g.setLeader(true)
		if err := <-done; !errors.Is(err, fault) {
			t.Errorf("a fault ends with %v", err)
		}
		failure = nil
		go func() { done <- leader.Run(ctx, g, work) }()
		want("a new Run", 4, 1)
		cancel()
		if err := <-done; err != nil {
			t.Errorf("the end of the node ends with %v", err)
		}
	})
}
