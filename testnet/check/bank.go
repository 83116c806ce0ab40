package check

// This file follows each transfer to its bank entries and balances, and to the payments that the bank has made (I-10).

import (
	"cmp"
	"slices"
	"time"

	"gongji/gateway/client"
)

// How long a problem may lack its alarm. The gateway raises each one a day earlier.
const (
	oneDay     = 24 * time.Hour
	payTime    = 31 * oneDay // for a transfer that is not confirmed, or that only the payee's word confirms
	recordTime = 4 * oneDay  // for a confirmed receipt of which the payer knows nothing
)

// BankPayment is a payment that the bank has executed. A return is a payment in the other direction.
type BankPayment struct {
	Serial    string
	Day       string // as 2026-12-31
	From, To  string // the regions that own the accounts
	Amount    int64
	Reference string // of the transfer for which it was meant, even if its remark lacks that; empty for other business
	Fee       int64  // what the bank has kept of a return's Amount
	// Batch is the serial of the payer's debit, if it differs. Payments with one serial and day are one row.
	Batch string
	// Mistake marks a payment that no payment list has asked for, and its return.
	Mistake bool
	// MatchedBy lists the regions that have matched a statement with this payment.
	MatchedBy []string
}

// FindSerial returns the serial of the payment's credit or debit.
func (b *BankPayment) FindSerial(credit bool) string {
	if credit {
		return b.Serial
	}
	return cmp.Or(b.Batch, b.Serial)
}

// regionBank has a region's transfers and bank entries.
type regionBank struct {
	month        string // of the balances; empty if the region exports none of this
	transfers    []*client.AuditTransfer
	unidentified []client.AuditBankEntry
	balances     []client.AuditBalance
}

// entryShare is the part of a bank entry that one transfer has. The reference is empty for the part that none has.
type entryShare struct {
	client.AuditBankEntry

	reference string
}

// listEntries returns the shares of each entry.
func (b *regionBank) listEntries() [][]entryShare {
	var all [][]entryShare
	split := map[string]int{} // the indexes of the entries with several shares, by ID
	add := func(e client.AuditBankEntry, reference string) {
		at, found := split[e.ID]
		if !found || e.Whole == 0 {
			at, split[e.ID], all = len(all), len(all), append(all, nil)
		}
		e.Whole = cmp.Or(e.Whole, e.Amount)
		all[at] = append(all[at], entryShare{e, reference})
	}
	for _, t := range b.transfers {
		for _, e := range t.Entries {
			add(e, t.Reference)
		}
	}
	for _, e := range b.unidentified {
		add(e, "")
	}
	return all
}

// transferBooks is a transfer with the sums of its entries. They are positive in the transfer's direction.
type transferBooks struct {
	*client.AuditTransfer

	sign      int64 // of money that moves in the transfer's direction
	net       int64
	returned  int64 // what operators have not reversed yet
	byHand    int64 // what is confirmed without an entry
	lastDay   string
	confirmed time.Time // by this region
	alarmID   string
}

func sumTransfer(t *client.AuditTransfer) *transferBooks {
	b := &transferBooks{AuditTransfer: t, sign: -1, confirmed: t.PaidAt, alarmID: t.Round + "/" + t.To}
	if t.Incoming {
		b.sign, b.confirmed, b.alarmID = 1, t.ReceivedAt, t.Round+"/"+t.From
	}
	for _, e := range t.Entries {
		if e.Void {
			continue
		}
		if b.net, b.lastDay = b.net+b.sign*e.Amount-e.Fee, max(b.lastDay, e.Day); b.sign*e.Amount < 0 && !e.Accepted {
			b.returned -= b.sign * e.Amount
		}
	}
	if !b.confirmed.IsZero() {
		b.byHand = max(t.Amount-b.net-b.returned, 0)
	}
	return b
}

// findIssue returns what is wrong with the entries of a transfer, or nothing.
func (b *transferBooks) findIssue() string {
	switch {
	case b.net > b.Amount:
		return "double"
	case b.net == b.Amount:
	case b.returned > 0:
		return "returned"
	case b.net > 0:
		return "partial"
	}
	return ""
}

func (c *regionClearing) hasAlarm(what, id string) bool { return c.raised[[2]string{what, id}] }

