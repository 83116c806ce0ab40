package upkeep

// This test needs the directories of upkeep_internal_test.go.

import (
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/fsm/access"
)

// TestEarlyRenewalWaitsForPlatforms: a region opts in because its keys expire soon, and the authority lists the
// renewed key without the veto period. The platforms do not have that key yet.
func TestEarlyRenewalWaitsForPlatforms(t *testing.T) {
	t.Parallel()
	for _, days := range []int{2, 20} {
		start := began.AddDate(0, 0, days)
		in := listing("110000", listedKey("former", federation.UseSign, began, days+12),
			listedKey("next", federation.UseSign, start, 730))
		in.Upkeep.Since, in.Upkeep.Renewal = began, access.RenewalRecord{Number: 1, Sign: "next"}
		if got := ListPlatformKeys(in, start.Add(day))[0].ID; got != "former" {
			t.Errorf("renewed %d days after the opt-in: the %s key signs", days, got)
		}
	}
}
