// Package hold implements the state machine of one hold in the payer's region.
//
// The visit region of a payment requests a hold. The payer's region checks the request against the rules in its log
// and places the hold in its core system. The visit region later decides whether the hold is captured or released. A
// deadline never releases a placed hold. After the deadline, the hold is in doubt and the visit region is queried.
// Only the visit region's decision, or two operators together, can end the hold.
//
// The package is pure. A Hold receives an event and the timestamp of the command that carried the event. It updates
// its state and returns the work to do. The embedded account store (Book) responds within the same log entry. The
// response of an external core system (Core) arrives in a later entry.
package hold

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
)

// Times of the home's side.
const (
	Grace       = 30 * time.Second // past decide_by before a placed hold is in doubt: the decision may be under way
	EnquiryWait = 30 * time.Second // between two enquiries, doubling
	EnquiryMax  = 10 * time.Minute // the longest wait between two enquiries
	CallWait    = 2 * time.Second  // a call to the core that was not answered is repeated, doubling
	CallMax     = 2 * time.Minute  // the longest wait between two such calls
	DecideMax   = 25 * time.Hour   // the longest way to a deadline: what a region's rules may allow, and an hour
)

// State is where a hold stands. The numbers stand in logs and are never reused.
type State uint8

// The states; Final says which of them end.
const (
	Requested     State = 1 // asked for; rules checked or about to be; the core has not answered
	Placed        State = 2 // the core holds the amount
	Declined      State = 3 // nothing is held
	Abandoning    State = 4 // to be released, though the core has not answered the hold
	InDoubt       State = 5 // past the deadline, and the origin has said nothing
	Capturing     State = 6 // the decision to capture is in the log; the core is called
	Undoing       State = 7 // the core refused to capture; it is called to release
	Releasing     State = 8 // the decision to release is in the log; the core is called
	Released      State = 9
	Captured      State = 10
	CaptureFailed State = 11 // the core did not capture, and the hold is released
)

// States are all the states, for tests and tables.
func States() []State {
	return []State{
		Requested, Placed, Declined, Abandoning, InDoubt, Capturing, Undoing, Releasing, Released, Captured, CaptureFailed,
	}
}

// Final reports whether the hold moves no more.
func (s State) Final() bool {
	return s == Declined || s == Released || s == Captured || s == CaptureFailed
}

// String is the state's own word; API is the word in the API.
func (s State) String() string {
	return policy.StateWord(s, "requested", "placed", "declined", "abandoning", "in_doubt", "capturing", "undoing",
		"releasing", "released", "captured", "capture_failed")
}

// API is the state's word in the API: abandoning shows as releasing, undoing as capturing.
func (s State) API() string {
	switch s {
	case Abandoning:
		return Releasing.String()
	case Undoing:
		return Capturing.String()
	case Requested, Placed, Declined, InDoubt, Capturing, Releasing, Released, Captured, CaptureFailed:
	}
	return s.String()
}

// Hold is one hold on one payer's account.
type Hold struct {
	ID        string
	PaymentID string
	Origin    string // the visit region
	GrantID   string
	State     State
	Asked     money.Amount
	Amount    money.Amount // what is held, or was
	Take      money.Amount // what the origin decided to capture
	Captured  money.Amount
	LimitedBy code.Code
	Code      code.Code // of Declined
	Act       string    // id of the origin's decision
	DecideBy  time.Time
	Placed    time.Time
	Ended     time.Time
	Checked   bool     // the rules have been checked: the amount counts
	Forced    []string // operators that asked for a forced release
	ByForce   bool     // two of them did
	Wait      time.Duration
	WakeAt    time.Time
	Refunded  money.Amount // what is back of Captured
	Refunding money.Amount // what refunds under way may still return
}

// Action is what is to be done.
type Action uint8

// The actions. The first five call the core; the next four send a message to the origin.
const (
	CallPerson  Action = iota + 1 // ask the core for the payer's account, then check the rules
	CallHold                      // place Amount
	CallCapture                   // capture Take and release the rest
	CallRelease                   // release, and make the reference dead
	SendAnswer                    // placed or declined
	SendOutcome                   // captured, released or capture_failed
	SendForced                    // released by force
	AskOrigin                     // the hold is in doubt
	Free                          // limits count the hold no more, as far as it was not captured
)

// Request begins a hold whose person is still to be looked up in a core outside. With a Book, Check follows at once.
func (h *Hold) Request(now time.Time) []Action {
	h.State = Requested
	h.startWait(now)
	return []Action{CallPerson}
}

