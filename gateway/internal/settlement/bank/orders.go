package bank

// This file decides how much of each transfer may still be ordered.

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// NameOrder returns an order's ID. The number 0 is that of the assumed order.
func NameOrder(reference string, number int) string { return reference + "-" + strconv.Itoa(number) }

// findOrder returns the transfer and the number of an order's ID, or nil.
func (b *Book) findOrder(id string) (*ledger.OwnTransfer, int) {
	reference, text, _ := strings.Cut(id, "-")
	number, err := strconv.Atoi(text)
	if t := b.transfers[reference]; t != nil && !t.Incoming && err == nil && number >= 0 && number <= len(t.Book.Orders) {
		return t, number
	}
	return nil, 0
}

// nameGap names the events in which this region may have missed orders of a transfer. It is empty if there are none.
func (b *Book) nameGap(t *ledger.OwnTransfer) string {
	var events []string
	if began := b.in.History.Began; t.Of.At.Before(began) {
		events = append(events, began.UTC().Format(time.RFC3339Nano))
	}
	if t.TakenOver {
		events = append(events, "merger")
	}
	if b.began != nil && (b.began.At.IsZero() || t.Of.At.Before(b.began.At)) {
		events = append(events, "upgrade")
	}
	return strings.Join(events, " ")
}

// isInDoubt reports whether the bank may have orders of which this region has no record. No statement can rule that
// out, because an order may be pending, part of a batch, or on another account.
func (b *Book) isInDoubt(t *ledger.OwnTransfer) bool {
	return !t.Incoming &&
		(t.Book.Doubt || t.Book.Cleared != b.nameGap(t) || b.in.History.InRecovery() || hasOlderReturn(t))
}

// hasOlderReturn reports whether the last order has been returned without a word about its copies, as in release 0.5.0.
func hasOlderReturn(t *ledger.OwnTransfer) bool {
	last := len(t.Book.Orders)
	isReturn := func(a ledger.Allocation) bool { return a.Order == last && a.Amount < 0 }
	return last > 0 && t.Book.Waived == 0 && t.Book.Orders[last-1].List != "" && t.Book.Orders[last-1].Prints == 0 &&
		slices.ContainsFunc(t.Book.Allocations, isReturn)
}

// MayHaveCopy reports whether one of a transfer's orders has been on a copy. That cannot be ruled out for a list that
// is older than the records of copies, or than a restore.
func (b *Book) MayHaveCopy(t *ledger.OwnTransfer) bool {
	return slices.ContainsFunc(t.Book.Orders, func(o ledger.BankOrder) bool {
		return o.List != "" && (o.Prints != 1 || o.At.Before(b.in.History.Began))
	})
}

func sumUnordered(t *ledger.OwnTransfer) money.Amount { return max(t.Amount-t.Book.SumOrdered(), 0) }

// sumAssumed returns the amount of the assumed order. It grows when another order is canceled, because a lost list may
// already have replaced that one.
func (b *Book) sumAssumed(t *ledger.OwnTransfer) money.Amount {
	if !b.isInDoubt(t) || !t.IsPayable() {
		return 0
	}
	return sumUnordered(t)
}

// listUnpaid returns the numbers of the stored orders that the bank may still debit, and what they lack.
func listUnpaid(t *ledger.OwnTransfer) ([]int, money.Amount) {
	var numbers []int
	var sum money.Amount
	for i := range t.Book.Orders {
		if unpaid := t.Book.SumUnpaid(i + 1); unpaid > 0 {
			numbers, sum = append(numbers, i+1), sum+unpaid
		}
	}
	return numbers, sum
}

// findUnpaid returns the number of the oldest order that lacks exactly an amount, or zero.
func findUnpaid(t *ledger.OwnTransfer, amount money.Amount) int {
	for i := range t.Book.Orders {
		if t.Book.SumUnpaid(i+1) == amount {
			return i + 1
		}
	}
	return 0
}

// precedes reports whether a debit is older than the list of an order, which the bank may then still execute.
func precedes(e *ledger.BankEntry, t *ledger.OwnTransfer, order int) bool {
	return order > 0 && t.Book.Orders[order-1].List != "" && e.Day < date.Of(t.Book.Orders[order-1].At)
}

// isOwed reports whether this region must pay a transfer that neither side has confirmed.
func (b *Book) isOwed(t *ledger.OwnTransfer) bool {
	return !t.Incoming && !b.IsInternal(t) && !t.Paid.Stands() && !t.Received.Stands()
}

// sumCommitted returns the part of a transfer that this region has received, or that it must not order again.
func (b *Book) sumCommitted(t *ledger.OwnTransfer) money.Amount {
	switch {
	case t.Incoming && !b.IsInternal(t):
		return min(max(t.Book.SumPaid(0)+t.SumByHand()-b.sumReturned(t), 0), t.Amount)
	case !b.isOwed(t):
		return t.Amount
	}
	return t.Amount - sumUnordered(t) + b.sumAssumed(t)
}

