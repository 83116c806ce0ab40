package ledger

// This file has the commands about refunds: of the platform, and of a core system that was called for one.

import (
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
)

// CreateRefund is the platform's request to give Amount of a captured payment back.
type CreateRefund struct {
	Request   Request
	PaymentID string
	Amount    money.Amount
	Reason    string
}

// ReturnResult brings a core's answer to a call for one return. It counts only if the return still waits for that call.
type ReturnResult struct {
	HoldID   string
	RefundID string
	Call     refund.Action
	Refused  string // an adapters.Reason; empty: done
	Final    bool   // the core remembers its refusals
	// Offset is the part that was not credited, because the core system lacks its debit. It is 0 before FormatResults.
	Offset money.Amount `record:"rare"`
}
