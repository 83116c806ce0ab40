//go:build integration

package exchange_test

import (
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestMemberThatNeverRanHoldsBackNothing: all members have always had inboxes. Tianjin was admitted with a
// pair entry, as office admit writes one for every member that --with does not name, and has not started yet. The inbox
// shows that it has paid nothing.
func TestMemberThatNeverRanHoldsBackNothing(t *testing.T) {
	t.Parallel()
	keepClosed := func(d *federation.DirectoryData) {
		d.Pairs = []federation.Pair{{A: beijing, B: tianjin, From: federation.NeverOpen, Until: federation.NeverOpen}}
	}
	for name, change := range map[string]func(*federation.DirectoryData){"no entry": nil, "closed entry": keepClosed} {
		t.Run(name, func(t *testing.T) {
			c := regiontest.Config{Absent: []federation.Region{tianjin}, Directory: change}
			withInboxes(t, c, func(three *restoretest.ThreeRegions) {
				w := &restoretest.LostRegion{ThreeRegions: three}
				w.TakeBackup()
				w.RestoreBeijing()
				w.Begin()
				w.Finish()
				if got := w.Regions[beijing].Ledger.InForce().History.Opaque; len(got) > 0 {
					w.T.Errorf("these peers hold back all requests: %v", got)
				}
				if _, err := w.Request(beijing, w.Child, "new", "1.00"); err != nil {
					w.T.Errorf("a new bill: %v", err)
				}
			})
		})
	}
}
