// Package hold implements the state machine of one hold in the payer's region.
//
// The visit region of a payment requests a hold. The payer's region checks the request against the rules in its log and
// places the hold in its core system. The visit region later decides whether the hold is captured or released. A
// deadline never releases a placed hold. After the deadline, the hold is in doubt, and the payer's region sends
// enquiries to the visit region. Only the visit region's decision, or two operators together, can end a placed hold.
//
// The package is pure. A Hold receives an event and the timestamp of the command that carried the event. It updates
// its state and returns the work to do. The embedded account store responds within the same log entry. The response
// of an external core system arrives in a later entry.
//
// In names, Origin means the visit region, and Core means the core system or the embedded account store.
package hold

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
)

// These times are part of the protocol, so they are the same in every region.
const (
	// Grace is how long after DecideBy a placed hold becomes in doubt. A decision that was made just before the
	// deadline may still be in transit.
	Grace = 30 * time.Second

	// EnquiryWait is the first interval between two enquiries, which request the visit region's decision on a hold in
	// doubt. The interval doubles each time, up to EnquiryMax.
	EnquiryWait = 30 * time.Second
	EnquiryMax  = 10 * time.Minute

	// CallWait is how long the core system has to respond before a call is retried. The interval doubles each time, up
	// to CallMax.
	CallWait = 2 * time.Second
	CallMax  = 2 * time.Minute

	// DecideMax is how far in the future the deadline of a hold request may be. It is the longest time that a region's
	// rules can allow for a decision, plus one hour.
	DecideMax = 25 * time.Hour
)

// State is the status of a hold. Its numbers are stored, so they must never be changed or reused.
type State uint8

// A successful hold moves from Requested through Placed and Capturing to Captured. docs/protocol.md lists every
// transition.
const (
	// Requested means that the rules have yet to be checked, or that the core system has yet to place the hold.
	Requested State = 1
	// Placed means that the core system holds the amount, and the visit region's decision has not arrived.
	Placed State = 2
	// Declined means that the request was rejected, and nothing is held.
	Declined State = 3
	// Abandoning means that the hold is being released before the core system has responded to the call that places
	// it. The release is necessary because that call may still succeed.
	Abandoning State = 4
	// InDoubt means that the decision is overdue or cannot arrive. The money stays held.
	InDoubt State = 5
	// Capturing means that the decision to capture is in the log, and the core system has yet to execute it.
	Capturing State = 6
	// Undoing means that the core system rejected the capture, and has yet to release the money instead.
	Undoing State = 7
	// Releasing means that the decision to release is in the log, and the core system has yet to execute it.
	Releasing State = 8
	// Released means that nothing is held any more, and nothing was taken.
	Released State = 9
	// Captured means that the core system has taken the captured amount and released the rest.
	Captured State = 10
	// CaptureFailed means that the visit region decided to capture, but nothing was taken and nothing is held.
	CaptureFailed State = 11
)

// States returns every state, so that tests and tables can cover them all.
func States() []State {
	return []State{
		Requested, Placed, Declined, Abandoning, InDoubt, Capturing, Undoing, Releasing, Released, Captured, CaptureFailed,
	}
}

// Final reports whether a hold in this state has ended. No event changes a final state, not even a refund. Only a
// recovery can correct Released to CaptureFailed.
func (s State) Final() bool {
	return s == Declined || s == Released || s == Captured || s == CaptureFailed
}

// String returns the exact name of the state. Messages between regions contain these names, so they must not change.
func (s State) String() string {
	return policy.StateWord(s, "requested", "placed", "declined", "abandoning", "in_doubt", "capturing", "undoing",
		"releasing", "released", "captured", "capture_failed")
}

// API returns the name that the API shows. It shows Abandoning as releasing, and Undoing as capturing.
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

// Hold reserves money in one payer's account for one leg of a payment.
type Hold struct {
	ID        string
	PaymentID string
	Origin    string // Origin is the visit region.
	GrantID   string
	State     State

	Asked    money.Amount // Asked is what the visit region requested.
	Amount   money.Amount // Amount is what the rules allow, and later what was placed. A capture or release keeps it.
	Take     money.Amount // Take is what the visit region decided to capture.
	Captured money.Amount // Captured is what the core system actually took.

	LimitedBy code.Code // LimitedBy names the limit that made Amount less than Asked.
	Code      code.Code // Code is the reason why the hold was declined.
	Act       string    // Act is the ID of the visit region's decision, which is the same each time it is sent.

	DecideBy time.Time // DecideBy is the visit region's deadline for its decision.
	Placed   time.Time // Placed is zero if the hold was never recorded as placed.
	Ended    time.Time // Ended is zero until the state is final.

	Checked bool     // Checked means that the hold has passed the rules, so Amount counts against the limits.
	Forced  []string // Forced lists the operators who have requested a forced release.
	ByForce bool     // ByForce means that two operators have requested it, so the release was started.

	Wait   time.Duration // Wait is the current interval between retries or enquiries.
	WakeAt time.Time     // WakeAt is when Expire must be called. It is zero once the state is final.

	Refunded  money.Amount // Refunded is the part of Captured that has been refunded.
	Refunding money.Amount // Refunding is the part of Captured that pending refunds may still pay back.
}

