package admin

// This file adds days, clearing rounds and alarms to the export of the state.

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
	format, err := v.Format()
	if err != nil || a.statement == nil || format < ledger.FormatAlarms {
		return err
	}
	a.end.Complete = true
	for _, peer := range v.ListPastPeers(a.c.Self) {
		err = errors.Join(err, a.writeDays(v, peer))
	}
	return errors.Join(err, a.writeRounds(v), a.writeUncleared(), v.VisitAlarms(func(r *ledger.AlarmRecord) bool {
		return a.writeLine(client.AuditLine{
			Alarm: &client.AuditAlarm{What: r.What, ID: r.ID, Peer: string(r.Peer), Open: r.IsOpen()},
		})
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
			line.Totals = a.describeTotals(peer, c.Sum.AToB.Owed(), c.Sum.BToA.Owed())
		}
		a.writeLine(client.AuditLine{Day: &line})
		err = cmp.Or(err, v.PairMovements(peer, d.Day, "", func(m ledger.PairMovement) bool {
			return a.writeLine(client.AuditLine{DayEntry: &client.AuditDayEntry{
				Peer: line.Peer, Day: line.Day, Of: m.Of.String(), ID: m.ID, Origin: string(m.Origin()), Amount: m.Owed().Fen(),
			}})
		}))
		// A day can outlive its movements, because retention deletes the older archives first.
		if unread := v.TakeArchiveError(); code.Of(unread) != code.PaymentDeleted {
			err = cmp.Or(err, unread)
		}
	}
	return err
}

func (a *StateExport) writeRounds(v ledger.View) error {
	return v.JudgedRounds("", func(r *ledger.Round, verdict ledger.RoundVerdict) error {
		a.writeRound(r, verdict)
		return a.err
	})
}

func (a *StateExport) writeRound(r *ledger.Round, verdict ledger.RoundVerdict) {
	line := client.AuditRound{ID: r.ID, Payable: verdict.IsPayable(), Disputed: verdict.Clears() && !verdict.IsPayable()}
	if verdict.Why == ledger.RoundUnconfirmed {
		line.UnconfirmedSince = r.At
	}
	for _, l := range r.Lines {
		peer := l.FindPeer(a.c.Self)
		if peer == "" {
			continue
		}
		part := client.AuditRoundLine{
			Peer: string(peer), Month: strings.TrimSuffix(l.Month.String(), "-01"),
			Totals: a.describeTotals(peer, l.AToB, l.BToA),
		}
		for _, day := range l.ListDays() {
			part.Days = append(part.Days, day.String())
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

func (a *StateExport) writeUncleared() error {
	var err error
	parseFen := func(yuan string) int64 { // the statement's amounts have two decimal places, and may be negative
		n, failed := strconv.ParseInt(strings.Replace(yuan, ".", "", 1), 10, 64)
		err = errors.Join(err, failed)
		return n
	}
	for _, rest := range a.statement.Uncleared {
		a.writeLine(client.AuditLine{Uncleared: &client.AuditUncleared{
			Peer: rest.Peer, Days: slices.Concat(rest.Disputed, rest.Open),
			Totals: client.AuditTotals{Payable: parseFen(rest.Sums.Payable), Receivable: parseFen(rest.Sums.Receivable)},
		}})
	}
	return err
}
