//go:build integration && !race

package simtest_test

import (
	"slices"
	"testing"
)

// TestDrillsWithMoreSeeds runs each drill alone with the fixed seeds that TestDrills leaves out.
func TestDrillsWithMoreSeeds(t *testing.T) {
	t.Parallel()
	var plans []plan
	for _, d := range listDrills() {
		for seed := uint64(1); seed <= d.fixedSeeds; seed++ {
			if seed > 1 || slices.Contains(longDrills, d.name) {
				plans = append(plans, planDrill(seed, d))
			}
		}
	}
	plans = append(plans, drawPlan(286935626)) // The center gets its first day of a month after the cut-off.
	plans = append(plans, drawPlan(585701237)) // A successor needs an absent region's lines after a change of the center.
	plans = append(plans, drawPlan(585701201)) // A wallet spends refunds that a repair later turns into suspense items.
	plans = append(plans, drawPlan(430931201)) // A recovered payment has overdrawn an older wallet, and is refunded.
	plans = append(plans, drawPlan(60640455))  // A region has an open transfer of a round when it is merged.
	runPlans(t, plans)
}
