package bank

// This file undoes matches and decisions.

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
)

// The kinds of a ledger.BankStep, besides those of an admin.BankDecision.
const (
	StepReopen  = "reopen"  // an entry
	StepRestore = "restore" // a canceled order
)

// PlanReversal returns the command that undoes what was decided about an entry or an order. An open entry becomes other
// business. For a transfer's reference, see reverseTransfer.
func (o *Office) PlanReversal(ctx context.Context, id string) (*ledger.BookBank, error) {
	return o.planBooking(ctx, ledger.BookReverse, func(k *booking) error {
		var err error
		switch t, number := k.findOrder(id); {
		case t != nil:
			err = k.restoreOrder(t, number)
		case k.entries[id] != nil:
			err = k.reverseEntry(k.entries[id])
		case k.transfers[id] != nil:
			err = k.reverseTransfer(k.transfers[id])
		default:
			return reject("Nothing can be reversed for %.64q. Give a transfer's reference, the ID of a bank entry (b-…) or "+
				"that of a canceled order, as gateway clearing show --all lists them.",
				"%.64q 没有可冲正的内容。请按 gateway clearing show --all 所列，填写划款参考码、银行流水编号（b-…）或已取消指令的编号。", id)
		}
		if err == nil && len(k.changed)+len(k.touched) == 0 {
			return reject("Nothing can be reversed for %q. A payment stays as long as its return or its order's "+
				"cancellation does.", "%q 没有可冲正的内容。付款已被退回或其指令已取消的，须先冲正该退回或取消。", cmp.Or(k.FindSerial(id), id))
		}
		return err
	})
}

func isCanceled(t *ledger.OwnTransfer, order int) bool {
	return order > 0 && t.Book.Orders[order-1].CanceledAfter > 0
}

// restoreOrder undoes a cancellation, and reopens the order's returns.
func (k *booking) restoreOrder(t *ledger.OwnTransfer, number int) error {
	amount, reordered := t.Book.Waived, sumUnordered(t) < t.Book.Waived
	if isCanceled(t, number) {
		o := t.Book.Orders[number-1]
		amount, reordered = o.Amount, false
		for n := o.CanceledAfter + 1; n <= len(t.Book.Orders); n++ {
			reordered = reordered || t.Book.Orders[n-1].List != "" && t.Book.SumPaid(n)+t.Book.SumUnpaid(n) > 0
		}
	} else if number > 0 || amount == 0 {
		return nil
	}
	switch {
	case reordered:
		return refuse("The amount of the order %s has been ordered again. Stop the newer order at the bank, and cancel it "+
			"first. If both were paid, ask the payee to return the excess.",
			"指令 %s 的金额已再次列入清单。请先通知银行停止执行新指令，并将其取消。如两笔均已支付，请收款方退回多付的款项。", NameOrder(t.Reference, number))
	case number == 0:
		t.Book.Doubt, t.Book.Waived = true, 0
	default:
		t.Book.Orders[number-1].CanceledAfter = 0
		k.release(t, func(a ledger.Allocation) bool { return a.Order == number && a.Amount < 0 })
	}
	k.touched[t.Reference] = true
	k.c.Steps = append(k.c.Steps, ledger.BankStep{Kind: StepRestore, Transfer: t.Reference, Order: number, Amount: amount})
	return nil
}

// reverseEntry leaves the debits of canceled orders, because removing one would make its money payable.
func (k *booking) reverseEntry(e *ledger.BankEntry) error {
	if e.SumOpen() == e.Amount {
		return k.decide(admin.BankDecision{ID: e.ID, As: admin.AsOther})
	}
	rest, kept := e.Amount, ""
	for _, t := range k.Transfers {
		for _, a := range t.Book.Allocations {
			switch {
			case a.Entry != e.ID || !slices.Contains(t.Book.Allocations, a):
			case a.Amount > 0 && (isCanceled(t, a.Order) || a.Amount-a.Fee > t.Book.SumPaid(a.Order)):
				rest, kept = rest-a.Amount, t.Reference
			case !isCanceled(t, a.Order):
				k.release(t, func(other ledger.Allocation) bool { return other == a })
			default:
				if err := k.restoreOrder(t, a.Order); err != nil {
					return err
				}
			}
		}
	}
	if other := rest - e.SumOpen(); other > 0 && e.Why != WhyReturned {
		k.c.Steps = append(k.c.Steps, ledger.BankStep{Kind: StepReopen, Entry: e.ID, Amount: other})
		k.changed[e.ID], e.Rest, e.Transfer, e.Void, e.Why = true, rest, kept, false, WhyReversed
	}
	return nil
}

// mayReturn reports whether an entry follows a transfer's payment, and has its reference or else its amount. What
// another member sends is no return.
func (b *Book) mayReturn(e *ledger.BankEntry, t *ledger.OwnTransfer) bool {
	return slices.ContainsFunc(b.listReturnable(t, e), func(p returnable) bool {
		return names(e, t) || e.Remark == "" && e.SumOpen() == p.paid && (p.listed || b.isWithPeer(t, e))
	}) && b.fitsAccount(t, e)
}

// fitsAccount is false if an entry has the account of a member that is not a transfer's other region.
func (b *Book) fitsAccount(t *ledger.OwnTransfer, e *ledger.BankEntry) bool {
	return b.isWithPeer(t, e) || !b.isAccountOf(e.Account, slices.Collect(maps.Keys(b.accounts))...)
}

// listCancellations lists the decisions that reversing a transfer can mean.
func (k *booking) listCancellations(t *ledger.OwnTransfer) []admin.BankDecision {
	var all []admin.BankDecision
	for _, e := range k.open {
		for _, p := range k.listReturnable(t, e) {
			d := admin.BankDecision{ID: e.ID, As: admin.AsReturn, Of: []admin.BankShare{{ID: p.id}}}
			// The approver sees the fee. A larger difference may have stayed with the payee, so operators must state it.
			if fee := p.paid - e.SumOpen(); fee > 0 && fee <= p.paid/10 && !t.Incoming {
				d.Fee = fee.String()
			}
			if k.mayReturn(e, t) {
				all = append(all, d)
			}
		}
	}
	for _, o := range k.describeOrders(t) {
		if o.State == admin.OrderUnpaid {
			all = append(all, admin.BankDecision{ID: o.ID, As: admin.AsCancel})
		}
	}
	return all
}

// reverseTransfer withdraws a confirmation by hand. Otherwise it proposes the transfer's only possible cancellation.
// Without one, the match was wrong, and the entries are open again.
func (k *booking) reverseTransfer(t *ledger.OwnTransfer) error {
	switch choices := k.listCancellations(t); {
	case t.SumByHand() > 0:
		k.lower(t)
	case len(choices) == 1:
		return k.decide(choices[0])
	case len(choices) > 1:
		return refuse("The transfer %s has several unpaid orders or possible returns. Ask the bank, and name the order with "+
			"gateway clearing assign.", "划款 %s 有多条未付指令或多笔可能的退回。请向银行核实，再用 gateway clearing assign 指明指令。", t.Reference)
	default:
		k.release(t, func(a ledger.Allocation) bool { return !isCanceled(t, a.Order) })
	}
	return nil
}