// Check takes the verdict of the rules: an amount to place, or a code.
func (h *Hold) Check(now time.Time, amount money.Amount, limitedBy, refused code.Code) []Action {
	if h.State != Requested || h.Checked {
		return nil
	}
	if refused != "" {
		return h.decline(now, refused)
	}
	h.Checked, h.Amount, h.LimitedBy = true, amount, limitedBy
	h.startWait(now)
	return []Action{CallHold}
}

// decline ends a hold that nothing was placed for.
func (h *Hold) decline(now time.Time, code code.Code) []Action {
	counted := h.Checked
	h.State, h.Code, h.Amount = Declined, code, 0
	h.end(now)
	if counted {
		return []Action{Free, SendAnswer}
	}
	return []Action{SendAnswer}
}

// DeclineLate declines a hold that arrived after its own deadline.
func (h *Hold) DeclineLate(now time.Time) []Action {
	h.State = Requested
	return h.decline(now, code.RegionUnreachable)
}

// OnCoreHeld means that the core placed held, at most Amount. A core may not answer with less than 1 fen; such an
// answer is ignored, and the call is repeated until the deadline.
func (h *Hold) OnCoreHeld(now time.Time, held money.Amount) []Action {
	if h.State != Requested || !h.Checked || held <= 0 {
		return nil // Abandoning: the release that is under way frees it
	}
	var do []Action
	if held < h.Amount {
		h.LimitedBy = code.BalanceInsufficient
		do = append(do, Free)
	}
	h.State, h.Amount, h.Placed = Placed, min(held, h.Amount), now
	h.Wait = EnquiryWait
	h.WakeAt = h.DecideBy.Add(Grace)
	return append(do, SendAnswer)
}

// OnCoreRefusedHold means that the core places nothing, and will not.
func (h *Hold) OnCoreRefusedHold(now time.Time, code code.Code) []Action {
	switch h.State {
	case Requested:
		return h.decline(now, code)
	case Abandoning:
		return h.finishRelease(now)
	case Placed, Declined, InDoubt, Capturing, Undoing, Releasing, Released, Captured, CaptureFailed:
	}
	return nil
}

// Capture is the origin's decision to capture amount. A repeated decision is answered with the present state.
func (h *Hold) Capture(now time.Time, act string, amount money.Amount) []Action {
	switch h.State {
	case Placed, InDoubt:
		h.State, h.Act, h.Take = Capturing, act, min(amount, h.Amount)
		h.startWait(now)
		return []Action{CallCapture}
	case Requested:
		// The origin captures only holds that it knows as placed, so this capture is wrong and treated as a release.
		return h.Release(now, act)
	case Declined, Released, Captured, CaptureFailed:
		return []Action{SendOutcome}
	case Abandoning, Capturing, Undoing, Releasing:
	}
	return nil
}

// Release is the origin's decision to release the hold.
func (h *Hold) Release(now time.Time, act string) []Action {
	switch h.State {
	case Requested:
		h.Act = act
		return h.abandon(now)
	case Placed, InDoubt:
		h.State, h.Act = Releasing, act
		h.startWait(now)
		return []Action{CallRelease}
	case Declined, Released, Captured, CaptureFailed:
		return []Action{SendOutcome}
	case Abandoning, Capturing, Undoing, Releasing:
	}
	return nil
}

// abandon releases a hold that the core has not answered yet.
func (h *Hold) abandon(now time.Time) []Action {
	if !h.Checked {
		return h.finishRelease(now) // the core was only asked about the person: nothing can be held
	}
	h.State = Abandoning
	h.startWait(now)
	return []Action{CallRelease}
}

// finishRelease ends a hold that the core has released.
func (h *Hold) finishRelease(now time.Time) []Action {
	counted := h.Checked
	h.State = Released
	h.end(now)
	tell := SendOutcome
	if h.ByForce {
		tell = SendForced
	}
	if counted {
		return []Action{Free, tell}
	}
	return []Action{tell}
}

// OnCoreCaptured means that the core captured amount and freed the rest.
func (h *Hold) OnCoreCaptured(now time.Time, amount money.Amount) []Action {
	switch h.State {
	case Capturing, Undoing, Releasing, Abandoning:
		h.State, h.Captured = Captured, max(amount, 0)
		h.end(now)
		return []Action{Free, SendOutcome}
	case Requested, Placed, Declined, InDoubt, Released, Captured, CaptureFailed:
	}
	return nil
}

// OnCoreRefusedCapture means that the core will not capture. The hold counts as failed only once its release is
// confirmed.
func (h *Hold) OnCoreRefusedCapture(now time.Time) []Action {
	if h.State != Capturing {
		return nil
	}
	h.State = Undoing
	h.startWait(now)
	return []Action{CallRelease}
}

