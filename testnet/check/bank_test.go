package check_test

// This file changes settlements, transfers, bank entries and the bank's own list.

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/check"
)

const reference, bankDay = "GJ1", "2026-12-05"

// settled is the cleared world with the visit region as its center. Both sides have matched the paid transfer.
type settled struct {
	*cleared

	transfers map[string]*client.AuditTransfer
	payments  []check.BankPayment
}

func newSettled(c *cleared) *settled {
	s, at := &settled{cleared: c, transfers: map[string]*client.AuditTransfer{}}, noon.AddDate(0, 0, 15)
	for region, side := range c.sides {
		side.day.ViaCenter, side.day.Deposit = true, &client.AuditDeposit{Totals: side.day.Totals, Settlement: "2026-11"}
		side.round.Settlement = &client.AuditSettlement{Number: 1, Center: origin, Positions: []client.AuditPosition{
			{Region: home, Totals: c.sides[home].day.Totals, Via: origin},
			{Region: origin, Totals: c.sides[origin].day.Totals, Via: origin},
		}}
		moved := side.day.Totals.Receivable - side.day.Totals.Payable
		s.transfers[region] = &client.AuditTransfer{
			Reference: reference, Round: "r1", Month: "2026-11", At: at, From: home, To: origin, Peer: side.day.Peer,
			Incoming: region == origin, Amount: 10000, Payable: true, PaidAt: at, ReceivedAt: at, Serial: "1",
			Entries: []client.AuditBankEntry{{ID: "b-1", Serial: "1", Day: bankDay, Amount: moved}},
		}
		c.world.lines[region][len(c.world.lines[region])-1].End.BalanceMonth = "2026-12"
		c.add(region, client.AuditLine{Transfer: s.transfers[region]})
	}
	s.payments = []check.BankPayment{{
		Serial: "1", Day: bankDay, From: home, To: origin, Amount: 10000, Reference: reference,
		MatchedBy: []string{home, origin},
	}}
	return s
}

// settle returns a change of the settled world.
func settle(change func(*settled)) func(*cleared) {
	return func(c *cleared) { change(newSettled(c)) }
}

// withBank is settle with the bank's own list.
func withBank(change func(*settled)) func(*cleared) {
	return settle(func(s *settled) {
		s.f.Bank = func() []check.BankPayment { return s.payments }
		change(s)
	})
}

// wait takes the settlement from the center's books, and leaves the day's receipt for another month.
func (s *settled) wait(month string) {
	s.unclear(true)
	s.drop(origin, func(l client.AuditLine) bool { return l.Transfer != nil })
	s.sides[origin].day.Deposit.Settlement = month
}

// correct lets the first settlement have 1.00 too much, and deposits the difference for a month.
func (s *settled) correct(month string) {
	for region, side := range s.sides {
		signed := side.day.Totals
		difference := client.AuditTotals{Payable: -signed.Payable / 100, Receivable: -signed.Receivable / 100}
		side.day.Deposit.Totals.Payable -= difference.Payable
		side.day.Deposit.Totals.Receivable -= difference.Receivable
		side.day.Correction = &client.AuditDeposit{Totals: difference, Settlement: month}
		if month == "2026-11" {
			side.round.Lines[0].Corrections = []string{paidOn}
			continue
		}
		s.drop(region, func(l client.AuditLine) bool { return l.Transfer != nil || l.Round != nil })
		s.add(region, client.AuditLine{Uncleared: &client.AuditUncleared{Peer: side.day.Peer, Totals: side.day.Totals}})
		side.day.Deposit.Settlement = "2027-01"
	}
}

// route adds a region that owes the center 5.00 through the payer's region, which is its agent or its successor.
func (s *settled) route(left bool) {
	for region, side := range s.sides {
		five := client.AuditTotals{Payable: 500}
		side.round.Settlement.Positions = append(side.round.Settlement.Positions,
			client.AuditPosition{Region: "110100", Totals: five, Via: home, Left: left},
			client.AuditPosition{Region: "440100", Totals: client.AuditTotals{Receivable: 500}, Via: origin, Left: true})
		t := s.transfers[region]
		t.Amount, t.Entries[0].Amount = 10500, t.Entries[0].Amount/100*105
		side.round.Transfers.Payable, side.round.Transfers.Receivable = side.round.Transfers.Payable/100*105,
			side.round.Transfers.Receivable/100*105
	}
}

