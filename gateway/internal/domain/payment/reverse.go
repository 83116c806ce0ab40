package payment

// This file says how a payment has ended for its bill, and what its reversal has to do next.

import "gongji/gateway/internal/domain/money"

// IsConfirmed reports whether the decision to capture is in the log.
func (p *Payment) IsConfirmed() bool { return p.State == Capturing || p.State == Captured }

// IsUnpaid reports whether the payment was declined, canceled or has expired, and has kept no money.
func (p *Payment) IsUnpaid() bool { return !p.isUndecided() && !p.IsConfirmed() && p.KeptSum() == 0 }

// KeptSum returns what was captured and has not been refunded.
func (p *Payment) KeptSum() money.Amount { return p.CapturedSum() - p.RefundedSum() }

// RefundingSum returns what the refunds in progress may still pay back.
func (p *Payment) RefundingSum() money.Amount {
	var sum money.Amount
	for _, leg := range p.Legs {
		sum += leg.Refunding
	}
	return sum
}

// EndCompletion ends the right to attempt an emergency payment again. It changes no other payment.
func (p *Payment) EndCompletion() { p.Lapsed = !p.CompleteBy.IsZero() }

// ReversalStep is what a reversal has to do with a payment in its present state.
type ReversalStep uint8

// A reversal uses the ordinary cancellation and refund, so it has to wait until the payment allows one of them.
const (
	ReversalWaits   ReversalStep = iota // A hold request, a capture, a release or a refund is in progress.
	ReversalCancels                     // The payment is held.
	ReversalRefunds                     // The payment has kept money, and the reversal has not requested it yet.
	ReversalFailed                      // The payment has kept money, and the reversal can start no further refund.
	ReversalDone                        // No money is taken, and none can be.
)

// NextReversalStep returns what a reversal has to do. mayRefund says whether it can still start its one refund.
func (p *Payment) NextReversalStep(mayRefund bool) ReversalStep {
	switch {
	case p.State == Held:
		return ReversalCancels
	case !p.State.Final() || p.HasOpenRefund():
		return ReversalWaits
	case p.KeptSum() > 0 && !mayRefund:
		return ReversalFailed
	case p.KeptSum() > 0:
		return ReversalRefunds
	case p.IsOpen():
		// A leg that was given up can still turn out to be captured.
		return ReversalWaits
	}
	return ReversalDone
}
