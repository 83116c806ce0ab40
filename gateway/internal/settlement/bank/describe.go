package bank

// This file describes transfers, entries and balances for the statement.

import (
	"cmp"
	"maps"
	"slices"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// UnidentifiedMax is how many open entries a statement lists, and how many have an alarm at a time.
const UnidentifiedMax = 1000

// formatOptional leaves out zero.
func formatOptional(a money.Amount) string {
	if a == 0 {
		return ""
	}
	return a.String()
}

func describeEntry(e ledger.BankShare) admin.BankEntry {
	return admin.BankEntry{
		ID: e.ID, Serial: e.Serial, Day: e.Day.String(), Incoming: e.Incoming, Amount: e.Amount.String(), Account: e.Account,
		Remark: e.Remark, Transfer: e.Transfer, Why: e.Why, Void: e.Void, Whole: formatOptional(e.Whole),
		Fee: formatOptional(e.Fee), Label: e.Label,
	}
}

func (b *Book) describeOrders(t *ledger.OwnTransfer) []admin.BankOrder {
	var all []admin.BankOrder
	for i, o := range t.Book.Orders {
		state := admin.OrderPaid
		if isCanceled(t, i+1) {
			state = admin.OrderCanceled
		} else if t.Book.SumUnpaid(i+1) > 0 {
			state = admin.OrderUnpaid
		}
		all = append(all, admin.BankOrder{
			ID: NameOrder(t.Reference, i+1), List: o.List, At: o.At, Account: o.Account, Amount: sumListed(t, i+1).String(),
			Paid: t.Book.SumPaid(i + 1).String(), State: state, Copies: max(o.Prints-1, 0),
		})
	}
	amount, state := t.Book.Waived, admin.OrderCanceled
	if b.isOwed(t) && b.sumAssumed(t) > 0 {
		amount, state = b.sumAssumed(t), admin.OrderUnpaid
	}
	if amount > 0 {
		all = append(all, admin.BankOrder{
			ID: NameOrder(t.Reference, 0), Amount: amount.String(), Paid: "0.00", State: state, Assumed: true,
		})
	}
	return all
}

// describeMark returns what a mark says. A mark that only a round has keeps the description that it has already.
func describeMark(t *ledger.OwnTransfer, m *ledger.BankMark, old admin.ClearingMark) admin.ClearingMark {
	switch {
	case !m.Stands():
		return admin.ClearingMark{}
	case m.Revision == 0 || old.Reference == m.Serial:
		return old
	}
	return admin.ClearingMark{Reference: m.Serial, Proof: admin.ClearingProof{
		Text: m.Text(t.Transfer),
		Signatures: []admin.DaySignature{
			{Region: string(m.Signer), KeyID: m.By.KeyID, At: m.By.At, Signature: m.By.Value},
		},
	}}
}

// Describe adds what this region knows about one of its transfers to its description.
func (b *Book) Describe(t *ledger.OwnTransfer, out *admin.ClearingTransfer) {
	out.Round, out.From, out.To, out.Amount = t.Of.ID, string(t.From), string(t.To), t.Amount.String()
	out.Paid, out.Received = describeMark(t, t.Paid, out.Paid), describeMark(t, t.Received, out.Received)
	out.Reference, out.Peer, out.Incoming = t.Reference, string(t.Peer), t.Incoming
	out.Settled, out.PossiblyPaid = t.SumSettled().String(), b.isOwed(t) && b.sumAssumed(t) > 0
	out.Orders, out.Listable = b.describeOrders(t), formatOptional(b.sumListable(t))
	out.Copied = b.MayHaveCopy(t)
	out.Issue, _ = findIssue(t)
	if listed := t.SumInstructed(); listed > 0 {
		out.Instructed, out.InstructedAmount = t.Instruction.At, listed.String()
	}
	for _, s := range t.ListShares() {
		out.Entries = append(out.Entries, describeEntry(s))
	}
	switch {
	case !t.IsPayable():
		out.State = admin.TransferStopped
	case b.IsInternal(t) || t.Received.Stands() && (t.Paid == nil || t.Paid.Stands() || t.Incoming):
		out.State = admin.TransferConfirmed
	case t.Paid.Stands():
		out.State = admin.TransferPaid
	case !t.Incoming && b.available[t] < t.Amount:
		out.State, out.Available = admin.TransferWaiting, b.available[t].String()
	case !t.Incoming || out.State != admin.TransferWaiting:
		out.State = admin.TransferDue
	}
}

// IsOpen reports whether this region still has something to do or to wait for with a transfer.
func (b *Book) IsOpen(t *ledger.OwnTransfer) bool {
	issue, _ := findIssue(t)
	isUndecided := func(e *ledger.BankEntry) bool { return e.SumOpen() > 0 }
	return issue != "" || b.lacksMark(t) || slices.ContainsFunc(b.naming[t.Reference], isUndecided)
}

// AwaitsEntry reports whether a statement should still bring a debit for an order, or a credit for a transfer.
func (b *Book) AwaitsEntry(t *ledger.OwnTransfer) bool {
	if t.Incoming {
		return t.IsPayable() && !b.IsInternal(t) && t.SumSettled() < t.Amount
	}
	_, unpaid := listUnpaid(t)
	return unpaid > 0 || b.isOwed(t) && b.sumAssumed(t) > 0
}

func (b *Book) lacksMark(t *ledger.OwnTransfer) bool {
	own, alone := t.Mark(t.Incoming), t.Of.Verdict.Why == ledger.RoundAlone
	switch {
	case !t.IsPayable() || b.IsInternal(t):
		return false
	case own == nil && t.Of.Settlement == nil: // in a round, the payee's confirmation is enough
		return !t.Received.Stands()
	}
	return !own.Stands() || !alone && !t.Received.Stands()
}

// returnable is a payment that an entry can return.
type returnable struct {
	of     *ledger.OwnTransfer
	id     string // of its order, or the reference at the payee
	paid   money.Amount
	listed bool // its order was recorded first, so a match has kept the credits that precede it
}

func (b *Book) listReturnable(t *ledger.OwnTransfer, e *ledger.BankEntry) []returnable {
	var all []returnable
	for n := range len(t.Book.Orders) + 1 {
		if paid := b.sumReturnable(t, n, e); paid > 0 && t.Incoming {
			all = append(all, returnable{t, t.Reference, paid, false})
		} else if paid > 0 {
			all = append(all, returnable{t, NameOrder(t.Reference, n), paid, t.Book.Orders[n-1].List != ""})
		}
	}
	return all
}

// rankReturnable lists the payments that an entry can return: those of the transfer that it names, those with its
// account, and then the others. In each group, the most similar amount comes first.
func (b *Book) rankReturnable(e *ledger.BankEntry) []returnable {
	var all []returnable
	for _, t := range slices.Backward(b.Transfers) {
		all = append(all, b.listReturnable(t, e)...)
	}
	distance := func(r returnable) money.Amount { return max(r.paid-e.SumOpen(), e.SumOpen()-r.paid) }
	slices.SortStableFunc(all, func(x, y returnable) int { return cmp.Compare(distance(x), distance(y)) })
	var named, withAccount, others []returnable
	for _, r := range all {
		switch {
		case r.of.Reference == e.Remark:
			named = append(named, r)
		case b.isWithPeer(r.of, e):
			withAccount = append(withAccount, r)
		default:
			others = append(others, r)
		}
	}
	return slices.Concat(named, withAccount, others)
}

// DescribeEntries adds the open entries with what they can return, and the other business since the start of a month.
func (b *Book) DescribeEntries(month date.Date, out *admin.Clearing) {
	const choicesMax = 20
	recent := slices.DeleteFunc(slices.Clone(b.Transfers), func(t *ledger.OwnTransfer) bool {
		return t.Of.Month != month && !b.IsOpen(t)
	})
	out.Returnable = map[string][]admin.BankShare{}
	for _, e := range b.open[:min(len(b.open), UnidentifiedMax)] {
		paid := b.rankReturnable(e)
		for _, r := range paid[:min(len(paid), choicesMax)] {
			share := admin.BankShare{ID: r.id, Amount: r.paid.String(), Peer: string(r.of.Peer)}
			out.Returnable[e.ID] = append(out.Returnable[e.ID], share)
		}
		open := describeEntry(e.Share("", e.SumOpen()))
		open.Help = &admin.BankHelp{Explanation: b.explainEntry(e), Advice: b.advise(e, recent, paid)}
		out.Unidentified = append(out.Unidentified, open)
	}
	allocated := b.sumAllocatedByEntry()
	sumOther := func(e *ledger.BankEntry) money.Amount {
		if e.Void {
			return e.Amount
		}
		if allocated[e.ID] == 0 {
			return 0
		}
		return e.Amount - allocated[e.ID] - e.SumOpen()
	}
	other := b.listEntries(func(e *ledger.BankEntry) bool {
		return sumOther(e) > 0 && e.Why != WhyReturned && e.Day >= month
	})
	for _, e := range other[max(len(other)-UnidentifiedMax, 0):] {
		out.OtherBusiness = append(out.OtherBusiness, describeEntry(e.Share("", sumOther(e))))
	}
}

// sumAllocatedByEntry returns how much of each entry pays or returns transfers.
func (b *Book) sumAllocatedByEntry() map[string]money.Amount {
	sums := map[string]money.Amount{}
	for _, t := range b.Transfers {
		for _, a := range t.Book.Allocations {
			sums[a.Entry] += max(a.Amount, -a.Amount)
		}
	}
	return sums
}

// balance is what a counterparty owes this region.
type balance struct{ opening, settled, moved money.Amount }

// addMoved counts money that has moved on a day. A month's transfers are paid in the month after it.
func (s *balance) addMoved(month, day date.Date, amount money.Amount) {
	switch next := ledger.NextMonth(month); {
	case day < next:
		s.opening -= amount
	case day < ledger.NextMonth(next):
		s.moved += amount
	}
}

func (s *balance) addTransfer(month date.Date, t *ledger.OwnTransfer) {
	sign := money.Amount(-1)
	if t.Incoming {
		sign = 1
	}
	switch {
	case !t.IsPayable():
	case t.Of.Month < month:
		s.opening += sign * t.Amount
	case t.Of.Month == month:
		s.settled += sign * t.Amount
	}
	for _, e := range t.ListShares() {
		if !e.Incoming {
			e.Amount = -e.Amount
		}
		if !e.Void {
			s.addMoved(month, e.Day, e.Amount-sign*e.Fee)
		}
	}
	if byHand := t.SumByHand(); byHand > 0 {
		s.addMoved(month, date.Of(t.Mark(t.Incoming).By.At), sign*byHand)
	}
}

// ListBalances returns a month's balance with each counterparty that has one. The closing balance of a month is the
// opening balance of the next.
func (b *Book) ListBalances(month date.Date) []admin.ClearingBalance {
	byPeer := map[federation.Region]*balance{}
	for _, t := range b.Transfers {
		if !b.IsInternal(t) {
			byPeer[t.Peer] = cmp.Or(byPeer[t.Peer], new(balance))
			byPeer[t.Peer].addTransfer(month, t)
		}
	}
	var all []admin.ClearingBalance
	for _, peer := range slices.Sorted(maps.Keys(byPeer)) {
		if s := *byPeer[peer]; s != (balance{}) {
			all = append(all, admin.ClearingBalance{
				Peer: string(peer), Opening: s.opening.String(), Settlements: s.settled.String(), Bank: s.moved.String(),
				Closing: (s.opening + s.settled - s.moved).String(),
			})
		}
	}
	return all
}
