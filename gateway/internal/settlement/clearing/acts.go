package clearing

// This file prepares the commands that need two operators.

import (
	"context"
	"errors"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/support/bilingual"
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
			at = slices.IndexFunc(found, func(t *ledger.OwnTransfer) bool { return t.SumEntries().Net() < t.Amount })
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
	if c.Ledger.InForce().Format >= ledger.FormatCenter {
		return c.Bank().PlanConfirmation(ctx, find, reference)
	}
	return readState(ctx, c, func(v ledger.View) (state.Command, error) {
		b, err := bank.ReadBook(v, c.Ledger.InForce())
		var t *ledger.OwnTransfer
		if err == nil {
			t, err = find(b)
		}
		if err != nil {
			return nil, err
		}
		return c.Bank().MarkRound(t, reference)
	})
}

func (c *Clearer) signMark(r *ledger.Round, m ledger.TransferMark) (*ledger.MarkTransfers, error) {
	m.By.At = c.Now()
	_, text := formatMark(r, &m)
	var err error
	m.By.KeyID, m.By.Value, err = c.Sealer.Sign([]byte(text))
	return &ledger.MarkTransfers{ID: r.ID, Marks: []ledger.TransferMark{m}}, err
}

// PlanVerdict returns the command by which a round that is marked "do not pay" is accepted or rejected.
func (c *Clearer) PlanVerdict(ctx context.Context, id, why string) (*ledger.JudgeRound, error) {
	r, err := c.readRound(ctx, c.Self, id)
	if errors.Is(err, ErrTransfer) || err == nil && (r.verdict.Why == "" || r.verdict.Why == ledger.RoundAlone) {
		return nil, ErrNotStopped
	}
	if err != nil {
		return nil, err
	}
	if r.verdict.Why == ledger.RoundUnconfirmed && (why != ledger.RoundRejected || c.Now().Sub(r.At) < stallAfter) {
		return nil, ErrUnconfirmed
	}
	if r.Net != nil { // the ledger has them, and they would make the act too large
		r.Net, r.Signatures = nil, nil
	}
	return &ledger.JudgeRound{Round: *r.Round, Verdict: ledger.RoundVerdict{Why: why}}, nil
}

// PlanCloseOut returns the command by which this region alone clears the signed days of a pair that has left the
// directory. The peer does the same, or is paid without its gateway.
func (c *Clearer) PlanCloseOut(ctx context.Context, peer federation.Region) (*ledger.JudgeRound, error) {
	r := ledger.Round{Month: c.FindLastMonth(), Organizer: c.Self, At: c.Now().Truncate(time.Microsecond)}
	due, err := c.listDue(ctx, r.Month)
	if err != nil {
		return nil, err
	}
	r.Lines = slices.DeleteFunc(due, func(l ledger.ClearingLine) bool { return l.FindPeer(c.Self) != peer })
	if len(r.Lines) == 0 || slices.Contains(c.listPeers(), peer) && !c.Ledger.InForce().IsClosed(peer) {
		return nil, ErrCloseOut
	}
	r.Transfers, r.Fewest = PlanTransfers(r.Lines)
	r.ID = c.nameRound(&r)
	r.Signatures = make([]ledger.DaySignature, 2)
	own := &r.Signatures[slices.Index(r.ListParties(), c.Self)]
	own.At = r.At
	own.KeyID, own.Value, err = c.Sealer.Sign([]byte(formatRound(&r)))
	return &ledger.JudgeRound{Round: r, Verdict: ledger.RoundVerdict{Why: ledger.RoundAlone}}, err
}
