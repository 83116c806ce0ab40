package ledger

// This file follows a payment's captures and refunds to their business days, and to what clears those days.

import (
	"errors"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
)

// Trail is a movement with its business day.
type Trail struct {
	PairMovement

	PairDay PairDay
}

// movementName is what FindMovement needs.
type movementName struct {
	peer federation.Region
	id   string
}

// ListTrails lists a payment's captures and refunds between this region and another one.
func (v View) ListTrails(self federation.Region, paymentID string) ([]Trail, error) {
	list := v.listHomeMovements
	if RegionOfID(paymentID) == self {
		list = v.listVisitMovements
	}
	names, err := list(paymentID)
	var all []Trail
	for _, name := range names {
		m, unread := v.PairMovement(name.peer, name.id)
		if err = errors.Join(err, unread); m.Amount > 0 && name.peer != self {
			day, failed := v.PairDay(name.peer, m.Day)
			all, err = append(all, Trail{m, day}), errors.Join(err, failed)
		}
	}
	return all, err
}

func (v View) listVisitMovements(paymentID string) ([]movementName, error) {
	p, err := v.Payment(paymentID)
	if p == nil {
		return nil, err
	}
	var names []movementName
	for _, leg := range p.Legs {
		names = append(names, movementName{federation.Region(leg.Region), leg.HoldID})
	}
	refunds, err := v.RefundsOf(p)
	for _, r := range refunds {
		for _, leg := range r.Legs {
			id := (&refund.Return{RefundID: r.ID, HoldID: leg.HoldID}).Ref()
			names = append(names, movementName{federation.Region(leg.Receiver()), id})
		}
	}
	return names, err
}

// listHomeMovements tries every hold number, because a movement can count without a hold. A successor has only the
// refund, and a restored region may have only the movement that its operators have accepted.
func (v View) listHomeMovements(paymentID string) ([]movementName, error) {
	var names []movementName
	origin := RegionOfID(paymentID)
	for n := 1; n <= HoldsOfMax && IsIDOf("p", paymentID, origin); n++ {
		holdID := payment.HoldID(paymentID, n)
		returns, err := v.ReturnsOf(holdID)
		if err != nil {
			return nil, err
		}
		names = append(names, movementName{origin, holdID})
		for _, r := range returns {
			names = append(names, movementName{origin, r.Ref()})
		}
	}
	return names, nil
}

// HasDeposit reports whether a region's lines have one of its days with a peer, or the correction of that day.
func HasDeposit(lines []ClearingLine, self, peer federation.Region, id DepositID) bool {
	month := FindMonth(id.Day)
	return slices.ContainsFunc(lines, func(l ClearingLine) bool {
		return l.Month == month && l.FindPeer(self) == peer && l.Days&id.Bit() != 0
	})
}

// HasDay reports whether a round or settlement has a day or its correction. A settlement has its days even before it is
// payable. A round that does not clear its days has none.
func (c *Clearing) HasDay(self federation.Region, d *PairDay) bool {
	return (c.Settlement != nil || c.Verdict.Clears()) && (HasDeposit(c.Lines, self, d.Peer, DepositID{Day: d.Day}) ||
		HasDeposit(c.Lines, self, d.Peer, DepositID{Day: d.Day, Correction: true}))
}

// ListTransfersWith returns those of a region's own transfers that carry its debts and claims with some peers. That is
// its transfer toward the center. An agent or the center also has a transfer with each peer whose money it handles.
func (h *SettlementHead) ListTransfersWith(self federation.Region, peers []federation.Region) []Transfer {
	onRoute := map[federation.Region]bool{}
	for _, party := range append([]federation.Region{self}, peers...) {
		for ; !onRoute[party]; party = h.FindRoute(party).Via {
			onRoute[party] = true
		}
	}
	return slices.DeleteFunc(h.ListTransfers(), func(t Transfer) bool {
		return t.From != self && t.To != self || !onRoute[t.From] || !onRoute[t.To]
	})
}
