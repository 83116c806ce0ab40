package sqlcore

// This file keeps a hold's money with its owner if a reloaded table has given the account's key to another person. The
// statements show that by returning the optional column owner_name.

import (
	"context"
	"errors"
	"log/slog"

	"gongji/adapters"
)

// errOtherName means that a statement has changed a row that does not have the owner's name.
var errOtherName = errors.New("the account has another name")

// onOwnersAccount calls move with the stored key of a hold's account. It uses the owner's present account only if the
// stored one has another name, because one person can have several rows.
func (t *tx) onOwnersAccount(ctx context.Context, h *holdRow, move func(account string) error) error {
	owner, known := adapters.OwnerOf(ctx)
	if !known {
		return move(h.account)
	}
	moveNamed := func(account string) error {
		t.ownerName = owner.Name
		defer func() { t.ownerName = "" }()
		return t.withSavepoint(ctx, func() error { return move(account) })
	}
	if err := moveNamed(h.account); !errors.Is(err, errOtherName) {
		return err
	}
	f, err := t.queuePerson(ctx, owner)(ctx)
	_, wrong := errors.AsType[*StatementError](err)
	switch {
	case wrong || adapters.ReasonOf(err) != "": // The owner may have been renamed.
		return move(h.account)
	case err != nil:
		return err
	case f.name == h.account || f.Scheme != adapters.SchemeEmployee:
		return move(h.account)
	}
	t.c.o.Logger.WarnContext(ctx, "the key of an account has changed since its hold; using the new one",
		slog.String("hold", h.ref))
	if err = moveNamed(f.name); errors.Is(err, errOtherName) { // The table has changed again.
		return ErrRetry
	}
	return err
}

// checkOwnerName checks the row that a statement has returned for onOwnersAccount.
func (t *tx) checkOwnerName(row Row) error {
	if t.ownerName == "" || row["owner_name"] == "" {
		return nil
	}
	err := t.compareName(row["owner_name"], t.ownerName)
	if adapters.ReasonOf(err) != "" {
		return errOtherName
	}
	return err
}
