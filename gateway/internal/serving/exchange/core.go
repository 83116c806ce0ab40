package exchange

// This file calls an external core system, which keeps the accounts of the payer's region. It reads the payer's
// account, and places, captures and releases holds. It runs only on the leader, and makes no decisions about money.
//
// Every call takes three steps. A log entry first records that a hold waits for the call. The leader then makes the
// call, in an order that corequeue.go chooses. Finally it proposes the result as a command, which
// fsm/apply/payer/holdcall.go applies. Only then is a placed hold or a capture reported to the visit region.
//
// If the core system does not respond, the outcome is unknown, and no result is written. The hold still waits for the
// call, so its timer in domain/hold/hold.go requests the call again, and a new leader retries it too. Each operation
// has a reference, which is an ID that stays the same in every retry. The core system executes each reference at most
// once. Package adapters specifies these guarantees.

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

// queueCall queues the call to the core system that a record waits for. makeCall lists the kinds of IDs. If the queue
// is full, the call is dropped, and the record's timer requests it again later.
//
// A restored region makes no such calls until it has rebuilt its records from the core system.
func (t *term) queueCall(id string) {
	if t.s.Core == nil || t.s.isPending(t.s.Self) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queuedCalls[id] {
		return
	}
	if trySend(t.callQueue, id) {
		t.queuedCalls[id] = true
	}
}

// queueOpenCalls queues the calls whose results an earlier leader did not write to the log. That leader may already
// have made them. Any leader can safely retry a call, because it uses the same reference.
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

// makeCall makes the call that a record waits for, and writes the result to the log. If the outcome is unknown, it
// writes no result, and the record's timer requests the same call again. The ID names one of these records:
//
//   - A hold is the usual case, and continues in makeHoldCall.
//   - A refund continues in refund.go. The payer's region stores it as a ledger.ReturnRecord.
//   - A wallet is money that is reserved for one grant. Holds in the core system secure that money, and the code calls
//     them the wallet's cover. The grant's ID names their calls. See cover.go.
//   - A suspense item is money that a closed account could not take back. See closedaccount.go.
//
// makeCall reports true if the call had no result, or if a wallet call that must come first had none. The queue then
// prevents this account's calls from delaying those of other accounts.
func (t *term) makeCall(ctx context.Context, account, id string) (bool, error) {
	if item, ok := strings.CutPrefix(id, ledger.SuspenseCallPrefix); ok {
		return t.returnSuspense(ctx, account, item)
	}
	var h *ledger.HoldRecord
	var refund *ledger.ReturnRecord
	var payer *ledger.PersonRecord
	err := t.s.readOwnState(func(v ledger.View) error {
		var refundErr, holdErr, payerErr error
		holdID := id
		if refund, refundErr = v.Return(id); refund != nil {
			holdID = refund.HoldID
		}
		h, holdErr = v.Hold(holdID)
		payer, payerErr = v.Person(account)
		return errors.Join(refundErr, holdErr, payerErr)
	})
	if err != nil {
		return false, err
	}
	if ctx, err = t.withNote(ctx, h, refund); err != nil {
		return false, err
	}
	who, openErr := t.openPayer(ctx, id, payer)
	if errors.Is(openErr, crypto.ErrAway) {
		// The keys are temporarily unavailable. Even a refund waits for them, because the adapter needs the payer's
		// identity to check who owns the account.
		return false, nil
	}
	ctx = withOwner(ctx, who, h)
	if refund != nil {
		if refund.PendingCall() == 0 {
			return false, nil
		}
		call := func(ctx context.Context) (state.Command, error) { return t.askRefund(ctx, h, refund) }
		return t.callAndPropose(ctx, t.traceCall("core refund", refund.HoldID, call)), nil
	}
	if openErr != nil {
		return false, nil //nolint:nilerr // The error is logged, and the record's timer requests the call again.
	}
	if h != nil {
		return t.makeHoldCall(ctx, h, who)
	}
	cover, err := t.readCover(id)
	if cover == nil {
		return false, err
	}
	if cover.Replaced > 0 {
		// While backing holds are replaced, the same money is held twice. All calls of the replacement are made in one
		// turn, so that no other payment from this account sees that state.
		freed, freeErr := t.freeDrawnMoney(ctx, id, who)
		return !freed, freeErr
	}
	return t.makeCoverCall(ctx, cover, who), err
}

// withOwner passes the payer's identity to the adapter, which can then find the account even if its key has changed. It
// passes nothing if the payer is unknown, or if a recovery rebuilt the hold and may have named the wrong payer. The
// argument h is nil for a wallet.
func withOwner(ctx context.Context, who person.Person, h *ledger.HoldRecord) context.Context {
	isCertain := who.IDType != "" && (h == nil || h.WasCheckedHere())
	if isCertain {
		return adapters.WithOwner(ctx, ledger.CorePerson(who))
	}
	return ctx
}