// OnCoreReleased means that the core holds nothing any more, and refuses every later call under the reference.
func (h *Hold) OnCoreReleased(now time.Time) []Action {
	switch h.State {
	case Abandoning, Releasing:
		return h.finishRelease(now)
	case Undoing:
		h.State = CaptureFailed
		h.end(now)
		return []Action{Free, SendOutcome}
	case Requested, Placed, Declined, InDoubt, Capturing, Released, Captured, CaptureFailed:
	}
	return nil
}

// ForceRelease records that an operator wants a hold in doubt released; when a second operator does, it is released.
func (h *Hold) ForceRelease(now time.Time, operator string) ([]Action, code.Code) {
	if h.State != InDoubt {
		return nil, code.WrongState
	}
	if slices.Contains(h.Forced, operator) {
		return nil, ""
	}
	h.Forced = append(h.Forced, operator)
	if len(h.Forced) < 2 {
		return nil, ""
	}
	h.ByForce = true
	h.State = Releasing
	h.startWait(now)
	return []Action{CallRelease}, ""
}

// OnOriginRevoked puts a placed hold in doubt at once: the keys of its origin were revoked, so no decision can come.
// Two operators end it, or the origin with new keys.
func (h *Hold) OnOriginRevoked(now time.Time) {
	if h.State != Placed {
		return
	}
	h.State, h.Wait = InDoubt, EnquiryWait
	h.WakeAt = now.Add(h.Wait)
}

// Expire does what is due at WakeAt: repeats a call to the core, gives up a hold that the core never answered, or asks
// the origin. Only the origin's decision or two operators end a placed hold, however long that takes: otherwise a hold
// could be released that the origin has captured.
func (h *Hold) Expire(now time.Time) []Action {
	if h.WakeAt.IsZero() || now.Before(h.WakeAt) {
		return nil
	}
	switch h.State {
	case Requested:
		if !now.Before(h.DecideBy) {
			return h.abandon(now)
		}
		h.doubleWait(now)
		if !h.Checked {
			return []Action{CallPerson}
		}
		return []Action{CallHold}
	case Placed, InDoubt:
		h.State = InDoubt
		h.WakeAt = now.Add(h.Wait)
		h.Wait = min(2*h.Wait, EnquiryMax)
		return []Action{AskOrigin}
	case Capturing:
		h.doubleWait(now)
		return []Action{CallCapture}
	case Abandoning, Undoing, Releasing:
		h.doubleWait(now)
		return []Action{CallRelease}
	case Declined, Released, Captured, CaptureFailed:
	}
	return nil
}

// PendingCall is the call to the core that is under way, zero if none. A new leader repeats it.
func (h *Hold) PendingCall() Action {
	switch h.State {
	case Requested:
		if h.Checked {
			return CallHold
		}
		return CallPerson
	case Capturing:
		return CallCapture
	case Abandoning, Undoing, Releasing:
		return CallRelease
	case Placed, Declined, InDoubt, Released, Captured, CaptureFailed:
	}
	return 0
}

// UsedAmount is the part of every limit that the hold uses, from the check until the core has confirmed its end.
// Refunded money does not count.
func (h *Hold) UsedAmount() money.Amount {
	switch h.State {
	case Requested, Abandoning, Placed, InDoubt, Capturing, Undoing, Releasing:
		if h.Checked {
			return h.Amount
		}
	case Captured:
		return h.Captured.Less(h.Refunded)
	case Declined, Released, CaptureFailed:
	}
	return 0
}

// Refundable is what can still be refunded: captured, less what is back and what is on its way.
func (h *Hold) Refundable() money.Amount {
	if h.State != Captured {
		return 0
	}
	return h.Captured.Less(h.Refunded + h.Refunding)
}

// startWait sets the time at which an unanswered call is repeated.
func (h *Hold) startWait(now time.Time) {
	h.Wait = CallWait
	h.WakeAt = now.Add(h.Wait)
	if h.State == Requested && h.DecideBy.Before(h.WakeAt) {
		h.WakeAt = h.DecideBy
	}
}

// doubleWait doubles the wait until the call is repeated once more.
func (h *Hold) doubleWait(now time.Time) {
	h.Wait = min(2*h.Wait, CallMax)
	h.WakeAt = now.Add(h.Wait)
	if h.State == Requested && h.DecideBy.Before(h.WakeAt) {
		h.WakeAt = h.DecideBy
	}
}

func (h *Hold) end(now time.Time) {
	h.Ended, h.WakeAt, h.Wait = now, time.Time{}, 0
}
