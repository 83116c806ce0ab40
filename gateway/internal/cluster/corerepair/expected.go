package corerepair

// This file says what the core system should have of one hold, and how its record differs from that.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// expected is what the log knows about one hold. A backing hold that has ended is described as a released hold.
type expected struct {
	*ledger.HoldRecord

	credits  []credit
	credited money.Amount // the sum of the credits
	pending  money.Amount // refunds in progress, which the core system may or may not have
	changed  time.Time    // of the newest movement
	// suspended is what the hold has freed for a closed account, so that it became a suspense item. returned is the
	// successful return of that item, or nil.
	suspended money.Amount
	returned  *ledger.SuspenseReturn
	lack      *ledger.Irregular // what an earlier repair could not repeat, or nil

	isPayerCertain bool
	// resolved is when an operator has resolved an alarm about its release, which may then have been credited by hand.
	// isCorrected means that this is certain enough to need no further alarm.
	resolved    time.Time
	isCorrected bool
}

// credit is a refund that has reached the account, directly or as the return of a suspense item.
type credit struct {
	ref    string
	refund *ledger.ReturnRecord
	at     time.Time
}

// readExpected returns nil for a hold that the state does not have, or for which no money was requested.
func readExpected(v ledger.View, id string) (*expected, error) {
	h, err := v.Hold(id)
	if h == nil || !h.InCore || !h.Checked && h.Placed.IsZero() {
		return nil, err
	}
	return describe(v, h)
}

func describe(v ledger.View, h *ledger.HoldRecord) (*expected, error) {
	e := &expected{HoldRecord: h, changed: ledger.Latest(h.Placed, h.Ended), isPayerCertain: v.IsPayerCertain(h)}
	refunds, err := v.ReturnsOf(h.ID)
	for _, r := range refunds {
		err = errors.Join(err, e.addRefund(v, r))
	}
	var unread error
	e.lack, unread = v.CoreLack(h.ID)
	owesNothing := h.Captured == 0 || e.lack != nil && e.lack.End == ledger.EndRefunded
	if err = errors.Join(err, unread); err == nil && h.State.Final() && owesNothing {
		err = e.addResolution(v)
	}
	return e, errors.Join(err, e.addSuspended(v))
}

// findResolution returns when an operator has resolved an alarm, or zero.
func findResolution(v ledger.View, what, id string) (time.Time, error) {
	a, err := v.Alarm(what, id)
	if a == nil || a.By == ledger.ByGateway {
		return time.Time{}, err
	}
	return a.Resolved, nil
}

// addResolution does not rely on hold_forgotten alone, because an operator may resolve that in expectation of a repair.
func (e *expected) addResolution(v ledger.View) error {
	lacks, err := findResolution(v, ledger.AlarmCoreLacks, e.ID)
	forgotten, unread := findResolution(v, ledger.AlarmHoldForgotten, e.ID)
	loss, failed := state.Value[ledger.CoreLoss](v.State, state.KeyMeta, ledger.MetaCoreLoss)
	e.resolved = ledger.Latest(lacks, forgotten)
	e.isCorrected = !lacks.IsZero() || !forgotten.IsZero() && !e.Ended.After(loss.Accepted)
	return errors.Join(err, unread, failed)
}

func (e *expected) addRefund(v ledger.View, r *ledger.ReturnRecord) error {
	e.pending += r.OpenAmount()
	c := credit{ref: r.Ref(), refund: r, at: r.Ended}
	back, err := v.SuspenseReturn(r.Ref())
	switch {
	case back != nil && back.Done: // A recovery finds the return even if the restore has lost its item.
		c.ref, c.at = ledger.FormatReturnRef(back.Item, back.Attempt), back.EndedAt()
	case r.InSuspense():
		if back.IsPending() {
			e.pending += r.Amount
		}
		return err
	}
	if r.ReturnedAmount() > 0 {
		e.credits = append(e.credits, c)
		e.credited += r.Amount
		e.changed = ledger.Latest(e.changed, c.at)
	}
	return err
}

func (e *expected) addSuspended(v ledger.View) error {
	if _, known := v.State.Get(state.Key(state.KeyLife, ledger.PartUnreturned+e.ID)); !known {
		return nil
	}
	item := e.ID + ledger.ReleaseSuffix
	back, err := v.SuspenseReturn(item)
	if back != nil {
		e.suspended = back.Amount
		if back.Done {
			e.returned = back
			e.changed = ledger.Latest(e.changed, back.EndedAt())
		}
		return err
	}
	unread := v.Irregulars("", func(i *ledger.Irregular) bool {
		if i.ID == item {
			e.suspended = i.Amount
		}
		return i.ID != item
	})
	return errors.Join(err, unread)
}

// placedAt also covers a hold that turned out to be captured before it was recorded as placed.
func (e *expected) placedAt() time.Time { return cmp.Or(e.Placed, e.Ended) }

