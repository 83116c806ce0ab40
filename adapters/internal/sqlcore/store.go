package sqlcore

// This file reads and writes the adapter's own tables: holds, movements, and the answers that a repeated call gets
// again.

import (
	"context"
	"time"

	"gongji/adapters"
)

// holdRow is a hold as it is stored.
type holdRow struct {
	adapters.Hold

	ref, account string
	asked, floor int64
	taken        bool
	capture      string // reference of a capture that the core system outside has not answered
	stored       bool   // the table has the row
}

func (t *tx) queueHold(ref string) pending[*holdRow] {
	h := &holdRow{ref: ref}
	columns := []any{
		&h.account, &h.asked, &h.floor, &h.State, &h.Reason, &h.Held, &h.taken, &h.capture, &h.Captured, &h.Refunded,
	}
	return Await(&h, t.Queue(t.c.sql.hold, []any{ref}, columns, func() { h.stored = true })) // HoldNone without a row
}

// writeHold needs the lock of the hold's reference.
func (t *tx) writeHold(ctx context.Context, h *holdRow) error {
	sql, args := t.c.sql.putHold, []any{h.ref, h.State, h.capture, h.Captured, h.Refunded}
	if !h.stored {
		sql, args = t.c.sql.newHold, append(args, h.account, h.asked, h.floor, h.Reason, h.Held, h.taken)
	}
	return t.write(ctx, receipt{ref: h.ref}, sql, args...)
}

// actKind tells the spaces of references apart. The words are stored.
type actKind string

const (
	actCapture actKind = "capture"
	actRelease actKind = "release"
	actRefund  actKind = "refund"
	actVoid    actKind = "void"
	// actUnreturned has the reference of a hold, and the amount that its closed account has not taken back.
	actUnreturned actKind = "unreturned"
	// actReturn gives that amount back. It moves from the column amount of the actUnreturned to the column captured.
	actReturn actKind = "return"
	// actGeneration is the one row whose subject is the region's history and whose amount is its generation.
	actGeneration actKind = "generation"
)

// actState is how far an act came. The numbers are stored.
type actState int16

const (
	actNone     actState = 0
	actUnderWay actState = 1 // at the core system outside, which has not answered
	actDone     actState = 2
	actRefused  actState = 3
)

// act is a call under its reference, with its answer.
type act struct {
	account  string // of the hold; not stored
	kind     actKind
	ref      string
	subject  string // the hold; of a void, the refund
	amount   int64
	notAfter time.Time // not stored

	state    actState
	reason   adapters.Reason
	captured int64
}

// refuse makes a refusal of the act.
func (a *act) refuse(reason adapters.Reason) { a.state, a.reason = actRefused, reason }

// outcome is the result that the caller receives.
func (a *act) outcome() error {
	switch a.state {
	case actRefused:
		return &adapters.RefusedError{Reason: a.reason, Captured: a.captured}
	case actDone:
		return nil
	case actNone, actUnderWay:
	}
	return adapters.ErrUnknown
}

// readAct finds what a reference was answered.
func (t *tx) readAct(ctx context.Context, kind actKind, ref string) (*act, error) {
	return t.queueAct(kind, ref)(ctx)
}

func (t *tx) queueAct(kind actKind, ref string) pending[*act] {
	s := &act{kind: kind, ref: ref}
	columns := []any{&s.subject, &s.amount, &s.state, &s.reason, &s.captured}
	return Await(&s, t.Queue(t.c.sql.act, []any{string(kind), ref}, columns, func() {}))
}

// writeAct stores a new act. If a call for another hold has used the reference meanwhile, the transaction restarts.
func (t *tx) writeAct(ctx context.Context, a *act) error {
	err := t.storeAct(ctx, t.c.sql.newAct, a)
	if a.kind == actRefund && a.subject != "" {
		t.writeNote(ctx, adapters.KindRefund, a.ref)
	}
	return err
}

// finishAct stores the outcome of an act that was under way. It needs the lock of the act's subject.
func (t *tx) finishAct(ctx context.Context, a *act) error {
	return t.storeAct(ctx, t.c.sql.finishAct, a)
}

func (t *tx) storeAct(ctx context.Context, sql string, a *act) error {
	return t.write(ctx, receipt{a.kind, a.ref}, sql, string(a.kind), a.ref, a.subject, a.amount, a.state, a.reason,
		a.captured)
}

// accountRow is the adapter's own row of an account. It is locked until the transaction ends.
type accountRow struct {
	account     string
	held, taken int64
	balance     int64 // as last seen, with what is taken
	movements   int64
	changed     time.Time
	locked      time.Time // the server's clock after the lock
	year        int       // of opening; 0: none yet
	opening     int64
}

func (t *tx) lockAccountRow(ctx context.Context, account string) (*accountRow, error) {
	if t.account != nil && t.account.account == account {
		return t.account, nil
	}
	return t.lockAndQueue(ctx, account, func() {})
}

// lockAndQueue lets next queue the statements that follow each attempt to lock the row.
func (t *tx) lockAndQueue(ctx context.Context, account string, next func()) (*accountRow, error) {
	for range 2 {
		readClock := t.queueAccountRow(t.c.sql.account, account)
		next()
		if _, err := readClock(ctx); err != nil || t.account != nil {
			return t.account, err
		}
		t.Exec(t.c.sql.newAccount, account)
	}
	return nil, ErrRetry
}

// queueAccountRow locks the row that a query selects, and makes it t.account. It returns the server's clock after that.
func (t *tx) queueAccountRow(sql, key string) pending[time.Time] {
	p := new(accountRow)
	var changed *time.Time // null before the first movement
	columns := []any{&p.account, &p.held, &p.taken, &p.balance, &p.movements, &changed, &p.year, &p.opening}
	t.account = nil
	t.Queue(sql, []any{key}, columns, func() {
		if t.account = p; changed != nil {
			p.changed = *changed
		}
	})
	return Await(&p.locked, t.Queue(t.c.sql.clock, nil, []any{&p.locked}, func() {}))
}

// writeMovement applies a movement to the account's row, and writes both.
func (t *tx) writeMovement(p *accountRow, taken bool, kind adapters.Kind, ref string, amount int64) {
	balance, held := adapters.Movement{Kind: kind, Amount: amount}.Change()
	p.balance += balance
	p.held += held
	if taken {
		p.taken += held
	}
	p.movements++
	if p.locked.After(p.changed) { // a clock that was set back does not turn the order round
		p.changed = p.locked
	}
	t.Exec(t.c.sql.newMovement, p.account, p.movements, p.changed, string(kind), ref, amount, p.balance, p.held)
	t.Exec(t.c.sql.putAccount, p.account, p.held, p.taken, p.balance, p.movements, p.changed, p.year, p.opening)
}

// isLate reports whether the database's clock is past a call's time limit, if it has one.
func isLate(now, notAfter time.Time) bool { return !notAfter.IsZero() && now.After(notAfter) }

func (t *tx) queueClock() pending[time.Time] {
	var now time.Time
	return Await(&now, t.Queue(t.c.sql.clock, nil, []any{&now}, func() {}))
}
