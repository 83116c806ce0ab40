package simtest_test

// This file has what all drills share: short runs in which an operator works on one region while payments go on.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/client"
)

var drillSeedsFlag = flag.Uint64("drillseeds", 0, "so many seeds of each drill, from 1 on; 0: the usual few")

const (
	roundLength   = 20 * time.Second // in which the payments and faults of a round begin
	roundPayments = 16
	roundFaults   = 2
	roundFamily   = 6               // payments and top-ups of each family
	drillPatience = 12              // seconds: an idle node costs computing time too
	stepWaitMax   = 2 * time.Minute // for one step of an operator: dozens of elections
)

// errReported ends a drill whose failure stands in the events already.
var errReported = errors.New("a check has failed")

// drill is one such run.
type drill struct {
	*world

	subject      *region
	dir          string
	visits       []*visit
	evidence     map[string][]string // by payment: what the subject could prove while all was in its state
	loss         lossPlan
	silentPeer   *region                         // it is down during the recovery; usually nil
	lostGrants   map[string]string               // by hold: its grant, as a lost region knew it
	lostPayments map[string]*client.AuditPayment // the same, by request id
}

// TestDrills upgrades a region, replaces a member, restores a backup, hands leadership over, floods an inbox, and
// recovers lost regions.
func TestDrills(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		name          string
		seeds         uint64
		prepare, play func(*drill) error
	}{
		{"upgrade", 1, (*drill).installOlderProgram, (*drill).playUpgrade},
		{"members", memberFaults, (*drill).makeArchiveFolder, (*drill).playReplacement},
		{"backup", 1, (*drill).makeArchiveFolder, (*drill).playRestore},
		{"reads", 1, (*drill).makeArchiveFolder, (*drill).playHandovers},
		{"flood", 1, (*drill).keepOneMachine, (*drill).playFlood},
		{"recovery", uint64(len(lossPlans)), (*drill).planLoss, (*drill).playLoss},
	} {
		for seed := cmp.Or(*seedFlag, 1); seed <= cmp.Or(*seedFlag, *drillSeedsFlag, x.seeds); seed++ {
			t.Run(fmt.Sprintf("%s/seed=%d", x.name, seed), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { runDrill(t, x.name, seed, x.prepare, x.play) })
			})
		}
	}
}

func runDrill(t *testing.T, name string, seed uint64, prepare, play func(*drill) error) {
	t.Helper()
	dir := t.TempDir()
	routes := chooseRoutes(seed)
	if name == "upgrade" { // its first seed has a changeover, because the older program has no inbox
		routes = chooseRoutes(seed + 1)
	}
	w, err := newWorld(seed, worldOptions{
		dir: dir, nodes: nodesEach, routes: routes, upgrades: name == "upgrade",
		allPresent: name == "recovery", families: name == "recovery" || name == "backup",
	})
	if err != nil {
		t.Fatal(err)
	}
	w.patience = drillPatience
	w.shouldStop = func() bool { return len(w.events.listFailures()) > 0 }
	d := &drill{world: w, dir: dir, subject: w.regions[w.rng.IntN(len(w.regions))]}
	if name == "upgrade" || name == "flood" && routes == routesIsolated {
		d.subject = w.oddRegion
	}
	for _, r := range w.regions {
		if r != d.subject {
			r.machines = r.machines[:1]
		}
	}
	if err := prepare(d); err != nil {
		t.Fatal(err)
	}
	w.runAndReport(t, "TestDrills/"+name, func() {
		if err := play(d); err != nil && !errors.Is(err, errReported) {
			w.events.reportFailure("%v", err)
		}
	})
}

// playRound runs work beside payments and faults of some kinds in the subject, and waits for the end of all three.
func (d *drill) playRound(work func() error, kinds ...faultKind) error {
	var round sync.WaitGroup
	defer round.Wait()
	for _, v := range d.planVisits(roundPayments, roundLength) {
		d.visits = append(d.visits, v)
		round.Go(v.playVisit)
	}
	for _, f := range d.planFaults(roundFaults, roundLength, kinds) {
		f.region, f.node, f.length = d.subject, d.rng.IntN(nodesEach), min(f.length, roundLength/4)
		round.Go(func() { d.injectFault(f) })
	}
	if !slices.ContainsFunc(d.subject.machines, func(m *machine) bool { return m.older.Load() }) {
		round.Go(func() { d.playChangeover(roundLength) })
	}
	if err := work(); err != nil {
		if !errors.Is(err, errReported) {
			d.events.reportFailure("%v", err)
		}
		d.shutDown() // or the nodes would run until the last platform gives up
		return errReported
	}
	return nil
}

// watchBooks is the work of a round in which the operator has nothing to do.
func (d *drill) watchBooks() error {
	time.Sleep(roundLength / 2)
	d.books.checkRunning()
	return nil
}

// checkRest waits for the rest, and checks the invariants and all answers so far.
func (d *drill) checkRest() error {
	if d.shouldStop() || !d.awaitRest() {
		return errReported
	}
	for _, v := range d.visits {
		v.verifyAnswers()
	}
	return nil
}

// repeatStep tries a step until it works, for stepWaitMax.
func (d *drill) repeatStep(what string, try func() error) error {
	for began := time.Now(); !d.shouldStop(); time.Sleep(200 * time.Millisecond) {
		err := try()
		if err == nil {
			d.events.addEvent("operator", "", "%s", what)
			return nil
		}
		if time.Since(began) > stepWaitMax {
			return fmt.Errorf("waited %v in vain until %s: %w", stepWaitMax, what, err)
		}
	}
	return errReported
}

// watchInvariant runs a check again and again, until the function that it returns is called.
func (d *drill) watchInvariant(check func()) func() {
	ctx, cancel := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	watching.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			check()
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

// shuffleMachines returns the subject's machines in an order that the seed draws.
func (d *drill) shuffleMachines() []*machine {
	var all []*machine
	for _, i := range d.rng.Perm(len(d.subject.machines)) {
		all = append(all, d.subject.machines[i])
	}
	return all
}

// newRandom returns random numbers for work whose timing decides how many it draws, so that the plans stay the same.
func (d *drill) newRandom() *rand.Rand { return rand.New(rand.NewPCG(d.seed, 0)) }

// cutPower crashes a machine.
func (d *drill) cutPower(m *machine) {
	d.events.addEvent("FAULT", "", "%s loses its power", m.id)
	m.crash(0, d.newRandom())
}

// askAdmin calls the operators' API, and reads the answer into out unless that is nil.
func (m *machine) askAdmin(method, path, body string, out any) error {
	ctx, cancel := context.WithTimeout(context.Background(), auditTimeout)
	defer cancel()
	status, text, err := m.callNode(ctx, true, method, path, body)
	if err == nil && status >= http.StatusMultipleChoices {
		return fmt.Errorf("%s at %s: %d %s", path, m.id, status, text)
	}
	if err != nil || out == nil {
		return err
	}
	return json.Unmarshal([]byte(text), out)
}

func (d *drill) awaitReady(m *machine) error {
	return d.repeatStep(m.id+" is ready", func() error { return m.askAdmin(http.MethodGet, "/readyz", "", nil) })
}
