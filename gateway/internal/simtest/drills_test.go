package simtest_test

// This file has what all drills share: short runs in which an operator works on one region while payments go on.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"gongji/gateway/client"
)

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

// playDrill shapes the world for the plan's drill, starts it, and plays the drill.
func (d *drill) playDrill() error {
	if !d.plan.hasDrill("storm") {
		d.chooseSubject()
	}
	if err := d.plan.drill.prepare(d); err != nil {
		return err
	}
	if err := errors.Join(d.start(), d.makeGrants()); err != nil {
		return fmt.Errorf("start: %w", err)
	}
	return d.plan.drill.play(d)
}

// chooseSubject draws the region that the operator works on, and leaves the others one node each.
func (d *drill) chooseSubject() {
	d.patience, d.subject = drillPatience, pickOne(d.rng, d.regions)
	if d.plan.hasDrill("unfit") || d.plan.hasDrill("repair") {
		d.subject = d.regions[len(d.regions)-1] // It has a core system.
	}
	for _, r := range d.regions {
		if r != d.subject {
			r.machines = r.machines[:1]
		}
	}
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
	round.Go(func() { d.playChangeover(roundLength) })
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
