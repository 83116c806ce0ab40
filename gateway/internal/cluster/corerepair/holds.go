package corerepair

// This file brings one hold to the state that the log has. It does not rely on the responses to its calls. It reads the
// hold again afterward, and reports whatever still differs.

import (
	"context"
	"errors"
	"strconv"
	"time"

	"gongji/adapters"
	"gongji/crypto"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// repairSurviving leaves a hold that must be placed again to repairMissing.
func (r *run) repairSurviving(ctx context.Context, t task) error { return r.repairTask(ctx, t, false) }

func (r *run) repairMissing(ctx context.Context, t task) error {
	if !r.missing[t.id] {
		return nil
	}
	return r.repairTask(ctx, t, true)
}

func (r *run) repairTask(ctx context.Context, t task, mayPlace bool) error {
	e, err := r.readHold(t.id)
	if e == nil || err != nil {
		return err
	}
	found, err := r.awaitStatus(ctx, e.ID)
	if err != nil {
		return err
	}
	if !mayPlace && found.Held == 0 && e.needed() > 0 {
		r.note(func(*ledger.ReportRepair) { r.missing[e.ID] = true })
		return nil
	}
	return r.repairHold(ctx, e, found)
}

func (r *run) repairHold(ctx context.Context, e *expected, found adapters.Hold) error {
	gap := e.compare(found)
	// A refund in progress can hide a lost one in the sum, and the status does not show the return of a release.
	mayDiffer := e.pending > 0 && e.credited > 0 || e.returned != nil
	isDelayable := found.State == adapters.HoldNone && e.State == hold.Released && e.Checked
	if gap.IsEmpty() && !mayDiffer && !isDelayable || e.isSettled() && gap.Amount() == 0 {
		r.note(func(*ledger.ReportRepair) { markNewest(&r.agreed, e.ID, found) })
		r.confirmHold(e, found, false)
		return r.noteAgreement(e)
	}
	if e.isSettled() { // Its item must stay, so a further difference has an alarm under the item's ID.
		return r.propose(ctx, &ledger.RaiseAlarm{What: ledger.AlarmCoreLacks, ID: e.lack.ID, Amount: gap.Amount()})
	}
	before := gap
	if e.canRepeat(found, r.since) {
		unreturned, err := r.repeatCalls(ctx, e, found)
		if err != nil {
			return err
		}
		if found, err = r.awaitStatus(ctx, e.ID); err != nil {
			return err
		}
		gap = e.compare(found)
		gap.Other += unreturned
	}
	if found.State == adapters.HoldOpen && gap.Capture > 0 && gap.Capture == gap.Refunds && !e.isCorrected {
		gap.Release = money.Amount(found.Held).Less(gap.Other) // The payer owes nothing, but the money is still held.
	}
	r.note(func(report *ledger.ReportRepair) {
		report.Gaps = append(report.Gaps, gap)
		if e.compare(found) != before {
			r.hasRepeated = true
			markNewest(&r.repeated, e.ID, found)
		}
	})
	r.confirmHold(e, found, e.compare(found) != before)
	return nil
}

// confirmHold marks a hold that was repeated, or that a payment has changed shortly before the repair.
func (r *run) confirmHold(e *expected, found adapters.Hold, isRepeated bool) {
	if isRepeated || e.PaymentID != "" && r.isRecent(e.changed) {
		r.confirm(MarkOf(e.ID, found))
	}
}

// noteAgreement ends the alarm and the item of a hold that a delayed call or an interrupted repair has corrected.
func (r *run) noteAgreement(e *expected) error {
	return r.read(func(v ledger.View) error {
		alarm, err := v.Alarm(ledger.AlarmCoreLacks, e.ID)
		if (alarm != nil || e.lack != nil) && !e.isSettled() {
			r.note(func(report *ledger.ReportRepair) { report.Gaps = append(report.Gaps, ledger.CoreGap{Ref: e.ID}) })
		}
		return err
	})
}

func markNewest(mark *ledger.CoreMark, ref string, found adapters.Hold) {
	switch m := MarkOf(ref, found); {
	case m.Placed != "":
		mark.Placed = ref
	case m.Ended != "" && (m.Captured > 0 || mark.Captured == 0):
		mark.Ended, mark.Captured, mark.Refunded = ref, m.Captured, m.Refunded
	}
}

// repeatCalls returns the amount of a suspense item whose return it could not repeat. A failed call is no error.
func (r *run) repeatCalls(ctx context.Context, e *expected, found adapters.Hold) (money.Amount, error) {
	who, err := r.openPerson(e.Account)
	if err != nil {
		return 0, err
	}
	if who.Number != "" && e.isPayerCertain {
		ctx = adapters.WithOwner(ctx, who)
	}
	// The core system would remember the rejection of a missing account, and no later repair could succeed.
	ctx = adapters.WithAccountExpected(ctx)
	if ctx, err = r.Prepare(ctx, e.HoldRecord, nil); err != nil {
		return 0, err
	}
	if found.Held == 0 && e.needed() > 0 {
		r.placeHold(ctx, e, who)
		if found, err = r.awaitStatus(ctx, e.ID); err != nil {
			return 0, err
		}
	}
	if !e.State.Final() {
		return 0, nil
	}
	if found.State == adapters.HoldOpen || e.Captured == 0 && found.State == adapters.HoldNone {
		r.endHold(ctx, e, min(e.Captured, money.Amount(found.Held)))
	}
	if err = r.repeatRefunds(ctx, e); err != nil {
		return 0, err
	}
	return r.repeatReturn(ctx, e, found), nil
}

// openPerson returns the zero value if the state has no identity that can be decrypted.
func (r *Repairer) openPerson(no string) (adapters.Person, error) {
	var who adapters.Person
	err := r.read(func(v ledger.View) error {
		stored, err := v.Person(no)
		if stored == nil || stored.Sealed == nil {
			return err
		}
		opened, err := r.Vault.Open(stored.Sealed)
		if errors.Is(err, crypto.ErrAway) {
			return err
		}
		if named, failed := r.Ledger.InForce().Rules.NameDocument(opened, date.Of(r.Now())); failed == nil && err == nil {
			who = ledger.CorePerson(named)
		}
		return nil
	})
	return who, err
}

// placeHold first reads the account, because a rejection or a short hold would use up the reference.
func (r *run) placeHold(ctx context.Context, e *expected, who adapters.Person) {
	amount := e.needed().Fen()
	var account adapters.Account
	err := r.move(ctx, e.ID, func(ctx context.Context) error {
		var failed error
		account, failed = r.Core.Person(ctx, who)
		return failed
	})
	if err != nil || account.Scheme != adapters.SchemeEmployee || account.Status != adapters.StatusNormal ||
		account.Balance-account.Held < amount {
		return
	}
	_ = r.move(ctx, e.ID, func(ctx context.Context) error {
		_, failed := r.Core.Hold(ctx, adapters.Call{Ref: e.ID}, who, amount, 0)
		return failed
	})
}

// endHold captures an amount, or releases the hold if that is zero. The next status reports money that a closed account
// has not taken back.
func (r *run) endHold(ctx context.Context, e *expected, amount money.Amount) {
	ctx, _ = adapters.WithUnreturned(ctx)
	_ = r.move(ctx, e.ID, func(ctx context.Context) error {
		if amount == 0 {
			return r.Core.Release(ctx, adapters.Call{Ref: e.ID + ledger.ReleaseSuffix}, e.ID)
		}
		return Capture(ctx, r.Core, r.Ledger.InForce().CoreLoss, e.ID, amount, time.Time{})
	})
}

// Capture captures a hold under its usual reference. If the core system has rejected that reference before a repair
// placed the hold again, it continues under a new one.
func Capture(
	ctx context.Context, core adapters.Core, loss ledger.CoreLoss, id string, amount money.Amount, notAfter time.Time,
) error {
	call := adapters.Call{Ref: id + ledger.CaptureSuffix, NotAfter: notAfter}
	err := core.Capture(ctx, call, id, amount.Fen())
	if adapters.ReasonOf(err) != adapters.ReasonNotHeld || len(loss.Repairs) == 0 {
		return err
	}
	switch found, failed := core.Status(ctx, id); {
	case failed != nil:
		return adapters.ErrUnknown
	case found.Captured == amount.Fen():
		return nil
	case found.State != adapters.HoldOpen:
		return err
	}
	call.Ref += strconv.FormatInt(loss.LastRepair().Began.Unix(), 10)
	return core.Capture(ctx, call, id, amount.Fen())
}

// repeatRefunds repeats all refunds of the period, because the status shows only their sum. It makes no call unless
// the whole capture is there.
func (r *run) repeatRefunds(ctx context.Context, e *expected) error {
	if e.credited == 0 {
		return nil
	}
	found, err := r.awaitStatus(ctx, e.ID)
	if err != nil || found.Captured != e.Captured.Fen() || found.Refunded >= (e.credited+e.pending).Fen() {
		return err
	}
	for _, c := range e.credits {
		if c.at.Before(r.since) {
			continue
		}
		noted, failed := r.Prepare(ctx, e.HoldRecord, c.refund)
		if failed != nil {
			return failed
		}
		failed = r.move(noted, c.ref, func(ctx context.Context) error {
			return Refund(ctx, r.Core, adapters.Call{Ref: c.ref}, e.ID, c.refund.Amount)
		})
		isOwed := adapters.ReasonOf(failed) == adapters.ReasonClosed
		if DeniesCapture(adapters.ReasonOf(failed)) { // The core system may remember a rejection from the time of the loss.
			if found, err = r.awaitStatus(ctx, e.ID); err != nil {
				return err
			}
			isOwed = CanRefund(found, c.refund.Amount)
		}
		if isOwed && !c.refund.InSuspense() {
			e.credited -= c.refund.Amount
			r.note(func(report *ledger.ReportRepair) { report.Closed = append(report.Closed, c.refund.Key()) })
		}
	}
	return nil
}

// DeniesCapture reports whether a refund was rejected because too little is captured.
func DeniesCapture(reason adapters.Reason) bool {
	return reason == adapters.ReasonNotHeld || reason == adapters.ReasonAbove
}

// CanRefund reports whether enough of a hold's capture is left for a refund.
func CanRefund(found adapters.Hold, amount money.Amount) bool {
	return found.Captured-found.Refunded >= amount.Fen()
}

// Refund returns a rejection only if no delayed call with the same reference can succeed.
func Refund(ctx context.Context, core adapters.Core, call adapters.Call, id string, amount money.Amount) error {
	err := core.Refund(ctx, call, id, amount.Fen())
	if adapters.ReasonOf(err) == "" || core.Capabilities().RemembersRefusals {
		return err
	}
	switch voiding := core.Void(ctx, adapters.Call{Ref: call.Ref + "/v"}, call.Ref); {
	case voiding == nil:
		return err
	case adapters.ReasonOf(voiding) == adapters.ReasonCaptured: // An earlier call has succeeded.
		return nil
	}
	return adapters.ErrUnknown
}

// repeatReturn repeats the return of released money under its stored reference, and returns its amount if that fails.
func (r *run) repeatReturn(ctx context.Context, e *expected, found adapters.Hold) money.Amount {
	core, canReturn := r.Core.(adapters.Returner)
	back := e.returned
	if !canReturn || back == nil || back.EndedAt().Before(r.since) || found.Held <= e.Captured.Fen() {
		return 0
	}
	call := adapters.Call{Ref: ledger.FormatReturnRef(back.Item, back.Attempt)}
	err := r.move(ctx, call.Ref, func(ctx context.Context) error {
		return core.Return(ctx, call, e.ID, back.Amount.Fen())
	})
	if err != nil {
		return back.Amount
	}
	r.confirm(ledger.CoreMark{Returned: e.ID})
	return 0
}
