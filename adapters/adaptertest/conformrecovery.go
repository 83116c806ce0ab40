package adaptertest

// This file checks the optional capabilities for recovery. A core that lacks them conforms.

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
)

func recoveryChecks() []conformCheck {
	return []conformCheck{
		{"recover", "the list of open holds has all open holds and no others", needsNothing, checkOpenHolds},
		{"recover", "a recorded generation is never lowered or replaced", needsNothing, checkGeneration},
	}
}

// errNotOffered marks a check of an optional call that the core does not offer.
var errNotOffered error = phrase{en: "the core system does not offer this optional call", zh: "核心系统未提供此可选接口"}

// callOptional retries an optional call until its outcome is known.
func (r *conformRun) callOptional(call func() error) {
	if r.err == nil {
		r.err = r.repeatCall(call)
	}
	if errors.Is(r.err, adapters.ErrUnsupported) {
		r.err = errNotOffered
	}
}

func checkOpenHolds(r *conformRun) {
	const skewMax = time.Minute
	began := r.o.Clock()
	r.hold("open", 100, r.floorFor(60), success(60))
	r.hold("captured", 10, 0, success(10))
	r.capture("c", "captured", 5, success(0))
	r.hold("released", 10, 0, success(10))
	r.release("r", "released", success(0))
	var own []adapters.OpenHold
	r.callOptional(func() error {
		own = nil
		last := ""
		return adapters.WalkOpenHolds(r.ctx, r.core, func(page []adapters.OpenHold) error {
			for _, h := range page {
				if h.Ref <= last {
					return phrase{en: "the open holds are not sorted by the bytes of their references", zh: "未按流水号的字节顺序排列"}
				}
				if last = h.Ref; strings.HasPrefix(h.Ref, r.part) {
					own = append(own, h)
				}
			}
			return nil
		})
	})
	if r.err == nil && (len(own) != 1 || own[0].Ref != r.ref("open") || own[0].Held != 60 ||
		own[0].At.Before(began.Add(-skewMax)) || own[0].At.After(r.o.Clock().Add(skewMax))) {
		r.err = newPhrase("the list has %v, expected only %s with 60 fen and the current time",
			"列表为 %v；应只有刚冻结的 %s，金额 60 分", own, r.ref("open"))
	}
}

// checkGeneration records nothing in a core that has no generation yet: that would lock out the region's gateway.
func checkGeneration(r *conformRun) {
	fence, ok := r.core.(adapters.Fence)
	if !ok {
		r.err = errNotOffered
		return
	}
	var before, after adapters.Generation
	read := func(into *adapters.Generation) {
		r.callOptional(func() error {
			var err error
			*into, err = fence.Generation(r.ctx)
			return err
		})
	}
	if read(&before); before.History == "" {
		return
	}
	r.callOptional(func() error { return fence.RaiseGeneration(r.ctx, adapters.Generation{History: before.History}) })
	other := adapters.Generation{History: r.ref("other"), Number: before.Number}
	got := r.tryCall(func(adapters.Call) (int64, error) { return 0, fence.RaiseGeneration(r.ctx, other) }, "")
	r.expectAnswer(newPhrase("a different history ID", "另一历史编号"), got, []answer{refusal(adapters.ReasonConflict)})
	if read(&after); r.err == nil && after != before {
		r.err = newPhrase("the generation changed from %v to %v", "代次由 %v 变为 %v", before, after)
	}
	if r.err != nil { // a faulty core gets its record back, if it allows that
		_ = r.repeatCall(func() error { return fence.RaiseGeneration(r.ctx, before) })
	}
}

// RunFenceContract tests a fence that has recorded nothing yet. It leaves a generation there.
func RunFenceContract(t *testing.T, fence adapters.Fence) {
	t.Helper()
	one := func(number uint64) adapters.Generation { return adapters.Generation{History: "one", Number: number} }
	for _, step := range []struct {
		raise, want adapters.Generation
		rejected    bool
	}{
		{adapters.Generation{Number: 1}, adapters.Generation{}, true},
		{one(0), one(0), false},
		{one(2), one(2), false},
		{one(2), one(2), false},
		{one(1), one(2), false},
		{adapters.Generation{History: "two", Number: 3}, one(2), true},
		{one(10), one(10), false},
	} {
		if err := fence.RaiseGeneration(t.Context(), step.raise); (err != nil) != step.rejected {
			t.Errorf("raising to %v: %v", step.raise, err)
		}
		if got, err := fence.Generation(t.Context()); got != step.want || err != nil {
			t.Errorf("after raising to %v: got %v, %v, want %v", step.raise, got, err, step.want)
		}
	}
}
