package bank

// This file decides which rows of a statement are kept, and which of them certainly pay a transfer.

import (
	"slices"
	"strings"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
)

// Why an entry is open. The words are part of the operators' API.
const (
	WhyNoReference = "no_reference"
	WhyUnknown     = "unknown_reference"
	WhySeveral     = "several_references"
	WhyAccount     = "wrong_account" // the other account is not that of the transfer's other region
	WhyAmount      = "wrong_amount"
	WhyOpposite    = "opposite" // the other region has moved it against the transfer's direction
	WhyRepeated    = "repeated"
	WhyEarly       = "before_order"
	WhyDoNotPay    = "do_not_pay"
	WhySerial      = "serial_used" // operators have confirmed another transfer with this entry
	WhyTooMany     = "too_many"
	WhyRest        = "rest"     // only a part of it is allocated
	WhyReversed    = "reversed" // operators have undone its match or their decision
	WhyReturned    = "returned" // release 0.4.0 has taken it out as a payment or its return less a fee
)

// concernsClearing reports whether a row has a reference, or exactly one of a transfer's amounts. For a confirmed
// transfer, it also needs the other region's account.
func (m *matching) concernsClearing(row *bankfile.Entry, e *ledger.BankEntry) bool {
	t, named := m.transfers[e.Remark], m.s.Account != ""
	isTakenOver := named && !m.isAccountOf(m.s.Account, m.in.Self)
	switch {
	case named && m.isOwnAccount(e.Account) && !bankfile.SameAccount(e.Account, m.s.Account):
		return false // one of this region's accounts funds another
	case isTakenOver && t != nil && m.IsInternal(t):
		return false // the other side's view of a transfer with a region that this one has taken over
	case isTakenOver && !row.Incoming && strings.Contains(row.Remark, "批量"):
		return true // The totals of that region's payment lists are unknown, so a person checks each batch.
	case e.Remark != "" || isLabeledReturn(row):
		return true
	}
	return slices.ContainsFunc(m.byAmount[e.Amount], func(t *ledger.OwnTransfer) bool {
		mayHaveMoved := max(t.SumSettled(), t.Book.SumOrdered()) > 0 || m.isInDoubt(t)
		return e.Day >= date.Of(t.Of.At) && (e.Incoming == t.Incoming || mayHaveMoved) &&
			(m.IsOpen(t) || t.SumByHand() > 0 || !t.IsPayable() || m.isWithPeer(t, e) || m.findRepeatedShare(e, t) > 0)
	})
}

// isLabeledReturn reports whether the bank calls a credit a return. It may come from the bank's own account, and lack
// a fee. The deadline would not find it if the payee has wrongly confirmed the transfer by hand.
func isLabeledReturn(row *bankfile.Entry) bool {
	return row.Incoming && slices.ContainsFunc([]string{"退汇", "退票", "汇款退回"}, func(word string) bool {
		return strings.Contains(row.Remark, word)
	})
}

// isDayCounted reports whether a transfer already has the sum of this statement's rows for it on an entry's day. One
// export can show a batch, and another its rows.
func (m *matching) isDayCounted(t *ledger.OwnTransfer, e *ledger.BankEntry) bool {
	var counted, shown money.Amount
	for _, a := range t.Book.Allocations {
		if m.entries[a.Entry].Day == e.Day {
			counted += max(a.Amount, 0)
		}
	}
	for i := 0; i < len(m.s.Entries) && counted > 0; i++ {
		if row := &m.s.Entries[i]; row.Day == e.Day && row.Incoming == e.Incoming {
			if whole, _ := m.findReferences(row.Remark); slices.Contains(whole, t.Reference) {
				shown += row.Amount
			}
		}
	}
	return counted > 0 && counted == shown
}

// isRepeated reports whether a transfer has had an entry's amount or row before. An entry's ID depends on the export's
// columns, so only a person can tell a second payment from a second export.
func (b *Book) isRepeated(t *ledger.OwnTransfer, e *ledger.BankEntry) bool {
	similar := slices.Concat(b.naming[t.Reference], slices.DeleteFunc(slices.Clone(b.naming[""]),
		func(old *ledger.BankEntry) bool { return old.Day != e.Day || old.Transfer == "" }))
	for _, id := range t.Book.Entries {
		similar = append(similar, b.entries[id])
	}
	return slices.ContainsFunc(similar, func(old *ledger.BankEntry) bool {
		edited := old.Transfer == t.Reference && old.Day == e.Day && old.Serial == e.Serial
		return old.ID != e.ID && old.Incoming == e.Incoming && (old.Amount == e.Amount || edited)
	}) || slices.ContainsFunc(t.Book.Allocations, func(a ledger.Allocation) bool { // a share of a batch
		return a.Entry != e.ID && e.Incoming == t.Incoming && a.Amount == e.Amount
	})
}

// identify returns the transfer that an entry certainly pays, or else why the entry is open.
func (m *matching) identify(e *ledger.BankEntry) (*ledger.OwnTransfer, string) {
	t := m.transfers[e.Remark]
	confirmed := m.findSerialUser(&ledger.OwnTransfer{Incoming: e.Incoming}, e.Serial, true)
	if t == nil && confirmed != nil && confirmed.Amount == e.Amount {
		t = confirmed
	}
	switch {
	case t == nil && strings.Contains(e.Remark, " "):
		return nil, WhySeveral
	case t == nil && !ledger.IsReference(e.Remark):
		return nil, WhyNoReference
	case t == nil || e.Day <= ledger.FindMonthEnd(t.Of.Month): // the transfer did not exist then
		return nil, WhyUnknown
	case confirmed != nil && confirmed != t:
		return nil, WhySerial
	case !t.IsPayable():
		return nil, WhyDoNotPay
	case t != confirmed && !m.isWithPeer(t, e):
		return nil, WhyAccount
	case e.Incoming != t.Incoming:
		return nil, WhyOpposite
	case e.Transfer != "" || m.isRepeated(t, e) || m.isDayCounted(t, e):
		return nil, WhyRepeated
	case e.Amount > t.Amount-t.Book.SumAllocated(),
		!t.Incoming && findUnpaid(t, e.Amount) == 0 && e.Amount != sumUnordered(t):
		return nil, WhyAmount
	case precedes(e, t, findUnpaid(t, e.Amount)):
		return nil, WhyEarly
	case len(t.Book.Entries) >= recordsMax/2:
		return nil, WhyTooMany
	}
	return t, ""
}
