package simtest_test

// This file plays the steps of a plan, one after the other. Only short faults run beside them.

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"gongji/gateway/internal/domain/date"
)

var errNoEffect = errors.New("the step had no effect")

const (
	lateStepsMax = 16 // how many steps can come between an action and its follow-up
	checkEvery   = 8  // steps
)

// swarm is what the people in a run know, and what they still have to do.
type swarm struct {
	*world

	dice      *rand.Rand // of the current step
	number    int        // of the current step
	ids       int
	effects   []string
	followUps []followUp
	faults    atomic.Int32 // short faults that are not over
	checkDue  bool
	// awaitsRetries is set from a restore until platforms resend what it has lost. The checks wait for that.
	awaitsRetries bool
	hasCoreBackup bool // a core system is about to be restored from it
	losesRepair   bool // the region in backedUp has repaired its core system since its backup

	bindings   []*binding
	batch      []*binding   // of terminateMany; no other action uses them
	app        *nationalApp // while it sends the new requests
	bills      []*bill
	requests   []*request
	stored     []*storedRequest
	toldGrants map[string]string // by hold: its grant, as a hospital was told

	replacements map[string]string // by lost wallet: the one that its payer has created with a new request
	entries      []operatorEntry
	backedUp     *region // it is about to be lost
	paused       map[*region]bool
	stuckSince   map[string]time.Time
}

// followUp is the second half of an action, such as the end of a suspension.
type followUp struct {
	step

	due int
}

func newSwarm(w *world) *swarm {
	return &swarm{
		world: w, dice: newNamedStream(w.seed, "first grants"), toldGrants: map[string]string{}, paused: map[*region]bool{},
		replacements: map[string]string{},
	}
}

func (s *swarm) playSteps() error {
	s.requestTimeout = 6 * time.Second // after that, a request waits in s.requests for the next check
	s.playChangeover(roundLength)
	for range len(s.citizens) {
		if err := s.playStep(step{action{name: "createGrant", play: (*swarm).createGrant}, 0, s.dice.Uint64()}); err != nil {
			return err
		}
	}
	for s.number = 0; s.number < len(s.plan.steps) || len(s.followUps) > 0; s.number++ {
		for _, next := range s.takeDueSteps() {
			if err := s.playStep(next); err != nil {
				return err
			}
		}
	}
	return s.checkEnd()
}

func (s *swarm) takeDueSteps() []step {
	var due []step
	if s.number < len(s.plan.steps) {
		due, s.checkDue = append(due, s.plan.steps[s.number]), s.checkDue || s.number%checkEvery == checkEvery-1
	}
	for _, f := range s.followUps {
		if f.due <= s.number {
			due = append(due, f.step)
		}
	}
	s.followUps = slices.DeleteFunc(s.followUps, func(f followUp) bool { return f.due <= s.number })
	return due
}

func (s *swarm) playStep(next step) error {
	s.dice = rand.New(rand.NewPCG(next.seed, 0))
	s.events.addEvent("STEP", "", "%s %s", time.Now().In(date.Beijing()).Format(time.DateTime), next.name)
	switch err := next.play(s); {
	case err == nil:
		s.effects = append(s.effects, next.name)
	case !errors.Is(err, errNoEffect):
		return fmt.Errorf("%s: %w", next.name, err)
	}
	if time.Sleep(time.Duration(s.dice.IntN(600)) * time.Millisecond); s.shouldStop() {
		return errReported
	}
	if !s.checkDue || s.awaitsRetries || s.faults.Load() > 0 {
		return nil
	}
	s.checkDue = false
	return s.checkPromises()
}

// later plays something after a few more steps. These may include a change of the date.
func (s *swarm) later(name string, play func() error) {
	s.followUps = append(s.followUps, followUp{
		step{action{name: name, play: func(*swarm) error { return play() }}, 0, s.dice.Uint64()},
		s.number + 1 + s.dice.IntN(lateStepsMax),
	})
}

func (s *swarm) nowOrLater(name string, play func() error) error {
	if s.oneIn(2) {
		return play()
	}
	s.later(name, play)
	return nil
}

// stir plays each action with a chance of one half, so that money moves while something unusual lasts.
func (s *swarm) stir(actions ...func() error) error {
	for _, play := range actions {
		if s.oneIn(2) {
			continue
		}
		if err := play(); err != nil && !errors.Is(err, errNoEffect) {
			return err
		}
	}
	return nil
}

func (s *swarm) oneIn(n int) bool { return s.dice.IntN(n) == 0 }

func (s *swarm) newID(kind string) string {
	s.ids++
	return fmt.Sprintf("%s.%d", kind, s.ids)
}

func (s *swarm) tell(format string, args ...any) { s.events.addEvent("STEP", "", "  "+format, args...) }

// withOne plays something with one of the items that fit.
func withOne[T any](s *swarm, items []T, fits func(T) bool, play func(T) error) error {
	items = slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !fits(item) })
	if len(items) == 0 {
		return errNoEffect
	}
	return play(pickOne(s.dice, items))
}

// eventually tries something until it succeeds, because the product needs time to catch up after a fault.
func (w *world) eventually(try func() error) error {
	for began := time.Now(); !w.shouldStop(); time.Sleep(time.Second + time.Since(began)/2) {
		if err := try(); err == nil || time.Since(began) > restWaitMax/3 {
			return err
		}
	}
	return errReported
}
