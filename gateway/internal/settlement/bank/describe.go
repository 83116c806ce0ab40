package bank

// This file describes transfers, entries and balances for the statement, and finds those that need an alarm.

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	// PayWithin is how long after a round or settlement each side has to match or confirm its transfer.
	PayWithin = 30 * 24 * time.Hour
	// unpaidAfter is how long a payer has to record a payment that its payee has confirmed and that was on no list.
	unpaidAfter = 3 * 24 * time.Hour
	// UnidentifiedMax is how many unidentified entries a statement lists, and how many have an alarm at a time.
	UnidentifiedMax = 1000
)

// DescribeEntry converts a bank entry for the operators' API.
func DescribeEntry(e *ledger.BankEntry) admin.BankEntry {
	return admin.BankEntry{
		ID: e.ID, Serial: e.Serial, Day: e.Day.String(), Incoming: e.Incoming, Amount: e.Amount.String(), Account: e.Account,
		Remark: e.Remark, Transfer: e.Transfer, Why: e.Why, Void: e.Void,
	}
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
	out.Settled, out.PossiblyPaid = t.SumSettled().String(), len(b.listDoubts(t)) > 0 && t.IsPayable()
	out.Issue, _ = t.FindIssue()
	if t.Instruction.Amount > 0 {
		out.Instructed, out.InstructedAmount = t.Instruction.At, t.Instruction.Amount.String()
	}
	for i := range t.Entries {
		out.Entries = append(out.Entries, DescribeEntry(&t.Entries[i]))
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
	issue, _ := t.FindIssue()
	own, alone := t.Mark(t.Incoming), t.Of.Verdict.Why == ledger.RoundAlone
	switch {
	case issue != "":
		return true
	case !t.IsPayable() || b.IsInternal(t):
		return false
	case own == nil && t.Of.Settlement == nil: // in a round, the payee's confirmation is enough
		return !t.Received.Stands()
	}
	return !own.Stands() || !alone && !t.Received.Stands()
}

// ListUnidentified lists the entries that operators must assign or take out.
func (b *Book) ListUnidentified() ([]admin.BankEntry, error) {
	entries, err := b.view.ListUnidentified(UnidentifiedMax)
	var all []admin.BankEntry
	for i := range entries {
		all = append(all, DescribeEntry(&entries[i]))
	}
	slices.SortStableFunc(all, func(x, y admin.BankEntry) int { return cmp.Compare(x.Day, y.Day) })
	return all, err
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
	for _, e := range t.Entries {
		if !e.Incoming {
			e.Amount = -e.Amount
		}
		if !e.Void {
			s.addMoved(month, e.Day, e.Amount)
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

// isReceiptUnpaid reports whether the payee has confirmed a transfer of which the payer has no record. The payer knows
// this soon. The payee can only doubt a confirmation that no bank entry backs.
func isReceiptUnpaid(t *ledger.OwnTransfer, now time.Time) bool {
	if !t.Received.Stands() || t.Paid.Stands() || t.Of.Verdict.Why == ledger.RoundAlone {
		return false
	}
	age := now.Sub(t.Received.By.At)
	if t.Received.Revision == 0 && age > 2*PayWithin { // from before the upgrade, when the receipt alone was enough
		return false
	}
	if t.Incoming {
		return t.SumByHand() > 0 && (age >= PayWithin || t.Paid != nil)
	}
	return age >= unpaidAfter && t.Instruction.Amount == 0 && t.SumEntries().Net() < t.Amount
}

// ListAlarms returns the alarms of the kinds transfer_late, receipt_unpaid and bank_differs that should be open.
func (b *Book) ListAlarms(now time.Time) []ledger.RaiseAlarm {
	var alarms []ledger.RaiseAlarm
	for _, t := range b.Transfers {
		id := t.Of.ID + "/" + string(t.To)
		if t.Incoming {
			id = t.Of.ID + "/" + string(t.From)
		}
		add := func(what, id string, amount money.Amount) {
			alarms = append(alarms, ledger.RaiseAlarm{What: what, ID: id, Peer: t.Peer, Amount: amount})
		}
		if b.IsOpen(t) && t.IsPayable() && !t.Mark(t.Incoming).Stands() && now.Sub(t.Of.At) >= PayWithin {
			late := id
			if t.Mark(t.Incoming) != nil { // the alarm from before the reversal may have been resolved
				late += "/reversed"
			}
			add(ledger.AlarmTransferLate, late, t.Amount)
		}
		alarms = append(alarms, b.listIssueAlarms(t, now)...)
		if !b.IsInternal(t) && t.IsPayable() && isReceiptUnpaid(t, now) {
			add(ledger.AlarmReceiptUnpaid, id, t.Amount)
		}
	}
	for i := range b.loose {
		alarms = append(alarms, makeEntryAlarm(&b.loose[i]))
	}
	return alarms
}

func makeEntryAlarm(e *ledger.BankEntry) ledger.RaiseAlarm {
	return ledger.RaiseAlarm{What: ledger.AlarmBankDiffers, ID: e.ID + "/" + ledger.IssueUnidentified, Amount: e.Amount}
}

func (b *Book) listIssueAlarms(t *ledger.OwnTransfer, now time.Time) []ledger.RaiseAlarm {
	issue, amount := t.FindIssue()
	if issue == "" || issue == ledger.IssuePartial && b.isPlannedPart(t, now) {
		return nil
	}
	return []ledger.RaiseAlarm{{
		What: ledger.AlarmBankDiffers, ID: t.Reference + "/" + issue, Peer: t.Peer,
		Amount: amount,
	}}
}

// isPlannedPart reports whether this region has paid exactly the parts of a transfer that it has listed. The last one
// may still be at the bank.
func (b *Book) isPlannedPart(t *ledger.OwnTransfer, now time.Time) bool {
	open := t.Instruction.Amount - t.SumEntries().Net()
	return !t.Incoming && !t.Paid.Stands() && (open == 0 || open == t.Instruction.Last) && now.Sub(t.Of.At) < PayWithin
}