// openPayer decrypts the payer's identity, and logs a failure. If the state has no identity, it returns the zero Person
// and no error.
func (t *term) openPayer(ctx context.Context, id string, payer *ledger.PersonRecord) (person.Person, error) {
	if payer == nil || payer.Sealed == nil {
		return person.Person{}, nil
	}
	who, err := t.s.Vault.Open(payer.Sealed)
	if err != nil {
		t.s.Logger.ErrorContext(ctx, "failed to decrypt the identity of a payer", slog.String("hold", id),
			slog.String("error", err.Error()))
	}
	return who, err
}

// makeHoldCall is the part of makeCall for a hold, and has the same results. The hold may have changed since it was
// queued, so its current state selects the call.
func (t *term) makeHoldCall(ctx context.Context, h *ledger.HoldRecord, who person.Person) (bool, error) {
	pending := h.PendingCall()
	if pending == 0 {
		return false, nil
	}
	// An account that is terminated cannot receive the money that its wallet frees, so the wallet keeps that money. It is
	// credited to the account before a new hold, which would otherwise take the same amount from the account again.
	if pending == hold.CallPerson {
		if credited := t.returnKeptMoney(ctx, h.GrantID); !credited {
			return true, nil
		}
	}
	// If the money comes from a wallet, the wallet's backing holds must free it first. Otherwise the core system could
	// reject this hold for lack of money.
	if pending == hold.CallHold && h.IsDrawn() {
		freed, err := t.freeDrawnMoney(ctx, h.GrantID, who)
		if freed {
			freed = t.returnKeptMoney(ctx, h.GrantID)
		}
		if !freed {
			t.s.noteHoldCall(ctx, who, errWalletNotFreed)
			return true, err
		}
	}
	call := func(ctx context.Context) (state.Command, error) { return t.callForHold(ctx, h, who) }
	call = t.keepUnreturned(h.ID, call)
	call = t.traceCall(coreSpans[pending], h.ID, call)
	return t.callAndPropose(ctx, call), nil
}

// withYear passes the region's current benefit year to the adapter. Quotas are counted in that year, which does not
// have to begin on 1 January.
func (s *Exchange) withYear(ctx context.Context) context.Context {
	inForce := s.Ledger.InForce()
	now := s.Now()
	ctx = adapters.WithYear(ctx, inForce.BenefitYear(now))
	return adapters.WithYearStart(ctx, inForce.BenefitYearStart(now))
}

// withNote passes a note that the core system can store with a new hold or a refund. If a restore loses this region's
// own record, the recovery recognizes the operation by that note. Both h and refund may be nil.
func (t *term) withNote(
	ctx context.Context, h *ledger.HoldRecord, refund *ledger.ReturnRecord,
) (context.Context, error) {
	placesHold := h != nil && h.PendingCall() == hold.CallHold
	if refund == nil && !placesHold {
		return ctx, nil
	}
	return t.s.addNote(ctx, h, refund)
}

// addNote passes the note of a refund, or that of a hold if refund is nil.
func (s *Exchange) addNote(
	ctx context.Context, h *ledger.HoldRecord, refund *ledger.ReturnRecord,
) (context.Context, error) {
	var note adapters.Note
	history := s.Ledger.InForce().History
	// The note's digest identifies the bill or the refund request. Only the visit region knows those, so the digest is set
	// only if this region is the visit region too.
	err := s.readOwnState(func(v ledger.View) error {
		if refund != nil {
			r, readErr := v.Refund(refund.RefundID)
			if r != nil {
				note.Digest = v.RefundTag(&history, &r.Request)
			}
			return readErr
		}
		note.Grant = h.GrantID
		p, readErr := v.Payment(h.PaymentID)
		if p != nil {
			note.Digest = v.BillTag(&history, p.Institution, p.Bill.ID)
		}
		return readErr
	})
	return adapters.WithNote(ctx, note), err
}

// callAndPropose runs call with a time limit, and writes the command that it returns to the log. It reports true if
// there is no result. The outcome then counts as unknown, and the record's timer requests the call again. An error is
// never treated as a rejection, because the core system may have moved the money.
func (t *term) callAndPropose(ctx context.Context, call func(ctx context.Context) (state.Command, error)) bool {
	done := t.s.Metrics.timeStage("core")
	err := t.s.CheckCore(ctx) // It has a time limit of its own.
	within, cancel := context.WithTimeout(t.s.withYear(ctx), t.s.Timing.CoreCall)
	defer cancel()
	var result state.Command
	if err == nil {
		result, err = call(within)
		t.s.doubtIfUnanswered(within, err)
	}
	done()
	t.s.Metrics.countCoreCall(ctx, err)
	if err != nil {
		t.s.Metrics.undecidedCalls.Inc()
		return true
	}
	// If this fails, the call stays pending, and the record's timer or the next leader retries it.
	_ = t.propose(ctx, result)
	return false
}

