package simtest_test

// This file makes the decisions of the center drill's finance offices. A clerk asks the bank what each entry is.

import (
	"slices"
	"strings"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
)

// findTransfer also finds the finished transfers of earlier months. The result is empty if the region has none.
func (b *simBank) findTransfer(code federation.Region, reference string) admin.ClearingTransfer {
	o := b.Regions[code].Exchange.Clearer().Bank()
	found, err := leader.ReadState(b.t.Context(), o.Log, o.Ledger, func(v ledger.View) (admin.ClearingTransfer, error) {
		var out admin.ClearingTransfer
		book, err := bank.ReadBook(v, o.Ledger.InForce())
		for _, t := range book.Transfers {
			if t.Reference == reference {
				book.Describe(t, &out)
			}
		}
		return out, err
	})
	b.must(err)
	return found
}

func (b *simBank) decide(code federation.Region, decisions ...admin.BankDecision) {
	command, err := b.Regions[code].Exchange.Clearer().Bank().PlanDecisions(b.t.Context(), decisions)
	if b.outside.expectNoError(err); err == nil {
		b.put(code, command)
		for _, d := range decisions {
			b.note("decided "+d.As, d.ID, "%+v at %s", d, code)
		}
	}
}

// finishOpenWork explains the open entries in the bank's order. With mishaps, it first calls some other business.
func (b *simBank) finishOpenWork(code federation.Region, mishaps bool) {
	open := b.readStatement(code).Unidentified
	findRow := func(e admin.BankEntry) int {
		return slices.IndexFunc(b.payments, func(p bankPayment) bool { return p.FindSerial(e.Incoming) == e.Serial })
	}
	slices.SortFunc(open, func(x, y admin.BankEntry) int { return findRow(x) - findRow(y) })
	for _, e := range open {
		if parseFen(e.Amount) == unrelatedFen {
			b.events.reportFailure("R-39 other business is open work at %s: %+v", code, e)
		}
		if mishaps && b.rng.IntN(4) == 0 {
			b.decide(code, admin.BankDecision{ID: e.ID, As: admin.AsOther})
			b.reverse(code, e.ID)
		}
		if decisions := b.explainEntry(code, e); len(decisions) > 0 {
			b.decide(code, decisions...)
		}
	}
}

// explainEntry returns nothing while one of the entry's transfers is unknown or must not be paid.
func (b *simBank) explainEntry(code federation.Region, e admin.BankEntry) []admin.BankDecision {
	var shares []admin.BankShare
	var rest []admin.BankDecision
	for _, p := range b.payments {
		if p.FindSerial(e.Incoming) != e.Serial {
			continue
		}
		// A successor does not know the rounds in which it took no part.
		foreign := strings.HasPrefix(p.Reference, ledger.RoundPrefix) && p.From != string(code) && p.To != string(code)
		switch t := b.findTransfer(code, p.Reference); {
		case p.Reference == "" || t.Reference == "" && foreign:
			rest = []admin.BankDecision{{ID: e.ID, As: admin.AsOther}}
		case t.Reference == "" || t.State == admin.TransferStopped:
			return nil
		case t.Incoming != e.Incoming:
			return []admin.BankDecision{explainReturn(e.ID, &p, &t)}
		default:
			shares = append(shares, admin.BankShare{ID: t.Reference, Amount: money.Amount(p.Amount).String()})
		}
	}
	if len(shares) == 0 {
		return rest
	}
	return append([]admin.BankDecision{{ID: e.ID, As: admin.AsPayment, Of: shares}}, rest...)
}

func explainReturn(id string, p *bankPayment, t *admin.ClearingTransfer) admin.BankDecision {
	d := admin.BankDecision{ID: id, As: admin.AsReturn, Of: []admin.BankShare{{ID: t.Reference}}}
	if at := slices.IndexFunc(t.Orders, func(o admin.BankOrder) bool { return parseFen(o.Paid) == p.Amount }); at >= 0 {
		d.Of[0].ID, d.Fee = t.Orders[at].ID, money.Amount(p.Fee).String()
	}
	return d
}

// cancelOrders cancels the lost and the assumed orders of each transfer whose payments are all allocated. The bank has
// nothing pending then. With mishaps, the office undoes every other cancellation, and may pay a copy instead.
func (b *simBank) cancelOrders(code federation.Region, mishaps bool) {
	if slices.ContainsFunc(b.readStatement(code).Unidentified, func(e admin.BankEntry) bool { return !e.Incoming }) {
		return
	}
	for _, t := range b.listTransfers(code) {
		if parseFen(t.Settled) != b.sumMoved(&client.AuditTransfer{Reference: t.Reference, From: t.From}) {
			continue
		}
		for _, o := range t.Orders {
			if o.State != admin.OrderUnpaid {
				continue
			}
			if b.decide(code, admin.BankDecision{ID: o.ID, As: admin.AsCancel}); mishaps && b.seen["decided cancel"]%2 == 1 {
				b.reverse(code, o.ID)
				b.note("cancellation undone", t.Reference, "%s at %s", o.ID, code)
			}
		}
	}
}
