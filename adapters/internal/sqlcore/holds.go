package sqlcore

// This file finds persons and places holds.

import (
	"cmp"
	"context"
	"time"

	"gongji/adapters"
)

func refuse(reason adapters.Reason) error { return &adapters.RefusedError{Reason: reason} }

// queueAccount asks the database in the next round trip. A core system outside is asked only if the result is needed.
func (t *tx) queueAccount(ctx context.Context, p adapters.Person) pending[coreAccount] {
	if t.c.outside == nil {
		return t.queuePerson(ctx, p)
	}
	return func(ctx context.Context) (coreAccount, error) { return t.c.findOutside(ctx, p) }
}

func (c *Core) findOutside(ctx context.Context, p adapters.Person) (coreAccount, error) {
	name, a, err := c.outside.Find(ctx, p)
	return coreAccount{name: name, Account: a}, err
}

// Person is the account with what the adapter holds of it.
func (c *Core) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	var f coreAccount
	var err error
	if c.outside != nil { // no transaction waits for an answer from elsewhere
		if f, err = c.findOutside(ctx, p); err != nil {
			return adapters.Account{}, err
		}
	}
	var s accountRow
	var refused error // counts only if the transaction ends on the primary
	err = c.runRead(ctx, TxLookup, func(t *tx) error {
		s, refused = accountRow{}, nil
		if c.outside == nil {
			f, refused = t.queuePerson(ctx, p)(ctx)
		}
		if refused != nil && adapters.ReasonOf(refused) == "" {
			return refused
		}
		t.queueHeld(ctx, &f, &s) // the commit waits for it
		return nil
	})
	if err = cmp.Or(err, refused); err != nil {
		return adapters.Account{}, err
	}
	switch year := adapters.YearOf(ctx, time.Now()); {
	case f.Year >= year && (!f.Provisional || c.outside != nil): // The core system has stated a figure.
	case s.year == year:
		if f.Year != 0 { // Credits without a year count as this year's.
			f.Account = f.InYear(year)
		}
		f.Year, f.Opening, f.Provisional = year, s.opening, true
	case f.Year >= year:
		f.Opening = f.estimateOpening(year, s.taken)
	}
	f.Balance = max(f.Balance, 0) + s.taken // an overdrawn account has nothing to share
	f.Held += s.held
	f.ID = f.name
	return f.Account, nil
}

// queueHeld reads the adapter's row of an account. It also adds to the region's own opening balance what holds had
// taken out of the account at that time.
func (t *tx) queueHeld(ctx context.Context, f *coreAccount, s *accountRow) {
	sql, args := t.c.sql.held, []any{f.name}
	if f.Year != 0 && !f.Provisional && t.c.Capabilities().NativeHolds {
		sql, args = t.c.sql.heldAt, append(args, adapters.YearStartOf(ctx, f.Year).UTC())
	}
	var taken int64
	t.Queue(sql, args, []any{&s.held, &s.taken, &s.year, &s.opening, &taken}, func() { f.Opening += taken })
}

// Hold keeps money back: out of the account at once, or, with AtCapture and for a core system outside, in the
// adapter's table alone.
func (c *Core) Hold(ctx context.Context, call adapters.Call, p adapters.Person, amount, floor int64) (int64, error) {
	if !adapters.ValidRef(call.Ref) || !adapters.ValidAmount(amount) || floor < 0 || floor > adapters.AmountMax {
		return 0, refuse(adapters.ReasonInvalid)
	}
	var h *holdRow
	var refused error
	err := c.run(ctx, TxDurable, func(t *tx) error {
		t.Lock(call.Ref)
		readHold, clock, find := t.queueHold(call.Ref), t.queueClock(), t.queueAccount(ctx, p)
		var err error
		if h, err = readHold(ctx); err != nil {
			return err
		}
		if h.State != adapters.HoldNone {
			refused, err = t.repeatHold(ctx, h, find, amount, floor)
			return err
		}
		h.asked, h.floor = amount, floor
		now, err := clock(ctx)
		if err == nil && isLate(now, call.NotAfter) {
			err = refuse(adapters.ReasonLate)
		}
		if err == nil {
			err = t.placeHold(ctx, h, now, find, p)
		}
		refused = nil
		if reason := adapters.ReasonOf(err); reason != "" {
			h.State, h.Reason, h.Held, refused, err = adapters.HoldRefused, reason, 0, refuse(reason), nil
		}
		if err == nil {
			err = t.writeHold(ctx, h)
		}
		return err
	})
	if err == nil {
		err = refused
	}
	if err != nil {
		return 0, err
	}
	return h.Held, nil
}

