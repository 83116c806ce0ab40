package exchange_test

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestBacklogOfEmptyParcels: the parcels that have waited for a new leader are no flood, so it hears the peer
// immediately. As many are one if no honest peer would have dated them so.
func TestBacklogOfEmptyParcels(t *testing.T) {
	t.Parallel()
	const parcels = 4000
	for name, apart := range map[string]time.Duration{"honest": time.Second, "flood": time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
				for i := range parcels {
					p.sendParcel(federation.Content{Time: time.Now().Add(time.Duration(i-parcels) * apart)})
					synctest.Wait()
				}
				p.sendParcel(federation.Content{Messages: []federation.Message{p.message()}})
				passTime(100 * time.Millisecond)
				if heard := p.linkRecord().In.Applied == 1; heard != (name == "honest") {
					t.Errorf("heard immediately: %t", heard)
				}
			})
		})
	}
}

// TestQuietInboxLeavesLittleToReread: the next leader begins near the inbox's end, also after the broker was emptied.
func TestQuietInboxLeavesLittleToReread(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		beat := p.packParcel(federation.Content{})
		for _, records := range []int64{1000, 300} {
			for range records {
				p.Bus.Inject(inLane(), beat)
			}
			passTime(2 * time.Second)
			stored, err := leader.ReadOwnState(p.sh.Log, p.sh.Ledger, ledger.View.Inbox)
			left := int64(len(p.Bus.Records(federation.Inbox(shanghai)))) - stored.NextOffset
			if err != nil || left < 0 || left >= 32 {
				t.Errorf("%d of %d records are left", left, records)
			}
			p.Bus.Forget()
			passTime(2 * time.Second)
		}
	})
}
