package postgres

// This file reads and writes the adapter's own tables: holds, movements, and the answers that a repeated call gets
// again.

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"gongji/adapters"
)

// queries are the adapter's own statements, with the schema's name in them.
type queries struct {
	lock, hold, putHold, act, putAct, account, newAccount, putAccount, putMovement, held, entries, barrier, hasRow string
}

func queriesIn(schema string) queries {
	return queries{
		lock: "select pg_advisory_xact_lock(hashtextextended($1, 1735355495))",
		hold: fillIn(schema, `select account, asked, floor, state, reason, held, taken, capture, captured, refunded
			from {schema}.hold where ref = $1`),
		putHold: fillIn(schema, `insert into {schema}.hold
			(ref, account, asked, floor, state, reason, held, taken, capture, captured, refunded)
			values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)
			on conflict (ref) do update set state = excluded.state, capture = excluded.capture,
			captured = excluded.captured, refunded = excluded.refunded`),
		act: fillIn(schema, `select subject, amount, state, reason, captured from {schema}.act where kind = $1 and ref = $2`),
		// Only an act under way is updated. Any other row was written meanwhile by a call for another hold: the transaction
		// begins anew.
		putAct: fillIn(schema, `insert into {schema}.act as a (kind, ref, subject, amount, state, reason, captured)
			values ($1, $2, $3, $4, $5, $6, $7) on conflict (kind, ref) do update set state = excluded.state,
			reason = excluded.reason, captured = excluded.captured
			where a.state = 1 and a.subject = excluded.subject and a.amount = excluded.amount`),
		account: fillIn(schema, `select held, taken, balance, movements, changed, year, opening from {schema}.account
			where account = $1 for update`),
		newAccount: fillIn(schema, "insert into {schema}.account (account) values ($1) on conflict do nothing"),
		putAccount: fillIn(schema, `update {schema}.account set held = $2, taken = $3, balance = $4, movements = $5,
			changed = $6, year = $7, opening = $8 where account = $1`),
		putMovement: fillIn(schema, `insert into {schema}.movement (account, seq, at, kind, ref, amount, balance, held)
			values ($1, $2, $3, $4, $5, $6, $7, $8)`),
		hasRow: fillIn(schema, `select exists(select from {schema}.hold where $1::text = '' and ref = $2)
			or exists(select from {schema}.act where kind = $1 and ref = $2)`),
		barrier: fillIn(schema, "select from {schema}.migration for key share"),
		held:    fillIn(schema, "select held, taken, year, opening from {schema}.account where account = $1"),
		entries: fillIn(schema, `select id, seq, at, kind, ref, amount, balance, held from {schema}.movement
			where at >= $1 and at < $2 and (at, id) > ($3, $4) order by at, id limit $5`),
	}
}

// holdRow is a hold as it is stored.
type holdRow struct {
	adapters.Hold

	ref, account string
	asked, floor int64
	taken        bool
	capture      string // reference of a capture that the core system outside has not answered
}

func (t *tx) readHold(ctx context.Context, ref string) (*holdRow, error) {
	h := &holdRow{ref: ref}
	err := t.queryRow(ctx, t.c.sql.hold, ref).Scan(&h.account, &h.asked, &h.floor, &h.State, &h.Reason, &h.Held, &h.taken,
		&h.capture, &h.Captured, &h.Refunded)
	if errors.Is(err, pgx.ErrNoRows) {
		return h, nil // HoldNone
	}
	return h, err
}

func (t *tx) writeHold(ctx context.Context, h *holdRow) error {
	t.receipt = receipt{ref: h.ref}
	_, err := t.exec(ctx, t.c.sql.putHold, h.ref, h.account, h.asked, h.floor, h.State, h.Reason, h.Held, h.taken,
		h.capture, h.Captured, h.Refunded)
	return err
}

// actKind tells the spaces of references apart. The words are stored.
type actKind string

const (
	actCapture actKind = "capture"
	actRelease actKind = "release"
	actRefund  actKind = "refund"
	actVoid    actKind = "void"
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

// outcome is what the caller is told.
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
	s := &act{kind: kind, ref: ref}
	err := t.queryRow(ctx, t.c.sql.act, string(kind), ref).Scan(&s.subject, &s.amount, &s.state, &s.reason, &s.captured)
	if errors.Is(err, pgx.ErrNoRows) {
		return s, nil
	}
	return s, err
}

func (t *tx) writeAct(ctx context.Context, a *act) error {
	t.receipt = receipt{kind: a.kind, ref: a.ref}
	done, err := t.exec(ctx, t.c.sql.putAct, string(a.kind), a.ref, a.subject, a.amount, a.state, a.reason, a.captured)
	if err == nil && done.RowsAffected() == 0 {
		return errRetry
	}
	return err
}

// accountRow is the adapter's own row of an account. It is locked until the transaction ends.
type accountRow struct {
	account     string
	held, taken int64
	balance     int64 // as last seen, with what is taken
	movements   int64
	changed     time.Time
	year        int // of opening; 0: none yet
	opening     int64
}

func (t *tx) lockAccountRow(ctx context.Context, account string) (*accountRow, error) {
	p := &accountRow{account: account}
	read := func() error {
		var changed *time.Time // null before the first movement
		row := t.queryRow(ctx, t.c.sql.account, account)
		err := row.Scan(&p.held, &p.taken, &p.balance, &p.movements, &changed, &p.year, &p.opening)
		if changed != nil {
			p.changed = *changed
		}
		return err
	}
	err := read()
	if errors.Is(err, pgx.ErrNoRows) {
		if _, err = t.exec(ctx, t.c.sql.newAccount, account); err == nil {
			err = read()
		}
	}
	return p, err
}

// writeMovement applies a movement to the account's row, and writes both.
func (t *tx) writeMovement(ctx context.Context, p *accountRow, taken bool, kind adapters.Kind, ref string,
	amount int64,
) error {
	balance, held := adapters.Movement{Kind: kind, Amount: amount}.Change()
	p.balance += balance
	p.held += held
	if taken {
		p.taken += held
	}
	p.movements++
	var now time.Time
	if err := t.queryRow(ctx, "select clock_timestamp()").Scan(&now); err != nil {
		return err
	}
	if now.After(p.changed) { // a clock that was set back does not turn the order round
		p.changed = now
	}
	_, err := t.exec(ctx, t.c.sql.putMovement, p.account, p.movements, p.changed, string(kind), ref, amount,
		p.balance, p.held)
	if err == nil {
		_, err = t.exec(ctx, t.c.sql.putAccount, p.account, p.held, p.taken, p.balance, p.movements, p.changed,
			p.year, p.opening)
	}
	return err
}

// isLate reports whether the database's clock is past a time.
func (t *tx) isLate(ctx context.Context, notAfter time.Time) (bool, error) {
	if notAfter.IsZero() {
		return false, nil
	}
	var late bool
	err := t.queryRow(ctx, "select clock_timestamp() > $1", notAfter).Scan(&late)
	return late, err
}
