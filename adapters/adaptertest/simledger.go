package adaptertest

// This file is the book behind the simulated core. A test can ask for flaws, and shows that the conformance check finds
// them.

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"gongji/adapters"
)

// Flaw is a way in which a core can break its contract although its Capabilities claim otherwise.
// Each one must be found by the conformance run. Flaws can be added up.
type Flaw uint32

// The flaws, by the rule of adapters.Core that each breaks.
const (
	FlawForgetsRefusals     Flaw = 1 << iota // 1: a refusal is not remembered
	FlawHoldsAgain                           // 1: a repeated Hold holds again when its hold was captured
	FlawAnswerChanges                        // 1: a repeated Hold answers what was asked, not what was placed
	FlawCapturesAgain                        // 1: a repeated Capture debits again
	FlawRefundsAgain                         // 1: a repeated Refund credits again
	FlawIgnoresContent                       // 1: the same reference with other content gets the first answer
	FlawForgetsRelease                       // 2: a Release of what was never seen leaves no trace
	FlawHoldsReleased                        // 2: a repeated Hold holds again when its hold was released
	FlawForgetsVoid                          // 2: a Void leaves no trace
	FlawKeepsRest                            // 3: a Capture leaves the rest held
	FlawForgetsReferences                    // 4: references are forgotten after ForgetAfter
	FlawLapses                               // 5: holds lapse after ForgetAfter
	FlawIgnoresNotAfter                      // a call that comes too late is carried out
	FlawReleasesCaptured                     // a Release of a captured hold gives the money back
	FlawIgnoresFloor                         // a Hold goes below the floor
	FlawIgnoresHolds                         // a Hold forgets the other open holds
	FlawIgnoresNames                         // another name with a known number is accepted
	FlawCapturesAbove                        // a Capture above the hold is carried out
	FlawRefundsAbove                         // Refunds above the capture are carried out
	FlawStatusForgets                        // Status finds no hold that has ended
	FlawEntriesSkip                          // Entries leaves out the first movement of each further page
	FlawTakesInvalid                         // amounts of zero and less, and references of any length
	FlawUntruthfulOpenHolds                  // Person tells nothing of what is held
	FlawPaysPremiumTwice                     // a premium that is paid is paid again under another reference
	FlawForgetsPremiums                      // a refused premium is not remembered

	flawEnd
)

// FlawsAll is every flaw that there is.
const FlawsAll = flawEnd - 1

// ForgetAfter is after what time FlawForgetsReferences and FlawLapses forget.
const ForgetAfter = time.Hour

// Spaces of references.
const (
	spaceHold    = "hold"
	spaceCapture = "capture"
	spaceRelease = "release"
	spaceRefund  = "refund"
	spaceVoid    = "void"
	spacePremium = "premium"
)

// simLedger is the book of the simulated core: sequential, without faults, with the flaws asked for.
type simLedger struct {
	claims   adapters.Capabilities
	flaws    Flaw
	order    []string
	persons  map[string]*simPerson
	holds    map[string]*simHold
	refunds  map[string]*simRefund
	answered map[simRef]simAnswer
	premiums map[simPremium]string // the reference that paid

	premiumsDue map[simPremium]int64
	entries     []adapters.Movement
}

type simPerson struct {
	person    adapters.Person
	account   adapters.Account
	movements []adapters.Movement
}

type simHold struct {
	adapters.Hold
	number string
	placed time.Time
}

type simRefund struct {
	amount int64
	dead   bool
}

type simRef struct{ space, ref string }

type simAnswer struct {
	content string
	held    int64
	refused *adapters.RefusedError
	at      time.Time
}

func newSimLedger(claims adapters.Capabilities, flaws Flaw) *simLedger {
	return &simLedger{
		claims: claims, flaws: flaws, persons: map[string]*simPerson{}, holds: map[string]*simHold{},
		refunds: map[string]*simRefund{}, answered: map[simRef]simAnswer{}, premiums: map[simPremium]string{},
		premiumsDue: map[simPremium]int64{},
	}
}

