//go:build integration && linux

package alerts_test

import (
	"context"
	"io"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/internal/daemon"
)

// switchedDatabase loses the packets of every call that begins while it is down.
type switchedDatabase struct {
	adapters.Core

	down *atomic.Bool
}

func (d switchedDatabase) Probe(ctx context.Context) error {
	if d.down.Load() {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (d switchedDatabase) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	if d.Probe(ctx) != nil {
		return adapters.Account{}, adapters.ErrUnavailable
	}
	return d.Core.Person(ctx, p)
}

type pausedReader struct{ until *atomic.Pointer[time.Time] }

func (r pausedReader) Write(b []byte) (int, error) {
	if until := r.until.Load(); until != nil {
		time.Sleep(time.Until(*until))
	}
	return len(b), nil
}

// The leader's log collector pauses for 20 seconds, which costs no payment. Soon afterward, the node that leads then
// loses its way to the database.
func TestHarmlessHandoverDoesNotBlockANeededOne(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		until, down := new(atomic.Pointer[time.Time]), map[*machine]*atomic.Bool{}
		n := startHungNode(t, func(n *hungNode) {
			for _, m := range n.w.machines[:3] {
				down[m] = new(atomic.Bool)
				m.deps.Core = switchedDatabase{m.deps.Core, down[m]}
			}
			opened := make(chan io.Writer)
			go func() {
				_ = daemon.WithOutput(pausedReader{until}, func(w io.Writer) error {
					opened <- w
					<-n.released
					return nil
				})
			}()
			n.deps.Output = <-opened
			n.deps.Logger = slog.New(slog.NewJSONHandler(n.deps.Output, nil))
		})
		time.Sleep(10 * time.Second)
		until.Store(new(time.Now().Add(20 * time.Second)))
		n.deps.Logger.Info("a line")
		time.Sleep(30 * time.Second)
		second := n.w.findNode(true)
		t.Logf("the leader was %s, and is %s", n.cfg.NodeID, second.cfg.NodeID)
		n.w.bj = second
		n.await("a bill is paid", n.w.payToday)
		down[second].Store(true)
		time.Sleep(time.Minute)
		if n.w.findNode(true) == second {
			t.Errorf("%s still leads after a minute without its database; a bill is paid: %t",
				second.cfg.NodeID, n.w.payToday())
		}
	})
}
