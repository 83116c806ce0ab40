//go:build soak

package simtest_test

// This file runs the simulation with each planted bug.

import (
	"cmp"
	"flag"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"
)

var mutantSeedsFlag = flag.Int("mutantseeds", 20, "so many seeds may look for a bug")

// runLimit bounds one seed with a planted bug, or the tests of one removed check. Either takes seconds of CPU time, but
// on a busy machine it can wait for a processor for many minutes.
const runLimit = 30 * time.Minute

// searchBug runs the simulation with the patch's own seeds and then with 1 to last, until one fails. It returns the
// first thing that was wrong, or "". A seed does not fix the order of goroutines, so a second try of it may find more.
func (m mutant) searchBug(t *testing.T, shared *overlay, last int) string {
	t.Helper()
	tests := m.compile(t, shared, "./gateway/internal/simtest")
	seeds := slices.Clone(m.seeds)
	for i := range last {
		seeds = append(seeds, strconv.Itoa(i+1))
	}
	drill, marks := cmp.Or(m.drill, "storm"), []string{"wrong: ", "panic: "}
	if m.invariant != "" {
		drill, marks = cmp.Or(m.drill, "months"), []string{"wrong: " + m.invariant + " "}
	}
	if m.requirement != "" {
		marks = []string{": " + m.requirement + " "}
	}
	families := "-families=" + strconv.FormatBool(m.requirement != "")
	if m.steps != "" {
		drill, marks = "", []string{m.steps}
	}
	for i, seed := range seeds {
		// One simulation runs for each processor. With more threads each would spend a fifth of its time waking them.
		args := append([]string{"-test.run=^TestSim$", "-test.cpu=1", "-seed", seed, "-drill", drill, families}, m.flags...)
		if wrong := tests.findFailure(t, marks, args...); wrong != "" {
			return fmt.Sprintf("run %d, seed %s: %s", i+1, seed, wrong)
		}
	}
	return ""
}

// TestMutants shows that the simulation finds bugs: it fails with each planted one, and passes without.
func TestMutants(t *testing.T) {
	t.Parallel()
	shared := sharedOverlay(t)
	// Bugs that need a seed of their own take longest, so they begin first and do not run alone at the end.
	all := mutantsOf(t, "mutants")
	slices.SortStableFunc(all, func(a, b mutant) int { return len(b.seeds) - len(a.seeds) })
	var group sync.WaitGroup
	slots := make(chan struct{}, runtime.GOMAXPROCS(0))
	for _, m := range all {
		slots <- struct{}{}
		group.Go(func() {
			defer func() { <-slots }()
			m.runSearch(t, shared)
		})
	}
	group.Wait()
}

func (m mutant) runSearch(t *testing.T, shared *overlay) {
	t.Helper()
	t.Run(m.name, func(t *testing.T) {
		wrong := m.searchBug(t, shared, *mutantSeedsFlag)
		if wrong == "" {
			t.Fatalf("not found in %d seeds", *mutantSeedsFlag)
		}
		t.Logf("%s: %s", m.name, wrong)
		// TestSim shows that the usual runs find nothing without a bug. For other flags it is shown here.
		if len(m.flags) == 0 {
			return
		}
		if wrong = (mutant{drill: m.drill, flags: m.flags}).searchBug(t, shared, 1); wrong != "" {
			t.Errorf("without the bug: %s", wrong)
		}
	})
}
