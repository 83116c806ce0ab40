package refund

// This file is the state machine in the payer's region, which refunds the money of one hold through the core system.
// In names, Return means this side of a refund.

import (
	"strconv"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
)

// ReturnState is the status of a refund in the payer's region. Its numbers are stored, so they must never be changed or
// reused.
type ReturnState uint8

// A Return fails only when no call to the core system can refund its money any more.
const (
	// ReturnRequested means that the core system has not responded yet.
	ReturnRequested ReturnState = 1
	// ReturnDone means that the money is back in the account, or is a suspense item (see Suspend).
	ReturnDone ReturnState = 2
	// ReturnFailed means that nothing was refunded, and nothing will be.
	ReturnFailed ReturnState = 3
	// ReturnVoiding means that the core system rejected the refund, but does not remember its rejections. An earlier
	// call could still succeed, so the reference must be voided before the refund counts as failed.
	ReturnVoiding ReturnState = 4
)

// ReturnStates returns every state, so that tests and tables can cover them all.
func ReturnStates() []ReturnState {
	return []ReturnState{ReturnRequested, ReturnDone, ReturnFailed, ReturnVoiding}
}

// Final reports whether the refund has ended, so that the core system is not called again. Only Suspend can still
// change ReturnFailed to ReturnDone, before the failure is reported.
func (s ReturnState) Final() bool { return s == ReturnDone || s == ReturnFailed }

// String returns the exact name of the state. Responses to the visit region use ReportedState instead.
func (s ReturnState) String() string {
	return policy.StateWord(s, "requested", "done", "failed", "voiding")
}

// ReportedState returns the state that the visit region sees. A refund that is being voided is reported as Requested,
// because it can still succeed.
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

// Return is the record that the payer's region keeps of one refund of one hold. RefundID and HoldID together identify
// it, because a refund can have several legs and a hold can have several refunds.
type Return struct {
	RefundID string
	HoldID   string
	Origin   string // Origin is the visit region.
	Amount   money.Amount
	State    ReturnState
	Code     code.Code     // Code is the reason why the refund failed, is still pending, or is a suspense item.
	Refusal  code.Code     // Refusal keeps the core system's reason for a rejection while the reference is voided.
	Asked    time.Time     // Asked is when the visit region's request was applied.
	Ended    time.Time     // Ended is zero until the state is final.
	Alarmed  bool          // Alarmed means that operators have received the alarm about a delay.
	Wait     time.Duration // Wait is the current interval between two calls to the core system.
	WakeAt   time.Time     // WakeAt is when Expire must be called. It is zero once the state is final.
}

// Action is work that the caller must do in the payer's region after an event.
type Action uint8

// Commands in the log contain these numbers, so they must never be changed or reused.
const (
	CallRefund Action = 1 // CallRefund calls the core system to refund Amount.
	CallVoid   Action = 2 // CallVoid makes the core system reject every later call with the reference.
	Tell       Action = 3 // Tell reports the current state to the visit region.
	Alarm      Action = 4 // Alarm notifies operators that the refund is overdue.
)

// Ref returns the reference for the call to the core system, which consists of the hold's ID and the refund's number.
// It is the same for every retry, so the core system refunds the money at most once.
func (r *Return) Ref() string {
	_, n, _ := OfID(r.RefundID)
	return r.HoldID + "/" + strconv.Itoa(n)
}

// VoidRef returns the reference of the call that voids Ref. That call is a separate operation, so it needs its own
// reference.
func (r *Return) VoidRef() string { return r.Ref() + "/v" }

// Request starts the refund. It fails immediately unless Amount is positive and within what the hold can still refund.
// The payer's region therefore never pays back more than it captured, whatever the visit region requests.
func (r *Return) Request(now time.Time, refundable money.Amount) []Action {
	r.Asked = now
	if r.Amount <= 0 || r.Amount > refundable {
		return r.end(now, ReturnFailed, code.RefundExceedsCaptured)
	}
	r.State = ReturnRequested
	r.startWait(now)
	return []Action{CallRefund}
}

