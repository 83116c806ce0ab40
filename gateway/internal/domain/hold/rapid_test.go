package hold_test

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
)

// allowed is the home's table of docs/protocol.md. Beside it: a hold whose rules were not checked yet is released at
// once, since the core was asked for nothing; and the core's word that it captured wins wherever a call was under way.
var allowed = map[hold.State][]hold.State{
	hold.Requested:     {hold.Placed, hold.Declined, hold.Abandoning, hold.Released},
	hold.Abandoning:    {hold.Released, hold.Captured},
	hold.Placed:        {hold.Capturing, hold.Releasing, hold.InDoubt},
	hold.InDoubt:       {hold.Capturing, hold.Releasing},
	hold.Capturing:     {hold.Captured, hold.Undoing},
	hold.Undoing:       {hold.CaptureFailed, hold.Captured},
	hold.Releasing:     {hold.Released, hold.Captured},
	hold.Declined:      nil,
	hold.Released:      nil,
	hold.Captured:      nil,
	hold.CaptureFailed: nil,
}

// holdCheck is a hold under random events.
type holdCheck struct {
	*hold.Hold
	now      time.Time
	before   hold.Hold
	decision hold.Action // the first that the origin took while there was something to decide
	given    money.Amount
}

func drawHold(t *rapid.T) *holdCheck {
	h := newHold()
	h.Asked = money.Amount(rapid.Int64Range(1, 1<<40).Draw(t, "asked"))
	h.DecideBy = start.Add(time.Duration(rapid.IntRange(1, 900).Draw(t, "within")) * time.Second)
	w := &holdCheck{Hold: h, now: start}
	w.checkEvent(t, "request", h.Request(start))
	return w
}

func (w *holdCheck) checkEvent(t *rapid.T, what string, do []hold.Action) {
	t.Helper()
	b := &w.before
	if w.State != b.State && b.State != 0 {
		if !slices.Contains(allowed[b.State], w.State) {
			t.Fatalf("%s: %s became %s", what, b.State, w.State)
		}
		if w.State == hold.Released && b.State == hold.Requested && b.Checked {
			t.Fatalf("%s: released without a word to the core", what)
		}
		if w.State == hold.Captured && b.State == hold.Abandoning && what != "core captured" {
			t.Fatalf("%s: captured without the core's word", what)
		}
	}
	// Once placed stands in the log, only the origin's decision or two operators move it.
	if (b.State == hold.Placed || b.State == hold.InDoubt) && w.State != b.State && w.State != hold.InDoubt &&
		!slices.Contains([]string{"capture", "release", "force"}, what) {
		t.Fatalf("%s: a placed hold became %s", what, w.State)
	}
	if what == "force" && w.State != b.State &&
		(b.State != hold.InDoubt || len(w.Forced) < 2 || w.Forced[0] == w.Forced[1]) {
		t.Fatalf("%s became %s by force of %q", b.State, w.State, w.Forced)
	}
	w.checkCalls(t, what, do)
	if w.State.Final() != w.WakeAt.IsZero() || w.State.Final() == w.Ended.IsZero() {
		t.Fatalf("%s: %s wakes at %s, ended %s", what, w.State, w.WakeAt, w.Ended)
	}
	if w.Amount > w.given || w.Take > w.Amount || w.Amount < 0 || w.Captured < 0 ||
		w.UsedAmount() < 0 || w.UsedAmount() > max(w.given, w.Captured) {
		t.Fatalf("%s: given %s, amount %s, take %s, captured %s, counts %s",
			what, w.given, w.Amount, w.Take, w.Captured, w.UsedAmount())
	}
	w.before = *w.Hold
	w.before.Forced = slices.Clone(w.Forced)
}

