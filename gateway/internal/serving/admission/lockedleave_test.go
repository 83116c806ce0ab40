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
		for round := range 20 {
			var locked [4]*admission.Place
			for i := range locked {
				locked[i], _ = take("locked")
			}
			other, err := take("other")
			if err != nil {
				t.Fatalf("round %d: %v", round, err)
			}
			other.Done()
			time.Sleep(2500 * time.Millisecond)
			for _, place := range locked {
				place.Leave()
			}
		}
	})
}
