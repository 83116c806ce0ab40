package simtest_test

// This file is the generator. It turns a seed into the settings of a world and a list of steps.

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"gongji/gateway/internal/domain/date"
)

// coreKind says where a region keeps its accounts.
type coreKind string

const (
	coreEmbedded coreKind = "embedded"
	coreFull     coreKind = "full"   // an external core system with the optional calls
	corePlain    coreKind = "plain"  // one without them
	coreNoting   coreKind = "noting" // a full one that stores the grant of each hold, as the SQL adapters do
)

// plan is what a seed has chosen.
type plan struct {
	seed          uint64
	drill         drillKind // without a name if the run has none
	start         time.Time
	kafka         bool // otherwise the bus is in memory
	defaultTuning bool // otherwise files and buffers are tiny
	regions       []regionPlan
	steps         []step
}

type regionPlan struct {
	core        coreKind
	nodes       int
	julyYear    bool // its benefit year starts on 1 July
	bothConsent bool // a beneficiary has to accept a grant
}

// step is one occurrence of an action. Its seed decides whom it concerns, and which amounts.
type step struct {
	action

	position, seed uint64
}

// newNamedStream returns random numbers that do not depend on what else a seed draws.
func newNamedStream(seed uint64, name string) *rand.Rand {
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, seed, name) // a hash does not fail
	return rand.New(rand.NewPCG(seed, h.Sum64()))
}

// drawPlan draws the plan of a seed. Most worlds are small, so that many seeds fit into a minute.
func drawPlan(seed uint64) plan {
	p, roll := drawSettings(seed), newNamedStream(seed, "drill").IntN(1000)
	for _, d := range listDrills() {
		if roll -= d.perThousand; roll < 0 {
			p = planDrill(seed, d)
			break
		}
	}
	if p.hasDrill("months", "center") { // its regions have no nodes for the steps to work on
		return p
	}
	hasFaults := newNamedStream(seed, "faults").IntN(2) == 0
	for _, a := range listActions() {
		if !hasFaults && kindWeights()[faultKind(a.name)] > 0 || slices.Contains(splitList(*withoutFlag), a.name) {
			continue
		}
		if isPinnedSeed(seed) && hasAction(listUnpinnedActions(), a.name) ||
			keepsCoreData(seed) && hasAction(listLossActions(), a.name) {
			continue
		}
		rng := newNamedStream(seed, a.name)
		for range a.least + rng.IntN(2)*(1+rng.IntN(a.more)) {
			p.steps = append(p.steps, step{a, rng.Uint64(), rng.Uint64()})
		}
	}
	slices.SortFunc(p.steps, func(a, b step) int { return cmp.Compare(a.position, b.position) })
	return p
}

func drawSettings(seed uint64) plan {
	rng := newNamedStream(seed, "settings")
	isLarge := rng.IntN(16) == 0
	p := plan{
		seed: seed, kafka: rng.IntN(12) == 0 || isLarge, defaultTuning: rng.IntN(8) == 0,
		start: time.Date(2000, time.July, 1+rng.IntN(184), 10, 0, 0, 0, date.Beijing()),
	}
	for range regionCodes() {
		r := regionPlan{core: pickOne(rng, []coreKind{coreEmbedded, coreEmbedded, coreFull, coreNoting, corePlain}), nodes: 1}
		// The simulated core system knows only calendar years.
		r.julyYear, r.bothConsent = rng.IntN(3) == 0 && r.core == coreEmbedded, rng.IntN(5) == 0
		if rng.IntN(3) > 0 && isLarge {
			r.nodes = nodesEach
		}
		p.regions = append(p.regions, r)
	}
	return p
}

// planDrill returns a plan that has only a drill. The drill removes the nodes that it does not need.
func planDrill(seed uint64, d drillKind) plan {
	return plan{seed: seed, drill: d, kafka: true, regions: []regionPlan{
		{core: coreEmbedded, nodes: nodesEach}, {core: coreEmbedded, nodes: nodesEach}, {core: coreFull, nodes: nodesEach},
	}}
}

func (p plan) hasDrill(names ...string) bool { return slices.Contains(names, p.drill.name) }

// hasCenter reports whether one of the three regions is the clearing center. No step gives a restored center a new
// epoch.
func (p plan) hasCenter() bool {
	return p.drill.name == "" && p.seed%2 == 1 && p.seed%8 != 3
}

// reportGap returns an error if a fixed seed lacks something that its drill is about. Other seeds may lack it by
// chance.
func (p plan) reportGap(what string) error {
	if p.seed > p.drill.fixedSeeds {
		return nil
	}
	return errors.New(what)
}

func (p plan) String() string {
	if p.hasDrill("months", "center") {
		return fmt.Sprintf("the plan of seed %d:\n  drill: %s\n", p.seed, p.drill.name)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "the plan of seed %d:\n  changeover: %t, Kafka: %t, default tuning: %t\n", p.seed, p.hasChangeover(), p.kafka,
		p.defaultTuning)
	if p.drill.name != "" {
		fmt.Fprintf(&b, "  drill: %s\n", p.drill.name)
	} else {
		for i, r := range p.regions {
			fmt.Fprintf(&b, "  %s: %+v\n", regionCodes()[i], r)
		}
	}
	for line := range slices.Chunk(p.steps, 8) {
		b.WriteString(" ")
		for _, s := range line {
			b.WriteString(" " + s.name)
		}
		b.WriteString("\n")
	}
	return b.String()
}

func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' })
}