func (l *simLedger) hasFlaw(f Flaw) bool { return l.flaws&f != 0 }

func (a simAnswer) result() (int64, error) {
	if a.refused != nil {
		again := *a.refused
		return 0, &again
	}
	return a.held, nil
}

// act is one changing call as the ledger meets it.
type act struct {
	space   string
	call    adapters.Call
	content string // all that must be the same in a repeat
	valid   bool
	do      func(at time.Time) (int64, *adapters.RefusedError)
}

func newRefusal(reason adapters.Reason) *adapters.RefusedError {
	return &adapters.RefusedError{Reason: reason}
}

// carryOut carries an act out, or answers the repeat.
func (l *simLedger) carryOut(at time.Time, a act) (int64, error) {
	l.applyExpiry(at)
	if !l.hasFlaw(FlawTakesInvalid) && (!a.valid || badName(a.call.Ref)) {
		return 0, newRefusal(adapters.ReasonInvalid)
	}
	key := simRef{a.space, a.call.Ref}
	if first, ok := l.answered[key]; ok && !l.repeatsByFlaw(key, first) {
		if first.content != a.content && !l.hasFlaw(FlawIgnoresContent) {
			return 0, newRefusal(adapters.ReasonConflict)
		}
		return first.result()
	}
	var answer simAnswer
	late := !a.call.NotAfter.IsZero() && at.After(a.call.NotAfter) && !l.hasFlaw(FlawIgnoresNotAfter)
	if late {
		answer.refused = newRefusal(adapters.ReasonLate)
	} else {
		answer.held, answer.refused = a.do(at)
	}
	if a.space == spaceHold && answer.refused != nil && answer.refused.Reason == adapters.ReasonReleased {
		return answer.result() // its tombstone remembers, whatever the content of a repeat
	}
	if answer.refused == nil || l.remembersRefusal(a.space) {
		answer.content, answer.at = a.content, at
		l.answered[key] = answer
		if late && a.space == spaceHold && l.holds[a.call.Ref] == nil {
			refused := adapters.Hold{State: adapters.HoldRefused, Reason: adapters.ReasonLate}
			l.holds[a.call.Ref] = &simHold{Hold: refused}
		}
	}
	return answer.result()
}

// repeatsByFlaw reports whether a flaw makes the ledger carry a repeat out once more, instead of answering it.
func (l *simLedger) repeatsByFlaw(key simRef, first simAnswer) bool {
	if first.refused != nil {
		return false
	}
	switch key.space {
	case spaceHold:
		state := l.holds[key.ref].State
		again := l.hasFlaw(FlawHoldsAgain) && state == adapters.HoldCaptured ||
			l.hasFlaw(FlawHoldsReleased) && state == adapters.HoldReleased
		if again {
			delete(l.holds, key.ref)
		}
		return again || l.hasFlaw(FlawAnswerChanges)
	case spaceCapture:
		return l.hasFlaw(FlawCapturesAgain)
	case spaceRefund:
		return l.hasFlaw(FlawRefundsAgain)
	}
	return false
}

// applyExpiry applies what a flawed core does as time passes: it forgets references, and lets holds lapse.
func (l *simLedger) applyExpiry(at time.Time) {
	before := at.Add(-ForgetAfter)
	if l.hasFlaw(FlawForgetsReferences) {
		maps.DeleteFunc(l.answered, func(_ simRef, a simAnswer) bool { return a.at.Before(before) })
	}
	if !l.hasFlaw(FlawLapses) {
		return
	}
	for _, ref := range slices.Sorted(maps.Keys(l.holds)) {
		if h := l.holds[ref]; h.State == adapters.HoldOpen && h.placed.Before(before) {
			l.freeHold(at, ref, h)
		}
	}
}

func (l *simLedger) addMovement(at time.Time, number string, kind adapters.Kind, ref string, amount int64) {
	p := l.persons[number]
	p.account = p.account.InYear(adapters.BusinessYear(at))
	m := adapters.Movement{Seq: uint64(len(p.movements) + 1), At: at.UTC(), Kind: kind, Ref: ref, Amount: amount}
	balance, held := m.Change()
	p.account.Balance += balance
	p.account.Held += held
	m.Balance, m.Held = p.account.Balance, p.account.Held
	p.movements = append(p.movements, m)
	l.entries = append(l.entries, m)
}

