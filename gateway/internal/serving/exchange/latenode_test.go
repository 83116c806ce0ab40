//go:build integration

package exchange_test

import (
	"context"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/cluster/upgrade"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// emptyFolder is the data folder of a node that has just joined.
type emptyFolder struct{ awaits bool }

func (f *emptyFolder) AwaitsInboxes() bool { return f.awaits }

func (f *emptyFolder) AwaitInboxes() error {
	f.awaits = true
	return nil
}

// TestLateNodeOfRestoredRegionStarts: this release has restored a backup of 0.6.0 without inboxes. The
// format waits for the last member, which starts only after the recovery has finished. Restored data must open there.
func TestLateNodeOfRestoredRegionStarts(t *testing.T) {
	c := regiontest.Config{ListsPairs: true, Format: ledger.FormatServed}
	withInboxes(t, c, func(three *restoretest.ThreeRegions) {
		w := &restoretest.LostRegion{ThreeRegions: three}
		setProtocols(three, federation.ProtocolWallet)
		w.TakeBackup()
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		r := w.Regions[beijing]
		var late *upgrade.Upgrader
		late = upgrade.New(upgrade.Deps{
			Log: r.Log, Ledger: r.Ledger, Logger: r.Logger(), Excuse: &emptyFolder{},
			Ask: func(context.Context) map[string]int {
				return map[string]int{"first": ledger.FormatNewest, "second": ledger.FormatNewest, "late": late.Announce()}
			},
		})
		ctx, cancel := context.WithTimeout(w.T.Context(), time.Minute)
		defer cancel()
		if err := late.Run(ctx); err != nil {
			w.T.Errorf("the node stops: %v", err)
		}
	})
}
