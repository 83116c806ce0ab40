package bank

// This file changes allocations, and turns the changes into one command with its signed marks.

import (
	"cmp"
	"context"
	"slices"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

const (
	// EntriesMax is how many entries one command can change, and how many transfers.
	EntriesMax = 1000
	// recordsMax is how many orders one transfer can have, and how many allocations.
	recordsMax = 128
)

// booking is the work on one command. It changes its Book, so each step sees those before it.
type booking struct {
	*Book

	office  *Office
	c       *ledger.BookBank
	changed map[string]bool // the IDs of entries
	touched map[string]bool // the references of transfers
	lowered map[string]bool // those of them whose mark may no longer be true
}

func (o *Office) planBooking(ctx context.Context, kind string, work func(*booking) error) (*ledger.BookBank, error) {
	return withBook(ctx, o, func(b *Book) (*ledger.BookBank, error) {
		k := &booking{b, o, &ledger.BookBank{Kind: kind}, map[string]bool{}, map[string]bool{}, map[string]bool{}}
		if err := work(k); err != nil {
			return nil, err
		}
		return k.c, k.finish()
	})
}

// allocate gives a part of an entry's open amount to a transfer.
func (k *booking) allocate(t *ledger.OwnTransfer, e *ledger.BankEntry, a ledger.Allocation) {
	step := ledger.BankStep{
		Kind: admin.AsPayment, Entry: e.ID, Transfer: t.Reference, Order: a.Order, Amount: a.Amount, Fee: a.Fee,
		Foreign: !k.isWithPeer(t, e), Repeated: k.isRepeated(t, e),
	}
	if a.Amount < 0 {
		step.Kind, step.Amount, step.Freed, step.Assumed = admin.AsReturn, -a.Amount, a.Fee-a.Amount, k.isInDoubt(t)
	}
	if e.Rest, e.Transfer, e.Why = e.SumOpen()-step.Amount, t.Reference, ""; e.Rest > 0 {
		e.Why = WhyRest
	}
	if a.Entry = e.ID; !slices.Contains(t.Book.Entries, e.ID) {
		t.Book.Entries = append(t.Book.Entries, e.ID)
	}
	t.Book.Allocations, k.c.Steps = append(t.Book.Allocations, a), append(k.c.Steps, step)
	k.changed[e.ID], k.touched[t.Reference] = true, true
}

// pay allocates a payment to some orders. What exceeds them was on no list, and becomes an order of its own.
func (k *booking) pay(t *ledger.OwnTransfer, e *ledger.BankEntry, amount money.Amount, orders ...int) {
	for _, n := range orders {
		if part := min(amount, t.Book.SumUnpaid(n)); part > 0 {
			amount -= part
			k.allocate(t, e, ledger.Allocation{Order: n, Amount: part})
		}
	}
	if amount > 0 && !t.Incoming {
		t.Book.Orders = append(t.Book.Orders, ledger.BankOrder{At: k.office.Now(), Account: e.Account, Amount: amount})
	}
	if amount > 0 {
		k.allocate(t, e, ledger.Allocation{Order: len(t.Book.Orders), Amount: amount})
	}
}

// lower precedes each step that takes money off a transfer. What was confirmed without an order may have been paid.
func (k *booking) lower(t *ledger.OwnTransfer) {
	if !k.lowered[t.Reference] && !t.Incoming && t.Paid.Stands() && sumUnordered(t) > 0 {
		t.Book.Doubt = true
	}
	k.touched[t.Reference], k.lowered[t.Reference] = true, true
}

// release removes some allocations of a transfer. All that their entries no longer count for is open again.
func (k *booking) release(t *ledger.OwnTransfer, chosen func(ledger.Allocation) bool) {
	t.Book.Allocations = slices.DeleteFunc(slices.Clone(t.Book.Allocations), func(a ledger.Allocation) bool {
		if !chosen(a) {
			return false
		}
		if a.Amount > 0 {
			k.lower(t)
		}
		e, amount := k.entries[a.Entry], max(a.Amount, -a.Amount)
		step := ledger.BankStep{Kind: StepReopen, Entry: e.ID, Transfer: t.Reference, Amount: amount}
		if a.Amount > 0 && a.Fee > 0 {
			step.Fee = a.Fee
			setFee(t, &a, 0)
		}
		if e.Rest, e.Why, e.Accepted = e.Rest+amount, WhyReversed, false; e.Rest >= e.Amount {
			e.Rest, e.Transfer = 0, ""
		}
		k.changed[e.ID], k.touched[t.Reference] = true, true
		k.c.Steps = append(k.c.Steps, step)
		return true
	})
}

func explainTooMany(t *ledger.OwnTransfer) bilingual.Text {
	return bilingual.Format("The transfer %s can have at most %d orders and allocations. Confirm its rest by hand.",
		"划款 %s 的指令和计入记录各不得超过 %d 条。请手工确认其余部分。", t.Reference, recordsMax)
}

// finish raises the alarms with the command, and not only in the leader's next run.
func (k *booking) finish() error {
	if max(len(k.changed), len(k.touched), len(k.c.Steps)/2) > EntriesMax {
		return reject("The request changes more than %d entries or transfers. Split it.",
			"该请求涉及的流水或划款超过 %d 笔，请分批提交。", EntriesMax)
	}
	for _, e := range k.listEntries(func(e *ledger.BankEntry) bool { return k.changed[e.ID] }) {
		if k.c.Entries = append(k.c.Entries, *e); e.SumOpen() > 0 {
			k.c.Alarms = append(k.c.Alarms, makeEntryAlarm(e))
		}
	}
	for _, reference := range lists.Keys(k.touched) {
		t := k.transfers[reference]
		if max(len(t.Book.Orders), len(t.Book.Allocations), len(t.Book.Entries)/2) > recordsMax {
			return &Error{Text: explainTooMany(t)}
		}
		if err := k.updateMark(t); err != nil {
			return err
		}
		k.c.Transfers = append(k.c.Transfers, t.Book)
		k.c.Alarms = append(k.c.Alarms, listIssueAlarms(t, k.office.Now())...)
	}
	return nil
}

// updateMark signs that a transfer is complete, or that it no longer is.
func (k *booking) updateMark(t *ledger.OwnTransfer) error {
	mark, serial := t.Mark(t.Incoming), ""
	for _, a := range t.Book.Allocations {
		if a.Amount > 0 && t.Book.SumPaid(a.Order) > 0 {
			serial = k.entries[a.Entry].Serial
		}
	}
	switch {
	case mark.Stands() && !k.lowered[t.Reference]:
	case t.Book.SumAllocated() >= t.Amount:
		return k.addMark(t, serial, false)
	case mark.Stands():
		return k.addMark(t, mark.Serial, true)
	}
	return nil
}

// findSerialUser returns another transfer that a serial confirms, unless both have bank entries, as a batch gives them.
func (b *Book) findSerialUser(t *ledger.OwnTransfer, serial string, hasEntry bool) *ledger.OwnTransfer {
	for _, other := range b.Transfers {
		if m := other.Mark(t.Incoming); other != t && other.Incoming == t.Incoming && m.Stands() && m.Serial == serial &&
			(!hasEntry || other.SumByHand() > 0) {
			return other
		}
	}
	return nil
}

// addMark signs this region's next mark of a transfer.
func (k *booking) addMark(t *ledger.OwnTransfer, serial string, reversed bool) error {
	if other := k.findSerialUser(t, serial, t.Book.SumAllocated() >= t.Amount); other != nil && !reversed {
		return reject("The bank entry %q already confirms the transfer %s. If it pays both, match it and assign it to both. "+
			"Otherwise give this transfer's own serial number, with its date if the bank reuses numbers.",
			"银行流水 %q 已用于确认划款 %s。如它同时支付两笔划款，请先匹配，再一并计入。否则请填写本笔划款自己的流水号；如银行重复使用流水号，请附上日期。",
			serial, other.Reference)
	}
	o, c := k.office, k.c
	now, old := o.Now().Truncate(time.Microsecond), t.Mark(t.Incoming)
	m := ledger.BankMark{
		Transfer: t.Reference, Received: t.Incoming, Reversed: reversed, Serial: serial, Signer: o.Ledger.InForce().Self,
		Revision: max(now.Unix(), cmp.Or(old, new(ledger.BankMark)).Revision+1), By: ledger.DaySignature{At: now},
	}
	var err error
	if m.By.KeyID, m.By.Value, err = o.Sealer.Sign([]byte(m.Text(t.Transfer))); err != nil {
		return err
	}
	if c.Marks = append(c.Marks, m); t.Of.Settlement == nil && old == nil && !reversed && !t.TakenOver {
		first, failed := o.MarkRound(t, serial)
		if failed != nil {
			return failed
		}
		c.Rounds = append(c.Rounds, *first)
	}
	if t.Incoming {
		t.Received = &m
	} else {
		t.Paid = &m
	}
	return nil
}
