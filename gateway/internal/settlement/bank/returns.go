package bank

// This file recognizes the money that a bank returns, and ties it to its payment.

import (
	"cmp"
	"slices"
	"strings"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
)

// returnFeeMax is how much a bank may keep of a payment that it returns.
const returnFeeMax money.Amount = 200_00

// isReturnOf reports whether an amount is that of a payment, less at most a fee.
func isReturnOf(payment, back money.Amount) bool {
	return back <= payment && payment-back <= min(returnFeeMax, payment/10)
}

// reviveReturned lets the entries of a reversed transfer count again when a statement shows a return, and lists them.
// The return proves that the payments were real. The earlier reversal counts as its acceptance, unless the transfer has
// been confirmed since. It stays a copy, which operators may already have paid.
func (b *Book) reviveReturned(t *ledger.OwnTransfer, back *ledger.BankEntry) ([]ledger.BankEntry, error) {
	payments := slices.DeleteFunc(slices.Clone(t.Entries), func(e ledger.BankEntry) bool {
		return !mayRevive(t, &e) || e.Incoming != t.Incoming || b.isCounted(&e)
	})
	if back.Incoming == t.Incoming || len(payments) == 0 {
		return nil, nil
	}
	if lost, err := b.hasLostReturn(t, payments); lost || err != nil {
		return nil, err
	}
	var revived []ledger.BankEntry
	before := t.SumEntries().Net()
	for i := range t.Entries {
		if e := &t.Entries[i]; mayRevive(t, e) && !b.isCounted(e) {
			e.Void, e.Why, e.Accepted = false, "", e.Incoming != t.Incoming
			revived = append(revived, *e)
		}
	}
	back.Accepted = t.SumEntries().Net()-before >= back.Amount && !t.Mark(t.Incoming).Stands() &&
		findPaymentWithFee(t, back) == nil
	return revived, nil
}

func mayRevive(t *ledger.OwnTransfer, e *ledger.BankEntry) bool {
	return e.Void && e.Why != WhyReturned && e.Transfer == t.Reference && (e.Accepted || e.Remark == t.Reference)
}

// hasLostReturn reports whether operators have taken out an entry that may have returned one of some payments, and that
// would not count for all of it again. That payment may not have arrived, so it must not count again either.
func (b *Book) hasLostReturn(t *ledger.OwnTransfer, payments []ledger.BankEntry) (bool, error) {
	lost := false
	err := b.view.VisitBankEntries(func(e *ledger.BankEntry) bool {
		lost = e.Void && e.Incoming != t.Incoming && slices.ContainsFunc(payments, func(p ledger.BankEntry) bool {
			return e.Day >= p.Day && isReturnOf(p.Amount, e.Amount) && (!mayRevive(t, e) || e.Amount != p.Amount)
		})
		return !lost
	})
	return lost, err
}

// mayConcernTransfer reports whether a row without a reference and a known account may still pay a transfer or return
// its payment. Some banks cut remarks, export no accounts, or return money from an account of their own, less a fee.
func (m *matching) mayConcernTransfer(row *bankfile.Entry) bool {
	returnsDebit := row.Incoming && slices.ContainsFunc(m.debits, func(a money.Amount) bool {
		return isReturnOf(a, row.Amount)
	})
	return cutReferencePattern.MatchString(normalizeRemark(row.Remark)) ||
		slices.ContainsFunc(m.Transfers, func(t *ledger.OwnTransfer) bool {
			mayBePaid := max(t.SumSettled(), t.Instruction.Amount) > 0 || m.mayLackRecords(t) ||
				strings.Contains(row.Remark, "退") // as in 退汇, 退回 and 退款
			return !t.Incoming && row.Day >= findFirstDay(t) && !t.Mark(row.Incoming).Stands() &&
				(returnsDebit || hasAmountOf(t, row) && (mayBePaid || !row.Incoming))
		})
}

