package sqlcore

// This file moves money with the region's statements, and verifies that each moved exactly the requested amount. A
// trigger, a rule, a view or a column's type can change or swallow an update while the statement still returns a row.

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"

	"gongji/adapters"
)

// transfer is what a statement moves.
type transfer struct {
	account string
	amount  int64
	ref     string
	kind    adapters.Kind
}

// errNone means that the statement found no account, or none with enough money.
var errNone = errors.New("the query changed no account")

// ChangedSeveralRows describes a statement that changed more than one account.
const ChangedSeveralRows = "changed more than one row: its WHERE must select exactly one account / " +
	"修改了多行：WHERE 必须只选中一个账户"

// moveMoney runs Take or Give, and returns the row and its balance. Errors: errNone.
func (t *tx) moveMoney(ctx context.Context, field string, m transfer) (Row, int64, error) {
	return t.readMove(ctx, field, t.queueMove(ctx, field, m))
}

func (t *tx) queueMove(ctx context.Context, field string, m transfer) PendingRows {
	return t.QueueStatement(ctx, field, m.account, m.amount, m.ref, string(m.kind))
}

func (t *tx) readMove(ctx context.Context, field string, moved PendingRows) (Row, int64, error) {
	rows, err := moved(ctx)
	switch {
	case err != nil:
		return nil, 0, err
	case len(rows) == 0:
		return nil, 0, errNone
	case len(rows) > 1:
		return nil, 0, &StatementError{field, ChangedSeveralRows}
	}
	if err = t.checkOwnerName(rows[0]); err != nil {
		return nil, 0, err
	}
	balance, err := rows[0].number(field, "balance", true)
	return rows[0], balance, err
}

// withSavepoint undoes what do did when it fails, and leaves the rest of the transaction as it is.
func (t *tx) withSavepoint(ctx context.Context, do func() error) error {
	t.savepoints++
	name := "gongji_" + strconv.Itoa(t.savepoints)
	t.Exec("savepoint " + name)
	err := do()
	if err == nil {
		t.Exec("release savepoint " + name)
		return nil
	}
	if failed := t.Undo(ctx, name); failed != nil {
		return fmt.Errorf("rolling back a query: %w", failed) // not err, which a caller may take for a refusal
	}
	return err
}

// errTrialDone ends a trial, so that it is undone.
var errTrialDone = errors.New("the trial is over")

// withTrial always undoes what do did.
func (t *tx) withTrial(ctx context.Context, do func() error) error {
	err := t.withSavepoint(ctx, func() error {
		if failed := do(); failed != nil {
			return failed
		}
		return errTrialDone
	})
	if errors.Is(err, errTrialDone) {
		return nil
	}
	return err
}

// takeAbove takes money if the balance afterwards is at least least. Errors: errNone, also when the account has less.
// The statements that next queues share the round trip, and are undone with the movement.
func (t *tx) takeAbove(ctx context.Context, m transfer, least int64, next func()) (int64, error) {
	var balance int64
	err := t.withSavepoint(ctx, func() error {
		moved := t.queueMove(ctx, FieldTake, m)
		next()
		var err error
		_, balance, err = t.readMove(ctx, FieldTake, moved)
		if err == nil && balance < least || t.c.classify(err) == ClassCheck { // or the region's own table forbids it
			return errNone
		}
		return err
	})
	return balance, err
}

func (t *tx) wrongAmount(field string, moved, asked int64) error {
	return &StatementError{field, fmt.Sprintf("changed the balance by %d fen instead of %d, and was rolled back: check "+
		"the table's triggers, rules and column type. If the table stores yuan, write %s "+
		"/ 余额变动与请求金额不符，已回滚：请检查触发器、规则、列类型和金额单位", moved, asked, t.c.o.Yuan)}
}

// rehearse tries a movement between two credits, and undoes all three. The first credit locks the account's row and
// returns the balance before the movement. The last one shows whether the movement was really stored. rehearse
// returns the balance that the account had.
func (t *tx) rehearse(ctx context.Context, field string, m transfer) (int64, error) {
	type step struct {
		field string
		kind  adapters.Kind
		by    int64
	}
	credit := step{FieldGive, adapters.KindRelease, 1}
	steps := []step{credit, {field, m.kind, m.amount}, credit}
	if field == FieldTake {
		steps[0].by, steps[1].by = m.amount, -m.amount
	}
	var before int64
	err := t.withTrial(ctx, func() error {
		moved := make([]PendingRows, len(steps))
		for i, s := range steps {
			moved[i] = t.queueMove(ctx, s.field, transfer{m.account, max(s.by, -s.by), trialRef(strconv.Itoa(i), m.ref), s.kind})
		}
		var last int64
		for i, s := range steps {
			_, balance, err := t.readMove(ctx, s.field, moved[i])
			if err != nil {
				return err
			}
			if i == 0 {
				before = balance - s.by
			} else if balance != last+s.by {
				return t.wrongAmount(s.field, balance-last, s.by)
			}
			last = balance
		}
		return nil
	})
	return before, err
}

// trialRef is the reference of a step of a trial. It differs between calls, so that a unique index of the region does
// not make them wait for each other.
func trialRef(step, ref string) string {
	return fmt.Sprintf("try%s-%08x", step, crc32.ChecksumIEEE([]byte(ref)))
}

// errUnreadable means that the balance cannot be read without a movement.
var errUnreadable = errors.New("the balance cannot be read")

// moveCompared calls move, and undoes it unless the balances before and after differ by its amount. Errors:
// errUnreadable, without a call of move.
func (t *tx) moveCompared(ctx context.Context, field string, m transfer, move func() (int64, error)) error {
	rows, err := t.ReadBalance(ctx, field, m.account, m.amount, m.ref, string(m.kind))
	if err != nil {
		return err
	}
	if len(rows) != 1 {
		return errUnreadable
	}
	before, err := rows[0].number(field, "balance", true)
	if err != nil {
		return errUnreadable
	}
	return t.moveFrom(ctx, field, m, before, move)
}

