package sqlcore

// This file gives money back to accounts that may be closed or missing.

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"gongji/adapters"
)

// errClosed is the errNone of an account that exists and is terminated.
var errClosed = fmt.Errorf("%w: it is terminated", errNone)

func isMissing(err error) bool { return errors.Is(err, errNone) && !errors.Is(err, errClosed) }

func missingAccount(ref string) error {
	return &StatementError{FieldGive, "found no account for the reference " + ref +
		": restore the account's row / 未找到账户：请恢复该账户的记录"}
}

// giveUnlessClosed credits an account. Errors: errClosed, errNone.
func (t *tx) giveUnlessClosed(ctx context.Context, m transfer) error {
	return t.moveVerified(ctx, FieldGive, m, func() (int64, error) {
		var balance int64
		err := t.withSavepoint(ctx, func() error {
			given, after, failed := t.moveMoney(ctx, FieldGive, m)
			if status, _ := strconv.Atoi(given["status"]); failed == nil && status == adapters.StatusTerminated {
				return errClosed
			}
			balance = after
			return failed
		})
		return balance, err
	})
}

// giveBack returns what was held, or leaves it to a caller that keeps the money of closed accounts. If the account is
// missing, the call fails at each retry until somebody corrects the table.
func (t *tx) giveBack(ctx context.Context, h *holdRow, amount int64, ref string, kind adapters.Kind) error {
	err := t.onOwnersAccount(ctx, h, func(account string) error {
		m := transfer{account, amount, ref, kind}
		if adapters.UnreturnedOf(ctx) != nil {
			return t.giveUnlessClosed(ctx, m)
		}
		return t.moveVerified(ctx, FieldGive, m, func() (int64, error) {
			_, balance, failed := t.moveMoney(ctx, FieldGive, m)
			return balance, failed
		})
	})
	switch {
	case errors.Is(err, errClosed):
		setUnreturned(ctx, amount)
		return t.writeAct(ctx, &act{kind: actUnreturned, ref: h.ref, subject: h.ref, amount: amount, state: actDone})
	case errors.Is(err, errNone):
		return missingAccount(ref)
	}
	return err
}

func setUnreturned(ctx context.Context, fen int64) {
	if to := adapters.UnreturnedOf(ctx); to != nil {
		to.Store(fen)
	}
}

// reportUnreturned repeats what giveBack has reported about a hold.
func (t *tx) reportUnreturned(ctx context.Context, hold string) error {
	if adapters.UnreturnedOf(ctx) == nil {
		return nil
	}
	kept, err := t.readAct(ctx, actUnreturned, hold)
	setUnreturned(ctx, kept.amount)
	return err
}

var _ adapters.Returner = (*Core)(nil)

// Return gives a reopened account what it has not taken back from a hold. See adapters.Returner.
func (c *Core) Return(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	return c.carryOut(ctx, act{kind: actReturn, subject: hold, amount: amount}, call)
}

// IsReturned reports whether Return has succeeded for a hold.
func (c *Core) IsReturned(ctx context.Context, hold string) (bool, error) {
	var kept *act
	err := c.runRead(ctx, TxDurable, func(t *tx) error {
		var failed error
		kept, failed = t.readAct(ctx, actUnreturned, hold)
		return failed
	})
	return err == nil && kept.captured > 0, err
}

func (t *tx) returnKept(ctx context.Context, h *holdRow, a *act) error {
	kept, err := t.readAct(ctx, actUnreturned, a.subject)
	if a.state = actDone; err != nil || kept.captured == a.amount {
		return err
	}
	if kept.amount != a.amount {
		a.refuse(adapters.ReasonAbove)
		return nil
	}
	err = t.onOwnersAccount(ctx, h, func(account string) error {
		return t.giveUnlessClosed(ctx, transfer{account, a.amount, a.ref, adapters.KindRelease})
	})
	if errors.Is(err, errNone) {
		a.refuse(adapters.ReasonClosed)
		return nil
	}
	if err == nil {
		t.Exec(t.c.sql.putReturned, string(actUnreturned), a.subject, a.amount)
	}
	return err
}

// checkAccountExists tells a missing account from an empty one after a debit has changed no row. Only the account's key
// is known, so it tries a credit and undoes it.
func (t *tx) checkAccountExists(ctx context.Context, m transfer) error {
	if !adapters.IsAccountExpected(ctx) {
		return nil
	}
	err := t.withTrial(ctx, func() error {
		_, _, failed := t.moveMoney(ctx, FieldGive, transfer{m.account, 1, trialRef("e", m.ref), adapters.KindRelease})
		return failed
	})
	switch {
	case errors.Is(err, errNone):
		return missingAccount(m.ref)
	case t.isInconclusive(err):
		return nil
	}
	return err
}
