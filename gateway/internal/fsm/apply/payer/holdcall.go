package payer

// This file connects a hold with the payer's account. The embedded account store, which the code calls the Book, is
// part of the replicated state, so callBook has its result within the same log entry. An external core system is called
// by the leader in serving/exchange/core.go, and its result arrives as a command for ApplyCoreResult.

import (
	"errors"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// keepCall records whether a call to the external core system is pending. The record is replicated, so a new leader
// makes the call if this one does not.
func keepCall(x *journal.Tx, key string, pending bool) {
	if !pending {
		x.Remove(state.KeyCall, key)
		return
	}
	x.Set(state.Key(state.KeyCall, key), nil)
	x.Effects.Calls = ledger.AppendOnce(x.Effects.Calls, key)
}

// ApplyCoreResult continues a hold with the response of the external core system. A call can be made more than once,
// so a result is ignored unless the hold still waits for that call.
func ApplyCoreResult(x *journal.Tx, now time.Time, c *ledger.CoreResult) state.Outcome {
	h := x.Holds.Get(c.HoldID)
	if h == nil || !h.InCore || h.PendingCall() != c.Call {
		return state.Outcome{}
	}
	if mayConcernOldNumber(x, h, c) {
		// The payer's identity number has changed during the call, so this rejection proves nothing.
		return state.Outcome{}
	}
	rejection := adapters.Reason(c.Refused)
	var next []hold.Action
	switch c.Call {
	case hold.CallPerson:
		next = applyPersonResult(x, now, h, c)
	case hold.CallHold:
		if rejection != "" {
			next = h.OnCoreRefusedHold(now, holdRefusalCode(rejection))
		} else {
			h.Unsecured = x.MaskNewFlag(c.Unsecured)
			next = h.OnCoreHeld(now, c.Amount)
		}
	case hold.CallCapture:
		if rejection != "" {
			next = h.OnCoreRefusedCapture(now)
		} else {
			next = h.OnCoreCaptured(now, h.Take)
		}
	case hold.CallRelease:
		switch c.Refused {
		case string(adapters.ReasonCaptured):
			// The money has already left the account, so the hold ends as captured, whatever was decided.
			x.RaiseCoreWon(h, c.Amount)
			next = h.OnCoreCaptured(now, c.Amount)
		case "":
			if h.State == hold.Undoing {
				// This release follows a rejected capture, so the confirmed money was not taken.
				x.RaiseMoneyAlarm(ledger.AlarmCaptureFailed, h.ID, federation.Region(h.Origin), h.Take)
			}
			next = h.OnCoreReleased(now)
		default:
			// The money may still be held. The release is retried at the hold's next deadline.
			return state.Outcome{}
		}
	case hold.SendAnswer, hold.SendOutcome, hold.SendForced, hold.AskOrigin, hold.Free:
		return state.Outcome{}
	}
	// The state stores the newest operations that the core system has confirmed. A node looks them up in the core system.
	// If they are missing, the node is connected to an outdated copy of that system.
	markCoreResult(x, h, c)
	if len(x.CoreLoss.Repairs) > 0 && h.State.Final() {
		// A repair may have failed to place the hold again. If its capture has failed, that has an alarm of its own.
		closeAlarm(x, ledger.AlarmCoreLacks, h.ID, "the hold has ended")
	}
	RunHoldActions(x, now, h, next)
	return state.Outcome{}
}

// applyPersonResult checks the rules against the account that the core system has returned, or declines the hold.
func applyPersonResult(x *journal.Tx, now time.Time, h *ledger.HoldRecord, c *ledger.CoreResult) []hold.Action {
	rejection := adapters.Reason(c.Refused)
	if rejection == "" {
		return checkHold(x, now, h, &c.Facts)
	}
	// Earlier releases ended the grant of an unknown payer immediately.
	if x.ReplaysBefore(ledger.FormatRoutine) && rejection == adapters.ReasonUnknownPerson {
		endForPayer(x, now, h.GrantID)
	}
	return h.Check(now, 0, "", holdRefusalCode(rejection))
}

// holdRefusalCode translates a core system's reason for rejecting a hold into the code that the platform receives.
func holdRefusalCode(r adapters.Reason) code.Code {
	switch r {
	case adapters.ReasonBalance:
		return code.BalanceInsufficient
	case adapters.ReasonStatus:
		return code.PayerNotInsured
	case adapters.ReasonScheme:
		return code.PayerScheme
	case adapters.ReasonUnknownPerson, adapters.ReasonIdentity:
		return code.NotFound
	case adapters.ReasonClosed, adapters.ReasonReleased, adapters.ReasonCaptured, adapters.ReasonNotHeld,
		adapters.ReasonAbove, adapters.ReasonLate, adapters.ReasonConflict, adapters.ReasonInvalid,
		adapters.ReasonPaid, adapters.ReasonOpenHolds, adapters.ReasonNoEntry:
	}
	return code.CoreUnavailable
}

// callBook calls the embedded account store, and returns the hold's next actions. If the region no longer has that
// store, the hold does not change, and the call is retried at its next deadline.
func callBook(x *journal.Tx, now time.Time, h *ledger.HoldRecord, call hold.Action) []hold.Action {
	if x.Config.Book == nil {
		return nil
	}
	switch call {
	case hold.CallPerson:
		facts := ledger.FactsOf(x.BookAccount(h.Account))
		return checkHold(x, now, h, &facts)
	case hold.CallHold:
		return holdInBook(x, now, h)
	case hold.CallCapture:
		return captureInBook(x, now, h)
	case hold.CallRelease:
		return releaseInBook(x, now, h)
	case hold.SendAnswer, hold.SendOutcome, hold.SendForced, hold.AskOrigin, hold.Free:
	}
	return nil
}

func captureInBook(x *journal.Tx, now time.Time, h *ledger.HoldRecord) []hold.Action {
	remainder := h.Amount - h.Take
	if !x.ReplaysBefore(ledger.FormatRoutine) && h.IsUnattributed() {
		// A restore has removed this hold from the store, and its payer is not known. The account is debited when the
		// hold is attributed to it.
		ReportPostedDebt(x, h, remainder)
		return h.OnCoreCaptured(now, h.Take)
	}
	err := x.Config.Book.Capture(x, now, h.ID, h.Take.Fen())
	if BookRefusal(x, err) != "" {
		return h.OnCoreRefusedCapture(now)
	}
	// If the money came from a wallet, the part that was not captured goes back to the wallet.
	refillReserve(x, now, h, remainder)
	return h.OnCoreCaptured(now, h.Take)
}

func releaseInBook(x *journal.Tx, now time.Time, h *ledger.HoldRecord) []hold.Action {
	if h.IsUnattributed() {
		ReportPostedDebt(x, h, h.Amount)
	}
	err := x.Config.Book.Release(x, now, h.ID)
	rejection, isRejected := errors.AsType[*adapters.RefusedError](err)
	if isRejected && rejection.Reason == adapters.ReasonCaptured {
		captured := money.Amount(rejection.Captured)
		x.RaiseCoreWon(h, captured)
		return h.OnCoreCaptured(now, captured)
	}
	reason := BookRefusal(x, err)
	if reason == "" && !h.Placed.IsZero() {
		refillReserve(x, now, h, h.Amount)
	}
	return h.OnCoreReleased(now)
}

// BookRefusal returns the reason why the embedded account store has rejected a call, or an empty reason if it has not.
// The store can return any other error only if the state is corrupted, so such an error stops the node.
func BookRefusal(x *journal.Tx, err error) adapters.Reason {
	if err == nil {
		return ""
	}
	if reason := adapters.ReasonOf(err); reason != "" {
		return reason
	}
	x.Fail(err)
	return ""
}
