package exchange

// This file calls the core system outside for refunds: it gives captured money back, or makes a refund void.

import (
	"context"
	"errors"

	"gongji/adapters"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// callForReturn makes one call to the core. A refusal is final if the core remembers it; otherwise the log decides what
// follows.
func (t *term) callForReturn(ctx context.Context, r *ledger.ReturnRecord) (*ledger.ReturnResult, error) {
	result := &ledger.ReturnResult{
		HoldID: r.HoldID, RefundID: r.RefundID, Call: r.PendingCall(), Final: t.s.Core.Capabilities().RemembersRefusals,
	}
	var err error
	switch result.Call {
	case refund.CallRefund:
		call := adapters.Call{Ref: r.Ref(), NotAfter: r.Asked.AddDate(1, 0, 0)} // repeated for a year, as captures are
		err = t.s.Core.Refund(t.awaitAccount(ctx, r.Asked), call, r.HoldID, r.Amount.Fen())
	case refund.CallVoid:
		err = t.s.Core.Void(ctx, adapters.Call{Ref: r.VoidRef()}, r.Ref())
	case refund.Tell, refund.Alarm:
		return nil, errNotQuery
	}
	if refusal, ok := errors.AsType[*adapters.RefusedError](err); ok {
		result.Refused = string(refusal.Reason)
		return result, nil
	}
	return result, err
}
