package simtest_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/check"
)

var (
	seedsFlag    = flag.Int("seeds", 4, "so many seeds, from 1 on")
	seedFlag     = flag.Uint64("seed", 0, "this seed alone")
	storyFlag    = flag.Bool("story", false, "tell what happened in any case")
	firstFlag    = flag.Bool("first", false, "begin no further seed after one that failed")
	paymentsFlag = flag.Int("payments", 200, "payments of a run")
	faultsFlag   = flag.Int("faults", 34, "faults of a run")
	onlyFlag     = flag.String("only", "", "kinds of faults, with commas; all if empty")
	nodesFlag    = flag.Int("nodes", nodesEach, "nodes of a region")
)

// runLength is the virtual time in which payments begin and faults are injected.
const runLength = 10 * time.Minute

// familyPayments is how many payments and top-ups each family makes in that time.
const familyPayments = 12

// TestSim runs the simulation for some seeds.
func TestSim(t *testing.T) {
	t.Parallel()
	first, last := uint64(1), uint64(*seedsFlag)
	if *seedFlag != 0 {
		first, last = *seedFlag, *seedFlag
	}
	var failed atomic.Bool
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			if *firstFlag && failed.Load() {
				return
			}
			dir := t.TempDir()
			enough := func() bool { return *firstFlag && failed.Load() }
			defer func() { // a failed bubble ends this goroutine, so nothing behind it would run
				if t.Failed() {
					failed.Store(true)
				}
			}()
			synctest.Test(t, func(t *testing.T) { runSeed(t, seed, dir, enough) })
		})
	}
}

// runSeed runs one seed. It ends early when something is wrong, or when enough reports that another seed has failed.
func runSeed(t *testing.T, seed uint64, dir string, enough func() bool) {
	w, err := newWorld(seed, worldOptions{dir: dir, nodes: *nodesFlag, routes: chooseRoutes(seed), families: true})
	if err != nil {
		t.Fatal(err)
	}
	w.shouldStop = func() bool { return enough() || len(w.events.listFailures()) > 0 }
	w.runAndReport(t, "TestSim", w.runSimulation)
}

// runAndReport starts the world, plays a run, and stops the world. test is what -run needs to repeat it.
func (w *world) runAndReport(t *testing.T, test string, play func()) {
	t.Helper()
	if err := errors.Join(w.start(), w.makeGrants()); err != nil {
		w.events.reportFailure("start: %v", err)
	} else {
		play()
	}
	if wrong := w.events.listFailures(); len(wrong) > 0 {
		t.Errorf("%d things are wrong\n%s", len(wrong), w.events.formatReport(test, w.seed, *storyFlag))
	} else if *storyFlag {
		t.Log(w.events.formatReport(test, w.seed, true))
	}
	w.stop()
	w.outside.journal.Close()
}

// runSimulation plays a whole run: payments and faults side by side, then the rest, then the comparison with the
// platforms' answers.
func (w *world) runSimulation() {
	visits := w.planVisits(*paymentsFlag, runLength)
	var only []faultKind
	for k := range strings.SplitSeq(*onlyFlag, ",") {
		if k != "" {
			only = append(only, faultKind(k))
		}
	}
	var living, breaking sync.WaitGroup
	// After shutDown nothing answers and nothing starts, so everybody who still waits ends soon.
	defer func() {
		w.shutDown()
		living.Wait()
		breaking.Wait()
	}()
	for _, v := range visits {
		living.Go(v.playVisit)
	}
	living.Go(func() { w.playFamilies(familyPayments, runLength) })
	for _, f := range w.planFaults(*faultsFlag, runLength, only) {
		breaking.Go(func() { w.injectFault(f) })
	}
	breaking.Go(func() { w.playChangeover(runLength) })
	if len(only) == 0 || slices.Contains(only, kindFlood) {
		breaking.Go(func() { w.playFloods(runLength) })
	}
	for end := time.Now().Add(runLength); time.Now().Before(end); {
		time.Sleep(20 * time.Second)
		if w.books.checkRunning(); w.shouldStop() {
			return
		}
	}
	breaking.Wait()
	w.endFaults()
	w.books.expectsLostHold = true
	living.Go(w.playLostRegion)
	living.Wait()
	if w.finishFamilies(); w.shouldStop() || !w.awaitRest() {
		return
	}
	w.checkFamilies()
	for _, v := range visits {
		v.verifyAnswers()
	}
}

