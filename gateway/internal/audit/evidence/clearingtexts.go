package evidence

// This file reads the signed texts of the clearing. Each reader writes its result as a text again, and accepts it only
// if that is the same text. It therefore needs no other check of the syntax.

import (
	"fmt"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

func scan(text, format string, into ...any) bool {
	_, err := fmt.Sscanf(text, format, into...)
	return err == nil
}

// parseDay returns 0 for a text that is no day.
func parseDay(text string) date.Date {
	day, err := date.Parse(text)
	if err != nil {
		return 0
	}
	return day
}

func parseMonth(text string) date.Date { return parseDay(text + "-01") }

func parseClosedDay(text string) (*ledger.ClosedDay, bool) {
	const totals = "%6s owes %6s: movements %d captured %d refunded %d corrections %d\n"
	c := new(ledger.ClosedDay)
	var version int
	var day string
	ab, ba := &c.Sum.AToB, &c.Sum.BToA
	ok := scan(text, "gongji closed day %d\nday %s\n"+totals+totals+"digest %x\n", &version, &day,
		&c.A, &c.B, &ab.Count, &ab.Captured, &ab.Refunded, &ab.Corrections,
		&c.B, &c.A, &ba.Count, &ba.Captured, &ba.Refunded, &ba.Corrections, &c.Chain)
	if c.Day, c.ViaCenter = parseDay(day), version == 3; version == 1 {
		copy(c.Sum.Digest[:], c.Chain)
		c.Chain = nil
	}
	return c, ok && c.A.Valid() && c.B.Valid() && c.A < c.B && c.Day.Valid() && c.Text() == text
}

func parseReceipt(text string, day *ledger.ClosedDay) (ledger.DepositReceipt, bool) {
	var r ledger.DepositReceipt
	var month string
	ok := scan(text, "gongji deposit 1\ncenter %s epoch %d\nsettlement %s\n", &r.Center, &r.Epoch, &month)
	r.Settlement = parseMonth(month)
	return r, ok && r.Settlement.Valid() && r.Text(&ledger.Deposit{Day: *day}) == text
}

func parseLines(text string) ([]ledger.ClearingLine, bool) {
	var lines []ledger.ClearingLine
	for row := range strings.Lines(text) {
		var l ledger.ClearingLine
		var month string
		ok := scan(row, "%s days %x: %s owes %d, %s owes %d\n", &month, &l.Days, &l.A, &l.AToB, &l.B, &l.BToA)
		if l.Month = parseMonth(month); !ok || !l.Month.Valid() {
			return nil, false
		}
		lines = append(lines, l)
	}
	return lines, string(ledger.AppendLines(nil, lines)) == text
}

// parseHead does not read the transfers. They and their references must follow from the positions and routes.
func parseHead(text string) (*ledger.SettlementHead, bool) {
	h := new(ledger.SettlementHead)
	var month, cutOff string
	var digest []byte
	ok := scan(text, "gongji settlement 1\nnumber %d month %s cut-off %s\ncenter %s epoch %d\nprevious %x\n", &h.Number,
		&month, &cutOff, &h.Center, &h.Epoch, &digest)
	copy(h.Previous[:], digest)
	var err error
	h.Month = parseMonth(month)
	if h.CutOff, err = time.Parse(time.RFC3339Nano, cutOff); !ok || err != nil || !h.Month.Valid() || !h.Center.Valid() {
		return nil, false
	}
	for row := range strings.Lines(text) {
		var p ledger.ClearingPosition
		var r ledger.SettlementRoute
		switch {
		case scan(row, "%s owes %d is owed %d in its province %d and %d agent %t lines %x\n", &p.Region, &p.Payable,
			&p.Receivable, &p.LocalPayable, &p.LocalReceivable, &p.Agent, &digest):
			copy(p.Digest[:], digest)
			h.Positions, ok = append(h.Positions, p), p.Region.Valid()
		case scan(row, "%s through %s left %t\n", &r.Region, &r.Via, &r.Left):
			h.Routes, ok = append(h.Routes, r), r.Region.Valid() && r.Via.Valid()
		case strings.HasPrefix(row, "pair by pair"):
			ok = scan(row, "pair by pair %d transfers of %d\n", &h.PairTransfers, &h.PairAmount)
		}
		if !ok || len(h.Positions)+len(h.Routes) > 4*federation.MembersMax {
			return nil, false
		}
	}
	return h, h.Text() == text
}

// parseMark reads a mark with one signature, and reports whether it is about a transfer with that reference.
func parseMark(s *Signed, reference string, t ledger.Transfer) (*ledger.BankMark, bool) {
	_, said, _ := strings.Cut(s.Text, " says ")
	said, serial, _ := strings.Cut(strings.TrimSuffix(said, "\n"), " bank entry ")
	m := &ledger.BankMark{Transfer: reference, Serial: serial}
	said, m.Reversed = strings.CutPrefix(said, "not ")
	var word string
	if len(s.Signatures) != 1 || !scan(said, "%s revision %d", &word, &m.Revision) {
		return nil, false
	}
	m.Received, m.Signer, m.By.At = word == "received", federation.Region(s.Signatures[0].Region), s.Signatures[0].At
	return m, m.Text(t) == s.Text
}