// checkCalls: what the core and the origin are told fits the state, and the one decision that was taken.
func (w *holdCheck) checkCalls(t *rapid.T, what string, do []hold.Action) {
	for _, a := range do {
		switch a {
		case hold.CallPerson, hold.CallHold, hold.CallCapture, hold.CallRelease:
			if w.PendingCall() != a {
				t.Fatalf("%s: %s, call %d is not the one of its state, %d", what, w.State, a, w.PendingCall())
			}
			if a == hold.CallCapture && (w.decision != hold.CallCapture || w.Take <= 0) {
				t.Fatalf("%s: a capture of %s that nobody decided", what, w.Take)
			}
		case hold.SendAnswer:
			if w.State != hold.Placed && w.State != hold.Declined {
				t.Fatalf("%s: an answer while %s", what, w.State)
			}
		case hold.SendOutcome, hold.SendForced:
			if !w.State.Final() || (a == hold.SendForced) && !w.ByForce {
				t.Fatalf("%s: an outcome while %s", what, w.State)
			}
		case hold.AskOrigin:
			if w.State != hold.InDoubt || w.now.Before(w.DecideBy.Add(hold.Grace)) {
				t.Fatalf("%s: asks while %s", what, w.State)
			}
		case hold.Free:
		}
	}
}

func (w *holdCheck) randomEvent(t *rapid.T) {
	if rapid.Bool().Draw(t, "passes") {
		w.now = w.now.Add(time.Duration(rapid.Int64Range(1, int64(600*time.Second/time.Microsecond)).
			Draw(t, "µs")) * time.Microsecond)
	}
	amount := money.Amount(rapid.OneOf(rapid.Int64Range(1, 1<<40), rapid.Int64()).Draw(t, "amount"))
	undecided := w.State == hold.Placed || w.State == hold.InDoubt
	switch rapid.IntRange(0, 10).Draw(t, "event") {
	case 0, 1:
		errCode := rapid.SampledFrom([]code.Code{"", "", code.VisitLimit}).Draw(t, "code")
		given := max(min(amount, w.Asked), 1)
		if w.State == hold.Requested && !w.Checked && errCode == "" {
			w.given = given
		}
		w.checkEvent(t, "check", w.Check(w.now, given, code.VisitLimit, errCode))
	case 2, 3:
		w.checkEvent(t, "core holds", w.OnCoreHeld(w.now, amount))
	case 4:
		w.checkEvent(t, "core refuses", w.OnCoreRefusedHold(w.now, code.BalanceInsufficient))
	case 5:
		if undecided {
			w.decision = hold.CallCapture
		}
		w.checkEvent(t, "capture", w.Capture(w.now, "c", max(amount, 1)))
	case 6:
		if undecided {
			w.decision = hold.CallRelease
		}
		w.checkEvent(t, "release", w.Release(w.now, "r"))
	case 7:
		w.checkEvent(t, "core captured", w.OnCoreCaptured(w.now, amount))
	case 8:
		if rapid.Bool().Draw(t, "refused") {
			w.checkEvent(t, "core refuses to capture", w.OnCoreRefusedCapture(w.now))
		} else {
			w.checkEvent(t, "core released", w.OnCoreReleased(w.now))
		}
	case 9:
		do, code := w.ForceRelease(w.now, rapid.SampledFrom([]string{"li", "wang"}).Draw(t, "operator"))
		if (code == "") != undecided && w.before.State != hold.Placed {
			t.Fatalf("%s: force answers %q", w.before.State, code)
		}
		w.checkEvent(t, "force", do)
	case 10:
		w.checkEvent(t, "time", w.Expire(w.now))
		if !w.WakeAt.IsZero() && !w.WakeAt.After(w.now) {
			t.Fatalf("it wakes at %s, and it is %s", w.WakeAt, w.now)
		}
	}
}

// TestAnythingGoes holds the invariants against origins, cores and operators that say anything at any time.
func TestAnythingGoes(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := drawHold(t)
		for range rapid.IntRange(1, 50).Draw(t, "steps") {
			w.randomEvent(t)
		}
	})
}

// core is a core system that keeps the contract of package adapters: one answer for each reference, and a release that
// binds.
type core struct {
	held, captured money.Amount
	dead           bool
}

