//go:build integration

package exchange_test

import (
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestOldOffsetAfterAnUnsettledRecovery: an earlier recovery still waits for Tianjin, which has never run.
// Shanghai is settled, and its link has an offset from 0.6.0. A backup of this release needs only the inbox for it.
func TestOldOffsetAfterAnUnsettledRecovery(t *testing.T) {
	withInboxes(t, regiontest.Config{Absent: []federation.Region{tianjin}}, func(three *restoretest.ThreeRegions) {
		w := &restoretest.LostRegion{ThreeRegions: three}
		w.TakeBackup()
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		passTime(time.Minute)
		if got := w.Regions[beijing].Ledger.InForce().History.Unsettled; !slices.Equal(got, []federation.Region{tianjin}) {
			w.T.Fatalf("these peers are unsettled: %v", got)
		}
		w.Put(beijing, &ledger.Deliver{Peer: shanghai, NextOffset: 256}) // as a restored backup of 0.6.0 leaves it
		w.Pay(beijing, w.Niece, "new", "1.00")
		w.TakeBackup()
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.RestoreBeijing()
		w.Begin()
		if got := w.Regions[beijing].Ledger.InForce().History.Opaque; len(got) > 0 {
			w.T.Errorf("these peers hold back all requests: %v", got)
		}
	})
}
