package policy_test

import (
	"testing"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
)

// TestSeasonAcrossNewYear ends on 29 February, which 2027 does not have.
func TestSeasonAcrossNewYear(t *testing.T) {
	t.Parallel()
	p := policy.Premium{SeasonFrom: 1010, SeasonTo: 229}
	for text, left := range map[string]int{
		"2026-10-09": 0, "2026-10-10": 142, "2026-12-31": 60, "2027-01-01": 59, "2027-02-28": 1, "2027-03-01": 0,
	} {
		day, err := date.Parse(text)
		right := p.DaysLeft(day) == left && p.CollectsFor(day) == 2027
		if err != nil || p.InSeason(day) != (left > 0) || left > 0 && !right {
			t.Errorf("%s: %d days left for %d, %v", text, p.DaysLeft(day), p.CollectsFor(day), err)
		}
	}
}