func (c *core) carryOut(t *rapid.T, w *holdCheck, call hold.Action) func() []hold.Action {
	switch call {
	case hold.CallPerson:
		given := money.Amount(rapid.Int64Range(0, int64(w.Asked)).Draw(t, "allowed"))
		errCode := code.Code("")
		if given == 0 {
			errCode = code.AnnualQuota
		}
		return func() []hold.Action {
			if w.State == hold.Requested && !w.Checked {
				w.given = given
			}
			return w.Check(w.now, given, "", errCode)
		}
	case hold.CallHold:
		if c.held == 0 && !c.dead {
			c.held = min(w.Amount, money.Amount(rapid.Int64Range(0, int64(w.Amount)+5).Draw(t, "core's")))
			c.dead = c.held == 0
		}
		if held := c.held; held > 0 && !c.dead {
			return func() []hold.Action { return w.OnCoreHeld(w.now, held) }
		}
		return func() []hold.Action { return w.OnCoreRefusedHold(w.now, code.BalanceInsufficient) }
	case hold.CallCapture:
		if c.captured == 0 && (c.dead || rapid.IntRange(0, 3).Draw(t, "refuses") == 0) {
			return func() []hold.Action { return w.OnCoreRefusedCapture(w.now) }
		}
		c.captured = w.Take
		return func() []hold.Action { return w.OnCoreCaptured(w.now, w.Take) }
	case hold.CallRelease:
		if took := c.captured; took > 0 {
			return func() []hold.Action { return w.OnCoreCaptured(w.now, took) }
		}
		c.dead = true
		return func() []hold.Action { return w.OnCoreReleased(w.now) }
	case hold.SendAnswer, hold.SendOutcome, hold.SendForced, hold.AskOrigin, hold.Free:
	}
	t.Fatalf("call %d", call)
	return nil
}

// TestHonestCore lets a core answer late, twice or not at all: the hold comes to an end, and it is the core's.
func TestHonestCore(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := drawHold(t)
		c := &core{}
		var late []func() []hold.Action
		for range 600 {
			if w.State.Final() {
				break
			}
			call := w.PendingCall()
			if call == 0 && rapid.IntRange(0, 2).Draw(t, "decides") == 0 {
				if rapid.Bool().Draw(t, "takes") {
					w.decision = hold.CallCapture
					w.checkEvent(t, "capture", w.Capture(w.now, "c", money.Amount(rapid.Int64Range(1, int64(w.Amount)).Draw(t,
						"take"))))
				} else {
					w.decision = hold.CallRelease
					w.checkEvent(t, "release", w.Release(w.now, "r"))
				}
				continue
			}
			if call == hold.CallHold && rapid.IntRange(0, 5).Draw(t, "gives up") == 0 {
				w.checkEvent(t, "release", w.Release(w.now, "r"))
				continue
			}
			if call != 0 {
				answer := c.carryOut(t, w, call)
				switch rapid.IntRange(0, 3).Draw(t, "answer") {
				case 0: // lost
				case 1: // as a repeat, which the log takes only for the call that is under way
					late = append(late, func() []hold.Action {
						if w.PendingCall() != call {
							return nil
						}
						return answer()
					})
				default:
					w.checkEvent(t, "answer", answer())
					continue
				}
			}
			if len(late) > 0 && rapid.Bool().Draw(t, "late") {
				w.checkEvent(t, "late answer", late[0]())
				late = late[1:]
				continue
			}
			if !w.State.Final() {
				w.now = w.WakeAt
				w.checkEvent(t, "time", w.Expire(w.now))
			}
		}
		if !w.State.Final() {
			t.Fatalf("it stays %s", w.State)
		}
		if w.Captured != c.captured || (w.State == hold.Captured) != (c.captured > 0) {
			t.Fatalf("%s with %s, the core took %s", w.State, w.Captured, c.captured)
		}
		if c.held > 0 && c.captured == 0 && !c.dead {
			t.Fatalf("%s, and the core holds %s for ever", w.State, c.held)
		}
	})
}