// repeatHold is the answer to a reference that is known. A person who cannot be found now is not compared.
func (t *tx) repeatHold(
	ctx context.Context, h *holdRow, find pending[coreAccount], amount, floor int64,
) (error, error) {
	if h.asked == 0 {
		return refuse(adapters.ReasonReleased), nil // a release came first
	}
	if h.asked != amount || h.floor != floor {
		return refuse(adapters.ReasonConflict), nil
	}
	if h.account != "" {
		f, err := find(ctx)
		switch {
		case err == nil && f.name != h.account:
			return refuse(adapters.ReasonConflict), nil
		case err != nil && adapters.ReasonOf(err) == "" && t.c.outside == nil:
			return nil, err
		}
	}
	if h.State == adapters.HoldRefused {
		return refuse(h.Reason), nil
	}
	return nil, nil //nolint:nilnil // answered, and nothing failed
}

// placeHold finds the account, decides how much can be held, and holds it. A refusal has changed nothing.
func (t *tx) placeHold(
	ctx context.Context, h *holdRow, asked time.Time, find pending[coreAccount], p adapters.Person,
) error {
	f, s, err := t.findAndLock(ctx, asked, find, p)
	if err != nil {
		return err
	}
	h.account = f.name
	switch {
	case f.Scheme != adapters.SchemeEmployee:
		return refuse(adapters.ReasonScheme)
	case f.Status != adapters.StatusNormal:
		return refuse(adapters.ReasonStatus)
	}
	least := h.floor + f.Held + s.held - s.taken // what must stay in the account
	if f.Balance-least < 1 {
		return refuse(adapters.ReasonBalance)
	}
	h.State, h.Held = adapters.HoldOpen, min(h.asked, f.Balance-least)
	if year := adapters.YearOf(ctx, time.Now()); s.year != year {
		s.year, s.opening = year, f.estimateOpening(year, s.taken)
	}
	s.balance = f.Balance + s.taken
	if t.c.outside == nil {
		if err = t.testStatements(ctx, h, p, f.Balance); err != nil {
			return err
		}
	}
	if t.c.Capabilities().NativeHolds {
		left, failed := t.takeHeld(ctx, h, p, f.Balance, least)
		if failed != nil {
			return failed
		}
		s.balance = left + s.taken + h.Held
	}
	t.writeNote(ctx, adapters.KindHold, h.ref)
	t.writeMovement(s, h.taken, adapters.KindHold, h.ref, h.Held)
	return nil
}

// findAndLock finds an account and locks the adapter's own row of it. The balance is read again under the lock; one
// from outside only if money moved since it was asked for.
func (t *tx) findAndLock(
	ctx context.Context, asked time.Time, find pending[coreAccount], p adapters.Person,
) (coreAccount, *accountRow, error) {
	f, err := find(ctx)
	if err != nil {
		return f, nil, err
	}
	s, err := t.lockAndQueue(ctx, f.name, func() { find = t.queueAccount(ctx, p) })
	if err != nil || t.c.outside != nil && s.changed.Before(asked) {
		return f, s, err
	}
	current, err := find(ctx)
	if err == nil && current.name != f.name {
		err = ErrRetry
	}
	return current, s, err
}

// Status reads the adapter's own record. It waits until the synchronous standbys have that record too.
func (c *Core) Status(ctx context.Context, hold string) (adapters.Hold, error) {
	if !adapters.ValidRef(hold) {
		return adapters.Hold{}, refuse(adapters.ReasonInvalid)
	}
	var h *holdRow
	err := c.runRead(ctx, TxDurable, func(t *tx) error {
		var err error
		if h, err = t.queueHold(hold)(ctx); err != nil {
			return err
		}
		return t.reportUnreturned(ctx, hold)
	})
	if err != nil {
		return adapters.Hold{}, err
	}
	return h.Hold, nil
}