// hasAmountOf reports whether a row has the amount of a transfer, of its last list or of one of its payments. A credit
// may lack a fee.
func hasAmountOf(t *ledger.OwnTransfer, row *bankfile.Entry) bool {
	fits := func(amount money.Amount) bool {
		return amount == row.Amount || row.Incoming && isReturnOf(amount, row.Amount)
	}
	return fits(t.Amount) || fits(t.Instruction.Last) || slices.ContainsFunc(t.Entries, func(e ledger.BankEntry) bool {
		return e.Incoming == t.Incoming && fits(e.Amount)
	})
}

// listDebits lists the amounts of the unidentified payments, and of the statement's payments about clearing.
func (m *matching) listDebits() []money.Amount {
	var all []money.Amount
	for _, e := range m.loose {
		if !e.Incoming {
			all = append(all, e.Amount)
		}
	}
	for i := 0; i < len(m.s.Entries) && len(all) < UnidentifiedMax+EntriesMax; i++ {
		if row := &m.s.Entries[i]; !row.Incoming && !isFee(row) &&
			(m.isMember(row.Account) || cutReferencePattern.MatchString(normalizeRemark(row.Remark))) {
			all = append(all, row.Amount)
		}
	}
	return all
}

// findLooseReturn returns the unidentified entry that returns a payment without naming its transfer, or nil. The money
// of another member is no return.
func (b *Book) findLooseReturn(t *ledger.OwnTransfer) *ledger.BankEntry {
	s := t.SumEntries()
	at := slices.IndexFunc(b.loose, func(e ledger.BankEntry) bool {
		return e.Incoming && mayBeReturn(t, &e) &&
			!b.isCounted(&e) && !ledger.IsReference(e.Remark) &&
			!slices.ContainsFunc(b.in.Directory.Members(), func(m federation.Member) bool {
				return m.Code != t.Peer && isAccount(e.Account, m.BankAccount().Number)
			})
	})
	if at < 0 || t.Incoming || s.Returned > s.Reversed && s.Net() < t.Amount {
		return nil
	}
	return &b.loose[at]
}

// mayBeReturn reports whether a credit has the amount of a transfer or of one of its payments, and whether the payments
// until its day cover it. Reversed payments count if they carry the reference.
func mayBeReturn(t *ledger.OwnTransfer, back *ledger.BankEntry) bool {
	var then, now money.Amount
	fits := isReturnOf(t.Amount, back.Amount)
	for _, e := range t.Entries {
		if e.Void && !mayRevive(t, &e) {
			continue
		}
		if e.Incoming {
			e.Amount = -e.Amount
		}
		if now += e.Amount; e.Day <= back.Day {
			then, fits = then+e.Amount, fits || isReturnOf(e.Amount, back.Amount)
		}
	}
	return fits && back.Amount <= min(then, now)
}

// assignReturn counts an unidentified return for a transfer. It reverses the transfer only if the return makes it
// incomplete, no earlier reversal has dealt with the payment, and it is clear which payment has come back.
func (o *Office) assignReturn(b *Book, c *ledger.BookBank, t *ledger.OwnTransfer, back *ledger.BankEntry) error {
	var err error
	if c.Entries, err = b.reviveReturned(t, back); err != nil {
		return err
	}
	if !back.Accepted && (t.SumEntries().Net()-back.Amount < t.Amount || findPaymentWithFee(t, back) != nil) {
		if bindEntry(t, back); b.checkClearReturns(t) == nil {
			return o.reverseTransfer(b, c, t, nil)
		}
		c.Entries, c.Transfers = append(c.Entries, *back), append(c.Transfers, t.Book)
		return nil
	}
	back.Accepted = true
	bindEntry(t, back)
	c.Entries, c.Transfers = append(c.Entries, *back), append(c.Transfers, t.Book)
	if t.SumEntries().Net() >= t.Amount && !t.Paid.Stands() {
		return o.addMark(c, t, findLastSerial(t), false)
	}
	return nil
}