func (c *regionClearing) hasLateAlarm(t *transferBooks) bool {
	if !t.confirmed.IsZero() { // Resolving the alarm of an unpaid transfer says nothing about its later payment.
		return c.hasAlarm("transfer_late", t.alarmID+"/unconfirmed")
	}
	return c.hasAlarm("transfer_late", t.alarmID) || c.hasAlarm("transfer_late", t.alarmID+"/reversed")
}

// hasIssueAlarm also accepts the more urgent issue that an order can cause.
func (c *regionClearing) hasIssueAlarm(t *transferBooks) bool {
	has := func(issue string) bool { return c.hasAlarm("bank_differs", t.Reference+"/"+issue) }
	if has("overordered") && t.findIssue() == "partial" {
		return true
	}
	return has(t.findIssue())
}

// isDayOver reports whether the leaders have had time for the alarms about a bank entry of a day.
func (p *checkRun) isDayOver(day string) bool {
	start, err := time.Parse(time.DateOnly, day)
	return err != nil || p.hasPassed(start.Add(oneDay-beijingOffset))
}

func (p *checkRun) checkBank(c *regionClearing) {
	if c.bank.month == "" {
		return
	}
	var transfers []*transferBooks
	for _, t := range c.bank.transfers {
		transfers = append(transfers, sumTransfer(t))
	}
	p.checkRoundTransfers(c)
	p.checkEntries(c, transfers)
	// A transfer needs no more money once this region has taken over its other side.
	external := slices.DeleteFunc(slices.Clone(transfers), func(t *transferBooks) bool { return t.Peer == c.Code })
	for _, t := range external {
		p.checkTransfer(c, t)
	}
	p.checkBalances(c, external)
	if p.f.Bank != nil {
		payments := p.f.Bank()
		p.checkStatements(c, payments)
		p.checkPayments(c, transfers, payments)
	}
}

func (p *checkRun) checkRoundTransfers(c *regionClearing) {
	for _, r := range c.rounds {
		var sum client.AuditTotals
		for _, t := range c.bank.transfers {
			switch {
			case t.Round != r.ID:
			case t.Payable && !r.Payable && (r.Settlement == nil || !r.Disputed): // a hub still passes on others' money
				p.report.addFailure(Clearing, "%s: transfer %s is payable although %s is not", c.Code, t.Reference, r.ID)
			case t.From == c.Code:
				sum.Payable += t.Amount
			case t.To == c.Code:
				sum.Receivable += t.Amount
			}
		}
		if sum != r.Transfers {
			p.report.addFailure(Clearing, "%s: %s asks for %+v, but its transfers have %+v", c.Code, r.ID, r.Transfers, sum)
		}
	}
}

// checkEntries checks that each bank entry counts once, also if operators have only typed its serial.
func (p *checkRun) checkEntries(c *regionClearing, transfers []*transferBooks) {
	p.checkShares(c)
	for _, t := range transfers {
		if t.byHand > 0 && t.Serial != "" && slices.ContainsFunc(transfers, func(o *transferBooks) bool {
			return o != t && o.Incoming == t.Incoming && o.Serial == t.Serial
		}) {
			p.report.addFailure(Clearing, "%s: bank entry %s confirms %s and another transfer", c.Code, t.Serial, t.Reference)
		}
	}
	for _, e := range c.bank.unidentified {
		if !e.Void && p.isDayOver(e.Day) && !c.hasAlarm("bank_differs", e.ID+"/unidentified") {
			p.report.addFailure(Clearing, "%s: bank entry %s is unidentified, and has no alarm event", c.Code, e.Serial)
		}
	}
}

// checkShares checks that an entry's shares add up to it, and that no other entry has the same row.
func (p *checkRun) checkShares(c *regionClearing) {
	counted := map[client.AuditBankEntry]string{}
	for _, shares := range c.bank.listEntries() {
		e, reference := shares[0], cmp.Or(shares[0].reference, "no transfer")
		row := client.AuditBankEntry{Serial: e.Serial, Day: e.Day, Amount: e.Whole, Remark: e.Remark}
		if first := counted[row]; first != "" && !e.Void {
			p.report.addFailure(Clearing, "%s: bank entry %s counts twice, for %s and %s", c.Code, e.Serial, first, reference)
		} else if !e.Void {
			counted[row] = reference
		}
		var sum int64
		for _, s := range shares {
			sum += max(s.Amount, -s.Amount) // An excess must not cancel out with a negative rest.
		}
		if sum != max(e.Whole, -e.Whole) {
			p.report.addFailure(Clearing, "%s: bank entry %s has %d fen, but its shares have %d", c.Code, e.Serial, e.Whole, sum)
		}
	}
}

