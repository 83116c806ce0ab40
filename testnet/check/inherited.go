package check

// This file follows the refunds that a successor has taken for a region that has left.

import (
	"errors"
	"strings"

	"gongji/gateway/client"
)

// addInherited counts a successor's refund for its leg (I-3), its responses (I-8) and its day (I-10).
func (b *regionBooks) addInherited(r *client.AuditInherited) error {
	err := errors.Join(
		b.legs.addItem(r.HoldID, legItem{Region: b.region, Inherited: r}),
		b.payments.addItem(r.Origin+" "+r.PaymentID, paymentItem{Inherited: r}),
	)
	if r.Origin == b.region {
		return err
	}
	id := r.HoldID + "/" + r.RefundID[strings.LastIndexByte(r.RefundID, '-')+1:]
	return errors.Join(err, b.debts.addItem(id, debtItem{
		Home: b.region, Origin: r.Origin, Amount: -r.Amount, At: r.At, Inherited: true,
	}))
}

// addToHold returns a hold with the refunds of its successors. A refund that the home has executed too counts once,
// and only the successor's warning keeps it from being paid twice.
func (p *checkRun) addToHold(item legItem, inherited []*client.AuditInherited) legItem {
	h, seen := *item.Hold, map[string]bool{}
	for _, r := range h.Returns {
		seen[r.RefundID] = r.State == refundDone
	}
	for _, r := range inherited {
		switch {
		case r.Home != item.Region:
			p.report.addFailure(LegsAndHolds, "refund %s was taken for %s, but its hold is in %s", r.RefundID, r.Home,
				item.Region)
		case !seen[r.RefundID]:
			h.Refunded, seen[r.RefundID] = h.Refunded+r.Amount, true
		case !r.InDoubt:
			p.report.addFailure(LegsAndHolds, "refund %s of hold %s was executed twice without a warning", r.RefundID, h.ID)
		}
	}
	item.Hold = &h
	return item
}
