package sqlcore

// This file stores the notes of holds and refunds. A note is a row of the table act, with the grant as its subject and
// the digest as its reason. It therefore needs no migration, which would stop the nodes of earlier releases.

import (
	"cmp"
	"context"

	"gongji/adapters"
)

var _ adapters.NoteKeeper = (*Core)(nil)

func noteKind(of adapters.Kind) actKind { return actKind(of + "_note") }

// writeNote stores the call's note, if it has one. The reference must not have a note yet.
func (t *tx) writeNote(ctx context.Context, of adapters.Kind, ref string) {
	if n, ok := adapters.NoteOf(ctx); ok {
		t.Exec(t.c.sql.newAct, string(noteKind(of)), ref, n.Grant, 0, actDone, n.Digest, 0)
	}
}

// Note implements adapters.NoteKeeper.
func (c *Core) Note(ctx context.Context, kind adapters.Kind, ref string) (adapters.Note, error) {
	var n adapters.Note
	err := c.runRead(ctx, TxLookup, func(t *tx) error {
		row, failed := t.readAct(ctx, noteKind(kind), ref)
		n = adapters.Note{Grant: row.subject, Digest: string(row.reason)}
		return failed
	})
	return n, err
}

// IsHoldOf implements adapters.NoteKeeper. It also works for a hold without a note.
func (c *Core) IsHoldOf(ctx context.Context, hold string, p adapters.Person) (bool, error) {
	var same bool
	var refused error
	err := c.runRead(ctx, TxLookup, func(t *tx) error {
		h, failed := t.queueHold(hold)(ctx)
		if failed != nil || h.account == "" {
			refused = refuse(adapters.ReasonNotHeld)
			return failed
		}
		var f coreAccount
		if f, refused = t.queueAccount(ctx, p)(ctx); adapters.ReasonOf(refused) != "" {
			return nil
		}
		same = f.name == h.account
		return refused
	})
	return same, cmp.Or(err, refused)
}
