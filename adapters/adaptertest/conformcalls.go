package adaptertest

// This file has the calls and comparisons that the checks of a conformance run are written with.

import (
	"slices"
	"sync"
	"time"

	"gongji/adapters"
)

// account is what Person says of the test account.
func (r *conformRun) account() adapters.Account {
	var a adapters.Account
	if r.err != nil {
		return a
	}
	r.err = r.repeatCall(func() error {
		var err error
		a, err = r.core.Person(r.ctx, r.o.Person)
		return err
	})
	return a
}

// holdStatus is what Status says of a hold.
func (r *conformRun) holdStatus(ref string) adapters.Hold {
	var h adapters.Hold
	if r.err != nil {
		return h
	}
	r.err = r.repeatCall(func() error {
		var err error
		h, err = r.core.Status(r.ctx, ref)
		return err
	})
	return h
}

// ref is the run's reference for a name within the check; a name too long or empty is meant so.
func (r *conformRun) ref(name string) string {
	if name == "" || len(name) > adapters.RefMax {
		return name
	}
	return r.part + name
}

func (r *conformRun) hold(name string, amount, floor int64, wants ...answer) {
	r.holdOf(r.o.Person, name, amount, floor, wants...)
}

func (r *conformRun) holdOf(p adapters.Person, name string, amount, floor int64, wants ...answer) {
	got := r.tryCall(r.holdCall(p, amount, floor), r.trackHold(name))
	r.expectAnswer(newPhrase("hold %s of %d fen with minimum balance %d",
		"冻结 %s：%d 分，保底 %d 分", name, amount, floor), got, wants)
}

func (r *conformRun) holdCall(p adapters.Person, amount, floor int64) func(c adapters.Call) (int64, error) {
	return func(c adapters.Call) (int64, error) { return r.core.Hold(r.ctx, c, p, amount, floor) }
}

// trackHold remembers a hold, so that it is given back after the check, and returns its reference.
func (r *conformRun) trackHold(name string) string {
	ref := r.ref(name)
	r.refs = append(r.refs, ref)
	return ref
}

func (r *conformRun) captureCall(hold string, amount int64) func(c adapters.Call) (int64, error) {
	ref := r.ref(hold)
	return func(c adapters.Call) (int64, error) { return 0, r.core.Capture(r.ctx, c, ref, amount) }
}

func (r *conformRun) releaseCall(hold string) func(c adapters.Call) (int64, error) {
	ref := r.ref(hold)
	return func(c adapters.Call) (int64, error) { return 0, r.core.Release(r.ctx, c, ref) }
}

func (r *conformRun) refundCall(hold string, amount int64) func(c adapters.Call) (int64, error) {
	ref := r.ref(hold)
	return func(c adapters.Call) (int64, error) { return 0, r.core.Refund(r.ctx, c, ref, amount) }
}

func (r *conformRun) capture(name, hold string, amount int64, wants ...answer) {
	got := r.tryCall(r.captureCall(hold, amount), r.ref(name))
	r.expectAnswer(newPhrase("capture %s of %d fen from hold %s", "扣款 %s：%d 分，取自冻结 %s", name, amount, hold), got, wants)
}

func (r *conformRun) release(name, hold string, wants ...answer) {
	got := r.tryCall(r.releaseCall(hold), r.ref(name))
	r.expectAnswer(newPhrase("release %s of hold %s", "解冻 %s：冻结 %s", name, hold), got, wants)
}

func (r *conformRun) refund(name, hold string, amount int64, wants ...answer) {
	got := r.tryCall(r.refundCall(hold, amount), r.ref(name))
	r.expectAnswer(newPhrase("refund %s of %d fen to hold %s", "退费 %s：%d 分，退回冻结 %s", name, amount, hold), got, wants)
}

func (r *conformRun) void(name, refund string, wants ...answer) {
	ref := r.ref(refund)
	got := r.tryCall(func(c adapters.Call) (int64, error) { return 0, r.core.Void(r.ctx, c, ref) }, r.ref(name))
	r.expectAnswer(newPhrase("void %s of refund %s", "作废 %s：退费 %s", name, refund), got, wants)
}

// callLate makes a call whose NotAfter lies a minute back.
func (r *conformRun) callLate(name string, call func(c adapters.Call) (int64, error), wants ...answer) {
	got := r.tryUntil(call, adapters.Call{Ref: r.ref(name), NotAfter: r.o.Clock().Add(-time.Minute)})
	r.expectAnswer(newPhrase("late call %s", "过期的调用 %s", name), got, wants)
}

// expectFunds compares the account with what it had at the start of the check.
func (r *conformRun) expectFunds(balance, held int64) {
	a := r.account()
	if r.err == nil && (a.Balance != r.start.Balance+balance || a.Held != r.start.Held+held) {
		r.err = newPhrase("the balance changed by %d and the held amount by %d, expected %d and %d",
			"余额变动 %d 分，冻结变动 %d 分；应为 %d 和 %d",
			a.Balance-r.start.Balance, a.Held-r.start.Held, balance, held)
	}
}

// expectState checks that Status answers one of the states.
func (r *conformRun) expectState(name string, states ...adapters.HoldState) adapters.Hold {
	h := r.holdStatus(r.ref(name))
	if r.err != nil {
		return h
	}
	if slices.Contains(states, h.State) {
		return h
	}
	r.err = newPhrase("the status of hold %s is %s, expected %v", "冻结 %s 的状态是 %s，应为 %v", name, h.State, states)
	return h
}

// floorFor is a floor above which exactly so much is free on the account as it was at the start.
func (r *conformRun) floorFor(free int64) int64 { return max(0, r.start.Balance-r.start.Held-free) }

// callTogether makes calls at the same time and returns their answers.
func (r *conformRun) callTogether(calls ...func(r *conformRun) answer) []answer {
	if r.err != nil {
		return make([]answer, len(calls))
	}
	answers, errs := make([]answer, len(calls)), make([]error, len(calls))
	var group sync.WaitGroup
	for i, call := range calls {
		one := *r
		group.Go(func() {
			answers[i] = call(&one)
			errs[i] = one.err
		})
	}
	group.Wait()
	for _, err := range errs {
		if err != nil && r.err == nil {
			r.err = err
		}
	}
	return answers
}

// waitDelay waits for the longest delay of a call, and some more.
func (r *conformRun) waitDelay() {
	if r.err == nil {
		r.err = waitFor(r.ctx, r.o.DelayMax+time.Second)
	}
}
