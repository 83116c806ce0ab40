package adaptertest

import (
	"fmt"
	"strings"

	"gongji/adapters"
)

// conformChecks are all checks, in the order of the report.
func conformChecks() []conformCheck {
	return []conformCheck{
		{"1", "a retried hold gets the same response and holds the money once", needsNothing, checkHoldRepeat},
		{"1", "a retried partial hold returns the same amount", needsNothing, checkHoldPart},
		{"1", "eight concurrent copies of a hold place one hold", needsNothing, checkHoldTogether},
		{"1", "a hold that is retried after its capture gets the same response", needsNothing, checkHoldAfterCapture},
		{"1", "a retried capture debits once", needsNothing, checkCaptureRepeat},
		{"1", "eight concurrent copies of a capture debit once", needsNothing, checkCaptureTogether},
		{"1", "a retried refund credits once", needsNothing, checkRefundRepeat},
		{"1", "a release of a captured hold is rejected with the captured amount", needsNothing, checkReleaseCaptured},
		{"1", "a reference that is reused with different content is rejected", needsNothing, checkConflict},
		{"1", "a rejected hold stays rejected when money becomes available", needsRefusals, checkHoldRefused},
		{"1", "a rejected hold stays rejected after a release", needsEither, checkRefusedReleased},
		{"1", "a rejected capture stays rejected", needsNothing, checkCaptureRefused},
		{"1", "a refund rejected before the capture stays rejected after it", needsRefusals, checkRefundRefused},
		{"2", "a hold that arrives after its release is rejected", needsFinal, checkReleaseFirst},
		{"2", "a capture that arrives after the release is rejected", needsNothing, checkReleaseCapture},
		{"2", "a hold that is retried after its release holds nothing", needsNothing, checkReleaseHold},
		{"2", "a confirmed release wins over a concurrent hold", needsFinal, checkReleaseTogether},
		{"2", "a refund that arrives after its void is rejected", needsFinal, checkVoid},
		{"2", "a void of a completed refund is rejected with the refunded amount", needsNothing, checkVoidDone},
		{"3", "a partial capture releases the rest in the same operation", needsNothing, checkCapturePart},
		{"money", "a hold keeps the minimum balance and counts the other open holds", needsNothing, checkFloor},
		{"money", "a capture that exceeds the hold is rejected", needsNothing, checkCaptureAbove},
		{"money", "refunds that exceed the capture are rejected", needsNothing, checkRefundAbove},
		{"money", "a capture or refund of an unknown hold is rejected", needsNothing, checkNeverHeld},
		{"late", "a call after its deadline is rejected and has no effect", needsNothing, checkLate},
		{"late", "a call that was rejected as late stays rejected", needsRefusals, checkLateRemembered},
		{"late", "a call completed in time gets the same response after its deadline", needsNothing, checkLateRepeat},
		{"person", "unknown identity numbers and wrong names are rejected", needsNothing, checkPersons},
		{"person", "a person whose insurance is not active is rejected", needsNothing, checkSuspended},
		{"person", "a person in the resident scheme is rejected", needsNothing, checkResident},
		{"input", "invalid amounts and references are rejected", needsNothing, checkInput},
		{"entries", "a day's entries list every movement once, in order", needsNothing, checkEntries},
		{"4, 5", "references are kept while a call can be delayed, and no hold expires", needsNothing, checkPass},
	}
}

const parallelCalls = 8

func checkHoldRepeat(r *conformRun) {
	r.hold("h", 100, 0, success(100))
	r.hold("h", 100, 0, success(100))
	r.expectFunds(0, 100)
	if h := r.expectState("h", adapters.HoldOpen); r.err == nil && h.Held != 100 {
		r.err = newPhrase("the status reports %d fen held, expected 100", "状态查询称冻结 %d 分，应为 100", h.Held)
	}
}

func checkHoldPart(r *conformRun) {
	floor := r.floorFor(60)
	r.hold("h", 100, floor, success(60))
	r.hold("h", 100, floor, success(60))
	r.expectFunds(0, 60)
	r.release("r", "h", success(0))
	r.expectFunds(0, 0)
}