// findPerson finds the account of an identity.
func (l *simLedger) findPerson(p adapters.Person) (*simPerson, *adapters.RefusedError) {
	known, ok := l.persons[p.Number]
	if !ok {
		return nil, newRefusal(adapters.ReasonUnknownPerson)
	}
	if known.person != p && !l.hasFlaw(FlawIgnoresNames) {
		return nil, newRefusal(adapters.ReasonIdentity)
	}
	return known, nil
}

func (l *simLedger) holdAct(c adapters.Call, p adapters.Person, amount, floor int64) act {
	return act{
		space: spaceHold, call: c, valid: !badAmount(amount) && !badMoney(floor),
		content: fmt.Sprintf("%s|%s|%s|%d|%d", p.IDType, p.Number, p.Name, amount, floor),
		do: func(at time.Time) (int64, *adapters.RefusedError) {
			if h, ok := l.holds[c.Ref]; ok {
				if h.State == adapters.HoldReleased && h.Held == 0 {
					return 0, newRefusal(adapters.ReasonReleased)
				}
				if l.hasFlaw(FlawAnswerChanges) && h.State != adapters.HoldRefused {
					return amount, nil
				}
			}
			h := &simHold{number: p.Number, placed: at}
			var refused *adapters.RefusedError
			h.Held, refused = l.holdableAmount(p, amount, floor)
			if refused != nil {
				h.State, h.Reason = adapters.HoldRefused, refused.Reason
				if l.claims.RemembersRefusals && !l.hasFlaw(FlawForgetsRefusals) {
					l.holds[c.Ref] = h
				}
				return 0, refused
			}
			h.State = adapters.HoldOpen
			l.holds[c.Ref] = h
			l.addMovement(at, p.Number, adapters.KindHold, c.Ref, h.Held)
			return h.Held, nil
		},
	}
}

// holdableAmount says what a hold gets.
func (l *simLedger) holdableAmount(p adapters.Person, amount, floor int64) (int64, *adapters.RefusedError) {
	known, refused := l.findPerson(p)
	if refused != nil {
		return 0, refused
	}
	a := known.account
	free := a.Balance - a.Held - floor
	if l.hasFlaw(FlawIgnoresFloor) {
		free += floor
	}
	if l.hasFlaw(FlawIgnoresHolds) {
		free += a.Held
	}
	switch {
	case a.Scheme != adapters.SchemeEmployee:
		return 0, newRefusal(adapters.ReasonScheme)
	case a.Status != adapters.StatusNormal:
		return 0, newRefusal(adapters.ReasonStatus)
	case free < 1:
		return 0, newRefusal(adapters.ReasonBalance)
	}
	return min(amount, free), nil
}

func (l *simLedger) captureAct(c adapters.Call, hold string, amount int64) act {
	return act{
		space: spaceCapture, call: c, valid: !badAmount(amount) && !badName(hold),
		content: fmt.Sprintf("%s|%d", hold, amount),
		do: func(at time.Time) (int64, *adapters.RefusedError) {
			h, ok := l.holds[hold]
			again := ok && h.State == adapters.HoldCaptured && l.hasFlaw(FlawCapturesAgain)
			switch {
			case !ok || h.State == adapters.HoldRefused:
				return 0, newRefusal(adapters.ReasonNotHeld)
			case h.Held > 0 && amount > h.Held && !l.hasFlaw(FlawCapturesAbove):
				return 0, newRefusal(adapters.ReasonAbove)
			case h.State == adapters.HoldReleased:
				return 0, newRefusal(adapters.ReasonReleased)
			case h.State == adapters.HoldCaptured && amount != h.Captured:
				return 0, newRefusal(adapters.ReasonConflict)
			case h.State == adapters.HoldCaptured && !again:
				return 0, nil
			}
			l.addMovement(at, h.number, adapters.KindCapture, hold, amount)
			if again {
				return 0, nil
			}
			h.State, h.Captured = adapters.HoldCaptured, amount
			if rest := h.Held - amount; rest > 0 && !l.hasFlaw(FlawKeepsRest) {
				l.addMovement(at, h.number, adapters.KindRelease, hold, rest)
			}
			return 0, nil
		},
	}
}

