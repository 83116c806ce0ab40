//go:build integration || race

package exchange_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestRequestedTopUpExpires: the end of the grant's validity fails a top-up that still waits.
func TestRequestedTopUpExpires(t *testing.T) {
	t.Parallel()
	withCoveredLimitAfter(t, 15*time.Hour+50*time.Minute, both, 1, func(w *limitRegion) {
		_, _, err := w.fz.Service.PatchGrant(w.t.Context(), regiontest.RequestKey("until"), w.grant,
			client.GrantPatch{ValidUntil: client.Set(date.Of(time.Now()).String())})
		w.must(err)
		passTime(time.Until(date.Of(time.Now()).AddDays(1).Start()) - 10*time.Second)
		w.silenceHolds()
		w.wantTopUp("late", 100_00, "requested")
		passTime(time.Minute)
		w.rec.AnswerWith(nil)
		passTime(3 * time.Minute)
		w.wantAmounts(0, 0, 5000_00)
		if sum := w.sumTopUps(); sum != 1000_00 {
			w.t.Errorf("the top-ups add up to %s", sum)
		}
	})
}