// callForHold makes the call that a hold waits for, and returns the result as a command. A rejection by the core system
// is a result too. An error means that there is no result yet.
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
		err = t.askCapture(ctx, h)
	case hold.CallRelease:
		err = t.askRelease(ctx, h, who)
	case hold.SendAnswer, hold.SendOutcome, hold.SendForced, hold.AskOrigin, hold.Free:
		// These actions are not calls to the core system, and PendingCall never returns them.
		return nil, errNotQuery
	}
	if refusal, ok := errors.AsType[*adapters.RefusedError](err); ok {
		result.Refused = string(refusal.Reason)
		// A release is rejected if the money was already captured, and the log must record that amount.
		if refusal.Captured > 0 {
			result.Amount = money.Amount(refusal.Captured)
		}
		return result, nil
	}
	return result, err
}

// askPerson reads the payer's account, so that the region's rules can be checked before the hold is placed. The core
// system may know the payer's identity document in another form (see coreforms.go). The hold then uses that form.
func (t *term) askPerson(ctx context.Context, who person.Person) (ledger.Facts, error) {
	account, err := t.s.lookUpAccount(ctx, who)
	if err == nil {
		return ledger.FactsOf(account, true), nil
	}
	if mayHaveOtherForm(who, adapters.ReasonOf(err)) {
		insured, findErr := t.s.FindInsured(ctx, who)
		if findErr != nil {
			return insured.Facts, findErr
		}
		if insured.Facts.Known {
			return insured.Facts, nil
		}
	}
	return ledger.Facts{}, err
}

// askHold places a hold, and stores the held amount in result. That amount may be less than was requested.
//
// It returns a rejection only if no money is held, and none can be held later. A core system that does not remember its
// rejections could still execute a delayed earlier attempt with the same reference. Its rejection therefore counts only
// after it has confirmed a release, which invalidates the reference.
func (t *term) askHold(ctx context.Context, h *ledger.HoldRecord, who person.Person, result *ledger.CoreResult) error {
	held, err := t.s.holdInCore(ctx, adapters.Call{Ref: h.ID, NotAfter: h.DecideBy}, who, h.Amount, h.Floor())
	if err == nil {
		result.Amount = money.Amount(held)
		// If the core system has no holds of its own, the payer can still spend the money there.
		result.Unsecured = !t.s.Core.Capabilities().NativeHolds
		return nil
	}
	if !isRefusal(err) {
		return err
	}
	// The three reasons below require a release even if the core system remembers its rejections. An earlier attempt may
	// have placed the hold under the name or identity number that the payer had at that time.
	reason := adapters.ReasonOf(err)
	mayBeHeld := reason == adapters.ReasonConflict || reason == adapters.ReasonIdentity ||
		reason == adapters.ReasonUnknownPerson
	if t.s.Core.Capabilities().RemembersRefusals && !mayBeHeld {
		return err
	}
	if releaseErr := t.s.Core.Release(ctx, makeReleaseCall(h), h.ID); releaseErr != nil {
		// The money may still be held, so the rejection does not count yet.
		return adapters.ErrUnknown
	}
	return err
}

// askRelease releases a hold, and makes sure that no delayed call can place it afterwards.
//
// A hold is abandoned if it must be released while the call that places it has no result yet. In some core systems, a
// release does not block a hold that arrives later. For those, askRelease first retries the hold until the core system
// responds. The core system remembers that response, so a delayed attempt can no longer change anything.
func (t *term) askRelease(ctx context.Context, h *ledger.HoldRecord, who person.Person) error {
	if h.State == hold.Abandoning && !t.s.Core.Capabilities().ReleaseIsFinal {
		call := adapters.Call{Ref: h.ID, NotAfter: h.DecideBy}
		_, err := t.s.Core.Hold(ctx, call, ledger.CorePerson(who), h.Amount.Fen(), h.Floor().Fen())
		if err != nil && !isRefusal(err) {
			return err
		}
	}
	return t.s.Core.Release(ctx, makeReleaseCall(h), h.ID)
}

// isRefusal distinguishes a rejection by the core system from an error that leaves the call without a result.
func isRefusal(err error) bool {
	_, ok := errors.AsType[*adapters.RefusedError](err)
	return ok
}

// makeReleaseCall sets no deadline. After a deadline, the core system would reject the release as late and remember
// that rejection. Nothing else could then end the hold.
func makeReleaseCall(h *ledger.HoldRecord) adapters.Call { return adapters.Call{Ref: h.ID + "/r"} }

// repeatUntil returns the deadline of a capture. A confirmed payment must be captured even after a long outage, so the
// core system accepts a retry until one year after the decision deadline.
func repeatUntil(h *ledger.HoldRecord) time.Time { return h.DecideBy.AddDate(1, 0, 0) }
