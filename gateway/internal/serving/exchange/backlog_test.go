package exchange_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestBacklogOfHeartbeats: the heartbeats that have waited for a new leader are no flood, so it hears the peer at once.
// As many are one if no honest peer would have dated them so.
func TestBacklogOfHeartbeats(t *testing.T) {
	t.Parallel()
	const beats = 4000
	for name, apart := range map[string]time.Duration{"honest": time.Second, "flood": time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
				for i := range beats {
					p.sendParcel(federation.Content{Time: time.Now().Add(time.Duration(i-beats) * apart)})
				}
				p.sendParcel(federation.Content{Messages: []federation.Message{p.message()}})
				passTime(100 * time.Millisecond)
				if heard := p.linkRecord().In.Applied == 1; heard != (name == "honest") {
					t.Errorf("heard at once: %t", heard)
				}
			})
		})
	}
}

// TestQuietLaneLeavesLittleToReread: the next leader begins near the lane's end, also after the broker was emptied.
func TestQuietLaneLeavesLittleToReread(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		beat := p.packParcel(federation.Content{})
		for _, records := range []int64{1000, 300} {
			for range records {
				p.Bus.Inject(inLane(), beat)
			}
			passTime(time.Second)
			if left := records - p.linkRecord().NextOffset; left < 0 || left >= 256 {
				t.Errorf("%d of %d records are left", left, records)
			}
			p.Bus.Forget()
			passTime(2 * time.Second)
		}
	})
}
