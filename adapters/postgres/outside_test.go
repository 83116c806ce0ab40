//go:build integration

package postgres_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/postgres"
)

// outsideCore is a core system without holds whose connection loses one call in three: before it arrives, or its
// answer.
type outsideCore struct {
	mu       sync.Mutex
	people   map[string]adapters.Account // by number
	names    map[string]string
	answered map[adapters.Direction]map[string]adapters.Reason
	calls    int
	away     bool
}

func newOutsideCore() *outsideCore {
	return &outsideCore{
		people: map[string]adapters.Account{
			anna.Number: {Scheme: 310, Status: 1, Balance: 5000}, boris.Number: {Scheme: 310, Status: 2, Balance: 5000},
			celia.Number: {Scheme: 390, Status: 1},
		},
		names:    map[string]string{anna.Number: anna.Name, boris.Number: boris.Name, celia.Number: celia.Name},
		answered: map[adapters.Direction]map[string]adapters.Reason{adapters.Taken: {}, adapters.Given: {}},
	}
}

func (e *outsideCore) Find(_ context.Context, p adapters.Person) (string, adapters.Account, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	a, ok := e.people[p.Number]
	switch {
	case !ok:
		return "", a, &adapters.RefusedError{Reason: adapters.ReasonUnknownPerson}
	case e.names[p.Number] != p.Name:
		return "", a, &adapters.RefusedError{Reason: adapters.ReasonIdentity}
	}
	return "account of " + p.Number[14:], a, nil
}

func (e *outsideCore) Take(_ context.Context, t adapters.Transfer) error {
	return e.moveMoney(adapters.Taken, t, -t.Amount)
}

func (e *outsideCore) Give(_ context.Context, t adapters.Transfer) error {
	return e.moveMoney(adapters.Given, t, t.Amount)
}

func (e *outsideCore) moveMoney(d adapters.Direction, t adapters.Transfer, by int64) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.calls++
	if e.away || e.calls%6 == 1 {
		return adapters.ErrUnknown
	}
	reason, repeated := e.answered[d][t.Ref]
	for number, a := range e.people {
		if repeated || "account of "+number[14:] != t.Account {
			continue
		}
		if a.Balance+by < 0 {
			reason = adapters.ReasonBalance
			continue
		}
		a.Balance += by
		e.people[number] = a
	}
	e.answered[d][t.Ref] = reason
	if e.calls%6 == 4 {
		return adapters.ErrUnknown
	}
	if reason != "" {
		return &adapters.RefusedError{Reason: reason}
	}
	return nil
}

func (e *outsideCore) Transferred(
	_ context.Context, d adapters.Direction, ref string,
) (adapters.TransferState, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	reason, ok := e.answered[d][ref]
	switch {
	case !ok:
		return adapters.TransferNone, nil
	case reason != "":
		return adapters.TransferRefused, nil
	}
	return adapters.TransferDone, nil
}

func (e *outsideCore) update(change func(e *outsideCore)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	change(e)
}

func openOutside(t *testing.T, e *outsideCore) *postgres.Core {
	t.Helper()
	core, err := postgres.OpenOutside(t.Context(), newRegion(t).options, e)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = core.Close() })
	return core
}

// TestOutsideConforms: holds kept beside a core system that knows none keep every rule, over a bad line.
func TestOutsideConforms(t *testing.T) {
	t.Parallel()
	e := newOutsideCore()
	core := openOutside(t, e)
	if core.Capabilities().NativeHolds {
		t.Error("the core claims that nobody else can spend what is held")
	}
	checkConformity(t, core)
	if got := e.people[anna.Number].Balance; got != 5000 {
		t.Errorf("the account has %d fen at the end, 5000 at the start", got)
	}
}

// TestOutsideSpent: the owner spends what is held. The capture is refused for good, the hold can be released, and
// nothing was taken.
func TestOutsideSpent(t *testing.T) {
	t.Parallel()
	e := newOutsideCore()
	core := openOutside(t, e)
	if _, err := core.Hold(t.Context(), adapters.Call{Ref: "h"}, anna, 3000, 0); err != nil {
		t.Fatal(err)
	}
	e.update(func(e *outsideCore) { e.people[anna.Number] = adapters.Account{Scheme: 310, Status: 1, Balance: 2999} })
	capture := func() error { return core.Capture(t.Context(), adapters.Call{Ref: "c"}, "h", 3000) }
	for range 2 {
		if reason := awaitAnswer(t, capture); reason != adapters.ReasonBalance {
			t.Errorf("a capture of what was spent: %q", reason)
		}
	}
	release := func() error { return core.Release(t.Context(), adapters.Call{Ref: "r"}, "h") }
	if reason := awaitAnswer(t, release); reason != "" {
		t.Errorf("the release after it: %s", reason)
	}
	if a, err := core.Person(t.Context(), anna); err != nil || a.Balance != 2999 || a.Held != 0 {
		t.Errorf("%+v, %v", a, err)
	}
}

