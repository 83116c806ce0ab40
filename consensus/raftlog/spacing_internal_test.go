package raftlog

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
)

// TestOnlyBusyLeadersSpaceTheirEntries checks that the spacing grows only if entries are both slow and large.
func TestOnlyBusyLeadersSpaceTheirEntries(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		busy                    bool
		queued, commands        int
		linger, entryTime, want time.Duration
	}{
		"alone":               {false, 1, 1, 2 * ms, ms, 0},
		"alone after a load":  {false, 1, 100, 2 * ms, 50 * ms, 0},
		"quick entries":       {true, 1, 1, 2 * ms, ms, 3 * ms},
		"quick large entries": {true, 1, 100, 2 * ms, ms, 3 * ms},
		"slow entries":        {true, 1, 1, 2 * ms, 50 * ms, 6 * ms},
		"slow medium entries": {true, 1, 4, 2 * ms, 50 * ms, 24 * ms},
		"slow large entries":  {true, 1, 100, 2 * ms, 50 * ms, 32 * ms},
		"a full pack":         {true, consensus.PackMax, 1, 2 * ms, ms, 0},
		"without linger":      {true, 1, 100, -1, ms, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := &batcher{linger: c.linger, queue: make([]*proposal, c.queued)}
			b.spacing.expectsCommands = func() bool { return c.busy }
			for range 100 {
				b.spacing.recordEntry(time.Now(), c.commands)
			}
			b.spacing.entryTime.Store(int64(c.entryTime))
			b.awaitSpacing(t.Context())
			if waited := time.Since(b.spacing.lastEntry).Round(time.Microsecond); waited != c.want {
				t.Errorf("%s: %v of virtual time, not %v", name, waited, c.want)
			}
		})
	}
}
