package sqlcore

// This file carries out captures, releases, refunds and voids; holds.go places holds.

import (
	"context"
	"errors"

	"gongji/adapters"
)

// Capture takes a part of a hold for good, and releases the rest.
func (c *Core) Capture(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	return c.carryOut(ctx, act{kind: actCapture, subject: hold, amount: amount}, call)
}

// Release frees a hold, and makes its reference dead.
func (c *Core) Release(ctx context.Context, call adapters.Call, hold string) error {
	return c.carryOut(ctx, act{kind: actRelease, subject: hold}, call)
}

// Refund gives money of a captured hold back.
func (c *Core) Refund(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	return c.carryOut(ctx, act{kind: actRefund, subject: hold, amount: amount}, call)
}

// Void makes the reference of a refund dead.
func (c *Core) Void(ctx context.Context, call adapters.Call, ref string) error {
	return c.carryOut(ctx, act{kind: actVoid, subject: ref}, call)
}

// carryOut gives an act its answer. Whatever of the same hold is under way at a core system outside is settled first.
func (c *Core) carryOut(ctx context.Context, a act, call adapters.Call) error {
	a.ref, a.notAfter = call.Ref, call.NotAfter
	hasAmount := a.kind != actRelease && a.kind != actVoid
	if !adapters.ValidRef(a.ref, a.subject) || hasAmount && !adapters.ValidAmount(a.amount) {
		return refuse(adapters.ReasonInvalid)
	}
	for range repeatsMax {
		var answer error
		var pending *act
		err := c.run(ctx, TxDurable, func(t *tx) error {
			var err error
			one := a
			setUnreturned(ctx, 0) // an earlier attempt may have been rolled back
			pending, err = t.carryOut(ctx, &one)
			answer = one.outcome()
			return err
		})
		if err == nil && pending == nil {
			return answer
		}
		if err == nil {
			err = c.completeOutside(ctx, pending)
		}
		if err != nil {
			return err
		}
	}
	return adapters.ErrUnknown
}

// carryOut answers an act, or returns what has to be settled before.
func (t *tx) carryOut(ctx context.Context, a *act) (*act, error) {
	t.Lock(a.subject)
	readKnown, readHold := t.queueAct(a.kind, a.ref), t.queueHold(a.subject)
	// The account's row is locked before the region's own row, as a hold does, so two calls never wait for each other.
	clock := t.queueAccountRow(t.c.sql.accountOfHold, a.subject)
	known, err := readKnown(ctx)
	if err != nil {
		return nil, err
	}
	var none *act // nothing has to be settled before
	switch {
	case known.state == actNone:
	case known.subject == "": // a void came first
		a.refuse(adapters.ReasonReleased)
		return none, nil
	case known.subject != a.subject || known.amount != a.amount:
		a.refuse(adapters.ReasonConflict)
		return none, nil
	case known.state == actUnderWay:
		return t.loadAccount(ctx, known)
	default:
		a.state, a.reason, a.captured = known.state, known.reason, known.captured
		return none, t.reportUnreturned(ctx, a.subject)
	}
	now, err := clock(ctx)
	late := err == nil && isLate(now, a.notAfter)
	var done bool
	if late { // a lost act that was in time is entered again
		done, err = t.isTransferred(ctx, a)
	}
	if err != nil {
		return nil, err
	}
	if late && !done {
		a.refuse(adapters.ReasonLate)
		return nil, t.writeAct(ctx, a)
	}
	if a.kind == actVoid {
		return t.void(ctx, a)
	}
	h, err := readHold(ctx)
	if err != nil {
		return nil, err
	}
	return t.carryOutOnHold(ctx, h, a)
}

// loadAccount adds the account of its hold to an act that the core system outside was told of.
func (t *tx) loadAccount(ctx context.Context, a *act) (*act, error) {
	h, err := t.queueHold(a.subject)(ctx)
	a.account = h.account
	return a, err
}

// openCapture is the capture of a hold that the core system outside was told of.
func (t *tx) openCapture(ctx context.Context, h *holdRow) (*act, error) {
	capture, err := t.readAct(ctx, actCapture, h.capture)
	capture.account = h.account
	return capture, err
}

func (t *tx) carryOutOnHold(ctx context.Context, h *holdRow, a *act) (*act, error) {
	var err error
	if h.capture != "" { // its outcome decides what this act finds
		return t.openCapture(ctx, h)
	}
	a.account = h.account
	switch a.kind {
	case actCapture:
		err = t.capture(ctx, h, a)
	case actRelease:
		err = t.release(ctx, h, a)
	case actRefund:
		err = t.refund(ctx, h, a)
	case actReturn:
		err = t.returnKept(ctx, h, a)
	case actVoid, actUnreturned, actGeneration, actPremium, actTakeover:
	}
	if err == nil && a.state != actRefused && h.State != adapters.HoldNone {
		err = t.writeHold(ctx, h)
	}
	if err == nil && a.state == actRefused {
		err = t.recoverTransfer(ctx, a)
	}
	if err == nil {
		err = t.writeAct(ctx, a)
	}
	if a.state == actUnderWay {
		return a, err
	}
	return nil, err
}