// receive replaces the payee's entries, and gives it the balance that follows from them.
func (s *settled) receive(amounts ...int64) {
	t, rest := s.transfers[origin], int64(10000)
	t.Entries, t.ReceivedAt, t.Serial = nil, time.Time{}, ""
	for i, amount := range amounts {
		rest -= amount
		t.Entries = append(t.Entries, client.AuditBankEntry{Serial: string(rune('1' + i)), Day: bankDay, Amount: amount})
	}
	s.add(origin, client.AuditLine{Balance: &client.AuditBalance{Peer: home, Opening: rest, Closing: rest}})
	s.raise("transfer_late", "r1/"+home, true)
}

// confirmByHand lets only the payee confirm the transfer, without an entry.
func (s *settled) confirmByHand() {
	s.payments = nil
	for _, t := range s.transfers {
		t.Entries, t.PaidAt = nil, time.Time{}
	}
	s.add(home, client.AuditLine{Balance: &client.AuditBalance{Peer: origin, Opening: -10000, Closing: -10000}},
		client.AuditLine{Alarm: &client.AuditAlarm{What: "transfer_late", ID: "r1/" + origin, Open: true}})
}

func (s *settled) warnPayer() {
	s.add(home, client.AuditLine{Alarm: &client.AuditAlarm{What: "receipt_unpaid", ID: "r1/" + origin, Open: true}})
}

// TestDaysAreSettledOnce (R-34, R-39, I-10) changes deposits, routes and settlements.
func TestDaysAreSettledOnce(t *testing.T) {
	const late = "is not cleared, and has no alarm"
	runTamperings(t, check.Clearing, []tampering{
		{"nothing is changed", "", settle(func(*settled) {})},
		{"in a round", "belongs to the center", settle(func(s *settled) { s.sides[home].round.Settlement = nil })},
		{"signed for a round", "not signed for the center", settle(func(s *settled) {
			s.sides[home].day.ViaCenter, s.sides[origin].day.ViaCenter = false, false
		})},
		{"two routes", "different routes", settle(func(s *settled) { s.sides[home].day.ViaCenter = false })},
		{"no deposit", "has no deposit", settle(func(s *settled) { s.wait(""); s.sides[origin].day.Deposit = nil })},
		{"invented day", "is not deposited", settle(func(s *settled) {
			s.sides[home].round.Lines[0].Days = []string{paidOn, "2026-11-21"}
		})},
		{"twice", "payable twice", settle(func(s *settled) { s.sides[home].round.Lines[0].Days = []string{paidOn, paidOn} })},
		{"two settlements", "is settled in", settle(func(s *settled) {
			s.sides[home].round.ID, s.transfers[home].Round, s.sides[home].round.Settlement.Number = "r2", "r2", 2
		})},
		{"two histories", "different versions of settlement", settle(func(s *settled) {
			s.sides[home].round.Settlement.Positions[1].Via = ""
		})},
		{"other amount", "but its deposits have", settle(func(s *settled) { s.sides[home].round.Lines[0].Totals.Payable++ })},
		{"other position", "has the position", settle(func(s *settled) {
			s.sides[home].round.Settlement.Positions[1].Totals.Payable++
		})},
		{"other transfer", "its positions need", settle(func(s *settled) { s.transfers[home].To = "440100" })},
		{"successors", "", settle(func(s *settled) { s.route(true) })},
		{"agent collects nothing", "its positions need", settle(func(s *settled) { s.route(false) })},
		{"late day waits", "", settle(func(s *settled) { s.wait("2027-01") })},
		{"late day misses the next settlement", late, settle(func(s *settled) { s.wait("2026-12") })},
		{"late day is put off", late, settle(func(s *settled) { s.wait("2027-02") })},
		{"pending settlement", "", settle(func(s *settled) {
			s.wait("2027-01")
			pending := &client.AuditSettlement{Pending: true}
			s.add(origin, client.AuditLine{Round: &client.AuditRound{ID: "r1", Settlement: pending}})
		})},
		{"transfer of a pending settlement", "is payable although", settle(func(s *settled) {
			s.sides[home].round.Payable, s.sides[home].round.Settlement.Pending = false, true
		})},
		{"silent dispute", "must not be paid", settle(func(s *settled) { s.sides[home].round.Payable = false })},
		{"second version", "and deposited with", settle(func(s *settled) { s.sides[origin].day.Deposit.Totals.Payable++ })},
		{"correction", "", settle(func(s *settled) { s.correct("2026-11") })},
		{"correction waits", "", settle(func(s *settled) { s.correct("2027-01") })},
		{"correction is late", "the correction of day", settle(func(s *settled) { s.correct("2026-12") })},
		{"correction twice", "payable twice", settle(func(s *settled) {
			s.correct("2026-11")
			s.sides[home].round.Lines[0].Corrections = []string{paidOn, paidOn}
		})},
	})
}