func (l *simLedger) releaseAct(c adapters.Call, hold string) act {
	return act{
		space: spaceRelease, call: c, valid: !badName(hold), content: hold,
		do: func(at time.Time) (int64, *adapters.RefusedError) {
			h, ok := l.holds[hold]
			if !ok {
				if l.claims.ReleaseIsFinal && !l.hasFlaw(FlawForgetsRelease) {
					l.holds[hold] = &simHold{Hold: adapters.Hold{State: adapters.HoldReleased}}
				}
				return 0, nil
			}
			if h.State == adapters.HoldCaptured && l.hasFlaw(FlawReleasesCaptured) {
				l.addMovement(at, h.number, adapters.KindRefund, hold, h.Captured)
				h.State = adapters.HoldReleased
				return 0, nil
			}
			if h.State == adapters.HoldCaptured {
				return 0, &adapters.RefusedError{Reason: adapters.ReasonCaptured, Captured: h.Captured}
			}
			if h.State == adapters.HoldOpen {
				l.freeHold(at, hold, h)
			}
			return 0, nil
		},
	}
}

func (l *simLedger) freeHold(at time.Time, ref string, h *simHold) {
	l.addMovement(at, h.number, adapters.KindRelease, ref, h.Held)
	h.State = adapters.HoldReleased
}

func (l *simLedger) refundAct(c adapters.Call, hold string, amount int64) act {
	return act{
		space: spaceRefund, call: c, valid: !badAmount(amount) && !badName(hold),
		content: fmt.Sprintf("%s|%d", hold, amount),
		do: func(at time.Time) (int64, *adapters.RefusedError) {
			if f, ok := l.refunds[c.Ref]; ok && f.dead {
				return 0, newRefusal(adapters.ReasonReleased)
			}
			h, ok := l.holds[hold]
			switch {
			case !ok || h.State == adapters.HoldRefused:
				return 0, newRefusal(adapters.ReasonNotHeld)
			case h.State == adapters.HoldReleased:
				return 0, newRefusal(adapters.ReasonReleased)
			case h.Refunded+amount > h.Captured && !l.hasFlaw(FlawRefundsAbove|FlawRefundsAgain):
				return 0, newRefusal(adapters.ReasonAbove)
			case l.persons[h.number].account.Status == adapters.StatusTerminated:
				return 0, newRefusal(adapters.ReasonClosed)
			}
			l.addMovement(at, h.number, adapters.KindRefund, c.Ref, amount)
			h.Refunded += amount
			l.refunds[c.Ref] = &simRefund{amount: amount}
			return 0, nil
		},
	}
}

func (l *simLedger) voidAct(c adapters.Call, ref string) act {
	return act{
		space: spaceVoid, call: c, valid: !badName(ref), content: ref,
		do: func(time.Time) (int64, *adapters.RefusedError) {
			f, ok := l.refunds[ref]
			if ok && !f.dead {
				return 0, &adapters.RefusedError{Reason: adapters.ReasonCaptured, Captured: f.amount}
			}
			if l.claims.ReleaseIsFinal && !l.hasFlaw(FlawForgetsVoid) {
				l.refunds[ref] = &simRefund{dead: true}
			}
			return 0, nil
		},
	}
}

// holdStatus is what Status answers.
func (l *simLedger) holdStatus(at time.Time, ref string) adapters.Hold {
	l.applyExpiry(at)
	h, ok := l.holds[ref]
	if !ok || l.hasFlaw(FlawStatusForgets) && h.State != adapters.HoldOpen {
		return adapters.Hold{}
	}
	return h.Hold
}