// Action is work that the caller must do after an event. Commands in the log contain these numbers, so the order of
// the constants must not change.
type Action uint8

// The first four actions call the core system, and the next four send a message to the visit region.
const (
	// CallPerson reads the payer's account, which is needed to check the rules. The verdict is passed to Check.
	CallPerson Action = iota + 1
	// CallHold places a hold of Amount.
	CallHold
	// CallCapture captures Take and releases the rest.
	CallCapture
	// CallRelease releases the money and invalidates the hold's reference, so that a delayed call cannot use it.
	CallRelease
	// SendAnswer reports whether the hold was placed or declined.
	SendAnswer
	// SendOutcome reports the final state of the hold.
	SendOutcome
	// SendForced reports that two operators have released the hold.
	SendForced
	// AskOrigin sends an enquiry, which requests the decision on a hold in doubt.
	AskOrigin
	// Free signals that money which was not placed or not captured no longer counts against the limits. UsedAmount
	// returns what still counts.
	Free
)

// Request starts a hold. The rules cannot be checked until the payer's account has been read from the core system. With
// the embedded account store, Check follows in the same log entry.
func (h *Hold) Request(now time.Time) []Action {
	h.State = Requested
	h.startWait(now)
	return []Action{CallPerson}
}

// Check applies the verdict of the rules, which is either an amount to place or a reason to decline. Only the first
// verdict counts. The amount counts against the limits before the core system is called, so that concurrent holds
// cannot exceed a limit together.
func (h *Hold) Check(now time.Time, amount money.Amount, limitedBy, rejection code.Code) []Action {
	if h.State != Requested || h.Checked {
		return nil
	}
	if rejection != "" {
		return h.decline(now, rejection)
	}
	h.Checked = true
	h.Amount = amount
	h.LimitedBy = limitedBy
	h.startWait(now)
	return []Action{CallHold}
}

// decline ends a hold for which nothing was placed, so no release is needed.
func (h *Hold) decline(now time.Time, reason code.Code) []Action {
	h.State = Declined
	h.Code = reason
	h.Amount = 0
	h.end(now)
	if h.Checked {
		return []Action{Free, SendAnswer}
	}
	return []Action{SendAnswer}
}

// DeclineLate declines a hold whose request arrived after its own deadline, when the payment can no longer use it.
func (h *Hold) DeclineLate(now time.Time) []Action {
	h.State = Requested
	return h.decline(now, code.RegionUnreachable)
}

// OnCoreHeld records that the core system has placed the hold. The hold keeps the smaller of held and Amount. A core
// system must place at least 1 fen or reject the call. A response with less is ignored, and the call is retried until
// the deadline.
func (h *Hold) OnCoreHeld(now time.Time, held money.Amount) []Action {
	if h.State != Requested || !h.Checked || held <= 0 {
		// If the hold was abandoned in the meantime, its pending release frees the money.
		return nil
	}
	var actions []Action
	if held < h.Amount {
		h.LimitedBy = code.BalanceInsufficient
		actions = append(actions, Free)
	}
	h.State = Placed
	h.Amount = min(held, h.Amount)
	h.Placed = now
	h.Wait = EnquiryWait
	h.WakeAt = h.DecideBy.Add(Grace)
	return append(actions, SendAnswer)
}

// OnCoreRefusedHold records that the core system has rejected the hold, and will never place it.
func (h *Hold) OnCoreRefusedHold(now time.Time, reason code.Code) []Action {
	switch h.State {
	case Requested:
		return h.decline(now, reason)
	case Abandoning:
		return h.finishRelease(now)
	case Placed, Declined, InDoubt, Capturing, Undoing, Releasing, Released, Captured, CaptureFailed:
	}
	return nil
}

// Capture applies the visit region's decision to capture amount. It never requests more than is held.
//
// The visit region resends a decision until it receives the outcome, so Capture is idempotent. A hold that has ended
// sends its outcome again. A hold that is already being captured or released sends the outcome when it ends.
func (h *Hold) Capture(now time.Time, actID string, amount money.Amount) []Action {
	switch h.State {
	case Placed, InDoubt:
		h.State = Capturing
		h.Act = actID
		h.Take = min(amount, h.Amount)
		h.startWait(now)
		return []Action{CallCapture}
	case Requested:
		// The visit region captures only holds that were reported as placed. This capture is therefore invalid, and is
		// treated as a release.
		return h.Release(now, actID)
	case Declined, Released, Captured, CaptureFailed:
		return []Action{SendOutcome}
	case Abandoning, Capturing, Undoing, Releasing:
	}
	return nil
}

