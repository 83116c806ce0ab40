package admin

// This file adds days, rounds, settlements, transfers and alarms to the export of the state.

import (
	"cmp"
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"strings"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// allDays is later than any day that a movement can have.
const allDays = date.Date(1 << 30)

func (a *StateExport) writeClearing(v ledger.View) error {
	if a.statement == nil {
		return nil
	}
	var err error
	a.end.Complete = true
	for _, peer := range v.ListPastPeers(a.c.Self) {
		err = errors.Join(err, a.writeDays(v, peer))
	}
	return errors.Join(err, a.writeRounds(v), a.writeStatement(), v.VisitAlarms(func(r *ledger.AlarmRecord) bool {
		return a.writeLine(client.AuditLine{Alarm: &client.AuditAlarm{
			What: r.What, ID: r.ID, Peer: string(r.Peer), Open: r.IsOpen(), Cleared: r.WasCleared(),
		}})
	}))
}

// describeTotals turns what the region with the lower code owes, and what it is owed, into this region's view.
func (a *StateExport) describeTotals(peer federation.Region, aToB, bToA money.Amount) client.AuditTotals {
	if a.c.Self > peer {
		aToB, bToA = bToA, aToB
	}
	return client.AuditTotals{Payable: aToB.Fen(), Receivable: bToA.Fen()}
}

func (a *StateExport) writeDays(v ledger.View, peer federation.Region) error {
	days, err := v.PairDays(peer, 1, allDays)
	for _, d := range days {
		line := client.AuditDay{Peer: string(peer), Day: d.Day.String()}
		if c := d.Closed; c != nil {
			line.Signed, line.Entries = true, c.Sum.AToB.Count+c.Sum.BToA.Count
			line.Digest, line.Chain = hex.EncodeToString(c.Sum.Digest[:]), hex.EncodeToString(c.Chain)
			line.Totals, line.ViaCenter = a.describeTotals(peer, c.Sum.AToB.Owed(), c.Sum.BToA.Owed()), c.ViaCenter
		}
		var unread, failed error
		line.Deposit, unread = a.describeDeposit(v, peer, ledger.DepositID{Day: d.Day})
		line.Correction, failed = a.describeDeposit(v, peer, ledger.DepositID{Day: d.Day, Correction: true})
		err = cmp.Or(err, unread, failed)
		a.writeLine(client.AuditLine{Day: &line})
		err = cmp.Or(err, v.PairMovements(peer, d.Day, "", func(m ledger.PairMovement) bool {
			return a.writeLine(client.AuditLine{DayEntry: &client.AuditDayEntry{
				Peer: line.Peer, Day: line.Day, Of: m.Of.String(), ID: m.ID, Origin: string(m.Origin()), Amount: m.Owed().Fen(),
			}})
		}))
		// A day can outlive its movements, because retention deletes the older archives first.
		if unread = v.TakeArchiveError(); code.Of(unread) != code.PaymentDeleted {
			err = cmp.Or(err, unread)
		}
	}
	return err
}

func (a *StateExport) describeDeposit(v ledger.View, peer federation.Region, id ledger.DepositID) (
	*client.AuditDeposit, error,
) {
	own, err := v.OwnDeposit(peer, id)
	if own == nil {
		return nil, err
	}
	l := own.Deposit.Line()
	out := &client.AuditDeposit{Totals: a.describeTotals(peer, l.AToB, l.BToA)}
	if own.Receipt.Settlement != 0 {
		out.Settlement = ledger.FormatMonth(own.Receipt.Settlement)
	}
	return out, err
}

// writeRounds writes the rounds and the settlements, and what the bank has done about them.
func (a *StateExport) writeRounds(v ledger.View) error {
	clearings, err := v.ListClearings(0)
	for i := range clearings {
		a.writeRound(&clearings[i])
	}
	if err != nil {
		return err
	}
	transfers, err := v.ListOwnTransfers(a.c.Ledger.InForce(), clearings)
	shared := map[string]money.Amount{}
	for _, t := range transfers {
		for _, s := range t.ListShares() {
			shared[s.ID] += s.Amount
		}
		a.writeLine(client.AuditLine{Transfer: describeAuditTransfer(t)})
	}
	a.end.BalanceMonth, a.end.Allocations = a.statement.Month, true
	return errors.Join(err, v.VisitBankEntries(func(e *ledger.BankEntry) bool {
		rest := e.Share("", e.Amount-shared[e.ID])
		rest.Void = e.SumOpen() == 0
		return rest.Amount == 0 || a.writeLine(client.AuditLine{Unidentified: new(describeAuditEntry(&rest))})
	}))
}

func (a *StateExport) writeRound(r *ledger.Clearing) {
	verdict := r.Verdict
	line := client.AuditRound{ID: r.ID, Payable: verdict.IsPayable(), Disputed: verdict.Clears() && !verdict.IsPayable()}
	if verdict.Why == ledger.RoundUnconfirmed {
		line.UnconfirmedSince = r.At
	}
	if r.Settlement != nil {
		line.Settlement = describeAuditSettlement(&r.Settlement.Head, verdict)
	}
	for _, l := range r.Lines {
		peer := l.FindPeer(a.c.Self)
		if peer == "" {
			continue
		}
		part := client.AuditRoundLine{
			Peer: string(peer), Month: ledger.FormatMonth(l.Month), Totals: a.describeTotals(peer, l.AToB, l.BToA),
		}
		for _, id := range ledger.ListDepositIDs(l.Month, l.Days) {
			if id.Correction {
				part.Corrections = append(part.Corrections, id.Day.String())
			} else {
				part.Days = append(part.Days, id.Day.String())
			}
		}
		line.Lines = append(line.Lines, part)
	}
	for _, t := range r.Transfers {
		switch a.c.Self {
		case t.From:
			line.Transfers.Payable += t.Amount.Fen()
		case t.To:
			line.Transfers.Receivable += t.Amount.Fen()
		}
	}
	a.writeLine(client.AuditLine{Round: &line})
}

func describeAuditSettlement(h *ledger.SettlementHead, verdict ledger.RoundVerdict) *client.AuditSettlement {
	out := &client.AuditSettlement{Number: h.Number, Center: string(h.Center), Pending: verdict.Why == ledger.RoundPending}
	for _, p := range h.Positions {
		route := h.FindRoute(p.Region)
		out.Positions = append(out.Positions, client.AuditPosition{
			Region: string(p.Region), Via: string(route.Via), Left: route.Left,
			Totals: client.AuditTotals{Payable: p.Payable.Fen(), Receivable: p.Receivable.Fen()},
		})
	}
	return out
}

func describeAuditTransfer(t *ledger.OwnTransfer) *client.AuditTransfer {
	out := &client.AuditTransfer{
		Reference: t.Reference, Round: t.Of.ID, Month: ledger.FormatMonth(t.Of.Month), At: t.Of.At, From: string(t.From),
		To: string(t.To), Peer: string(t.Peer), Incoming: t.Incoming, Amount: t.Amount.Fen(), Payable: t.IsPayable(),
		Alone: t.Of.Verdict.Why == ledger.RoundAlone, Instructed: t.SumInstructed().Fen(),
		LastInstructed: min(t.Instruction.Last, t.SumInstructed()).Fen(),
	}
	if t.Paid.Stands() {
		out.PaidAt = t.Paid.By.At
	}
	if t.Received.Stands() {
		out.ReceivedAt = t.Received.By.At
	}
	if own := t.Mark(t.Incoming); own.Stands() && own.Revision > 0 {
		out.Serial = own.Serial
	}
	for _, s := range t.ListShares() {
		out.Entries = append(out.Entries, describeAuditEntry(&s))
	}
	return out
}

func describeAuditEntry(e *ledger.BankShare) client.AuditBankEntry {
	out := client.AuditBankEntry{
		ID: e.ID, Serial: e.Serial, Day: e.Day.String(), Amount: e.Amount.Fen(), Remark: e.Remark, Accepted: e.Accepted,
		Void: e.Void, Whole: e.Whole.Fen(), Fee: e.Fee.Fen(),
	}
	if !e.Incoming {
		out.Amount, out.Whole = -out.Amount, -out.Whole
	}
	return out
}

// writeStatement writes the balances and the uncleared amounts that operators see.
func (a *StateExport) writeStatement() error {
	var err error
	parseFen := func(yuan string) int64 { // the statement's amounts have two decimal places, and may be negative
		n, failed := strconv.ParseInt(strings.Replace(yuan, ".", "", 1), 10, 64)
		err = errors.Join(err, failed)
		return n
	}
	for i := 0; i < len(a.statement.Balances) && a.end.BalanceMonth != ""; i++ {
		b := &a.statement.Balances[i]
		a.writeLine(client.AuditLine{Balance: &client.AuditBalance{
			Peer: b.Peer, Opening: parseFen(b.Opening), Settlements: parseFen(b.Settlements), Bank: parseFen(b.Bank),
			Closing: parseFen(b.Closing),
		}})
	}
	for _, rest := range a.statement.Uncleared {
		a.writeLine(client.AuditLine{Uncleared: &client.AuditUncleared{
			Peer: rest.Peer, Days: slices.Concat(rest.Disputed, rest.Open),
			Totals: client.AuditTotals{Payable: parseFen(rest.Sums.Payable), Receivable: parseFen(rest.Sums.Receivable)},
		}})
	}
	return err
}
