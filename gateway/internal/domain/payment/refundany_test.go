package payment_test

import (
	"slices"
	"testing"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
)

// TestRefundBesideUnexpectedCapture: a refund of the bill returns the confirmed money, and a refund of
// exactly the unexpected amount returns that.
func TestRefundBesideUnexpectedCapture(t *testing.T) {
	t.Parallel()
	for amount, want := range map[money.Amount][]payment.Share{
		10: {{Leg: 0, Amount: 10}}, 5: {{Leg: 1, Amount: 5}}, 12: {{Leg: 0, Amount: 10}, {Leg: 1, Amount: 2}},
	} {
		p := payment.Payment{State: payment.Captured, Legs: []payment.Leg{{Share: 10, Captured: 10}, {Captured: 5}}}
		if got, code := p.RefundAny(amount); !slices.Equal(got, want) {
			t.Errorf("%s: %+v, %s", amount, got, code)
		}
	}
}
