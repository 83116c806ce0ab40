//go:build !race

package simtest_test

// This file has the seeds that every run of the tests repeats. They would take too long with the race detector.

import (
	"slices"
	"testing"
)

// fixedSeeds together have every action and every setting. Seed 289 restores a quiet core system to a month ago. Seed
// 1043 restores a gateway to before a repair. In the next three, the replacement of a lost wallet is rejected, a bill
// is settled after possible_duplicate, and a person dies while a recovery waits for a peer. In the next four, a core
// system loses a hold that is then released, a refund to a wallet, and a peer's payment from a wallet, and is repaired
// while the daily check counts the days of people who have left. In the next two, a request ID is 400 days old, and
// a refund reaches an expired wallet before the leader has closed it. In the last two, a recovery notices a core
// system's loss late, and a lost move must end an imported grant.
var fixedSeeds = []uint64{
	1, 2, 5, 7, 8, 9, 11, 12, 13, 14, 15, 19, 29, 101, 104, 105, 113, 115, 118, 126, 203, 217, 247, 289,
	1043, 322940976, 627541329, 627541045, 304966094, 304966258, 996531782, 886937957, 17359880,
	955638527, 75541763, 75541842,
}

// TestFixedSeeds runs fixedSeeds, and fails if an action had no effect in any of them.
func TestFixedSeeds(t *testing.T) {
	t.Parallel()
	plans := make([]plan, 0, len(fixedSeeds))
	for _, seed := range fixedSeeds {
		plans = append(plans, drawPlan(seed))
	}
	seen := runPlans(t, plans)
	t.Cleanup(func() {
		if missing := seen.listMissing(); seen.runs == len(plans) && !t.Failed() && len(missing) > 0 {
			t.Errorf("%v had no effect in any run. Add a seed to fixedSeeds.", missing)
		}
	})
}

// longDrills take longer than all other fixed seeds together, so only the integration tests run them.
var longDrills = []string{"storm", "months", "center"}

// TestDrills runs each short drill alone with its first seed.
func TestDrills(t *testing.T) {
	t.Parallel()
	var plans []plan
	for _, d := range listDrills() {
		if d.name != "upgrade" && !slices.Contains(longDrills, d.name) { // TestSim runs the upgrade.
			plans = append(plans, planDrill(1, d))
		}
	}
	runPlans(t, plans)
}

// listMissing leaves out the short faults, which the storm has too.
func (c *coverage) listMissing() []string {
	var missing []string
	for _, a := range listActions() {
		if c.effects[a.name] == 0 && kindWeights()[faultKind(a.name)] == 0 {
			missing = append(missing, a.name)
		}
	}
	return missing
}
