package ledger

// This file has the records and commands that give a payment request its final result. The result "paid" needs
// none of them, because the payment's confirmation is already final.

import (
	"slices"
	"strings"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/domain/refund"
)

// The results with which a request ID is closed. These words are stored, and the API returns them.
const (
	ClosedNotPaid     = "not_paid"
	ClosedAlreadyPaid = "already_paid"
	ClosedReversed    = "reversed"
)

// Closing is the final result of a payment request that does not pay its bill. Only a reversal replaces it.
type Closing struct {
	Result      string
	Institution string
	BillID      string
	// Reason is an error code, a decline code or a payment's status. Field is the part of the request that caused it.
	Reason    code.Code
	Field     string
	Message   string
	MessageZH string
	// OthersPaid is what other payments had confirmed for the bill.
	OthersPaid money.Amount
	// At is the log's time of a reversal, and zero for the other results.
	At time.Time
	// CashDue is that of the result not_paid. It is zero before FormatResults.
	CashDue money.Amount `record:"rare"`
}

// Reversal marks a payment whose request was reversed. The payment can then be neither confirmed nor completed.
type Reversal struct {
	RefundID string // RefundID is empty until the reversal has started its refund.
	// IsSettled means that operators have written off what was left to return, so nobody waits for it any more.
	IsSettled bool `record:"rare"`
}

// CloseRequest stores the result of a request that has not paid. It has no effect if the request is no longer as the
// leader saw it, so the log decides between a closing and a payment.
type CloseRequest struct {
	Request   Request
	PaymentID string // PaymentID is the request's unpaid payment, or empty if the request ID was unknown.
	Closing   Closing
}

// ReverseRequest closes a request ID as reversed, and takes the next step that its payment allows. The leader repeats
// it until the reversal has ended. Only the platform and the ID of Request identify the request.
type ReverseRequest struct {
	Request     Request
	Institution string
	BillID      string
}

// IsReversed reports whether the request has been reversed.
func (rec *RequestRecord) IsReversed() bool {
	return rec.Closing != nil && rec.Closing.Result == ClosedReversed
}

// CheckReuse returns why a request may not use this record's ID. It returns an empty code for a retry.
//
// A request that was closed with an unpaid payment can still be retried, because the response is only that payment.
func (rec *RequestRecord) CheckReuse(r *Request) code.Code {
	switch {
	case rec.Result == RequestResultClosed || rec.IsReversed():
		return code.RequestClosed
	case !rec.Matches(r):
		return code.Conflict
	}
	return ""
}

// IsForBill reports whether the request ID belongs to a payment request for this bill. p is the payment that the record
// names, or nil. The ID of a confirmation also names a payment, but it did not create that payment.
func (rec *RequestRecord) IsForBill(c *ReverseRequest, p *PaymentRecord) bool {
	isSameBill := func(institution, bill string) bool {
		return institution == c.Institution && strings.TrimSpace(bill) == strings.TrimSpace(c.BillID)
	}
	if rec.Closing != nil {
		return isSameBill(rec.Closing.Institution, rec.Closing.BillID)
	}
	isCreator := p != nil && p.Request.Platform == c.Request.Platform && p.Request.ID == c.Request.ID
	return isCreator && isSameBill(p.Institution, p.Bill.ID)
}

// BillFacts returns whose bill the payment is for. A recovered payment can lack any of the facts.
func (p *PaymentRecord) BillFacts() payment.BillFacts {
	return payment.BillFacts{
		VisitID: p.VisitID, VisitDate: p.VisitDate,
		MaskedNumber: p.Beneficiary.MaskedNumber, MaskedName: p.Beneficiary.MaskedName,
	}
}

// ReversalStep returns what a reversal of the payment has to do next.
func (p *PaymentRecord) ReversalStep() payment.ReversalStep {
	hasRefund := p.Reversal != nil && p.Reversal.RefundID != ""
	step := p.NextReversalStep(!hasRefund && p.Repaid == 0 && p.Refunds < refund.Max)
	if step == payment.ReversalFailed && p.Unreturned() == 0 {
		return payment.ReversalDone
	}
	return step
}

// Unreturned returns what the payers have paid, and have not got back in any way.
func (p *PaymentRecord) Unreturned() money.Amount { return p.KeptSum().Less(p.Repaid) }

// ShortfallOfBill returns the shortfall that counts as paid. After a reversal, the bill can be paid again instead.
func (p *PaymentRecord) ShortfallOfBill() money.Amount {
	if p.Reversal != nil {
		return 0
	}
	return p.Shortfall()
}

// PremiumAmount returns how much of a premium the payment has paid or may pay. Since FormatBills, that includes a
// shortfall, because the platform was told that it is paid.
func (p *PaymentRecord) PremiumAmount(format int) money.Amount {
	if replaysBefore(format, FormatBills) {
		return p.ReplayUsedAmount(true)
	}
	if p.Reversal != nil && p.Reversal.IsSettled {
		return 0
	}
	return p.ReplayUsedAmount(replaysBefore(format, FormatResults)).Less(p.Repaid) + p.ShortfallOfBill()
}

// MayBeCompletion reports whether a held payment can be a later attempt of an emergency payment. A recovery
// does not find the attempts that were declined.
func (p *PaymentRecord) MayBeCompletion() bool {
	if p.Recovery != nil && p.Purpose == policy.PurposeEmergency {
		return true
	}
	return slices.ContainsFunc(p.StateChanges, func(c StateChange) bool {
		return payment.State(c.State) == payment.Declined || payment.State(c.State) == payment.Releasing
	})
}
