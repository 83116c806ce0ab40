package bank

// This file derives orders from the records of release 0.4.0. They are stored with the transfer's next change.

import (
	"cmp"
	"slices"
	"strings"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// convert gives each debit and each listed amount an order. The allocations stay as they are, and so do the balances.
func (b *Book) convert(t *ledger.OwnTransfer) {
	for _, a := range t.Book.Allocations {
		if a.Undecided {
			b.openUndecided(t, b.entries[a.Entry])
		}
	}
	if !t.Book.Converted && !t.Incoming {
		t.Book.Doubt = t.Instruction.Copied
		b.convertEntries(t)
		b.convertLists(t)
	}
	t.Book.Converted = true
}

// openUndecided makes a return open work, although it counts until operators decide. A third party's credit that was
// matched before a payment is its funding. That order says nothing about a payment that operators had to assign.
func (b *Book) openUndecided(t *ledger.OwnTransfer, e *ledger.BankEntry) {
	if e.Rest, e.Why = e.Amount, WhyOpposite; b.isWithPeer(t, e) {
		return
	}
	e.Why = WhyAccount
	for _, id := range t.Book.Entries[slices.Index(t.Book.Entries, e.ID)+1:] {
		paid := b.entries[id]
		if paid.Day == e.Day && paid.Remark == t.Reference && b.isWithPeer(t, paid) && !slices.Contains(paid.After, e.ID) {
			paid.After = append(paid.After, e.ID)
		}
	}
}

// releaseUndecided stops counting an entry that release 0.4.0 has taken for a return.
func (k *booking) releaseUndecided(e *ledger.BankEntry) {
	if t := k.transfers[e.Transfer]; t != nil {
		k.release(t, func(a ledger.Allocation) bool { return a.Entry == e.ID && a.Undecided })
	}
}

func (b *Book) convertEntries(t *ledger.OwnTransfer) {
	var returns []ledger.Allocation
	all, book := t.Book.Allocations, &t.Book
	book.Allocations = nil
	for _, a := range all {
		switch {
		case a.Amount > 0:
			book.Orders = append(book.Orders, ledger.BankOrder{
				At: cmp.Or(t.Instruction.At, t.Of.At), Account: b.entries[a.Entry].Account, Amount: a.Amount,
			})
			a.Order = len(book.Orders)
		case !a.Undecided:
			returns = append(returns, a)
			continue
		}
		book.Allocations = append(book.Allocations, a)
	}
	for _, a := range returns {
		b.convertReturn(t, b.entries[a.Entry])
	}
	// A payment that was taken out may be real. With parts, the sum of the lists does not tell which one has come back.
	book.Doubt = book.Doubt || slices.ContainsFunc(t.Entries, func(e ledger.BankEntry) bool {
		return !e.Incoming && e.Void || len(returns) > 0 && e.Amount != t.Amount
	})
}

// convertReturn cancels the order with a return's amount, or else the oldest ones. Release 0.4.0 took any credit with
// the reference for a return, so only one from the payee leaves no doubt.
func (b *Book) convertReturn(t *ledger.OwnTransfer, e *ledger.BankEntry) {
	rest, book := e.Amount, &t.Book
	take := func(order int, amount money.Amount) {
		rest -= amount
		book.Allocations = append(book.Allocations, ledger.Allocation{Entry: e.ID, Order: order, Amount: -amount})
		if order > 0 {
			book.Orders[order-1].CanceledAfter = order
		}
	}
	for n := 1; n <= len(book.Orders) && rest > 0; n++ {
		if b.sumReturnable(t, n, e) == rest {
			take(n, rest)
		}
	}
	book.Doubt = book.Doubt || rest > 0 || !b.isWithPeer(t, e)
	for n := 1; n <= len(book.Orders); n++ {
		if part := min(rest, book.SumPaid(n)); part > 0 {
			take(n, part)
		}
	}
	if rest > 0 {
		take(0, rest)
	}
}

// convertLists orders what was listed and is not matched. If the transfer is in doubt, its assumed order covers that.
func (b *Book) convertLists(t *ledger.OwnTransfer) {
	old := t.Instruction
	rest := old.Amount - t.Book.SumOrdered()
	undecided := slices.ContainsFunc(t.Book.Allocations, func(a ledger.Allocation) bool { return a.Undecided })
	// A part that the bank has sent twice can hide one that is still pending.
	if t.Book.Doubt = t.Book.Doubt || undecided && old.Last != t.Amount; t.Book.Doubt || rest <= 0 {
		return
	}
	account, _, _ := strings.Cut(old.Account, "\n")
	order := ledger.BankOrder{At: old.At, Account: account, Changed: old.Changed}
	if order.Amount = rest - old.Last; order.Amount > 0 { // earlier lists, which cannot be reprinted
		t.Book.Orders = append(t.Book.Orders, order)
	}
	if order.Amount, order.List = min(rest, old.Last), b.nameList(old.At); order.Amount > 0 {
		t.Book.Orders = append(t.Book.Orders, order)
	}
}
