//go:build integration

package chaos_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/chaos"
	"gongji/testnet/load"
)

func planDrill(t *testing.T, seed uint64, names ...string) []chaos.Step {
	t.Helper()
	steps, err := chaos.PlanDrill(seed, names)
	if err != nil {
		t.Fatal(err)
	}
	return steps
}

func TestSeedRepeatsDrill(t *testing.T) {
	same := func(a, b chaos.Step) bool { return a.Fault == b.Fault && a.Region == b.Region }
	plan := planDrill(t, 1, "all")
	if len(plan) != len(chaos.FaultNames()) || !slices.EqualFunc(plan, planDrill(t, 1, "all"), same) ||
		slices.EqualFunc(plan, planDrill(t, 2, "all"), same) {
		t.Errorf("%+v", plan)
	}
}

// TestMissingToolsRefuse: each fault that cannot be made is named with its cure, and no other.
func TestMissingToolsRefuse(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	err := chaos.CheckMachine(t.Context(), planDrill(t, 1, "all"))
	if !errors.Is(err, chaos.ErrMachine) {
		t.Fatal(err)
	}
	for _, want := range []string{"cut:", "nftables", "disk_full:", "core_rest:", "core_sql:", "--faults"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("no %q in %v", want, err)
		}
	}
	if err = chaos.CheckMachine(t.Context(), planDrill(t, 1, "kill", "clock")); err != nil {
		t.Error(err)
	}
}

func atSecond(n int64) time.Time { return time.Unix(n, 0) }

// newReport has a leader of region a that is killed at 10 s and replaced at 12 s, and a fault of the bus at 20 s.
func newReport() *chaos.DrillReport {
	return &chaos.DrillReport{Steps: []chaos.Step{
		{Fault: "kill", Region: "a", Began: atSecond(10), LeaderAfter: 2}, {Fault: "kafka_kill", Began: atSecond(20)},
	}}
}

// newOutcome is a payment that was captured, or declined if a region is named as unreachable.
func newOutcome(began, ended int64, unreachable string) load.Outcome {
	o := load.Outcome{VisitID: "v", Began: atSecond(began), Ended: atSecond(ended)}
	if unreachable != "" {
		o.Err, o.Declines = errors.New("declined"), []client.Decline{{Region: unreachable, Code: "region_unreachable"}}
	}
	return o
}

func TestJudge(t *testing.T) {
	for name, c := range map[string]struct {
		outcome   load.Outcome
		captures  int
		invariant string
		want      error
	}{
		"captured":                  {newOutcome(11, 12, ""), 1, "ok", nil},
		"an invariant fails":        {newOutcome(11, 12, ""), 1, "differs", chaos.ErrMoney},
		"lost from the warm-up":     {newOutcome(1, 2, ""), 0, "ok", chaos.ErrMoney},
		"twice":                     {newOutcome(11, 12, ""), 2, "ok", chaos.ErrMoney},
		"taken though declined":     {newOutcome(11, 14, "a"), 1, "ok", chaos.ErrMoney},
		"a region without a leader": {newOutcome(11, 14, "a"), 0, "ok", nil},
		"a region with a new one":   {newOutcome(13, 14, "a"), 0, "ok", chaos.ErrDeclined},
		"a region without a fault":  {newOutcome(9, 14, "b"), 0, "ok", chaos.ErrDeclined},
		"refused, then repeated": {
			load.Outcome{VisitID: "v", Began: atSecond(13), Ended: atSecond(14), Unreachable: true}, 1, "ok", chaos.ErrDeclined,
		},
		"no bus": {newOutcome(19, 22, "b"), 0, "ok", nil},
	} {
		r := newReport()
		r.Invariants = map[string]string{"I-6": c.invariant}
		r.CountOutcomes([]load.Outcome{c.outcome}, map[string]int{"v": c.captures})
		if err := r.Judge(); !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
		var page strings.Builder
		if err := r.WritePage(&page); err != nil || strings.Contains(page.String(), "Not all") != (c.want != nil) {
			t.Errorf("%s: %v\n%s", name, err, &page)
		}
	}
}

func TestSecondsOfAFault(t *testing.T) {
	r := newReport()
	r.CountOutcomes([]load.Outcome{
		newOutcome(1, 9, ""), newOutcome(9, 14, ""), newOutcome(10, 13, "a"), newOutcome(12, 14, ""),
		newOutcome(15, 15, ""), newOutcome(19, 29, ""),
	}, nil)
	var page strings.Builder
	if err := r.WritePage(&page); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"| 4 | 0.1 (1) | 3.1 (2) | 5.0 |", "| 1 | 0.0 (0) | 0.1 (1) | 10.0 |", "`cut`"} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("no %q in\n%s", want, &page)
		}
	}
}