// checkTransfer checks that a transfer has an alarm unless it is complete or not due yet.
func (p *checkRun) checkTransfer(c *regionClearing, t *transferBooks) {
	fail := func(problem string) {
		p.report.addFailure(Clearing, "%s: transfer %s of %d fen is %s, and has no alarm event", c.Code, t.Reference,
			t.Amount, problem)
	}
	late := p.hasPassed(t.At.Add(payTime))
	issue := t.findIssue()
	planned := issue == "partial" && !late && t.confirmed.IsZero() // An agent passes on what it has.
	if issue != "" && !planned && p.isDayOver(t.lastDay) && !c.hasIssueAlarm(t) {
		fail(issue)
	}
	if t.Instructed > t.Amount {
		p.report.addFailure(Clearing, "%s: the payment lists have %d fen for transfer %s of %d", c.Code, t.Instructed,
			t.Reference, t.Amount)
	}
	if !t.Payable {
		return
	}
	inRound := slices.ContainsFunc(c.rounds, func(r *client.AuditRound) bool {
		return r.ID == t.Round && r.Settlement == nil
	})
	switch {
	case !late || c.hasLateAlarm(t):
	case t.confirmed.IsZero() && (!inRound || t.ReceivedAt.IsZero()): // in a round, the payee's word is enough
		fail("unpaid")
	case t.ReceivedAt.IsZero() && !t.Alone && p.isDayOver(formatDay(t.confirmed)):
		fail("not confirmed by its payee")
	}
	if p.isReceiptUnpaid(t, inRound) && !c.hasAlarm("receipt_unpaid", t.alarmID) {
		fail("received without a payment")
	}
}

func (p *checkRun) isReceiptUnpaid(t *transferBooks, inRound bool) bool {
	switch {
	case t.ReceivedAt.IsZero() || !t.PaidAt.IsZero() || t.Alone:
		return false
	case inRound && p.now.Sub(t.ReceivedAt) > payTime+payTime/2: // up to release 0.3.0, the receipt alone was enough
		return false
	case t.Incoming:
		return t.byHand > 0 && p.hasPassed(t.ReceivedAt.Add(payTime))
	}
	return t.Instructed == 0 && t.net < t.Amount && p.hasPassed(t.ReceivedAt.Add(recordTime))
}

// checkBalances calculates the statement's balances again. A month's transfers are paid in the month after it.
func (p *checkRun) checkBalances(c *regionClearing, transfers []*transferBooks) {
	month, _ := time.Parse(monthLayout, c.bank.month) // a wrong month gives wrong balances, which are reported
	next := month.AddDate(0, 1, 0).Format(time.DateOnly)
	want, got := map[string]client.AuditBalance{}, map[string]client.AuditBalance{}
	for _, t := range transfers {
		b := want[t.Peer]
		if t.Payable && t.Month < c.bank.month {
			b.Opening += t.sign * t.Amount
		} else if t.Payable && t.Month == c.bank.month {
			b.Settlements += t.sign * t.Amount
		}
		byHand := client.AuditBankEntry{Day: formatDay(t.confirmed), Amount: t.sign * t.byHand}
		for _, e := range append(slices.Clone(t.Entries), byHand) {
			if e.Amount -= t.sign * e.Fee; !e.Void && e.Day < next {
				b.Opening -= e.Amount
			} else if !e.Void {
				b.Bank += e.Amount
			}
		}
		b.Closing = b.Opening + b.Settlements - b.Bank
		want[t.Peer] = b
	}
	for _, b := range c.bank.balances {
		if _, known := want[b.Peer]; !known {
			want[b.Peer] = client.AuditBalance{}
		}
		got[b.Peer] = client.AuditBalance{Opening: b.Opening, Settlements: b.Settlements, Bank: b.Bank, Closing: b.Closing}
	}
	for peer, b := range want {
		if got[peer] != b {
			p.report.addFailure(Clearing, "%s: the balance with %s is %+v, but the transfers and entries give %+v", c.Code,
				peer, got[peer], b)
		}
	}
}

