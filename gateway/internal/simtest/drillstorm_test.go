package simtest_test

// This file plays ten minutes of payments and overlapping faults in three clusters.

import (
	"encoding/json"
	"flag"
	"net/http"
	"slices"
	"sync"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/check"
)

var (
	paymentsFlag = flag.Int("payments", 200, "payments of a storm")
	faultsFlag   = flag.Int("faults", 34, "faults of a storm")
	onlyFlag     = flag.String("only", "", "kinds of faults in a storm, with commas; all if empty")
)

// runLength is the virtual time in which payments begin and faults are injected.
const runLength = 10 * time.Minute

// familyPayments is how many payments and top-ups each family makes in that time.
const familyPayments = 12

// playStorm plays payments and faults side by side, waits for the rest, and compares the platforms' responses.
func (d *drill) playStorm() error {
	w := d.world
	visits := w.planVisits(*paymentsFlag, runLength)
	var only []faultKind
	for _, k := range splitList(*onlyFlag) {
		only = append(only, faultKind(k))
	}
	var living, breaking sync.WaitGroup
	// After shutDown nothing answers and nothing starts, so everybody who still waits ends soon.
	defer func() {
		if w.shouldStop() {
			w.shutDown()
		}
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
			return errReported
		}
	}
	breaking.Wait()
	w.endFaults()
	w.books.expectsLostHold = true
	living.Go(w.playLostRegion)
	living.Wait()
	if w.finishFamilies(); w.shouldStop() || !w.awaitRest() {
		return errReported
	}
	w.checkFamilies()
	for _, v := range visits {
		v.verifyAnswers()
	}
	return nil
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