// listPaymentsWithFee lists the payments of which the bank may have kept a fee in a return. There are none if a payment
// has the return's amount.
func listPaymentsWithFee(t *ledger.OwnTransfer, back *ledger.BankEntry) []*ledger.BankEntry {
	var found []*ledger.BankEntry
	for i := range t.Entries {
		switch e := &t.Entries[i]; {
		case e.Void || e.Incoming != t.Incoming || !isReturnOf(e.Amount, back.Amount):
		case e.Amount == back.Amount:
			return nil
		default:
			found = append(found, e)
		}
	}
	return found
}

// findPaymentWithFee returns a payment of which the bank may have kept a fee in a return, or nil. It prefers the last
// one before the return.
func findPaymentWithFee(t *ledger.OwnTransfer, back *ledger.BankEntry) *ledger.BankEntry {
	fitting, passed := listPaymentsWithFee(t, back), false
	found := cmp.Or(fitting...)
	for i := range t.Entries {
		e := &t.Entries[i]
		passed = passed || e.ID == back.ID
		if slices.Contains(fitting, e) && (e.Day < back.Day || e.Day == back.Day && !passed) {
			found = e
		}
	}
	return found
}

func isNewReturn(t *ledger.OwnTransfer, e *ledger.BankEntry) bool {
	return !e.Void && e.Incoming != t.Incoming && !e.Accepted
}

// takeOutReturned makes a payment and its return less a fee void, because the payee has nothing of that payment.
func takeOutReturned(payment, back *ledger.BankEntry) {
	payment.Void, payment.Why, back.Void, back.Why = true, WhyReturned, true, WhyReturned
}

// isReturned reports whether a new return leaves a transfer incomplete, or lacks a fee.
func isReturned(t *ledger.OwnTransfer) bool {
	s := t.SumEntries()
	return s.Returned > s.Reversed && s.Net() < t.Amount || slices.ContainsFunc(t.Entries, func(e ledger.BankEntry) bool {
		return isNewReturn(t, &e) && findPaymentWithFee(t, &e) != nil
	})
}

// acceptReturns accepts a transfer's new returns, and lists the changed entries. A return less a fee is taken out with
// its payment instead.
func acceptReturns(t *ledger.OwnTransfer) []ledger.BankEntry {
	var changed []ledger.BankEntry
	for i := range t.Entries {
		back := &t.Entries[i]
		if !isNewReturn(t, back) {
			continue
		}
		if payment := findPaymentWithFee(t, back); payment != nil {
			takeOutReturned(payment, back)
			changed = append(changed, *payment)
		} else {
			back.Accepted = true
		}
		changed = append(changed, *back)
	}
	return changed
}

// compareBooked orders entries as the bank has probably booked them. The order in which they were matched or assigned
// says nothing about that.
func compareBooked(x, y ledger.BankEntry) int {
	return cmp.Or(cmp.Compare(x.Day, y.Day), cmp.Compare(len(x.Serial), len(y.Serial)), cmp.Compare(x.Serial, y.Serial))
}

// isPaidInFullOn reports whether one payment of a day has a transfer's whole amount. It may precede that day's returns.
func isPaidInFullOn(t *ledger.OwnTransfer, day date.Date) bool {
	return slices.ContainsFunc(t.Entries, func(e ledger.BankEntry) bool {
		return !e.Void && e.Incoming == t.Incoming && e.Amount == t.Amount && e.Day == day
	})
}

// mayBeResent reports whether the bank may have resent a returned payment automatically. A part that follows a return
// can hide a pending order or a batch. A return that precedes its payment belongs to another one, which has no entry.
func mayBeResent(t *ledger.OwnTransfer) bool {
	var net money.Amount
	returned := false
	for _, e := range slices.SortedFunc(slices.Values(t.Entries), compareBooked) {
		switch {
		case e.Void:
		case e.Incoming != t.Incoming:
			if net, returned = net-e.Amount, true; net < 0 && !isPaidInFullOn(t, e.Day) {
				return true
			}
		case returned && e.Amount < t.Amount:
			return true
		default:
			net += e.Amount
		}
	}
	return false
}
