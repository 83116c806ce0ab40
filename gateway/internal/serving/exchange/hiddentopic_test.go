//go:build integration

package exchange_test

import (
	"slices"
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestPairTopicInASkippedDirectory: Tianjin is admitted with pair topics after a backup of 0.6.0, and
// changes over later. The restored region gets only the newest directory, which still has the pair's entry.
func TestPairTopicInASkippedDirectory(t *testing.T) {
	var later federation.DirectoryData
	c := regiontest.Config{ListsPairs: true, Format: ledger.FormatServed, Absent: []federation.Region{tianjin}}
	c.Directory = func(d *federation.DirectoryData) {
		later = *d
		d.Members = slices.DeleteFunc(slices.Clone(d.Members), func(m federation.Member) bool { return m.Code == tianjin })
		d.Pairs = slices.DeleteFunc(slices.Clone(d.Pairs), func(p federation.Pair) bool {
			return p.A == tianjin || p.B == tianjin
		})
	}
	withInboxes(t, c, func(three *restoretest.ThreeRegions) {
		w := &restoretest.LostRegion{ThreeRegions: three}
		w.TakeBackup()
		w.Data.Members, w.Data.Pairs = later.Members, later.Pairs
		for _, protocol := range []uint16{federation.ProtocolWallet, federation.ProtocolInbox} {
			for i := range w.Data.Members {
				if m := &w.Data.Members[i]; m.Code == tianjin {
					m.Protocol = protocol
				}
			}
			w.Must(w.UpdateDirectory(w.T.Context()))
		}
		w.RestoreBeijing()
		w.Put(beijing, &ledger.SetDirectory{Signed: w.Directory.Signed()})
		w.Begin()
		in := w.Regions[beijing].Ledger.InForce()
		if !in.Directory.HasPair(beijing, tianjin) || !in.History.IsPending(tianjin) {
			w.T.Fatalf("Tianjin is not a pending peer with an entry: %+v", in.History)
		}
		if !slices.Contains(in.History.Opaque, tianjin) {
			t.Errorf("only these peers may have paid any request: %v", in.History.Opaque)
		}
	})
}
