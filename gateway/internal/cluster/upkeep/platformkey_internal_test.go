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

// TestSecondRenewalKeepsTheAnnouncedStart: officers order another renewal while the key of an early one waits
// for the platforms. That key must not begin to sign before the time that the platforms were given.
func TestSecondRenewalKeepsTheAnnouncedStart(t *testing.T) {
	t.Parallel()
	start := began.AddDate(0, 0, 2)
	in := listing("110000", listedKey("former", federation.UseSign, began, 40),
		listedKey("next", federation.UseSign, start, 730))
	in.Upkeep.Since, in.Upkeep.Renewal = began, access.RenewalRecord{Number: 2, Ordered: start.Add(day)}
	in.Upkeep.Renewed = []string{"next"}
	if got := ListPlatformKeys(in, start.Add(day))[0].ID; got != "former" {
		t.Errorf("the %s key signs", got)
	}
}

// A renewal is ordered while a key that was made by hand has yet to start. That key must keep its start.
func TestHandMadeKeyKeepsItsStart(t *testing.T) {
	t.Parallel()
	start := began.AddDate(0, 0, 5)
	in := listing("110000", listedKey("former", federation.UseSign, began.AddDate(0, 0, -300), 335),
		listedKey("manual", federation.UseSign, start, 730))
	in.Upkeep.Since, in.Upkeep.Renewal = began, access.RenewalRecord{Number: 1, Ordered: began.Add(day), Sign: "next"}
	if got := ListPlatformKeys(in, start.Add(day))[0].ID; got != "manual" {
		t.Errorf("the %s key signs", got)
	}
}
