package service_test

import (
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/federation"
)

// TestKeyTroubleShrinksNoLimit: after this node's keys have stalled, a peer gets the same load as before. Otherwise,
// payments are rejected with an overload of that peer.
func TestKeyTroubleShrinksNoLimit(t *testing.T) {
	t.Parallel()
	withSlowPayers(t, func(w *slowPayers) {
		patients := w.addPatients(100, false, shanghai)
		letPass(2 * time.Second)
		var stalled atomic.Bool
		w.fz.Exchange.HadKeyTrouble = func(time.Duration) bool { return stalled.Load() }
		w.core.Delay.Store(int64(200 * time.Millisecond))
		pay := func(seconds int) map[string]int {
			var all sync.WaitGroup
			r := w.offer(&all, "hospital", patients, 25, seconds)
			all.Wait()
			return r.counts
		}
		before, responses := pay(2), federation.Lane{From: shanghai, To: fuzhou}
		stalled.Store(true)
		w.Bus.Cut(responses) // Fuzhou cannot decrypt them.
		pay(8)
		w.Bus.Mend(responses)
		stalled.Store(false)
		letPass(20 * time.Second) // Shanghai has no backlog after this.
		if after := pay(2); !maps.Equal(before, after) {
			w.t.Errorf("the results were %v before the stall, and are %v after it", before, after)
		}
	})
}
