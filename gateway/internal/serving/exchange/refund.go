package exchange

// This file calls an external core system to refund captured money. The payer's region stores a refund as a
// ledger.ReturnRecord. Its calls are queued and retried like those of a hold, as core.go explains. The result is
// applied in fsm/apply/payer/return.go.

import (
	"context"
	"errors"

	"gongji/adapters"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// callForReturn makes the call that a refund waits for, and returns the result as a command. A rejection by the core
// system is a result too. An error means that there is no result yet, and the call is retried with the same reference.
// A refund therefore never fails only because a response was lost.
//
// A rejection is final if the core system remembers its rejections. Otherwise a delayed earlier attempt could still
// succeed. In that case, domain/refund/return.go next requests a void, which invalidates the refund's reference.
//
// offset is the part that is not credited, because the core system lacks its debit. It is usually zero.
func (t *term) callForReturn(
	ctx context.Context, r *ledger.ReturnRecord, offset money.Amount,
) (*ledger.ReturnResult, error) {
	result := &ledger.ReturnResult{
		HoldID:   r.HoldID,
		RefundID: r.RefundID,
		Call:     r.PendingCall(),
		Final:    t.s.Core.Capabilities().RemembersRefusals,
	}
	var err error
	switch result.Call {
	case refund.CallRefund:
		// The core system accepts a retry until one year after the request.
		call := adapters.Call{Ref: r.Ref(), NotAfter: r.Asked.AddDate(1, 0, 0)}
		// For a while, an account that the core system cannot find causes a retry instead of a rejection.
		ctx = t.awaitAccount(ctx, r.Asked)
		if offset < r.Amount {
			err = t.s.Core.Refund(ctx, call, r.HoldID, (r.Amount - offset).Fen())
		}
	case refund.CallVoid:
		err = t.s.Core.Void(ctx, adapters.Call{Ref: r.VoidRef()}, r.Ref())
	case refund.Tell, refund.Alarm:
		// These actions are not calls to the core system, and PendingCall never returns them.
		return nil, errNotQuery
	}
	isVoidLate := result.Call == refund.CallVoid && adapters.ReasonOf(err) == adapters.ReasonCaptured
	if result.Call == refund.CallRefund && err == nil || isVoidLate {
		result.Offset = offset
	}
	if refusal, ok := errors.AsType[*adapters.RefusedError](err); ok {
		result.Refused = string(refusal.Reason)
		return result, nil
	}
	return result, err
}