// shareFunds decides how much of each outgoing transfer of one party may be paid. An agent or the center cannot check
// what other regions owe, so it passes on only what it has received, and its own debt. The smallest transfers go first.
func (b *Book) shareFunds(transfers []*ledger.OwnTransfer) {
	var funds, ownDebt money.Amount
	var outgoing []*ledger.OwnTransfer
	for _, t := range transfers {
		if t.Incoming {
			funds, ownDebt = funds+b.sumCommitted(t), ownDebt-t.Amount
			continue
		}
		b.available[t] = b.sumCommitted(t)
		if funds, ownDebt = funds-b.available[t], ownDebt+t.Amount; t.IsPayable() {
			outgoing = append(outgoing, t)
		}
	}
	if transfers[0].Of.Verdict.IsPayable() {
		funds += max(ownDebt, 0)
	}
	slices.SortStableFunc(outgoing, func(x, y *ledger.OwnTransfer) int { return cmp.Compare(x.Amount, y.Amount) })
	for _, t := range outgoing {
		more := min(max(funds, 0), t.Amount-b.available[t])
		b.available[t], funds = b.available[t]+more, funds-more
	}
}

// names reports whether an entry has a transfer's reference, even a cut one.
func names(e *ledger.BankEntry, t *ledger.OwnTransfer) bool {
	return slices.ContainsFunc(strings.Fields(e.Remark), func(r string) bool { return strings.HasPrefix(t.Reference, r) })
}

func (b *Book) sumLists() {
	b.lists, b.listed = map[string]money.Amount{}, map[string]money.Amount{}
	for _, t := range b.Transfers {
		for i, o := range t.Book.Orders {
			b.lists[o.List] += t.Book.SumUnpaid(i + 1)
			b.listed[o.List] += sumListed(t, i+1)
		}
	}
}

// repeatDays is how long after an order or its transfer's last entry a debit may be the repetition of its batch.
const repeatDays = 90

// listBatches returns the amounts with which one debit has paid an order, or could pay it: the totals of its list and
// its copies, and the rows without a reference that count for it.
func (b *Book) listBatches(t *ledger.OwnTransfer, order int) []money.Amount {
	o := &t.Book.Orders[order-1]
	var amounts []money.Amount
	if o.List != "" {
		amounts = append(amounts, b.listed[o.List])
	}
	for _, total := range o.CopyTotals {
		amounts = append(amounts, total.Amount)
	}
	for _, a := range t.Book.Allocations {
		if e := b.entries[a.Entry]; a.Order == order && a.Amount > 0 && e.Remark == "" {
			amounts = append(amounts, e.Amount)
		}
	}
	return amounts
}

// findRepeatedShare returns a transfer's part of a batch that a debit without a reference may pay again, or zero.
func (b *Book) findRepeatedShare(e *ledger.BankEntry, t *ledger.OwnTransfer) money.Amount {
	if e.Incoming || e.Remark != "" || e.Transfer != "" {
		return 0
	}
	var share money.Amount
	var latest date.Date
	for i, o := range t.Book.Orders {
		if e.Day >= date.Of(o.At) && slices.Contains(b.listBatches(t, i+1), e.Amount) {
			share, latest = share+sumListed(t, i+1), date.Of(o.At)
		}
	}
	for _, a := range t.Book.Allocations {
		latest = max(latest, b.entries[a.Entry].Day)
	}
	if share == 0 || e.Day > latest.AddDays(repeatDays) {
		return 0
	}
	if own, _ := b.splitMembers(); !b.fitsAccount(t, e) && !b.isAccountOf(e.Account, own...) {
		return 0
	}
	return share
}

// listAmounts lists the amounts of a transfer, of its rest, of its orders, and of their lists as batches.
func (b *Book) listAmounts(t *ledger.OwnTransfer) []money.Amount {
	amounts := []money.Amount{t.Amount, t.Amount - t.Book.SumAllocated(), b.available[t] - t.Book.SumOrdered()}
	for i, o := range t.Book.Orders {
		amounts = append(amounts, sumListed(t, i+1), o.Amount, t.Book.SumUnpaid(i+1))
		if o.List != "" && t.Book.SumUnpaid(i+1) > 0 {
			amounts = append(amounts, b.lists[o.List])
		}
		amounts = append(amounts, b.listBatches(t, i+1)...)
	}
	return amounts
}

// mayHavePaid reports whether an entry is an open debit with a transfer's reference, its payee's account, or exactly
// one of its amounts.
func (b *Book) mayHavePaid(e *ledger.BankEntry, t *ledger.OwnTransfer) bool {
	if e.Incoming || e.SumOpen() == 0 {
		return false
	}
	fits := slices.Contains(b.listAmounts(t), e.SumOpen()) || e.Remark == "" && b.isWithPeer(t, e)
	return names(e, t) || fits && e.Day >= date.Of(t.Of.At)
}

// findOpenDebit returns the ID of an open entry that may have paid a transfer, or nothing.
func (b *Book) findOpenDebit(t *ledger.OwnTransfer) string {
	if at := slices.IndexFunc(b.open, func(e *ledger.BankEntry) bool { return b.mayHavePaid(e, t) }); at >= 0 {
		return b.open[at].ID
	}
	return ""
}

// sumListable returns what the next payment list will order.
func (b *Book) sumListable(t *ledger.OwnTransfer) money.Amount {
	if !b.isOwed(t) || b.explainHold(t).EN != "" {
		return 0
	}
	return b.available[t] - b.sumCommitted(t)
}