func (r *conformRun) expectSame(what phrase, answers []answer, want answer) {
	for _, a := range answers {
		r.expectAnswer(what, a, []answer{want})
	}
}

func sameCalls(call func(r *conformRun) answer) []func(r *conformRun) answer {
	calls := make([]func(r *conformRun) answer, parallelCalls)
	for i := range calls {
		calls[i] = call
	}
	return calls
}

func checkHoldTogether(r *conformRun) {
	ref := r.trackHold("h")
	answers := r.callTogether(sameCalls(func(r *conformRun) answer {
		return r.tryCall(r.holdCall(r.o.Person, 100, 0), ref)
	})...)
	r.expectSame(newPhrase("one of eight concurrent holds", "八次同时冻结之一"), answers, success(100))
	r.expectFunds(0, 100)
}

func checkHoldAfterCapture(r *conformRun) {
	r.hold("h", 100, 0, success(100))
	r.capture("c", "h", 100, success(0))
	r.hold("h", 100, 0, success(100))
	r.expectState("h", adapters.HoldCaptured)
	r.expectFunds(-100, 0)
}

func checkCaptureRepeat(r *conformRun) {
	r.hold("h", 100, 0, success(100))
	r.capture("c", "h", 80, success(0))
	r.capture("c", "h", 80, success(0))
	r.expectFunds(-80, 0)
	// Under another reference: whatever is said, nothing is debited again.
	r.capture("c2", "h", 80, success(0), refusal(anyReason))
	r.capture("c3", "h", 20, refusal(anyReason))
	r.expectFunds(-80, 0)
	if h := r.expectState("h", adapters.HoldCaptured); r.err == nil && (h.Captured != 80 || h.Held != 100) {
		r.err = newPhrase("the status reports %d of %d fen captured, expected 80 of 100",
			"状态查询称在 %[2]d 分中扣 %[1]d 分，应为 100 中扣 80", h.Captured, h.Held)
	}
}

func checkCaptureTogether(r *conformRun) {
	r.hold("h", 100, 0, success(100))
	answers := r.callTogether(sameCalls(func(r *conformRun) answer {
		return r.tryCall(r.captureCall("h", 100), r.ref("c"))
	})...)
	r.expectSame(newPhrase("one of eight concurrent captures", "八次同时扣款之一"), answers, success(0))
	r.expectFunds(-100, 0)
}

func checkRefundRepeat(r *conformRun) {
	r.hold("h", 100, 0, success(100))
	r.capture("c", "h", 100, success(0))
	r.refund("f", "h", 30, success(0))
	r.refund("f", "h", 30, success(0))
	r.expectFunds(-70, 0)
	r.refund("f2", "h", 70, success(0))
	r.refund("f", "h", 30, success(0))
	r.expectFunds(0, 0)
}

func checkReleaseCaptured(r *conformRun) {
	refused := answer{reason: adapters.ReasonCaptured, captured: 60}
	r.hold("h", 100, 0, success(100))
	r.capture("c", "h", 60, success(0))
	r.release("r", "h", refused)
	r.release("r", "h", refused)
	r.release("r2", "h", refused)
	r.capture("c", "h", 60, success(0))
	r.expectState("h", adapters.HoldCaptured)
	r.expectFunds(-60, 0)
}

func checkConflict(r *conformRun) {
	r.hold("h", 100, 0, success(100))
	r.hold("h", 101, 0, refusal(adapters.ReasonConflict))
	r.hold("h", 100, 1, refusal(adapters.ReasonConflict))
	r.expectFunds(0, 100)
	r.capture("c", "h", 90, success(0))
	r.capture("c", "h", 10, refusal(adapters.ReasonConflict))
	r.capture("c", "other", 90, refusal(adapters.ReasonConflict))
	r.expectFunds(-90, 0)
	r.refund("f", "h", 50, success(0))
	r.refund("f", "h", 40, refusal(adapters.ReasonConflict))
	r.expectFunds(-40, 0)
}

