package visit

// This file sends a refund to the successor of a payer's home that has left the federation.

import (
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
)

// followSuccessor gives a leg the successor that the directory names for its home. A leg never returns to its home,
// because the successor may already have taken it.
func followSuccessor(x *journal.Tx, l *refund.Leg, inDoubt bool) {
	if next := string(x.Successor(federation.Region(l.Region))); next != l.Region && next != l.Successor {
		l.Successor, l.InDoubt = next, inDoubt
	}
}

// handOverRefund redirects the waiting legs whose regions have left. Those regions were asked before, and may have
// executed the refund. If operators have already accepted it into a day with such a region, the leg is done.
func handOverRefund(x *journal.Tx, r *ledger.RefundRecord) {
	for i := range r.Legs {
		l := &r.Legs[i]
		if l.State != refund.Requested || !x.HasLeft(federation.Region(l.Region)) {
			continue
		}
		m := x.FindMovement(federation.Region(l.Receiver()), (&refund.Return{RefundID: r.ID, HoldID: l.HoldID}).Ref())
		if m == nil || m.Amount == 0 {
			followSuccessor(x, l, true)
		} else if p := x.Payments.Get(r.PaymentID); p != nil && x.HasLeft(federation.Region(l.Receiver())) {
			StoreRefundAnswer(x, p, r, r.OnAnswer(l.HoldID, refund.Done, ""), refund.Requested)
		}
	}
}

// IsRefusedBySuccessor reports whether a response only shows that the successor cannot take refunds yet. An earlier
// release fails the refund of a hold that it does not know, and stores nothing.
func IsRefusedBySuccessor(l *refund.Leg, said refund.State, why string) bool {
	return l.Successor != "" && said == refund.Failed && code.Code(why) != code.Conflict
}
