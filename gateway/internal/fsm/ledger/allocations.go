package ledger

// This file adds up a transfer's orders and allocations.

import "gongji/gateway/internal/domain/money"

// SumOpen returns the part of an entry about which operators must still decide.
func (e *BankEntry) SumOpen() money.Amount {
	if e.Transfer == "" && !e.Void {
		return e.Amount
	}
	return e.Rest
}

func (b *BankTransfer) sum(counts func(Allocation) bool) money.Amount {
	var sum money.Amount
	for _, a := range b.Allocations {
		if counts(a) {
			sum += a.Amount - a.Fee
		}
	}
	return sum
}

// SumAllocated returns what has stayed with the payee, according to the bank entries.
func (b *BankTransfer) SumAllocated() money.Amount {
	return b.sum(func(Allocation) bool { return true })
}

// SumPaid returns an order's debits, less its returns and their fees. All allocations of a payee have the order 0.
func (b *BankTransfer) SumPaid(order int) money.Amount {
	return b.sum(func(a Allocation) bool { return a.Order == order && !a.Undecided })
}

// SumUnpaid returns what the bank may still debit for an order.
func (b *BankTransfer) SumUnpaid(order int) money.Amount {
	if order == 0 || b.Orders[order-1].CanceledAfter > 0 {
		return 0
	}
	return b.Orders[order-1].Amount - b.SumPaid(order)
}

// SumOrdered returns what the bank has paid or may still pay. Only a cancellation or a fee lowers it.
func (b *BankTransfer) SumOrdered() money.Amount {
	var sum money.Amount
	for i := range b.Orders {
		sum += b.SumPaid(i+1) + b.SumUnpaid(i+1)
	}
	return sum
}

// SumInstructed returns how much of a transfer is on payment lists and is not canceled.
func (t *OwnTransfer) SumInstructed() money.Amount {
	if !t.Book.Converted {
		return t.Instruction.Amount
	}
	return min(t.Instruction.Amount, t.Book.SumOrdered())
}

// SumByHand returns what this region has confirmed beyond its allocations. A bank entry takes the place of that
// confirmation, so the two never both count.
func (t *OwnTransfer) SumByHand() money.Amount {
	if !t.Mark(t.Incoming).Stands() {
		return 0
	}
	return max(t.Amount-t.Book.sum(func(a Allocation) bool { return !a.Undecided }), 0)
}

// SumSettled returns how much of the transfer has moved, according to this region's own books.
func (t *OwnTransfer) SumSettled() money.Amount { return t.Book.SumAllocated() + t.SumByHand() }

// BankShare is a bank entry whose Amount is only the part that one transfer has, or that none has.
type BankShare struct {
	BankEntry

	Whole money.Amount // zero if the share is all of the entry
	Fee   money.Amount
}

// Share returns a part of an entry for a transfer, whose reference may be empty.
func (e *BankEntry) Share(reference string, amount money.Amount) BankShare {
	s := BankShare{BankEntry: *e}
	if s.Transfer, s.Amount = reference, amount; amount != e.Amount {
		s.Whole = e.Amount
	}
	return s
}

// ListShares lists a transfer's part of each entry, and the entries that release 0.4.0 has taken out of it.
func (t *OwnTransfer) ListShares() []BankShare {
	var all []BankShare
	for _, e := range t.Entries {
		var amount, fee money.Amount
		for _, a := range t.Book.Allocations {
			if a.Entry == e.ID {
				amount, fee = amount+max(a.Amount, -a.Amount), fee+a.Fee
				e.Why, e.Accepted = "", a.Amount < 0 && !a.Undecided
			}
		}
		if e.Void && e.Transfer == t.Reference {
			amount = e.Amount
		}
		if s := e.Share(t.Reference, amount); amount > 0 {
			s.Fee = fee
			all = append(all, s)
		}
	}
	return all
}