// TestOutsideCaptureAfterLostHold: a failover loses a hold whose money the core system has taken. The retried
// capture does not deny that, and takes nothing again.
func TestOutsideCaptureAfterLostHold(t *testing.T) {
	t.Parallel()
	e := newOutsideCore()
	before, after := openOutside(t, e), openOutside(t, e)
	must(t, holdFen(t.Context(), before, "h", 3000))
	for _, core := range []*postgres.Core{before, after, after} {
		capture := func() error { return core.Capture(t.Context(), adapters.Call{Ref: "c"}, "h", 3000) }
		if reason := awaitAnswer(t, capture); reason != "" {
			t.Errorf("the capture was refused with %q", reason)
		}
	}
	if got := e.people[anna.Number].Balance; got != 2000 {
		t.Errorf("the account has %d fen, want 2000", got)
	}
}

// TestOutsideRefundAfterFailover: the core system has paid a refund, and the database has lost the hold or only
// its capture. The retry succeeds, even after its deadline, and a refund that was not paid is refused.
func TestOutsideRefundAfterFailover(t *testing.T) {
	t.Parallel()
	e, ctx := newOutsideCore(), t.Context()
	before, noHold, noCapture := openOutside(t, e), openOutside(t, e), openOutside(t, e)
	must(t, holdFen(ctx, before, "h", 3000))
	must(t, holdFen(ctx, noCapture, "h", 3000))
	awaitAnswer(t, func() error { return before.Capture(ctx, adapters.Call{Ref: "c"}, "h", 3000) })
	for _, call := range []adapters.Call{{Ref: "f"}, {Ref: "late", NotAfter: time.Unix(1, 0)}} {
		awaitAnswer(t, func() error { return before.Refund(ctx, adapters.Call{Ref: call.Ref}, "h", 1000) })
		for _, core := range []*postgres.Core{noHold, noHold, noCapture} {
			if reason := awaitAnswer(t, func() error { return core.Refund(ctx, call, "h", 1000) }); reason != "" {
				t.Errorf("the refund %s was refused with %q", call.Ref, reason)
			}
		}
	}
	if err := noHold.Refund(ctx, adapters.Call{Ref: "new"}, "h", 1000); adapters.ReasonOf(err) != adapters.ReasonNotHeld {
		t.Errorf("a refund that was not paid: %v", err)
	}
	err := openOutside(t, e).Void(ctx, adapters.Call{Ref: "v"}, "f")
	if adapters.ReasonOf(err) != adapters.ReasonCaptured {
		t.Errorf("the void of a refund that was paid: %v", err)
	}
	if got := e.people[anna.Number].Balance; got != 4000 {
		t.Errorf("the account has %d fen, want 4000", got)
	}
}

// TestOutsideReleaseAsksFirst: a capture went out and was never answered. A release does not go past it: it asks
// again under the capture's reference, and says what was captured.
func TestOutsideReleaseAsksFirst(t *testing.T) {
	t.Parallel()
	e := newOutsideCore()
	core := openOutside(t, e)
	if _, err := core.Hold(t.Context(), adapters.Call{Ref: "h"}, anna, 3000, 0); err != nil {
		t.Fatal(err)
	}
	e.update(func(e *outsideCore) { e.away = true })
	release := func() error { return core.Release(t.Context(), adapters.Call{Ref: "r"}, "h") }
	if err := core.Capture(t.Context(), adapters.Call{Ref: "c"}, "h", 2000); !errors.Is(err, adapters.ErrUnknown) {
		t.Errorf("a capture without an answer: %v", err)
	}
	if err := release(); !errors.Is(err, adapters.ErrUnknown) {
		t.Errorf("a release while a capture is open: %v", err)
	}
	e.update(func(e *outsideCore) { e.away = false })
	if reason := awaitAnswer(t, release); reason != adapters.ReasonCaptured {
		t.Errorf("the release: %q", reason)
	}
	if h, err := core.Status(t.Context(), "h"); err != nil || h.State != adapters.HoldCaptured || h.Captured != 2000 {
		t.Errorf("%+v, %v", h, err)
	}
	if a, err := core.Person(t.Context(), anna); err != nil || a.Balance != 3000 || a.Held != 0 {
		t.Errorf("%+v, %v", a, err)
	}
}
