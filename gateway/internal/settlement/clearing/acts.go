package clearing

// This file prepares the commands that need two operators.

import (
	"context"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/settlement/bank"
	"gongji/internal/bilingual"
)

// PlanConfirmation returns the command by which this region says that it has paid a transfer, or received it. peer is
// the other side of the transfer or its successor.
func (c *Clearer) PlanConfirmation(
	ctx context.Context, id string, peer federation.Region, amount money.Amount, reference string,
) (state.Command, error) {
	find := func(b *bank.Book) (*ledger.OwnTransfer, error) {
		named := slices.DeleteFunc(slices.Clone(b.Transfers), func(t *ledger.OwnTransfer) bool {
			return t.Of.ID != id || b.IsInternal(t) || peer == c.Self || t.Peer != peer && t.From != peer && t.To != peer
		})
		found := slices.DeleteFunc(slices.Clone(named), func(t *ledger.OwnTransfer) bool { return t.Amount != amount })
		at := slices.IndexFunc(found, func(t *ledger.OwnTransfer) bool { return !t.Mark(t.Incoming).Stands() })
		if at < 0 && b.HasUnidentified(reference) { // A confirmed transfer can still lack its entry.
			at = slices.IndexFunc(found, func(t *ledger.OwnTransfer) bool { return t.Book.SumAllocated() < t.Amount })
		}
		switch {
		case len(named) == 0:
			return nil, ErrTransfer
		case len(found) == 0:
			return nil, &bank.Error{Text: bilingual.Format(
				"This region has no such transfer: the one with %s is over %s. Give that amount.",
				"本统筹区没有这笔划款：与 %s 的划款金额为 %s 元。请填写该金额。", peer, named[0].Amount)}
		case !found[max(at, 0)].IsPayable():
			return nil, ErrDoNotPay
		case !ledger.IsSerial(reference):
			return nil, ErrReference
		case at < 0:
			return nil, ErrMarked
		}
		return found[at], nil
	}
	return c.Bank().PlanConfirmation(ctx, find, reference)
}

// PlanVerdict returns the command by which a round that is marked "do not pay" is accepted or rejected.
func (c *Clearer) PlanVerdict(ctx context.Context, id, why string) (*ledger.JudgeRound, error) {
	return c.rounds().PlanVerdict(ctx, id, why)
}

// PlanCloseOut returns the command by which this region alone clears the signed days of a pair that has left the
// directory. The peer does the same, or is paid without its gateway.
func (c *Clearer) PlanCloseOut(ctx context.Context, peer federation.Region) (*ledger.JudgeRound, error) {
	return c.rounds().PlanCloseOut(ctx, peer)
}