// Release applies the visit region's decision to release the hold, even if the hold has not been placed yet. It is
// idempotent in the same way as Capture.
func (h *Hold) Release(now time.Time, actID string) []Action {
	switch h.State {
	case Requested:
		h.Act = actID
		return h.abandon(now)
	case Placed, InDoubt:
		h.State = Releasing
		h.Act = actID
		h.startWait(now)
		return []Action{CallRelease}
	case Declined, Released, Captured, CaptureFailed:
		return []Action{SendOutcome}
	case Abandoning, Capturing, Undoing, Releasing:
	}
	return nil
}

// abandon releases a hold that is still Requested. Before the rules are checked, the core system has only been queried
// about the payer, so nothing can be held and the hold ends immediately. After the check, the core system may have
// placed the hold, so it must confirm a release.
func (h *Hold) abandon(now time.Time) []Action {
	if !h.Checked {
		return h.finishRelease(now)
	}
	h.State = Abandoning
	h.startWait(now)
	return []Action{CallRelease}
}

// finishRelease ends the hold as Released. It may be called only when the core system certainly holds nothing.
func (h *Hold) finishRelease(now time.Time) []Action {
	h.State = Released
	h.end(now)
	report := SendOutcome
	if h.ByForce {
		report = SendForced
	}
	if h.Checked {
		return []Action{Free, report}
	}
	return []Action{report}
}

// OnCoreCaptured records that the core system has captured amount and released the rest. It also applies to a hold that
// was being released, because the money has left the account regardless of the decision.
func (h *Hold) OnCoreCaptured(now time.Time, amount money.Amount) []Action {
	switch h.State {
	case Capturing, Undoing, Releasing, Abandoning:
		h.State = Captured
		h.Captured = max(amount, 0)
		h.end(now)
		return []Action{Free, SendOutcome}
	case Requested, Placed, Declined, InDoubt, Released, Captured, CaptureFailed:
	}
	return nil
}

// OnCoreRefusedCapture records that the core system has rejected the capture. The capture counts as failed only after
// the core system confirms a release, because the money may still be held or an earlier call may have captured it.
func (h *Hold) OnCoreRefusedCapture(now time.Time) []Action {
	if h.State != Capturing {
		return nil
	}
	h.State = Undoing
	h.startWait(now)
	return []Action{CallRelease}
}

// OnCoreReleased records that the core system holds nothing any more, and that it will reject any later attempt to
// hold or capture money with this hold's reference.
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

// ForceRelease records an operator's request to release a hold in doubt. The release starts only when two different
// operators have requested it. A hold that is not in doubt returns wrong_state.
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

// OnOriginRevoked puts a placed hold in doubt without waiting for its deadline. The visit region's keys were revoked,
// so no decision can arrive. The hold ends when two operators release it, or when the visit region sends its decision
// with new keys.
func (h *Hold) OnOriginRevoked(now time.Time) {
	if h.State != Placed {
		return
	}
	h.State = InDoubt
	h.Wait = EnquiryWait
	h.WakeAt = now.Add(h.Wait)
}

// Expire does the work that is due at WakeAt. It retries a call to the core system, abandons a hold that was not placed
// before the deadline, or sends an enquiry to the visit region.
//
// It never releases a placed hold, however long the decision takes, because the visit region may already have decided
// to capture it. Only that region's decision, or two operators together, can end such a hold.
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

// PendingCall returns the call to the core system that the hold is waiting for, or 0 if there is none. It depends only
// on the stored hold, so a new leader can retry the call.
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

// UsedAmount returns how much the hold counts against each limit. The whole amount counts from the check of the rules
// until the core system confirms that the hold has ended. After that, only money that was captured and not refunded
// counts.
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

// Refundable returns the most that a new refund may pay back. Pending refunds count as if they had succeeded, so all
// refunds together never exceed the captured amount.
func (h *Hold) Refundable() money.Amount {
	if h.State != Captured {
		return 0
	}
	return h.Captured.Less(h.Refunded + h.Refunding)
}

// startWait schedules the first retry of a new call to the core system.
func (h *Hold) startWait(now time.Time) {
	h.scheduleRetry(now, CallWait)
}

// doubleWait schedules the next retry of the same call, after twice the previous interval or CallMax.
func (h *Hold) doubleWait(now time.Time) {
	h.scheduleRetry(now, min(2*h.Wait, CallMax))
}

// scheduleRetry sets WakeAt. A hold that is still Requested wakes no later than DecideBy, so that it is abandoned on
// time.
func (h *Hold) scheduleRetry(now time.Time, wait time.Duration) {
	h.Wait = wait
	h.WakeAt = now.Add(wait)
	if h.State == Requested && h.DecideBy.Before(h.WakeAt) {
		h.WakeAt = h.DecideBy
	}
}

// end records when the hold reached its final state, and cancels all retries and enquiries.
func (h *Hold) end(now time.Time) {
	h.Ended = now
	h.WakeAt = time.Time{}
	h.Wait = 0
}
