package rounds

// This file prepares the commands about rounds that need two operators.

import (
	"context"
	"errors"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
)

// SignMark returns the command by which this region marks a transfer of a round as paid or received.
func (c *Clearer) SignMark(r *ledger.Round, m ledger.TransferMark) (*ledger.MarkTransfers, error) {
	m.By.At = c.Now()
	_, text := FormatMark(r, &m)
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
	own.KeyID, own.Value, err = c.Sealer.Sign([]byte(FormatRound(&r)))
	return &ledger.JudgeRound{Round: r, Verdict: ledger.RoundVerdict{Why: ledger.RoundAlone}}, err
}