// checkStatements compares a region's entries with the bank's payments in the statements that it has matched.
func (p *checkRun) checkStatements(c *regionClearing, payments []BankPayment) {
	rest := slices.DeleteFunc(slices.Clone(payments), func(b BankPayment) bool {
		return !slices.Contains(b.MatchedBy, c.Code)
	})
	for _, shares := range c.bank.listEntries() {
		var row []BankPayment
		e := shares[0]
		rest = slices.DeleteFunc(rest, func(b BankPayment) bool {
			found := b.FindSerial(e.Whole > 0) == e.Serial && b.Day == e.Day &&
				(b.From != c.Code || e.Whole < 0) && (b.To != c.Code || e.Whole > 0)
			if found {
				row = append(row, b)
			}
			return found
		})
		p.checkRow(c, shares, row)
	}
	for _, b := range rest {
		if b.Reference != "" {
			p.report.addFailure(Clearing, "%s: payment %s of a matched statement has no bank entry", c.Code, b.Serial)
		}
	}
}

// checkRow compares an entry's shares with the payments that the bank has booked in its row.
func (p *checkRun) checkRow(c *regionClearing, shares []entryShare, row []BankPayment) {
	var sum int64
	e, meant := shares[0], map[string]int64{}
	for _, b := range row {
		if meant[b.Reference] += b.Amount; e.Whole > 0 {
			sum += b.Amount - b.Fee
		} else {
			sum -= b.Amount
		}
	}
	if sum != e.Whole {
		p.report.addFailure(Clearing, "%s: the bank has no payment for entry %s of %d fen", c.Code, e.Serial, e.Whole)
		return
	}
	for _, s := range shares {
		if counted := max(s.Amount, -s.Amount) + s.Fee; !s.Void && s.reference != "" && counted != meant[s.reference] {
			p.report.addFailure(Clearing, "%s: bank entry %s counts %d fen for %s, but was paid for %v", c.Code, e.Serial,
				counted, s.reference, meant)
		}
	}
}

// checkPayments compares what the bank has really moved with what was owed.
func (p *checkRun) checkPayments(c *regionClearing, transfers []*transferBooks, payments []BankPayment) {
	overpaid := map[string]int64{} // what this region has paid as its lists said, beyond what it owed
	for _, b := range payments {
		if !b.Mistake && b.Reference != "" && b.From == c.Code {
			overpaid[b.Reference] += b.Amount
		}
	}
	for _, t := range transfers {
		moved, listed, matched := sumPayments(t, c.Code, payments)
		if delete(overpaid, t.Reference); !t.Incoming && t.Payable {
			overpaid[t.Reference] = listed - t.Amount
		} else if !t.Incoming {
			overpaid[t.Reference] = listed
		}
		believed := matched && !t.confirmed.IsZero() && p.hasPassed(t.confirmed.Add(payTime)) && !c.isDoubted(t.Reference)
		if peer := p.findJudged(t.Peer); moved < t.Amount && believed && peer != nil && peer != c &&
			!peer.isDoubted(t.Reference) {
			p.report.addFailure(Clearing, "%s: transfer %s of %d fen is confirmed without an alarm event, but the bank has "+
				"moved %d", c.Code, t.Reference, t.Amount, moved)
		}
	}
	for reference, amount := range overpaid {
		if amount > 0 {
			p.report.addFailure(Clearing, "%s has paid %d fen for %s that it did not owe", c.Code, amount, reference)
		}
	}
}

// sumPayments returns what has stayed with a transfer's payee, the same without mistakes, and whether a region has
// matched all of it.
func sumPayments(t *transferBooks, region string, payments []BankPayment) (int64, int64, bool) {
	var moved, listed int64
	matched := true
	payer := []string{t.From, region} // a successor pays from its own account
	if t.Incoming {
		payer[1] = t.Peer
	}
	for _, b := range payments {
		if b.Reference != t.Reference {
			continue
		}
		if !slices.Contains(payer, b.From) {
			b.Amount = -b.Amount
		}
		if moved, matched = moved+b.Amount, matched && slices.Contains(b.MatchedBy, region); !b.Mistake {
			listed += b.Amount
		}
	}
	return moved, listed, matched
}

// isDoubted reports whether a region has any alarm about a transfer.
func (c *regionClearing) isDoubted(reference string) bool {
	return slices.ContainsFunc(c.bank.transfers, func(t *client.AuditTransfer) bool {
		b := sumTransfer(t)
		return t.Reference == reference &&
			(c.hasIssueAlarm(b) || c.hasAlarm("receipt_unpaid", b.alarmID) || c.hasLateAlarm(b))
	})
}