// refuseHold makes a hold be refused for want of money, and then frees money that would suffice.
func (r *conformRun) refuseHold() {
	floor := r.floorFor(100)
	r.hold("all", 100, floor, success(100))
	r.hold("h", 50, floor, refusal(adapters.ReasonBalance))
	r.release("r", "all", success(0))
}

func checkHoldRefused(r *conformRun) {
	floor := r.floorFor(100)
	r.refuseHold()
	r.hold("h", 50, floor, refusal(adapters.ReasonBalance))
	r.expectState("h", adapters.HoldRefused, adapters.HoldNone)
	r.expectFunds(0, 0)
	r.capture("c", "h", 50, refusal(adapters.ReasonNotHeld))
}

// checkRefusedReleased is the way out for a core that forgets refusals: each is confirmed by a release.
func checkRefusedReleased(r *conformRun) {
	floor := r.floorFor(100)
	r.refuseHold()
	r.release("r2", "h", success(0))
	r.hold("h", 50, floor, refusal(anyReason))
	r.expectState("h", adapters.HoldRefused, adapters.HoldReleased, adapters.HoldNone)
	r.expectFunds(0, 0)
}

func checkCaptureRefused(r *conformRun) {
	r.hold("h", 100, 0, success(100))
	r.capture("above", "h", 101, refusal(adapters.ReasonAbove))
	r.capture("above", "h", 101, refusal(adapters.ReasonAbove))
	r.expectState("h", adapters.HoldOpen)
	r.capture("c", "h", 100, success(0))
	r.capture("above", "h", 101, refusal(adapters.ReasonAbove))
	r.expectFunds(-100, 0)
}

func checkRefundRefused(r *conformRun) {
	r.hold("h", 100, 0, success(100))
	r.refund("early", "h", 10, refusal(anyReason))
	r.capture("c", "h", 100, success(0))
	r.refund("early", "h", 10, refusal(anyReason))
	r.expectFunds(-100, 0)
}

func checkReleaseFirst(r *conformRun) {
	r.release("r", "h", success(0))
	r.hold("h", 100, 0, refusal(adapters.ReasonReleased))
	r.capture("c", "h", 100, refusal(anyReason))
	r.hold("h", 100, 0, refusal(adapters.ReasonReleased))
	r.release("r", "h", success(0))
	r.expectState("h", adapters.HoldReleased, adapters.HoldRefused, adapters.HoldNone)
	r.expectFunds(0, 0)
}

func checkReleaseCapture(r *conformRun) {
	r.hold("h", 100, 0, success(100))
	r.release("r", "h", success(0))
	r.capture("c", "h", 100, refusal(adapters.ReasonReleased))
	r.release("r", "h", success(0))
	r.release("r2", "h", success(0))
	r.capture("c", "h", 100, refusal(adapters.ReasonReleased))
	r.expectState("h", adapters.HoldReleased)
	r.expectFunds(0, 0)
}

func checkReleaseHold(r *conformRun) {
	r.hold("h", 100, 0, success(100))
	r.release("r", "h", success(0))
	r.hold("h", 100, 0, success(100), refusal(adapters.ReasonReleased))
	r.expectState("h", adapters.HoldReleased)
	r.expectFunds(0, 0)
}

func checkReleaseTogether(r *conformRun) {
	for i := range parallelCalls {
		name := fmt.Sprintf("h%d", i)
		ref := r.trackHold(name)
		hold := func(r *conformRun) answer { return r.tryCall(r.holdCall(r.o.Person, 100, 0), ref) }
		release := func(r *conformRun) answer { return r.tryCall(r.releaseCall(name), r.ref("r"+name)) }
		answers := r.callTogether(hold, release, hold)
		r.expectAnswer(newPhrase("a release concurrent with a hold", "与冻结同时的解冻"), answers[1], []answer{success(0)})
		r.expectState(name, adapters.HoldReleased)
	}
	r.expectFunds(0, 0)
}

