//go:build integration

package simtest_test

import "testing"

// TestDrillsWithMoreSeeds runs each drill alone with the fixed seeds that follow its first one.
func TestDrillsWithMoreSeeds(t *testing.T) {
	t.Parallel()
	var plans []plan
	for _, d := range listDrills() {
		for seed := uint64(2); seed <= d.fixedSeeds; seed++ {
			plans = append(plans, planDrill(seed, d))
		}
	}
	runPlans(t, plans)
}
