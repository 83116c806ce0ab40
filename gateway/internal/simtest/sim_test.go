package simtest_test

// This file chooses the seeds, and runs their plans.

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

var (
	seedFlag    = flag.Uint64("seed", 0, "run this seed, or start -seeds or -soak with it")
	seedsFlag   = flag.Uint64("seeds", 0, "run this many new seeds")
	soakFlag    = flag.Duration("soak", 0, "run new seeds for this long")
	drillFlag   = flag.String("drill", "", "run only this drill")
	withoutFlag = flag.String("without", "", "leave out these actions, separated by commas")
	storyFlag   = flag.Bool("story", false, "print all events, even if the run passes")
)

// TestSim runs the seeds that the flags
// ask for. Without flags, it runs one seed and the upgrade drill, which are short enough for the race detector.
func TestSim(t *testing.T) {
	t.Parallel()
	for _, name := range splitList(*withoutFlag) {
		if !isAction(name) {
			t.Fatalf("-without: %q is not in listActions", name)
		}
	}
	if *seedFlag != 0 || *seedsFlag != 0 || *soakFlag != 0 || *drillFlag != "" {
		runNewSeeds(t)
		return
	}
	runPlans(t, []plan{drawPlan(1), planDrill(1, findDrill(t, "upgrade"))})
}

func findDrill(t *testing.T, name string) drillKind {
	t.Helper()
	i := slices.IndexFunc(listDrills(), func(d drillKind) bool { return d.name == name })
	if i < 0 {
		t.Fatalf("the drill %q is not in listDrills", name)
	}
	return listDrills()[i]
}

// runPlans runs plans as parallel subtests. The result is complete when the test's cleanup begins.
func runPlans(t *testing.T, plans []plan) *coverage {
	t.Helper()
	seen := &coverage{effects: map[string]int{}}
	for _, p := range plans {
		t.Run(p.testName(), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { runPlan(t, p, seen) })
		})
	}
	return seen
}

// runNewSeeds runs consecutive seeds until their number or their time is used up.
func runNewSeeds(t *testing.T) {
	t.Helper()
	draw := drawPlan
	if *drillFlag != "" {
		d := findDrill(t, *drillFlag)
		draw = func(seed uint64) plan { return planDrill(seed, d) }
	}
	first, began, seen := cmp.Or(*seedFlag, 1+rand.Uint64N(1e9)), time.Now(), &coverage{effects: map[string]int{}}
	for n := uint64(0); n < max(*seedsFlag, 1) || time.Since(began) < *soakFlag; n++ {
		p := draw(first + n)
		t.Run(p.testName(), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { runPlan(t, p, seen) }) })
	}
	t.Logf("%d seeds from %d. Steps with an effect: %v", seen.runs, first, seen.effects)
}

func (p plan) testName() string {
	return fmt.Sprintf("%s/seed=%d", cmp.Or(p.drill.name, "steps"), p.seed)
}

// formatArguments returns the arguments of go test that repeat the plan.
func (p plan) formatArguments() string {
	text := fmt.Sprintf("-run TestSim -seed %d", p.seed)
	if len(p.steps) == 0 {
		text += " -drill " + p.drill.name
	}
	flag.Visit(func(f *flag.Flag) {
		if slices.Contains([]string{"without", "families", "only", "payments", "faults"}, f.Name) {
			text += fmt.Sprintf(" -%s=%s", f.Name, f.Value)
		}
	})
	return text
}

// runPlan builds the world of a plan, and plays its drill and its steps.
func runPlan(t *testing.T, p plan, seen *coverage) {
	t.Helper()
	if play := map[string]func(*testing.T, plan) *eventLog{
		"months": playMonths,
		"center": playCenter,
	}[p.drill.name]; play != nil {
		seen.addRun(nil)
		p.report(t, play(t, p))
		return
	}
	time.Sleep(time.Until(p.start))
	dir := t.TempDir()
	w, err := newWorld(p, dir)
	if err != nil {
		t.Fatal(err)
	}
	d := &drill{world: w, dir: dir}
	if p.drill.name == "" {
		err = w.start()
	} else {
		err = d.playDrill()
	}
	s := newSwarm(w)
	if err == nil && len(p.steps) > 0 && !w.shouldStop() && !w.stopped.Load() {
		err = s.playSteps()
	}
	if err != nil && !errors.Is(err, errReported) && !errors.Is(err, errAccountsStayWrong) {
		w.events.reportFailure("%v", err)
	}
	seen.addRun(s.effects)
	p.report(t, w.events)
	w.stop()
	w.outside.journal.Close()
}

// report fails the test with the plan and its events if a check has failed.
func (p plan) report(t *testing.T, events *eventLog) {
	t.Helper()
	if len(events.listFailures()) > 0 {
		t.Errorf("%s%s", p, events.formatReport(p.formatArguments(), *storyFlag))
	} else if *storyFlag {
		t.Logf("%s%s", p, events.formatReport(p.formatArguments(), true))
	}
}

// coverage counts the steps that had an effect, by action. An action that is always rejected would prove nothing.
type coverage struct {
	mu      sync.Mutex
	runs    int
	effects map[string]int
}

func (c *coverage) addRun(effects []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.runs++
	for _, name := range effects {
		c.effects[name]++
	}
}