func checkVoid(r *conformRun) {
	r.hold("h", 100, 0, success(100))
	r.capture("c", "h", 100, success(0))
	r.void("v", "f", success(0))
	r.refund("f", "h", 100, refusal(adapters.ReasonReleased))
	r.void("v", "f", success(0))
	r.expectFunds(-100, 0)
}

func checkVoidDone(r *conformRun) {
	refused := answer{reason: adapters.ReasonCaptured, captured: 100}
	r.hold("h", 100, 0, success(100))
	r.capture("c", "h", 100, success(0))
	r.refund("f", "h", 100, success(0))
	r.void("v", "f", refused)
	r.refund("f", "h", 100, success(0))
	r.expectFunds(0, 0)
}

func checkCapturePart(r *conformRun) {
	floor := r.floorFor(100)
	r.hold("h", 100, floor, success(100))
	r.capture("c", "h", 40, success(0))
	r.expectFunds(-40, 0)
	r.hold("rest", 100, floor, success(60))
	r.expectFunds(-40, 60)
}

func checkFloor(r *conformRun) {
	floor := r.floorFor(100)
	r.hold("h1", 70, floor, success(70))
	r.hold("h2", 70, floor, success(30))
	r.hold("h3", 70, floor, refusal(adapters.ReasonBalance))
	r.expectFunds(0, 100)
	r.hold("h4", adapters.AmountMax, r.floorFor(150), success(50))
	r.expectFunds(0, 150)
}

func checkCaptureAbove(r *conformRun) {
	r.hold("h", 100, r.floorFor(100), success(100))
	r.capture("c", "h", 101, refusal(adapters.ReasonAbove))
	r.expectFunds(0, 100)
	r.release("r", "h", success(0))
	r.expectFunds(0, 0)
}

func checkRefundAbove(r *conformRun) {
	r.hold("h", 100, 0, success(100))
	r.capture("c", "h", 80, success(0))
	r.refund("f1", "h", 81, refusal(adapters.ReasonAbove))
	r.refund("f2", "h", 50, success(0))
	r.refund("f3", "h", 31, refusal(adapters.ReasonAbove))
	r.refund("f4", "h", 30, success(0))
	r.refund("f5", "h", 1, refusal(adapters.ReasonAbove))
	r.expectFunds(0, 0)
	if h := r.expectState("h", adapters.HoldCaptured); r.err == nil && h.Refunded != 80 {
		r.err = newPhrase("the status reports %d fen refunded, expected 80", "状态查询称已退 %d 分，应为 80", h.Refunded)
	}
}

func checkNeverHeld(r *conformRun) {
	r.capture("c", "never", 10, refusal(adapters.ReasonNotHeld))
	r.refund("f", "never", 10, refusal(adapters.ReasonNotHeld))
	r.expectState("nobody", adapters.HoldNone)
	r.expectFunds(0, 0)
}

func checkLate(r *conformRun) {
	late := refusal(adapters.ReasonLate)
	r.trackHold("h1")
	r.callLate("h1", r.holdCall(r.o.Person, 100, 0), late)
	r.expectState("h1", adapters.HoldNone, adapters.HoldRefused)
	r.hold("h2", 100, 0, success(100))
	r.callLate("c1", r.captureCall("h2", 100), late)
	r.expectState("h2", adapters.HoldOpen)
	r.callLate("r1", r.releaseCall("h2"), late)
	r.expectState("h2", adapters.HoldOpen)
	r.expectFunds(0, 100)
	r.capture("c2", "h2", 100, success(0))
	r.callLate("f1", r.refundCall("h2", 100), late)
	r.expectFunds(-100, 0)
}

func checkLateRemembered(r *conformRun) {
	late := refusal(adapters.ReasonLate)
	r.trackHold("h1")
	r.callLate("h1", r.holdCall(r.o.Person, 100, 0), late)
	r.hold("h1", 100, 0, late)
	r.hold("h2", 100, 0, success(100))
	r.callLate("c1", r.captureCall("h2", 100), late)
	r.capture("c1", "h2", 100, late)
	r.expectFunds(0, 100)
}