// moveFrom calls move, and undoes it unless the new balance differs from before by its amount.
func (t *tx) moveFrom(ctx context.Context, field string, m transfer, before int64, move func() (int64, error)) error {
	by := m.amount
	if field == FieldTake {
		by = -by
	}
	return t.withSavepoint(ctx, func() error {
		after, failed := move()
		if failed == nil && after-before != by {
			return t.wrongAmount(field, after-before, by)
		}
		return failed
	})
}

// moveVerified calls move, which returns the new balance, for an account of which only the key is known. If the balance
// can be read first, the difference verifies the movement. Otherwise, or if another program may have changed the
// balance in between, a rehearsal shows the balance. If the region's tables reject the rehearsal, the balances are
// compared again, now that the row is locked. If they cannot be read either, the movement itself decides.
func (t *tx) moveVerified(ctx context.Context, field string, m transfer, move func() (int64, error)) error {
	err := t.moveCompared(ctx, field, m, move)
	_, wrong := errors.AsType[*StatementError](err)
	if !wrong && !errors.Is(err, errUnreadable) && !errors.Is(err, errNone) {
		return err
	}
	before, err := t.rehearse(ctx, field, m)
	switch {
	case t.isInconclusive(err):
		if err = t.moveCompared(ctx, field, m, move); !errors.Is(err, errUnreadable) {
			return err
		}
	case err != nil:
		return err
	case field == FieldTake: // the rehearsal began with a credit, so it could not meet a limit such as zero
		err = t.moveFrom(ctx, field, m, before, move)
		if _, wrong = errors.AsType[*StatementError](err); wrong { // or the undone rehearsal has let another program in
			err = fmt.Errorf("%w: %w", ErrRetry, err)
		}
		return err
	}
	_, err = move()
	return err
}

// isInconclusive reports whether the region's tables or functions rejected a rehearsal, for example because they accept
// no credit without a matching debit.
func (t *tx) isInconclusive(err error) bool {
	class := t.c.classify(err)
	return errors.Is(err, errNone) || class == ClassUnique || class == ClassCheck || class == ClassRejected
}

// testStatements rehearses Take and Give with one fen before the first hold, so that no money is held that cannot be
// returned. Probe reports a failure until a later hold passes.
func (t *tx) testStatements(ctx context.Context, h *holdRow, p adapters.Person, balance int64) error {
	if t.c.statementsTested.Load() {
		return nil
	}
	err := t.withTrial(ctx, func() error {
		trial := &holdRow{ref: trialRef("t", h.ref), account: h.account, Hold: adapters.Hold{Held: 1}}
		if _, failed := t.takeHeld(ctx, trial, p, balance, 0); failed != nil {
			return failed
		}
		_, failed := t.rehearse(ctx, FieldTake, transfer{h.account, 1, h.ref, adapters.KindHold})
		return failed
	})
	if t.c.classify(err) == ClassCheck { // the next account will tell
		return nil
	}
	if errors.Is(err, errNone) {
		err = &StatementError{FieldGive, "found no account for returning the money that the take query debited: " +
			"check its WHERE / 无法退回刚扣除的金额：请检查 WHERE 条件"}
	}
	if wrong, ok := errors.AsType[*StatementError](err); ok {
		t.c.statementsFault.Store(wrong)
	}
	t.c.statementsTested.Store(err == nil)
	return err
}

func (t *tx) queueTriggers() {
	if t.c.o.RunTriggers != "" {
		t.Exec(t.c.o.RunTriggers)
	}
}

// takeHeld takes the money of a hold, and reads the account again to see that it has left. It returns the new balance.
func (t *tx) takeHeld(ctx context.Context, h *holdRow, p adapters.Person, before, least int64) (int64, error) {
	m := transfer{h.account, h.Held, h.ref, adapters.KindHold}
	var findAgain pending[coreAccount]
	verify := func() {
		t.queueTriggers()
		findAgain = t.queuePerson(ctx, p)
	}
	left, err := t.takeAbove(ctx, m, least, verify)
	if errors.Is(err, errNone) && m.amount == before && m.amount > 1 {
		m.amount-- // a column with fractions of a fen has less than its rounded balance
		left, err = t.takeAbove(ctx, m, least, verify)
	}
	if errors.Is(err, errNone) { // usually another program of the region was quicker
		return 0, fmt.Errorf("%w: %w", ErrRetry, &StatementError{
			FieldTake,
			"changed no row although the balance is sufficient: check its WHERE and the table's triggers " +
				"/ 余额充足却未扣款：请检查 WHERE 条件和触发器",
		})
	}
	if err != nil {
		return 0, err
	}
	h.taken, h.Held = true, m.amount
	after, err := findAgain(ctx)
	switch {
	case adapters.ReasonOf(err) != "" && left == 0: // the statement leaves empty accounts out
		after.Balance = 0
	case adapters.ReasonOf(err) != "": // not a refusal of the hold, because the money must be put back
		return 0, ErrRetry
	case err != nil:
		return 0, err
	}
	if after.Balance == before-m.amount {
		return left, nil
	}
	// Either another program changed the balance before the row was locked, or the statement moved another amount.
	// A rehearsal cannot tell that from a statement that stops at zero.
	if after.Balance == left && left > 0 {
		if _, err = t.rehearse(ctx, FieldTake, m); !t.isInconclusive(err) {
			return left, err
		}
	}
	return 0, fmt.Errorf("%w: %w", ErrRetry, t.wrongAmount(FieldTake, after.Balance-before, -m.amount))
}
