package refund

// This file has the home's side: the refund of one hold through the core system, called a return.

import (
	"strconv"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
)

// ReturnState is where a return stands at the payer's home. The numbers stand in logs and are never reused.
type ReturnState uint8

// The states of a return.
const (
	ReturnRequested ReturnState = 1 // the core has not answered
	ReturnDone      ReturnState = 2 // the money is on the account, or in suspense
	ReturnFailed    ReturnState = 3 // nothing was refunded, and nothing will be
	ReturnVoiding   ReturnState = 4 // refused by a core that does not remember refusals: the reference is voided first
)

// ReturnStates are all the states, for tests and tables.
func ReturnStates() []ReturnState {
	return []ReturnState{ReturnRequested, ReturnDone, ReturnFailed, ReturnVoiding}
}

// Final reports whether the state moves no more.
func (s ReturnState) Final() bool { return s == ReturnDone || s == ReturnFailed }

// String is the state's own word.
func (s ReturnState) String() string {
	return policy.StateWord(s, "requested", "done", "failed", "voiding")
}

// ReportedState is the state that is reported to the origin: a return that is being voided is still requested.
func (s ReturnState) ReportedState() State {
	switch s {
	case ReturnDone:
		return Done
	case ReturnFailed:
		return Failed
	case ReturnRequested, ReturnVoiding:
	}
	return Requested
}

// Return is one refund of one hold at the payer's home. Refund and hold together name it.
type Return struct {
	RefundID string
	HoldID   string
	Origin   string // the visit region
	Amount   money.Amount
	State    ReturnState
	Code     code.Code // why it failed, why it waits, or why it is in suspense
	Refusal  code.Code // why the core refused, while the reference is being voided
	Asked    time.Time
	Ended    time.Time
	Alarmed  bool // operators know that it waits
	Wait     time.Duration
	WakeAt   time.Time
}

// Action is what is to be done at the home.
type Action uint8

// The actions. The numbers stand in logs and are never reused.
const (
	CallRefund Action = 1 // ask the core to refund Amount
	CallVoid   Action = 2 // ask the core to refuse every later call under the reference
	Tell       Action = 3 // tell the origin where it stands
	Alarm      Action = 4 // tell operators that it waits
)

// Ref is the reference under which the core is called: the hold's id and the number of the refund. It never changes.
func (r *Return) Ref() string {
	_, n, _ := OfID(r.RefundID)
	return r.HoldID + "/" + strconv.Itoa(n)
}

// VoidRef is the reference of the call that voids Ref.
func (r *Return) VoidRef() string { return r.Ref() + "/v" }

// Request begins the return; left is how much of the hold can still be refunded.
func (r *Return) Request(now time.Time, left money.Amount) []Action {
	r.Asked = now
	if r.Amount <= 0 || r.Amount > left {
		return r.end(now, ReturnFailed, code.RefundExceedsCaptured)
	}
	r.State = ReturnRequested
	r.startWait(now)
	return []Action{CallRefund}
}

// OnCoreRefunded means that the core has refunded the money.
func (r *Return) OnCoreRefunded(now time.Time) []Action {
	if r.State.Final() {
		return nil
	}
	return r.end(now, ReturnDone, "")
}

// OnCoreRefused means that the core refused. final: it remembers that, so no call under the reference can succeed any
// more. Otherwise an earlier call may still be carried out, and the reference is voided before the refusal counts.
func (r *Return) OnCoreRefused(now time.Time, code code.Code, final bool) []Action {
	if r.State != ReturnRequested {
		return nil
	}
	if final {
		return r.end(now, ReturnFailed, code)
	}
	r.State, r.Refusal = ReturnVoiding, code
	r.startWait(now)
	return []Action{CallVoid}
}

// OnCoreVoided means that the reference is void, and nothing was refunded under it.
func (r *Return) OnCoreVoided(now time.Time) []Action {
	if r.State != ReturnVoiding {
		return nil
	}
	return r.end(now, ReturnFailed, r.Refusal)
}

// Suspend completes a return that has just failed because the account is closed. The region keeps the money and pays it
// out in another way. Any other return is left unchanged.
func (r *Return) Suspend() {
	if r.State == ReturnFailed && r.Code == code.AccountClosed {
		r.State = ReturnDone
	}
}

// InSuspense reports whether the return is done although the account did not take the money.
func (r *Return) InSuspense() bool { return r.State == ReturnDone && r.Code == code.AccountClosed }

// Expire repeats the call that the core has not answered, under the same reference. The first time, the origin is told
// that the core system does not answer.
func (r *Return) Expire(now time.Time) []Action {
	if r.State.Final() || now.Before(r.WakeAt) {
		return nil
	}
	r.Wait = min(2*r.Wait, CallMax)
	r.WakeAt = now.Add(r.Wait)
	do := []Action{r.PendingCall()}
	if r.Code == "" {
		r.Code = code.CoreUnavailable
		do = append(do, Tell)
	}
	if !r.Alarmed && now.Sub(r.Asked) >= AlarmAfter {
		r.Alarmed = true
		do = append(do, Alarm)
	}
	return do
}

// PendingCall is the call to the core that is under way, zero if none. A new leader repeats it.
func (r *Return) PendingCall() Action {
	switch r.State {
	case ReturnRequested:
		return CallRefund
	case ReturnVoiding:
		return CallVoid
	case ReturnDone, ReturnFailed:
	}
	return 0
}

// OpenAmount is what may still be refunded.
func (r *Return) OpenAmount() money.Amount {
	if r.State == ReturnRequested || r.State == ReturnVoiding {
		return r.Amount
	}
	return 0
}

// ReturnedAmount is what was refunded.
func (r *Return) ReturnedAmount() money.Amount {
	if r.State == ReturnDone {
		return r.Amount
	}
	return 0
}

// end moves the return to a final state, which the origin is told.
func (r *Return) end(now time.Time, final ReturnState, code code.Code) []Action {
	r.State, r.Code, r.Refusal = final, code, ""
	r.Ended, r.WakeAt, r.Wait = now, time.Time{}, 0
	return []Action{Tell}
}

func (r *Return) startWait(now time.Time) {
	r.Wait = CallWait
	r.WakeAt = now.Add(r.Wait)
}

// RecoverEnd records how the return ended in a part of the log that a restore has lost.
func (r *Return) RecoverEnd(at time.Time, said State, code code.Code) {
	switch said {
	case Done:
		r.end(at, ReturnDone, "")
	case Failed:
		r.end(at, ReturnFailed, code)
	case Requested:
	}
}
