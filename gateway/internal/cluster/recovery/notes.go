package recovery

// This file finds out whose the holds of the lost interval are. A core system may have stored that. Otherwise its
// entries show at least the balance by which the account can be recognized.

import (
	"context"
	"errors"
	"slices"

	"gongji/adapters"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// balancesMax limits the balances of one hold. There are several only if accounts have had identical entries.
const balancesMax = 8

// walletNotesMax limits the wallets in one command. Each can list many holds.
const walletNotesMax = 16

func (c *coreReading) readNotes(ctx context.Context) error {
	balances := findLastBalances(c.entries)
	for _, h := range c.found.holds.list {
		n, err := c.readNote(ctx, adapters.KindHold, h.ID)
		if err != nil {
			return err
		}
		c.found.holdNotes = append(c.found.holdNotes,
			ledger.HoldNote{ID: h.ID, GrantID: n.Grant, Bill: n.Digest, Balances: balances[h.ID]})
	}
	for _, r := range c.found.refunds.list {
		n, err := c.readNote(ctx, adapters.KindRefund, (&refund.Return{RefundID: r.RefundID, HoldID: r.HoldID}).Ref())
		if err != nil {
			return err
		}
		c.found.addRefundTag(r.RefundID, n.Digest)
	}
	settled := findSettledWallets(c.entries)
	for _, f := range c.found.covers.list {
		if id := f.GrantID; settled[id] || len(c.placed[id])+len(c.unreleased[id]) > 0 {
			c.found.walletNotes = append(c.found.walletNotes,
				ledger.WalletNote{GrantID: id, Settled: settled[id], Placed: c.placed[id], Unreleased: c.unreleased[id]})
		}
	}
	return c.findAccounts(ctx, balances)
}

func (c *coreReading) readNote(ctx context.Context, kind adapters.Kind, ref string) (adapters.Note, error) {
	var n adapters.Note
	keeper, ok := c.Core.(adapters.NoteKeeper)
	if !ok {
		return n, nil
	}
	err := c.callCore(ctx, func(ctx context.Context) error {
		var failed error
		if n, failed = keeper.Note(ctx, kind, ref); errors.Is(failed, adapters.ErrUnsupported) {
			return nil
		}
		return failed
	})
	return n, err
}

// position is the state of an account between two entries.
type position struct {
	seq           uint64
	balance, held int64
}

// findSettledWallets finds the wallets whose last replacement of backing holds was complete. The proof is the account's
// next entry, in which a payment holds exactly the money that was freed.
func findSettledWallets(entries []adapters.Movement) map[string]bool {
	type replacement struct {
		grantID string
		freed   int64
	}
	settled, open := map[string]bool{}, map[position]replacement{}
	for _, e := range entries {
		balance, held := e.Change()
		before := position{e.Seq - 1, e.Balance - balance, e.Held - held}
		r, follows := open[before]
		delete(open, before)
		if grantID, _, isCover := ledger.ParseReserveRef(e.Ref); isCover {
			if r.grantID != grantID || e.Kind == adapters.KindHold {
				r.freed = 0
			}
			settled[grantID], open[position{e.Seq, e.Balance, e.Held}] = false, replacement{grantID, r.freed - held}
		} else if follows && e.Kind == adapters.KindHold && held == r.freed {
			settled[r.grantID] = true
		}
	}
	return settled
}

// findLastBalances follows each reference's account to its last entry. An entry continues the one that has the
// preceding number and the amounts from which it starts.
func findLastBalances(entries []adapters.Movement) map[string][]ledger.LastBalance {
	ends, byRef := map[position][]ledger.LastBalance{}, map[string][]ledger.LastBalance{}
	for _, e := range slices.Backward(entries) {
		own := []ledger.LastBalance{{Amount: money.Amount(e.Balance)}}
		last := ends[position{e.Seq, e.Balance, e.Held}]
		if last == nil {
			last = own
		}
		if byRef[e.Ref] == nil {
			byRef[e.Ref] = joinBalances(own, last) // the later entries may be another account's
		}
		balance, held := e.Change()
		before := position{e.Seq - 1, e.Balance - balance, e.Held - held}
		ends[before] = joinBalances(ends[before], last)
	}
	return byRef
}

func joinBalances(list, more []ledger.LastBalance) []ledger.LastBalance {
	for _, b := range more {
		if len(list) < balancesMax && !slices.Contains(list, b) {
			list = append(list, b)
		}
	}
	return list
}

func (f *facts) addRefundTag(refundID, tag string) {
	if tag != "" {
		f.refundNotes = append(f.refundNotes, ledger.RefundNote{ID: refundID, Tag: tag})
	}
}

func (r *Rebuilder) proposeNotes(ctx context.Context, job *leader.Job, generation uint64, found *facts) error {
	holdNotes := slices.Clone(found.holdNotes)
	for _, n := range found.payerNotes.list {
		holdNotes = append(holdNotes, *n)
	}
	var pages []*ledger.RebuildNotes
	for some := range slices.Chunk(holdNotes, pageMax) {
		pages = append(pages, &ledger.RebuildNotes{Generation: generation, Holds: some})
	}
	for some := range slices.Chunk(found.walletNotes, walletNotesMax) {
		pages = append(pages, &ledger.RebuildNotes{Generation: generation, Wallets: some})
	}
	for some := range slices.Chunk(found.endNotes, pageMax) {
		pages = append(pages, &ledger.RebuildNotes{Generation: generation, Ends: some})
	}
	for some := range slices.Chunk(found.refundNotes, pageMax) {
		pages = append(pages, &ledger.RebuildNotes{Generation: generation, Refunds: some})
	}
	for _, page := range pages {
		if err := errors.Join(r.propose(ctx, page), job.Yield(ctx, 0)); err != nil {
			return err
		}
	}
	return nil
}