// OnCoreRefunded records that the core system has refunded the money. This can also happen while the reference is being
// voided, if an earlier call succeeded after all.
func (r *Return) OnCoreRefunded(now time.Time) []Action {
	if r.State.Final() {
		return nil
	}
	return r.end(now, ReturnDone, "")
}

// OnCoreRefused records that the core system has rejected the refund. If the core system remembers the rejection, no
// call with this reference can succeed any more, and the refund fails immediately. Otherwise an earlier call may still
// be executed, so the reference is voided first.
func (r *Return) OnCoreRefused(now time.Time, reason code.Code, remembered bool) []Action {
	if r.State != ReturnRequested {
		return nil
	}
	if remembered {
		return r.end(now, ReturnFailed, reason)
	}
	r.State = ReturnVoiding
	r.Refusal = reason
	r.startWait(now)
	return []Action{CallVoid}
}

// OnCoreVoided records that the reference is permanently invalid, and that nothing was refunded with it. The refund
// fails with the reason of the original rejection.
func (r *Return) OnCoreVoided(now time.Time) []Action {
	if r.State != ReturnVoiding {
		return nil
	}
	return r.end(now, ReturnFailed, r.Refusal)
}

// Suspend completes a refund that has just failed because the account is closed. The money becomes a suspense item,
// which the payer's region keeps and pays out in another way. Any other refund is left unchanged.
//
// It must be called before the failure is reported, because the visit region never changes a leg that has ended.
func (r *Return) Suspend() {
	if r.State == ReturnFailed && r.Code == code.AccountClosed {
		r.State = ReturnDone
	}
}

// InSuspense reports whether the refund is done although the account did not receive the money.
func (r *Return) InSuspense() bool { return r.State == ReturnDone && r.Code == code.AccountClosed }

// Expire retries the pending call with the same reference. On the first retry, it reports core_unavailable to the visit
// region. A timeout never fails the refund, because the core system may have executed the call.
func (r *Return) Expire(now time.Time) []Action {
	if r.State.Final() || now.Before(r.WakeAt) {
		return nil
	}
	r.Wait = min(2*r.Wait, CallMax)
	r.WakeAt = now.Add(r.Wait)
	actions := []Action{r.PendingCall()}
	if r.Code == "" {
		r.Code = code.CoreUnavailable
		actions = append(actions, Tell)
	}
	if !r.Alarmed && now.Sub(r.Asked) >= AlarmAfter {
		r.Alarmed = true
		actions = append(actions, Alarm)
	}
	return actions
}

// PendingCall returns the call to the core system that the refund is waiting for, or 0 if there is none. It depends
// only on the stored state, so a new leader can retry the call.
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

// OpenAmount returns Amount while the outcome is unknown, and 0 afterwards. No other refund of the hold may use this
// money.
func (r *Return) OpenAmount() money.Amount {
	if r.State == ReturnRequested || r.State == ReturnVoiding {
		return r.Amount
	}
	return 0
}

// ReturnedAmount returns Amount if the refund is done, and 0 otherwise. A suspense item counts as refunded.
func (r *Return) ReturnedAmount() money.Amount {
	if r.State == ReturnDone {
		return r.Amount
	}
	return 0
}

// end sets a final state, cancels the retries, and returns the action that reports the outcome to the visit region.
func (r *Return) end(now time.Time, final ReturnState, reason code.Code) []Action {
	r.State = final
	r.Code = reason
	r.Refusal = ""
	r.Ended = now
	r.WakeAt = time.Time{}
	r.Wait = 0
	return []Action{Tell}
}

// startWait schedules the first retry of a new call to the core system.
func (r *Return) startWait(now time.Time) {
	r.Wait = CallWait
	r.WakeAt = now.Add(r.Wait)
}

// RecoverEnd records how the refund ended in a part of the log that a restore has lost. The outcome is already known,
// so it returns no actions.
func (r *Return) RecoverEnd(at time.Time, reported State, reason code.Code) {
	switch reported {
	case Done:
		r.end(at, ReturnDone, "")
	case Failed:
		r.end(at, ReturnFailed, reason)
	case Requested:
	}
}