// TestTransfersReachTheBank (R-39, I-10) changes bank entries, confirmations, balances and alarms.
func TestTransfersReachTheBank(t *testing.T) {
	all := []tampering{
		{"transfer is missing", "its transfers have", settle(func(s *settled) { s.sides[home].round.Transfers.Payable++ })},
		{"entry counts twice", "counts twice", settle(func(s *settled) {
			s.transfers[home].Entries = append(s.transfers[home].Entries, s.transfers[home].Entries[0])
		})},
		{"serial confirms twice", "and another transfer", settle(func(s *settled) {
			again := *s.transfers[home]
			again.Round, again.Entries = "r0", nil
			s.add(home, client.AuditLine{Transfer: &again})
		})},
		{"unidentified", "is unidentified", settle(func(s *settled) {
			s.add(home, client.AuditLine{Unidentified: &client.AuditBankEntry{ID: "b-2", Day: bankDay, Amount: 1}})
		})},
		{"listed twice", "the payment lists have", settle(func(s *settled) { s.transfers[home].Instructed = 20000 })},
		{"other balance", "the balance with", settle(func(s *settled) {
			s.add(home, client.AuditLine{Balance: &client.AuditBalance{Peer: origin, Closing: 1}})
		})},
		{"unpaid", "", settle(func(s *settled) { s.receive() })},
		{"unpaid, and the alarm has ended", "is unpaid", settle(func(s *settled) {
			s.receive()
			s.world.lines[origin][0].Alarm.Cleared = true
		})},
		{"payer knows nothing", home + ": transfer GJ1 of 10000 fen is received without", settle((*settled).confirmByHand)},
		{"payee is not warned", "is received without", settle(func(s *settled) { s.confirmByHand(); s.warnPayer() })},
		{"both are warned", "", withBank(func(s *settled) {
			s.confirmByHand()
			s.warnPayer()
			s.raise("receipt_unpaid", "r1/"+home, true)
		})},
	}
	for issue, amounts := range map[string][]int64{"partial": {1}, "double": {10000, 10000}, "returned": {10000, -10000}} {
		all = append(all, tampering{issue, "is " + issue, settle(func(s *settled) { s.receive(amounts...) })},
			tampering{issue + " with an alarm", "", settle(func(s *settled) {
				s.receive(amounts...)
				s.raise("bank_differs", reference+"/"+issue, true)
			})})
	}
	for confirmed, want := range map[bool]string{false: "", true: "is partial"} {
		all = append(all, tampering{"a part before the deadline " + want, want, settle(func(s *settled) {
			own := s.transfers[home]
			if own.At, own.Entries[0].Amount = own.At.AddDate(1, 0, 0), -6000; !confirmed {
				own.PaidAt, own.ReceivedAt, own.Serial = time.Time{}, time.Time{}, ""
				s.add(home, client.AuditLine{Balance: &client.AuditBalance{Peer: origin, Opening: -4000, Closing: -4000}})
			}
		})})
	}
	runTamperings(t, check.Clearing, all)
}

