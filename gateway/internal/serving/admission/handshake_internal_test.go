package admission

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// TestLackOfConnectionsLowersTheLimit: a short burst of handshakes changes nothing. If more arrive, few new
// payments are admitted, so that the others are rejected quickly and free their connections.
func TestLackOfConnectionsLowersTheLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var gate Gate
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		countPlaces := func(step Step) []*Place {
			var places []*Place
			for {
				place, err := gate.Take(ctx, Request{Step: step, Platform: "hospital"}, time.Now())
				if err != nil {
					return places
				}
				places = append(places, place)
			}
		}
		wantPlaces := func(want float64) {
			t.Helper()
			places := countPlaces(Log)
			if len(places) != int(want) {
				t.Errorf("%d places, want %v", len(places), want)
			}
			for _, place := range places {
				place.Leave()
			}
		}
		connect := func() {
			go func() { _ = gate.awaitHandshake(ctx, "hospital") }()
			synctest.Wait()
		}
		countPlaces(handshake) // They stay occupied, so that all later handshakes wait.
		time.Sleep(crowdedFor)
		for range 2 * handshakesCrowd {
			connect()
		}
		wantPlaces(tuningOf(Log).first)
		time.Sleep(crowdLasts)
		connect()
		wantPlaces(tuningOf(Log).least)
	})
}
