package sqlcore

import (
	"context"
	"fmt"
	"log/slog"

	"gongji/adapters"
)

var _ adapters.AccountsUser = (*Core)(nil)

// OutsideAccounts implements adapters.AccountsUser.
func (c *Core) OutsideAccounts() adapters.Accounts { return c.outside }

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
		return fmt.Errorf("%w: the core system has not responded: %w", adapters.ErrUnknown, err)
	}
	err = c.run(ctx, TxDurable, func(t *tx) error { return t.enterAnswer(ctx, *a, reason) })
	if err != nil {
		return fmt.Errorf("%w: %w", adapters.ErrUnknown, err)
	}
	return nil
}

// isTransferred reports whether a core system outside has carried out an act that the tables do not have.
func (t *tx) isTransferred(ctx context.Context, a *act) (bool, error) {
	if t.c.outside == nil || a.kind != actCapture && a.kind != actRefund {
		return false, nil
	}
	direction := adapters.Taken
	if a.kind == actRefund {
		direction = adapters.Given
	}
	state, err := t.c.outside.Transferred(ctx, direction, a.ref)
	return err == nil && state == adapters.TransferDone, err
}

// recoverTransfer marks an act as done if its money has already moved. A failover to a lagging standby may have lost
// the hold or its capture after a core system outside moved the money, and a refusal would then deny that it did.
func (t *tx) recoverTransfer(ctx context.Context, a *act) error {
	done, err := t.isTransferred(ctx, a)
	if done {
		t.c.o.Logger.ErrorContext(ctx, "the database has lost a transfer that the core system executed",
			slog.String("hold", a.subject), slog.String("reference", a.ref))
		a.state, a.reason = actDone, ""
	}
	return err
}

// enterAnswer writes what the core system outside said, unless somebody else has done so.
func (t *tx) enterAnswer(ctx context.Context, a act, refused adapters.Reason) error {
	t.Lock(a.subject)
	known, err := t.readAct(ctx, a.kind, a.ref)
	if err != nil || known.state != actUnderWay {
		return err
	}
	if known.subject != a.subject || known.amount != a.amount { // a failover lost the act, and its reference was reused
		return ErrRetry
	}
	h, err := t.queueHold(a.subject)(ctx)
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
		err = t.finishAct(ctx, &a)
	}
	return err
}