func (t *tx) capture(ctx context.Context, h *holdRow, a *act) error {
	switch {
	case h.State == adapters.HoldNone, h.State == adapters.HoldRefused:
		a.refuse(adapters.ReasonNotHeld)
	case h.State == adapters.HoldReleased && h.Held == 0:
		a.refuse(adapters.ReasonReleased)
	case a.amount > h.Held:
		a.refuse(adapters.ReasonAbove)
	case h.State == adapters.HoldReleased:
		a.refuse(adapters.ReasonReleased)
	case h.State == adapters.HoldCaptured: // under another reference
		a.refuse(adapters.ReasonConflict)
	case t.c.outside != nil:
		a.state, h.capture = actUnderWay, a.ref
	case h.taken:
		if rest := h.Held - a.amount; rest > 0 {
			if err := t.giveBack(ctx, h, rest, a.ref, adapters.KindCapture); err != nil {
				return err
			}
		}
		return t.enterCapture(ctx, h, a)
	default:
		return t.takeCaptured(ctx, h, a)
	}
	return nil
}

// takeCaptured captures a hold whose money has stayed in the account.
func (t *tx) takeCaptured(ctx context.Context, h *holdRow, a *act) error {
	var m transfer
	err := t.onOwnersAccount(ctx, h, func(account string) error {
		m = transfer{account, a.amount, a.ref, adapters.KindCapture}
		return t.moveVerified(ctx, FieldTake, m, func() (int64, error) { return t.takeAbove(ctx, m, h.floor, func() {}) })
	})
	if errors.Is(err, errNone) {
		a.refuse(adapters.ReasonBalance) // the region's other programs spent it meanwhile
		return t.checkAccountExists(ctx, m)
	}
	if err != nil {
		return err
	}
	return t.enterCapture(ctx, h, a)
}

// enterCapture writes a capture whose money has been taken.
func (t *tx) enterCapture(ctx context.Context, h *holdRow, a *act) error {
	s, err := t.lockAccountRow(ctx, h.account)
	if err != nil {
		return err
	}
	a.state, h.State, h.Captured, h.capture = actDone, adapters.HoldCaptured, a.amount, ""
	t.writeMovement(s, h.taken, adapters.KindCapture, h.ref, a.amount)
	if h.Held > a.amount {
		t.writeMovement(s, h.taken, adapters.KindRelease, h.ref, h.Held-a.amount)
	}
	return nil
}

func (t *tx) release(ctx context.Context, h *holdRow, a *act) error {
	a.state = actDone
	switch h.State {
	case adapters.HoldNone:
		h.State = adapters.HoldReleased
	case adapters.HoldCaptured:
		a.refuse(adapters.ReasonCaptured)
		a.captured = h.Captured
	case adapters.HoldOpen:
		if h.taken {
			if err := t.giveBack(ctx, h, h.Held, a.ref, adapters.KindRelease); err != nil {
				return err
			}
		}
		s, err := t.lockAccountRow(ctx, h.account)
		if err != nil {
			return err
		}
		h.State = adapters.HoldReleased
		t.writeMovement(s, h.taken, adapters.KindRelease, h.ref, h.Held)
	case adapters.HoldReleased, adapters.HoldRefused:
	}
	return nil
}

func (t *tx) refund(ctx context.Context, h *holdRow, a *act) error {
	switch {
	case h.State == adapters.HoldNone, h.State == adapters.HoldRefused:
		a.refuse(adapters.ReasonNotHeld)
	case h.State == adapters.HoldReleased:
		a.refuse(adapters.ReasonReleased)
	case a.amount > h.Captured-h.Refunded:
		a.refuse(adapters.ReasonAbove)
	case t.c.outside != nil:
		a.state = actUnderWay
		h.Refunded += a.amount // counts at once, so that two refunds never give back more than was captured
	default:
		err := t.onOwnersAccount(ctx, h, func(account string) error {
			return t.giveUnlessClosed(ctx, transfer{account, a.amount, a.ref, adapters.KindRefund})
		})
		if isMissing(err) && adapters.IsAccountExpected(ctx) {
			return missingAccount(a.ref)
		}
		if errors.Is(err, errNone) {
			a.refuse(adapters.ReasonClosed)
			return nil
		}
		if err != nil {
			return err
		}
		h.Refunded += a.amount
		return t.enterRefund(ctx, h, a)
	}
	return nil
}

// enterRefund writes a refund whose money has been given.
func (t *tx) enterRefund(ctx context.Context, h *holdRow, a *act) error {
	a.state = actDone
	s, err := t.lockAccountRow(ctx, h.account)
	if err == nil {
		t.writeMovement(s, false, adapters.KindRefund, a.ref, a.amount)
	}
	return err
}

func (t *tx) void(ctx context.Context, a *act) (*act, error) {
	refund, err := t.readAct(ctx, actRefund, a.subject)
	if err != nil {
		return nil, err
	}
	if refund.state == actNone { // a failover may have lost the refund, and its amount with it
		if err = t.recoverTransfer(ctx, refund); err != nil {
			return nil, err
		}
	}
	a.state = actDone
	switch refund.state {
	case actUnderWay:
		return t.loadAccount(ctx, refund)
	case actDone:
		a.refuse(adapters.ReasonCaptured)
		a.captured = refund.amount
	case actNone:
		refund.refuse(adapters.ReasonReleased)
		if err = t.writeAct(ctx, refund); err != nil {
			return nil, err
		}
	case actRefused:
	}
	return nil, t.writeAct(ctx, a)
}
