package bank

// This file prepares the two commands with which operators decide about a transfer without a statement.

import (
	"cmp"
	"context"
	"slices"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// PlanConfirmation returns the command that confirms this region's side of a transfer with a bank entry's serial. find
// chooses the transfer. If an unidentified or reversed entry has that serial, it counts for the transfer instead, which
// is then confirmed only if its entries add up.
func (o *Office) PlanConfirmation(
	ctx context.Context, find func(*Book) (*ledger.OwnTransfer, error), serial string,
) (*ledger.BookBank, error) {
	return withBook(ctx, o, func(b *Book) (*ledger.BookBank, error) {
		t, err := find(b)
		if err != nil {
			return nil, err
		}
		c := &ledger.BookBank{Kind: ledger.BookConfirm}
		loose, err := b.findLooseEntry(t, serial)
		if err != nil {
			return nil, err
		}
		if listed := t.Instruction.Amount; loose == nil && listed > 0 && listed < t.Amount {
			return nil, refuse("Only %s of this transfer has been on payment lists, and a confirmation covers all of it. "+
				"Match the bank statement instead.", "该划款只有 %s 元列入过付款清单，而确认针对整笔划款。请改为匹配银行对账单。", listed)
		}
		if loose != nil {
			bindEntry(t, loose)
			c.Entries = append(c.Entries, *loose)
		}
		if c.Transfers = append(c.Transfers, t.Book); loose != nil &&
			(t.SumEntries().Net() < t.Amount || t.Mark(t.Incoming).Stands()) {
			return c, nil
		}
		return c, o.addMark(c, t, serial, false)
	})
}

// HasUnidentified reports whether an unidentified entry has a serial.
func (b *Book) HasUnidentified(serial string) bool {
	return slices.ContainsFunc(b.loose, func(e ledger.BankEntry) bool { return e.Serial == serial })
}

// hasRoomFor reports whether a transfer lacks an entry's amount, or has a new return that may belong to it.
func hasRoomFor(t *ledger.OwnTransfer, e *ledger.BankEntry) bool {
	return e.Amount <= t.Amount-t.SumEntries().Net() || slices.ContainsFunc(t.Entries, func(back ledger.BankEntry) bool {
		return isNewReturn(t, &back) && isRival(t, e.Amount, &back)
	})
}

// rankEntry orders the entries that share a serial, as the rows of a batch and those of different days can. The best
// has not been taken out, has the other region's account, and is the newest and largest.
func (b *Book) rankEntry(t *ledger.OwnTransfer, e *ledger.BankEntry) []int64 {
	rank := []int64{0, 0, int64(e.Day), e.Amount.Fen()}
	if !e.Void {
		rank[0] = 1
	}
	if isAccount(e.Account, b.findAccount(t.Peer).Number) {
		rank[1] = 1
	}
	return rank
}

// findLooseEntry returns the stored entry with a serial that can count for a transfer, or nil if there is none. It
// returns an error if the serial belongs to another transfer, or to an entry that does not fit.
func (b *Book) findLooseEntry(t *ledger.OwnTransfer, serial string) (*ledger.BankEntry, error) {
	var loose, other *ledger.BankEntry
	err := b.view.VisitBankEntries(func(e *ledger.BankEntry) bool {
		switch {
		case e.Serial != serial:
		case e.Incoming == t.Incoming && (e.Transfer == "" || e.Void) && hasRoomFor(t, e) && !b.isCounted(e):
			if loose == nil || slices.Compare(b.rankEntry(t, e), b.rankEntry(t, loose)) > 0 {
				loose = e
			}
		default:
			other = e
		}
		return true
	})
	used := slices.IndexFunc(b.Transfers, func(u *ledger.OwnTransfer) bool {
		mark := u.Mark(u.Incoming)
		return u != t && u.Incoming == t.Incoming && mark.Stands() && mark.Serial == serial &&
			(loose == nil || u.SumByHand() > 0)
	})
	switch {
	case err != nil:
		return nil, err
	case used >= 0:
		return nil, reject("The bank entry %q already confirms the transfer %s. Each entry counts once, so give the serial "+
			"number of this transfer's own entry, with its date if the bank reuses numbers.",
			"银行流水 %q 已用于确认划款 %s。每笔流水只能使用一次，请填写本笔划款自己的流水号；如银行重复使用流水号，请附上日期。",
			serial, b.Transfers[used].Reference)
	case loose != nil && loose.Why == WhyReturned:
		return nil, reject("The bank has returned the payment %q. Give the serial number of a payment that has arrived.",
			"付款 %q 已被银行退回。请填写已到账付款的流水号。", serial)
	case loose == nil && other != nil:
		return nil, reject("The bank entry %q of %s over %s is already counted, or its direction or amount does not "+
			"fit the %s that this transfer lacks. Give the serial number of this transfer's own entry, with its date if the "+
			"bank reuses numbers.",
			"银行流水 %q（%s，%s 元）已经计入，或其方向、金额与本笔划款尚差的 %s 元不符。请填写本笔划款自己的流水号；如银行重复使用流水号，请附上日期。",
			serial, other.Day, other.Amount, t.Amount-t.SumEntries().Net())
	}
	return loose, nil
}

// PlanReversal returns the command that takes back this region's side of a transfer, or takes out one entry. id is the
// transfer's reference or the entry's ID. If the bank has returned the money, both entries stay in the books. Otherwise
// the match was wrong, and its entries no longer count. A transfer that is possibly paid only loses that mark.
func (o *Office) PlanReversal(ctx context.Context, id string) (*ledger.BookBank, error) {
	return withBook(ctx, o, func(b *Book) (*ledger.BookBank, error) {
		c := &ledger.BookBank{Kind: ledger.BookReverse}
		one, err := b.view.BankEntry(id)
		t := b.findTransfer(cmp.Or(one, &ledger.BankEntry{Transfer: id}).Transfer)
		if err != nil {
			return nil, err
		}
		switch {
		case t != nil && one == nil && b.findLooseReturn(t) != nil:
			err = o.assignReturn(b, c, t, b.findLooseReturn(t))
			c.Entries = keepLastChanges(c.Entries)
			return c, err
		case t != nil && one == nil && b.isOnlyInDoubt(t):
			c.Checks = append(c.Checks, b.makeCheck(t, b.listDoubts(t)))
			return c, nil
		case one != nil && !one.Void && t == nil:
			one.Void = true
			c.Entries = append(c.Entries, *one)
			return c, nil
		case t == nil || one != nil && one.Void || one == nil && t.SumEntries().Moved == t.SumEntries().Reversed &&
			t.SumEntries().Returned == t.SumEntries().Reversed && !t.Mark(t.Incoming).Stands():
			return nil, reject("Nothing can be reversed for %q. Give the reference of a confirmed or matched transfer, or "+
				"the ID of a bank entry (b-…), as gateway clearing show lists them.",
				"%q 没有可冲正的内容。请按 gateway clearing show 所列，填写已确认或已匹配划款的参考码，或银行流水编号（b-…）。", id)
		}
		return c, o.reverseTransfer(b, c, t, one)
	})
}

// keepLastChanges leaves out the earlier states of an entry that one command changes twice.
func keepLastChanges(entries []ledger.BankEntry) []ledger.BankEntry {
	var kept []ledger.BankEntry
	for i, e := range entries {
		if !slices.ContainsFunc(entries[i+1:], func(later ledger.BankEntry) bool { return later.ID == e.ID }) {
			kept = append(kept, e)
		}
	}
	return kept
}

func (b *Book) isOnlyInDoubt(t *ledger.OwnTransfer) bool {
	issue, _ := t.FindIssue()
	return t.IsPayable() && len(b.listDoubts(t)) > 0 && issue != ledger.IssueReturned && (!t.Incoming || issue == "")
}

// adjustInstruction returns what counts as listed after a reversal. That amount comes back only as a copy. It includes
// what was paid or confirmed without a list on record. Only a return of a listed payment takes an amount off, and only
// if there has never been a copy. settled is what counted as paid before.
func adjustInstruction(
	t *ledger.OwnTransfer, before ledger.BankSums, settled money.Amount, forReturns bool,
) ledger.Instruction {
	next := t.Instruction
	switch after := t.SumEntries(); {
	case t.Incoming:
	case after.Reversed > before.Reversed && after.Moved == before.Moved && settled == before.Net():
		next.Copied = next.Copied || next.Amount > 0 && !followsLists(t, before)
		if !next.Copied {
			next.Amount = max(next.Amount-after.Reversed+before.Reversed, 0)
		}
	case max(settled, before.Moved, next.Amount) > 0:
		paid := min(max(settled, before.Moved-before.Reversed), t.Amount)
		// A part that was paid again from a copy was listed only once, so only one payment can exceed the lists. A
		// confirmation by hand can stand for any number of payments.
		if forReturns && settled == before.Net() || next.Copied && next.Amount > 0 && settled < t.Amount ||
			settled <= findLargestPayment(t) {
			paid = min(paid, max(findLargestPayment(t), settled-before.Net()))
		}
		next.Transfer, next.Amount, next.Copied = t.Reference, max(next.Amount, paid), true
	}
	return next
}

// followsLists reports whether a transfer's payments are those of its lists, with or without the last part. Otherwise a
// returned payment may have been sent twice, and a part that is still at the bank would become new in its place.
func followsLists(t *ledger.OwnTransfer, before ledger.BankSums) bool {
	kept, _ := pairReturns(t)
	listed, last := t.Instruction.Amount, t.Instruction.Last
	unmatched := listed - before.Moved + before.Reversed
	allReturned := listed == last && len(kept) == 0 && hasPaymentOf(t, last) // however often the only part was sent
	return (unmatched == 0 || unmatched == last || allReturned) &&
		!slices.ContainsFunc(t.Entries, func(e ledger.BankEntry) bool {
			return !e.Void && e.Incoming != t.Incoming && slices.Contains(kept, e.Amount)
		})
}

func findLargestPayment(t *ledger.OwnTransfer) money.Amount {
	var largest money.Amount
	for _, e := range t.Entries {
		if e.Incoming == t.Incoming {
			largest = max(largest, e.Amount)
		}
	}
	return largest
}

// reverseTransfer takes out one entry of a transfer, or with nil reverses all of it.
func (o *Office) reverseTransfer(b *Book, c *ledger.BookBank, t *ledger.OwnTransfer, one *ledger.BankEntry) error {
	before, serial := t.SumEntries(), cmp.Or(t.Mark(t.Incoming), &ledger.BankMark{Serial: "-"}).Serial
	returned, settled := isReturned(t), t.SumSettled()
	if err := b.checkReturns(t); one == nil && err != nil {
		return err
	}
	switch payment, back := findNamedReturn(t, one); {
	case back != nil:
		takeOutReturned(payment, back)
		c.Entries, one = append(c.Entries, *payment, *back), nil
	case one == nil && returned:
		c.Entries = append(c.Entries, acceptReturns(t)...)
	case one != nil || t.SumByHand() == 0: // otherwise only the confirmation goes, and what the bank has moved stays
		c.Entries = append(c.Entries, takeOut(t, one)...)
	}
	if net := t.SumEntries().Net(); net < min(before.Net(), 0) {
		return refuse("This payment has a return, which would then count alone. Reverse the return's entry first.",
			"该笔付款有退回流水，剔除后将只剩退回。请先冲正退回的那笔流水。")
	}
	c.Transfers = append(c.Transfers, t.Book)
	after, stands := t.SumEntries(), t.Mark(t.Incoming).Stands()
	complete := after.Net() >= t.Amount
	if next := adjustInstruction(t, before, settled, one == nil && returned); next != t.Instruction {
		c.Instructions = append(c.Instructions, next)
	}
	switch {
	case complete && !stands: // a return was taken out
		return o.addMark(c, t, findLastSerial(t), false)
	case complete && returned: // it has already been paid again
	case one == nil || !complete && stands && one.Incoming == t.Incoming && before.Moved-before.Reversed >= t.Amount:
		return o.addMark(c, t, serial, true)
	}
	return nil
}

// takeOut makes one entry of a transfer void, or with nil all of them, and lists them.
func takeOut(t *ledger.OwnTransfer, one *ledger.BankEntry) []ledger.BankEntry {
	var changed []ledger.BankEntry
	for i := range t.Entries {
		if e := &t.Entries[i]; !e.Void && (one == nil || e.ID == one.ID) {
			e.Void, e.Why = true, WhyReversed
			changed = append(changed, *e)
		}
	}
	return changed
}