// needed returns what a repeated hold must reserve.
func (e *expected) needed() money.Amount {
	switch e.State {
	case hold.Placed, hold.InDoubt:
		return e.Amount
	case hold.Capturing:
		return e.Take
	case hold.Requested, hold.Abandoning, hold.Undoing, hold.Releasing: // Their pending calls work without the hold.
	case hold.Declined, hold.Released, hold.Captured, hold.CaptureFailed:
	}
	return e.Captured
}

// isSettled reports whether two operators have ended what an earlier repair could not repeat.
func (e *expected) isSettled() bool {
	return e.lack != nil && e.lack.End != "" && e.lack.End != ledger.EndRefunded
}

// isSuspenseLost reports whether the core system lacks a release whose money the finance office may have paid out.
func (e *expected) isSuspenseLost(found adapters.Hold) bool {
	return e.suspended > 0 && (found.State == adapters.HoldOpen || found.Held == 0 && e.returned == nil)
}

// compare returns how the core system's record differs. Of an ended hold, only the sums count.
func (e *expected) compare(found adapters.Hold) ledger.CoreGap {
	gap := ledger.CoreGap{Ref: e.ID}
	held, captured, refunded := money.Amount(found.Held), money.Amount(found.Captured), money.Amount(found.Refunded)
	isOpen := found.State == adapters.HoldOpen
	switch {
	case e.isSettled():
		gap.Capture = e.Captured.Less(captured + e.lack.Amount)
		gap.Refunds = e.credited.Less(refunded + e.lack.Refunded)
	case !e.State.Final() && isOpen:
		gap.Hold = e.needed().Less(held)
	case e.State == hold.Capturing:
		gap.Hold = e.needed().Less(captured)
	case !e.State.Final():
		gap.Hold = e.needed()
	default:
		gap.Capture = e.Captured.Less(captured)
		gap.Refunds = e.credited.Less(refunded)
		gap.Other = captured.Less(e.Captured) + refunded.Less(e.credited+e.pending)
		switch {
		case e.isCorrected:
		case isOpen && e.Captured == 0:
			gap.Release = held
		case e.isSuspenseLost(found):
			gap.Other += e.suspended
		}
	}
	return gap
}

// isOlder reports whether a hold lacks a movement from before a time.
func (e *expected) isOlder(found adapters.Hold, since time.Time) bool {
	gap := e.compare(found)
	recent := money.Amount(0)
	for _, c := range e.credits {
		if !c.at.Before(since) {
			recent += c.refund.Amount
		}
	}
	return found.Held == 0 && gap.Hold+gap.Capture > 0 && e.placedAt().Before(since) ||
		gap.Capture+gap.Release > 0 && e.Ended.Before(since) || gap.Refunds > recent
}

// mayBeOlder is isOlder, but assumes that the oldest refund is the missing one. The core system shows only their sum.
func (e *expected) mayBeOlder(found adapters.Hold, since time.Time) bool {
	isEarly := func(c credit) bool { return c.at.Before(since) }
	return e.isOlder(found, since) || e.compare(found).Refunds > 0 && slices.ContainsFunc(e.credits, isEarly)
}

// canRepeat reports whether a repair may make any call for a hold. It never corrects a contradiction, and never takes
// money from an account that a recovery has only inferred.
func (e *expected) canRepeat(found adapters.Hold, since time.Time) bool {
	isGuess := found.Held == 0 && e.needed() > 0 && !e.isPayerCertain
	isReturnedSince := found.State == adapters.HoldReleased && e.returned != nil && e.returned.EndedAt().After(e.resolved)
	return !e.isSettled() && (e.resolved.IsZero() || isReturnedSince) && !isGuess &&
		!e.isSuspenseLost(found) && !e.isOlder(found, since) && e.compare(found).Other == 0
}

// examine compares a hold while payments continue. It returns nil if the hold agrees, or if a call is in progress.
func (r *Repairer) examine(ctx context.Context, id string) (*expected, adapters.Hold, error) {
	before, err := r.readHold(id)
	if before == nil || err != nil {
		return nil, adapters.Hold{}, err
	}
	found, err := r.readStatus(ctx, id)
	if err != nil || before.compare(found).IsEmpty() {
		return nil, found, err
	}
	after, err := r.readHold(id)
	if after == nil || after.compare(found) != before.compare(found) {
		return nil, found, err
	}
	return after, found, err
}

func (r *Repairer) readHold(id string) (*expected, error) {
	return leader.FindInOwnState(r.Log, r.Ledger, readExpected, id)
}

// FindGap returns what the core system lacks of one hold. It is empty for a hold from before a change of that system.
func (r *Repairer) FindGap(ctx context.Context, id string) (ledger.CoreGap, error) {
	in := r.Ledger.InForce()
	if !IsPossible(r.Core) || in.History.IsPending(in.Self) {
		return ledger.CoreGap{}, nil
	}
	e, found, err := r.examine(ctx, id)
	if e == nil || e.changed.Before(in.CoreLoss.Changed) {
		return ledger.CoreGap{}, err
	}
	return e.compare(found), err
}
