package corerepair

// This file looks for a single write in the core system. A loss is an earlier state than that system has confirmed. A
// call that fails proves nothing.

import (
	"context"

	"gongji/adapters"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// FindMissing returns the zero value if the core system has the one write of a mark. Otherwise it returns the mark for
// a stop, which includes what this node knows about amounts, so that the next leader agrees.
func (r *Repairer) FindMissing(ctx context.Context, m ledger.CoreMark) (ledger.CoreMark, error) {
	if m.Placed != "" && r.KeepsAmounts.Load() && r.Ledger.InForce().Format >= ledger.FormatResults {
		m.NeedsAmount = true
	}
	if isMissing, err := r.isMissing(ctx, m); !isMissing || err != nil {
		return ledger.CoreMark{}, err
	}
	return m, nil
}

func (r *Repairer) isMissing(ctx context.Context, m ledger.CoreMark) (bool, error) {
	switch {
	case m.Premium != "":
		p, err := r.findLostPremium(ctx, m.Premium)
		return p != nil, err
	case m.Returned != "":
		return r.isReturnMissing(ctx, m.Returned)
	case m.Voided != "":
		return r.isVoidMissing(ctx, m.Voided)
	}
	h, err := r.Core.Status(ctx, m.Placed+m.Ended)
	if err == nil && h.State == adapters.HoldReleased && h.Held > 0 {
		r.KeepsAmounts.Store(true)
	}
	switch {
	case err != nil:
		return false, err
	case m.Placed != "":
		return h.Held == 0 && (h.State != adapters.HoldReleased || m.NeedsAmount), nil
	case h.State == adapters.HoldOpen || h.Captured < m.Captured.Fen() || h.Refunded < m.Refunded.Fen():
		return true, nil
	}
	return r.isTransferMissing(ctx, m)
}

func (r *Repairer) isReturnMissing(ctx context.Context, hold string) (bool, error) {
	core, canReturn := r.Core.(adapters.Returner)
	if !canReturn {
		return false, nil
	}
	isReturned, err := core.IsReturned(ctx, hold)
	return !isReturned && err == nil, err
}

// isVoidMissing repeats a void, because the contract has no call that reads one. It moves no money. The loss is
// therefore harmless, unless a delayed refund has used it.
func (r *Repairer) isVoidMissing(ctx context.Context, ref string) (bool, error) {
	err := r.Core.Void(ctx, adapters.Call{Ref: ref + "/v"}, ref)
	if !isAnswer(err) {
		return false, err
	}
	return adapters.ReasonOf(err) == adapters.ReasonCaptured, nil
}

// isTransferMissing checks the debit or the credit, if another system has the accounts.
func (r *Repairer) isTransferMissing(ctx context.Context, m ledger.CoreMark) (bool, error) {
	accounts := r.outsideAccounts()
	if accounts == nil || m.Captured == 0 {
		return false, nil
	}
	direction, ref := adapters.Taken, m.Ended+ledger.CaptureSuffix
	if m.Refund != "" {
		direction, ref = adapters.Given, m.Refund
	}
	found, err := accounts.Transferred(ctx, direction, ref)
	return found == adapters.TransferNone && err == nil, err
}

func (r *Repairer) outsideAccounts() adapters.Accounts {
	if core, ok := r.Core.(adapters.AccountsUser); ok {
		return core.OutsideAccounts()
	}
	return nil
}

// MarkOf returns the mark of a hold that a core system has shown. It is empty if that system has never placed it.
func MarkOf(ref string, found adapters.Hold) ledger.CoreMark {
	switch {
	case found.Held == 0:
		return ledger.CoreMark{}
	case found.State == adapters.HoldOpen:
		return ledger.CoreMark{Placed: ref}
	}
	return ledger.CoreMark{Ended: ref, Captured: money.Amount(found.Captured), Refunded: money.Amount(found.Refunded)}
}