// TestBothRegionsMissLateMoney (R-39, I-10): the payer has paid, and nothing has arrived.
func TestBothRegionsMissLateMoney(t *testing.T) {
	lose := func(alarm string) func(*cleared) {
		return settle(func(s *settled) {
			s.receive()
			s.transfers[home].ReceivedAt = time.Time{}
			s.add(home, client.AuditLine{Alarm: &client.AuditAlarm{What: "transfer_late", ID: "r1/" + origin + alarm}})
		})
	}
	runTamperings(t, check.Clearing, []tampering{
		{"both have an alarm", "", lose("/unconfirmed")},
		{"the payer had one only before it paid", "is not confirmed by its payee", lose("")},
	})
}

// TestSharesAndFeesAgreeWithTheBank (R-39, I-10) changes the shares of a batch, and the fee of a return.
func TestSharesAndFeesAgreeWithTheBank(t *testing.T) {
	batch := func(share, rest int64) func(*cleared) {
		return withBank(func(s *settled) {
			s.payments[0].Batch = "B"
			s.payments = append(s.payments,
				check.BankPayment{Batch: "B", Day: bankDay, From: home, Amount: 500, MatchedBy: []string{home}},
				check.BankPayment{Serial: "skipped", Day: bankDay, From: home, To: origin, Amount: 7, MatchedBy: []string{home}})
			e := client.AuditBankEntry{ID: "b-1", Serial: "B", Day: bankDay, Amount: -share, Whole: -10500}
			s.transfers[home].Entries[0] = e
			e.Amount, e.Void = -rest, true
			s.add(home, client.AuditLine{Unidentified: &e})
		})
	}
	repay := func(fee int64) func(*cleared) {
		return withBank(func(s *settled) {
			back, again, own := s.payments[0], s.payments[0], s.transfers[home]
			back.Serial, back.From, back.To, back.Fee, back.MatchedBy = "2", origin, home, 500, []string{home}
			again.Serial, again.MatchedBy = "3", []string{home}
			s.payments = append(s.payments, back, again)
			own.Entries = append(own.Entries,
				client.AuditBankEntry{ID: "b-2", Serial: "2", Day: bankDay, Amount: 9500, Fee: fee, Accepted: true},
				client.AuditBankEntry{ID: "b-3", Serial: "3", Day: bankDay, Amount: -10000})
		})
	}
	runTamperings(t, check.Clearing, []tampering{
		{"batch", "", batch(10000, 500)},
		{"shares exceed the entry", "its shares have", batch(10000, 600)},
		{"negative rest", "its shares have", batch(11000, -500)},
		{"other business counts", "but was paid for", batch(10100, 400)},
		{"return less a fee", "", repay(500)},
		{"the fee counts as paid", "but was paid for", repay(0)},
	})
}

// TestBankAgreesWithTheBooks (R-39, I-10) changes what the bank has really moved.
func TestBankAgreesWithTheBooks(t *testing.T) {
	payAgain := func(s *settled, reference string, mistake bool) {
		s.payments = append(s.payments,
			check.BankPayment{From: home, To: origin, Amount: 1, Reference: reference, Mistake: mistake})
	}
	runTamperings(t, check.Clearing, []tampering{
		{"nothing is changed", "", withBank(func(*settled) {})},
		{"invented entry", "the bank has no payment", withBank(func(s *settled) { s.payments[0].Serial = "2" })},
		{"entry of another transfer", "but was paid for", withBank(func(s *settled) { s.payments[0].Reference = "GJ2" })},
		{"lost entry", "has no bank entry", withBank(func(s *settled) { s.transfers[home].Entries = nil })},
		{"the payer has since taken over the payee", "", withBank(func(s *settled) { s.transfers[home].Peer = home })},
		{"paid twice", "that it did not owe", withBank(func(s *settled) { payAgain(s, reference, false) })},
		{"false debt", "that it did not owe", withBank(func(s *settled) { payAgain(s, "GJ2", false) })},
		{"mistake that no statement has shown", "", withBank(func(s *settled) { payAgain(s, reference, true) })},
		{"both confirm, and nothing has moved", "the bank has moved 0", withBank(func(s *settled) {
			s.transfers[home].Entries, s.transfers[origin].Entries, s.payments = nil, nil, nil
		})},
	})
}
