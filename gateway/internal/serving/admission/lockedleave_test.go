package admission_test

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/internal/serving/admission"
)

// TestImpatientClientOfLockedAccount: the client gives up before each hold of one locked account times out. That
// says as little about the region as those timeouts would, so another patient still gets a place.
func TestImpatientClientOfLockedAccount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var gate admission.Gate
		take := func(grant string) (*admission.Place, error) {
			r := admission.Request{Step: admission.Hold, Region: "110000", Platform: "hospital", Subject: grant}
			return gate.Take(t.Context(), r, time.Now())
		}
		for round := range 30 {
			var locked [2]*admission.Place
			for i := range locked {
				var err error
				if locked[i], err = take("locked"); err != nil {
					t.Fatalf("round %d: %v", round, err)
				}
			}
			other, err := take("other")
			if err != nil {
				t.Fatalf("round %d: %v", round, err)
			}
			another, err := take("another")
			if err != nil {
				t.Fatalf("round %d: %v", round, err)
			}
			other.Leave()
			another.Leave()
			time.Sleep(2500 * time.Millisecond)
			for _, place := range locked {
				place.Leave()
			}
		}
	})
}

// TestGrantLimitFollowsItsHolds: a fast response at most doubles the limit of a grant, and holds that are
// abandoned late lower it.
func TestGrantLimitFollowsItsHolds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var gate admission.Gate
		takeAll := func(want int) []*admission.Place {
			t.Helper()
			r := admission.Request{Step: admission.Hold, Region: "110000", Platform: "hospital", Subject: "busy"}
			var places []*admission.Place
			for {
				place, err := gate.Take(t.Context(), r, time.Now())
				if err != nil && len(places) != want {
					t.Fatalf("%d more places, want %d", len(places), want)
				} else if err != nil {
					return places
				}
				places = append(places, place)
			}
		}
		takeAll(2)[0].Done() // the other hold stays in progress
		later := takeAll(3)
		time.Sleep(2 * time.Second)
		for _, place := range later {
			place.Leave()
		}
		takeAll(0)
	})
}
