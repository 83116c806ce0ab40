package exchange

// This file calls the core system outside for holds: it asks for the payer's account, holds, captures and releases.

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/crypto"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// queueCall queues the call to the core that a hold or return waits for. If the queue is full it is dropped: the ledger
// asks for it again.
func (t *term) queueCall(id string) {
	if t.s.Core == nil || t.s.isPending(t.s.Self) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.queuedCalls[id] && trySend(t.callQueue, id) {
		t.queuedCalls[id] = true
	}
}

// queueOpenCalls queues the calls that an earlier leader left unfinished. Any leader may repeat a call with the same
// reference.
func (t *term) queueOpenCalls(ctx context.Context) error {
	ids, err := leader.ReadOwnState(t.s.Log, t.s.Ledger, func(v ledger.View) ([]string, error) { return v.Calls(), nil })
	for _, id := range ids {
		if ctx.Err() != nil {
			break
		}
		t.queueCall(id)
	}
	return err
}

// makeCall makes the call that a hold, return or cover waits for, and writes the answer into the log. If the outcome is
// unknown nothing is written, and the ledger later has the same call repeated with the same reference. It reports
// whether the core gave no answer.
func (t *term) makeCall(ctx context.Context, account, id string) (bool, error) {
	if item, ok := strings.CutPrefix(id, ledger.SuspenseCallPrefix); ok {
		return t.returnSuspense(ctx, account, item)
	}
	var h *ledger.HoldRecord
	var back *ledger.ReturnRecord
	var payer *ledger.PersonRecord
	err := t.s.readOwnState(func(v ledger.View) error {
		var ofReturn, ofHold, ofPayer error
		holdID := id
		if back, ofReturn = v.Return(id); back != nil {
			holdID = back.HoldID
		}
		h, ofHold = v.Hold(holdID)
		payer, ofPayer = v.Person(account)
		return errors.Join(ofReturn, ofHold, ofPayer)
	})
	if err != nil {
		return false, err
	}
	if ctx, err = t.withNote(ctx, h, back); err != nil {
		return false, err
	}
	who, opening := t.openPayer(ctx, id, payer)
	if errors.Is(opening, crypto.ErrAway) { // A refund waits too, or the account's owner would not be checked.
		return false, nil
	}
	ctx = withOwner(ctx, who, h)
	if back != nil {
		call := func(ctx context.Context) (state.Command, error) { return t.callForReturn(ctx, back) }
		return back.PendingCall() != 0 && t.callAndPropose(ctx, t.traceCall("core refund", back.HoldID, call)), nil
	}
	if opening != nil {
		return false, nil //nolint:nilerr // The ledger asks for the call again.
	}
	if h != nil {
		return t.makeHoldCall(ctx, h, who)
	}
	c, err := t.readCover(id)
	if c != nil && c.Replaced > 0 { // no other payment of the account may see the money held twice
		free, failed := t.freeDrawnMoney(ctx, id, who)
		return !free, failed
	}
	return c != nil && t.makeCoverCall(ctx, c, who), err
}

// withOwner names the payer to the adapter, unless that is uncertain. The hold is nil for a wallet.
func withOwner(ctx context.Context, who person.Person, h *ledger.HoldRecord) context.Context {
	if who.IDType != "" && (h == nil || h.WasCheckedHere()) {
		return adapters.WithOwner(ctx, ledger.CorePerson(who))
	}
	return ctx
}

// openPayer returns no person if the state has none.
func (t *term) openPayer(ctx context.Context, id string, payer *ledger.PersonRecord) (person.Person, error) {
	if payer == nil || payer.Sealed == nil {
		return person.Person{}, nil
	}
	who, err := t.s.Vault.Open(payer.Sealed)
	if err != nil {
		t.s.Logger.LogAttrs(ctx, slog.LevelError, "failed to decrypt the identity of a payer", slog.String("hold", id),
			slog.String("error", err.Error()))
	}
	return who, err
}

func (t *term) makeHoldCall(ctx context.Context, h *ledger.HoldRecord, who person.Person) (bool, error) {
	if h.PendingCall() == hold.CallPerson && !t.returnKeptMoney(ctx, h.GrantID) {
		return true, nil
	}
	if h.PendingCall() == hold.CallHold && h.IsDrawn() {
		if free, err := t.freeDrawnMoney(ctx, h.GrantID, who); !free || !t.returnKeptMoney(ctx, h.GrantID) {
			t.s.noteHoldCall(ctx, who, errWalletNotFreed)
			return true, err
		}
	}
	call := t.keepUnreturned(h.ID, func(ctx context.Context) (state.Command, error) { return t.callForHold(ctx, h, who) })
	return h.PendingCall() != 0 && t.callAndPropose(ctx, t.traceCall(coreSpans[h.PendingCall()], h.ID, call)), nil
}

// withYear tells the core system's adapter which benefit year the region is in.
func (s *Exchange) withYear(ctx context.Context) context.Context {
	in, now := s.Ledger.InForce(), s.Now()
	return adapters.WithYearStart(adapters.WithYear(ctx, in.BenefitYear(now)), in.BenefitYearStart(now))
}

// withNote passes on what a recovery needs to recognize a hold or a return. Both may be nil.
func (t *term) withNote(ctx context.Context, h *ledger.HoldRecord, back *ledger.ReturnRecord) (context.Context, error) {
	if back == nil && (h == nil || h.PendingCall() != hold.CallHold) {
		return ctx, nil
	}
	var note adapters.Note
	history := t.s.Ledger.InForce().History
	err := t.s.readOwnState(func(v ledger.View) error {
		if back != nil {
			r, failed := v.Refund(back.RefundID)
			if r != nil {
				note.Digest = v.RefundTag(&history, &r.Request)
			}
			return failed
		}
		p, failed := v.Payment(h.PaymentID)
		if note.Grant = h.GrantID; p != nil {
			note.Digest = v.BillTag(&history, p.Institution, p.Bill.ID)
		}
		return failed
	})
	return adapters.WithNote(ctx, note), err
}