// restWaitMax is how long everything may take to come to rest. It is longer than the longest pause between two repeats
// that can have grown in runLength.
const restWaitMax = 15 * time.Minute

// awaitRest waits until nothing is under way, and then checks every invariant. It reports whether that happened.
func (w *world) awaitRest() bool {
	began := time.Now()
	for {
		time.Sleep(15 * time.Second)
		w.books.checkRunning()
		why := w.books.openWork()
		if why == "" {
			break
		}
		if w.shouldStop() {
			return false
		}
		if time.Since(began) > restWaitMax {
			w.events.reportFailure("I-5 nothing is broken any more, and after %v there is no rest: %s", restWaitMax, why)
			return false
		}
	}
	w.events.addEvent("world", "", "at rest %v after the faults", time.Since(began).Round(time.Second))
	w.books.checkInvariants()
	w.outside.checkFrom(check.Responses)
	return true
}

// verifyAnswers compares the answers that a platform got with the payment in the books.
func (v *visit) verifyAnswers() {
	w, id := v.w, v.form.RequestID
	got, err := w.requestUntilAnswered(v.rng, v.region, id, http.MethodPost, "/v1/payments/search",
		client.PaymentSearch{RequestID: id})
	if err != nil || got.status != http.StatusOK {
		w.events.reportFailure("%s cannot be searched: %v %s", id, err, got.body)
		return
	}
	var list client.PaymentList
	if err := json.Unmarshal([]byte(got.body), &list); err != nil || len(list.Payments) > 1 {
		w.events.reportFailure("%s has %d payments: %v", id, len(list.Payments), err)
		return
	}
	if len(list.Payments) == 0 {
		if v.answered {
			w.events.reportFailure("payment %s was answered to %s and is not there", v.id, id)
		}
		return
	}
	p := list.Payments[0]
	if v.answered {
		raw, err := json.Marshal(p)
		if err != nil || !v.recordAnswer(string(raw)) {
			w.events.reportFailure("payment %s of %s: %v", p.PaymentID, id, err)
			return
		}
	} else if v.refusalCode != "gave_up" && v.unansweredAttempts == 0 {
		w.events.reportFailure("payment %s exists, and %s was refused as %s", p.PaymentID, id, v.refusalCode)
	}
	v.verifyEnd(p)
	v.verifyRefunds(p)
}

// verifyEnd checks that the payment ended as the platform decided, and that the cash due follows from that.
func (v *visit) verifyEnd(p client.Payment) {
	w := v.w
	switch {
	case v.decisionCode == "done" && v.answeredDecision == cancelPayment && p.Status != client.PaymentReleased:
		w.events.reportFailure("payment %s was cancelled, and is %s", p.PaymentID, p.Status)
	case v.confirmed > 0 && (p.Status != client.PaymentCaptured || parseFen(p.Captured) != v.confirmed):
		w.events.reportFailure("payment %s was confirmed with %d fen, and is %s with %s", p.PaymentID, v.confirmed, p.Status,
			p.Captured)
	case v.decisionCode == "expired" && p.Status != client.PaymentExpired:
		w.events.reportFailure("payment %s was answered expired, and is %s", p.PaymentID, p.Status)
	case v.decisionCode == "" && v.decision == letExpire && v.answered && p.Status == client.PaymentCaptured:
		w.events.reportFailure("payment %s was never confirmed, and is captured", p.PaymentID)
	}
	want := parseFen(p.Amount)
	if p.Status == client.PaymentCaptured {
		want -= parseFen(p.Captured)
	}
	if parseFen(p.CashDue) != want || p.Shortfall != "" {
		w.events.reportFailure("payment %s of %s is %s with %s captured: %s cash due, %s short", p.PaymentID, p.Amount,
			p.Status,
			p.Captured, p.CashDue, p.Shortfall)
	}
}
