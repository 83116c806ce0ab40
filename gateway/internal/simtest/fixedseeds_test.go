//go:build !race

package simtest_test

// This file has the seeds that every run of the tests repeats. They would take too long with the race detector.

import (
	"slices"
	"testing"
)

// fixedSeeds together have every action and every setting. Those with a comment have found a fault.
var fixedSeeds = []uint64{
	1, 2, 5, 7, 8, 9, 11, 12, 13, 14, 15, 19, 29, 101, 104, 105, 113, 115, 118, 126, 203, 217, 247,
	289,       // A quiet core system is restored to a month ago.
	1043,      // A gateway is restored to before a repair.
	322940976, // The replacement of a lost wallet is rejected.
	627541329, // A bill is settled after possible_duplicate.
	627541045, // A person dies while a recovery waits for a peer.
	304966094, // A core system loses a hold that is then released.
	304966258, // A core system loses a refund to a wallet.
	996531782, // A core system loses a peer's payment from a wallet.
	886937957, // A repair runs while the daily check counts the days of people who have left.
	17359880,  // A request ID is 400 days old.
	955638527, // A refund reaches an expired wallet before the leader has closed it.
	75541763,  // A recovery notices a core system's loss late.
	75541842,  // A lost move must end an imported grant.
	286935623, // A recovery reads a hold that a repair has placed with only the captured amount.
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
