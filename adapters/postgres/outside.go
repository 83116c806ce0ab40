package postgres

import (
	"context"
	"fmt"
	"log/slog"

	"gongji/adapters"
)

// completeOutside tells the core system outside of an act that is stored as under way, and stores the answer. It may be
// told many times, by any node, always under the same reference.
func (c *Core) completeOutside(ctx context.Context, a *act) error {
	move := c.outside.Take
	if a.kind == actRefund {
		move = c.outside.Give
	}
	err := move(ctx, adapters.Transfer{Ref: a.ref, Account: a.account, Amount: a.amount})
	reason := adapters.ReasonOf(err)
	if err != nil && reason == "" { // even one that surely never left is repeated by whoever comes next
		return fmt.Errorf("%w: the core system has not answered: %w", adapters.ErrUnknown, err)
	}
	err = c.run(ctx, txDurable, func(t *tx) error { return t.enterAnswer(ctx, *a, reason) })
	if err != nil {
		return fmt.Errorf("%w: %w", adapters.ErrUnknown, err)
	}
	return nil
}

// captureUnknownHold answers the capture of a hold that the tables do not have. A failover to a lagging standby may
// have lost the hold after a core system outside took the money, and a refusal would then deny that it was taken.
func (t *tx) captureUnknownHold(ctx context.Context, a *act) error {
	state, err := t.c.outside.Transferred(ctx, adapters.Taken, a.ref)
	if err != nil {
		return err
	}
	if state != adapters.TransferDone {
		a.refuse(adapters.ReasonNotHeld)
		return nil
	}
	t.c.o.Logger.LogAttrs(ctx, slog.LevelError, "the database has lost a hold that the core system captured",
		slog.String("hold", a.subject))
	a.state = actDone
	return nil
}

// enterAnswer writes what the core system outside said, unless somebody else has done so.
func (t *tx) enterAnswer(ctx context.Context, a act, refused adapters.Reason) error {
	if _, err := t.exec(ctx, t.c.sql.lock, a.subject); err != nil {
		return err
	}
	known, err := t.readAct(ctx, a.kind, a.ref)
	if err != nil || known.state != actUnderWay {
		return err
	}
	h, err := t.readHold(ctx, a.subject)
	if err != nil {
		return err
	}
	switch {
	case refused != "" && a.kind == actRefund:
		h.Refunded -= a.amount
		a.refuse(refused)
	case refused != "":
		h.capture = ""
		a.refuse(refused)
	case a.kind == actRefund:
		err = t.enterRefund(ctx, h, &a)
	default:
		err = t.enterCapture(ctx, h, &a)
	}
	if err == nil {
		err = t.writeHold(ctx, h)
	}
	if err == nil {
		err = t.writeAct(ctx, &a)
	}
	return err
}
