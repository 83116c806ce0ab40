package raftlog

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
)

func TestOnlyBusyLeadersSpaceTheirEntries(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		busy                    bool
		queued                  int
		linger, entryTime, want time.Duration
	}{
		"alone":          {false, 1, 2 * ms, ms, 0},
		"quick entries":  {true, 1, 2 * ms, ms, 3 * ms},
		"slow entries":   {true, 1, 2 * ms, 50 * ms, 6 * ms},
		"a full pack":    {true, consensus.PackMax, 2 * ms, ms, 0},
		"without linger": {true, 1, -1, ms, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := &batcher{linger: c.linger, queue: make([]*proposal, c.queued)}
			b.spacing.expectsCommands, b.spacing.lastEntry = func() bool { return c.busy }, time.Now()
			b.spacing.entryTime.Store(int64(c.entryTime))
			b.awaitSpacing(t.Context())
			if waited := time.Since(b.spacing.lastEntry); waited != c.want {
				t.Errorf("%s: %v of virtual time, not %v", name, waited, c.want)
			}
		})
	}
}