func checkLateRepeat(r *conformRun) {
	r.hold("h", 100, 0, success(100))
	r.callLate("h", r.holdCall(r.o.Person, 100, 0), success(100))
	r.capture("c", "h", 100, success(0))
	r.callLate("c", r.captureCall("h", 100), success(0))
	r.refund("f", "h", 100, success(0))
	r.callLate("f", r.refundCall("h", 100), success(0))
	r.expectFunds(0, 0)
}

// expectPersonRefusal asks for a person and expects a refusal.
func (r *conformRun) expectPersonRefusal(p adapters.Person, reason adapters.Reason) {
	ask := func(adapters.Call) (int64, error) {
		_, err := r.core.Person(r.ctx, p)
		return 0, err
	}
	r.expectAnswer(newPhrase("a person lookup", "查询人员"), r.tryUntil(ask, adapters.Call{}), []answer{refusal(reason)})
}

func checkPersons(r *conformRun) {
	wrong := r.o.Person
	wrong.Name += "某"
	r.expectPersonRefusal(r.o.Unknown, adapters.ReasonUnknownPerson)
	r.expectPersonRefusal(wrong, adapters.ReasonIdentity)
	r.holdOf(r.o.Unknown, "h1", 1, 0, refusal(adapters.ReasonUnknownPerson))
	r.holdOf(wrong, "h2", 1, 0, refusal(adapters.ReasonIdentity))
	r.expectFunds(0, 0)
}

func checkSuspended(r *conformRun) {
	if r.o.Suspended == nil {
		r.err = errNotRun
		return
	}
	r.holdOf(*r.o.Suspended, "h", 1, 0, refusal(adapters.ReasonStatus))
}

func checkResident(r *conformRun) {
	if r.o.Resident == nil {
		r.err = errNotRun
		return
	}
	r.holdOf(*r.o.Resident, "h", 1, 0, refusal(adapters.ReasonScheme))
}

func checkInput(r *conformRun) {
	invalid := refusal(adapters.ReasonInvalid)
	r.hold("good", 100, 0, success(100))
	for i, amount := range []int64{0, -1, adapters.AmountMax + 1, -1 << 63} {
		r.hold(fmt.Sprintf("h%d", i), amount, 0, invalid)
		r.capture(fmt.Sprintf("c%d", i), "good", amount, invalid)
		r.refund(fmt.Sprintf("f%d", i), "good", amount, invalid)
	}
	r.hold("floor", 1, -1, invalid)
	for _, name := range []string{"", strings.Repeat("x", adapters.RefMax+1)} {
		r.hold(name, 1, 0, invalid)
		r.capture(name, "good", 1, invalid)
		r.release(name, "good", invalid)
		r.release("r", name, invalid)
	}
	r.expectFunds(0, 100)
}

func checkPass(r *conformRun) {
	floor := r.floorFor(500)
	r.hold("kept", 100, 0, success(100))
	r.hold("captured", 100, 0, success(100))
	r.capture("c", "captured", 70, success(0))
	r.refund("f", "captured", 20, success(0))
	r.hold("released", 100, 0, success(100))
	r.release("r", "released", success(0))
	r.hold("part", 400, floor, success(350))
	r.release("rp", "part", success(0))
	r.waitDelay()
	r.rule = "5"
	r.expectState("kept", adapters.HoldOpen)
	if r.err != nil {
		return
	}
	r.rule = "4"
	r.hold("kept", 100, 0, success(100))
	r.hold("captured", 100, 0, success(100))
	r.capture("c", "captured", 70, success(0))
	r.refund("f", "captured", 20, success(0))
	r.hold("released", 100, 0, success(100), refusal(adapters.ReasonReleased))
	r.expectFunds(-50, 100)
	r.capture("ck", "kept", 100, success(0))
	r.expectFunds(-150, 0)
	if r.err == nil {
		r.rule = ""
	}
}