// callAndPropose makes a call to the core and writes the answer into the log. It reports whether there was none: the
// outcome is then unknown, and the ledger has the call repeated.
func (t *term) callAndPropose(ctx context.Context, call func(ctx context.Context) (state.Command, error)) bool {
	within, cancel := context.WithTimeout(t.s.withYear(ctx), t.s.Timing.CoreCall)
	defer cancel()
	done := t.s.Metrics.timeStage("core")
	var result state.Command
	err := t.s.CheckCore(within)
	if err == nil {
		result, err = call(within)
	}
	done()
	t.s.Metrics.countCoreCall(ctx, err)
	if err != nil {
		t.s.Metrics.undecidedCalls.Inc()
		return true
	}
	_ = t.propose(ctx, result) // fails only when leadership ends; the next leader repeats the call
	return false
}

// callForHold makes one call to the core. A refusal is a result and no error.
func (t *term) callForHold(ctx context.Context, h *ledger.HoldRecord, who person.Person) (*ledger.CoreResult, error) {
	result := &ledger.CoreResult{HoldID: h.ID, Call: h.PendingCall()}
	var err error
	switch result.Call {
	case hold.CallPerson:
		result.Facts, err = t.askPerson(ctx, who)
	case hold.CallHold:
		err = t.askHold(ctx, h, who, result)
	case hold.CallCapture:
		ctx = t.awaitAccount(ctx, h.DecideBy)
		err = t.s.Core.Capture(ctx, adapters.Call{Ref: h.ID + "/c", NotAfter: repeatUntil(h)}, h.ID, h.Take.Fen())
	case hold.CallRelease:
		err = t.askRelease(ctx, h, who)
	case hold.SendAnswer, hold.SendOutcome, hold.SendForced, hold.AskOrigin, hold.Free:
		return nil, errNotQuery
	}
	if refusal, ok := errors.AsType[*adapters.RefusedError](err); ok {
		result.Refused = string(refusal.Reason)
		if refusal.Reason == adapters.ReasonUnknownPerson && t.s.Ledger.InForce().Format < ledger.FormatRoutine {
			result.Refused = string(adapters.ReasonIdentity) // the same decline, but it does not end the grant
		}
		if refusal.Captured > 0 {
			result.Amount = money.Amount(refusal.Captured)
		}
		return result, nil
	}
	return result, err
}

// askPerson reads a payer's account. If the core system has the document in another form, the hold uses that form.
func (t *term) askPerson(ctx context.Context, who person.Person) (ledger.Facts, error) {
	a, err := t.s.Core.Person(ctx, ledger.CorePerson(who))
	if err == nil {
		return ledger.FactsOf(a, true), nil
	}
	if mayHaveOtherForm(who, adapters.ReasonOf(err)) {
		if i, failed := t.s.FindInsured(ctx, who); i.Facts.Known || failed != nil {
			return i.Facts, failed
		}
	}
	return ledger.Facts{}, err
}

// askHold places a hold. A core that does not remember its refusals could still carry out an earlier attempt with the
// same reference. Its refusal counts only after it has confirmed a release: then no hold can come any more.
func (t *term) askHold(ctx context.Context, h *ledger.HoldRecord, who person.Person, result *ledger.CoreResult) error {
	held, err := t.s.holdInCore(ctx, adapters.Call{Ref: h.ID, NotAfter: h.DecideBy}, who, h.Amount, h.Floor())
	if err == nil {
		result.Amount, result.Unsecured = money.Amount(held), !t.s.Core.Capabilities().NativeHolds
		return nil
	}
	// An earlier attempt may have placed the hold under the name or number that the payer had then.
	reason := adapters.ReasonOf(err)
	mayBeHeld := reason == adapters.ReasonConflict || reason == adapters.ReasonIdentity ||
		reason == adapters.ReasonUnknownPerson
	if !isRefusal(err) || t.s.Core.Capabilities().RemembersRefusals && !mayBeHeld {
		return err
	}
	if t.s.Core.Release(ctx, makeReleaseCall(h), h.ID) != nil {
		return adapters.ErrUnknown
	}
	return err
}

// askRelease releases a hold. A core whose release does not bind a hold that comes later is first asked for the hold
// until it answers: then no hold can come any more.
func (t *term) askRelease(ctx context.Context, h *ledger.HoldRecord, who person.Person) error {
	if h.State == hold.Abandoning && !t.s.Core.Capabilities().ReleaseIsFinal {
		_, err := t.s.Core.Hold(ctx, adapters.Call{Ref: h.ID, NotAfter: h.DecideBy}, ledger.CorePerson(who), h.Amount.Fen(),
			h.Floor().Fen())
		if err != nil && !isRefusal(err) {
			return err
		}
	}
	return t.s.Core.Release(ctx, makeReleaseCall(h), h.ID)
}

func isRefusal(err error) bool {
	_, ok := errors.AsType[*adapters.RefusedError](err)
	return ok
}

// makeReleaseCall sets no deadline. The core system would remember a rejection as late, and nothing else can end the
// hold.
func makeReleaseCall(h *ledger.HoldRecord) adapters.Call { return adapters.Call{Ref: h.ID + "/r"} }

// repeatUntil is until when a capture may be carried out: it is repeated until the core answers, for a year.
func repeatUntil(h *ledger.HoldRecord) time.Time { return h.DecideBy.AddDate(1, 0, 0) }
