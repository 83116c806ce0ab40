package clearing

// This file finds money that is not cleared or paid in time, and raises alarms about it.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/settlement/center"
	"gongji/gateway/internal/settlement/rounds"
	"gongji/gateway/internal/support/lists"
)

// rest is what no round or settlement has cleared with one peer.
type rest struct {
	due  []ledger.ClearingLine // signed days, by month
	days []ledger.PairDay      // past days that have movements or differences and are not signed
	open []ledger.ClearingLine // this region's totals of those days
	held []ledger.ClearingLine // of disputed and unconfirmed rounds, which count as cleared and are not paid

	deposited []center.Waiting // signed days that wait for a settlement
}

func (r *rest) listSigned() []ledger.ClearingLine {
	lines := slices.Clone(r.due)
	for _, w := range r.deposited {
		lines = append(lines, w.Line)
	}
	return lines
}

// listHeld lists this region's lines of disputed and unconfirmed rounds, by peer.
func (c *Clearer) listHeld(v ledger.View) (map[federation.Region][]ledger.ClearingLine, error) {
	held := map[federation.Region][]ledger.ClearingLine{}
	clearings, err := v.ListClearings(0)
	for _, r := range clearings {
		for _, l := range r.Lines {
			if r.Verdict.Clears() && !r.Verdict.IsPayable() {
				held[l.FindPeer(c.Self)] = append(held[l.FindPeer(c.Self)], l)
			}
		}
	}
	return held, err
}

// visitRests visits each region with which this one has days.
func (c *Clearer) visitRests(v ledger.View, visit func(peer federation.Region, r *rest)) error {
	v = v.Live() // Only closed days are archived, and the state keeps their sums.
	held, err := c.listHeld(v)
	for _, peer := range v.ListPastPeers(c.Self) {
		r, failed := c.readRest(v, peer)
		if err = cmp.Or(err, failed); failed != nil {
			continue
		}
		r.held = held[peer]
		visit(peer, &r)
	}
	return err
}

func (c *Clearer) readRest(v ledger.View, peer federation.Region) (rest, error) {
	today := date.Of(c.Now())
	due, err := v.ListDue(c.Self, peer, 1, ledger.FindMonth(today))
	days, unread := v.PairDays(peer, 1, today-1)
	deposited, unlisted := center.ListWaiting(v, peer)
	err = errors.Join(err, unread, unlisted)
	r := rest{due: due, deposited: deposited, days: slices.DeleteFunc(days, func(d ledger.PairDay) bool {
		return d.Closed != nil || !d.Moved && d.Differences == 0
	})}
	for _, d := range r.days {
		sum, failed := v.SumDay(peer, d.Day, "")
		err = errors.Join(err, failed)
		r.open = append(r.open, ledger.ClearingLine{
			A: min(c.Self, peer), B: max(c.Self, peer), Month: ledger.FindMonth(d.Day),
			AToB: sum.AToB.Owed(), BToA: sum.BToA.Owed(),
		})
	}
	return r, err
}

// sumLate returns the months that are past their deadline, each with what the two regions owe each other in all.
func (r *rest) sumLate(now time.Time) map[string]money.Amount {
	late := map[string]money.Amount{}
	for _, l := range slices.Concat(r.due, r.open, r.held) {
		if !now.Before(rounds.FindDeadline(l.Month)) {
			late[ledger.FormatMonth(l.Month)] += l.Gross()
		}
	}
	for _, w := range r.deposited { // a day that has missed its cut-off is on time for the next settlement
		if !now.Before(rounds.FindDeadline(w.Settlement)) {
			late[ledger.FormatMonth(w.Line.Month)] += w.Line.Gross()
		}
	}
	return late
}

// resolveCleared returns the commands that resolve a peer's open alarms about months of which nothing is left.
func (r *rest) resolveCleared(v ledger.View, peer federation.Region) []state.Command {
	var commands []state.Command
	left := slices.Concat(r.listSigned(), r.open, r.held)
	v.VisitOpenAlarms(func(a ledger.Alarm) bool {
		month, ofPeer := strings.CutPrefix(a.ID, string(peer)+"/")
		if a.What == ledger.AlarmClearingLate && ofPeer &&
			!slices.ContainsFunc(left, func(l ledger.ClearingLine) bool { return ledger.FormatMonth(l.Month) == month }) {
			commands = append(commands, ledger.NewResolveCleared(a.What, a.ID))
		}
		return true
	})
	return commands
}

// findLateMonths returns the alarms of late months, and the commands that resolve those of cleared months. It also sets
// the gauge, which stays above zero after an operator has resolved the alarm.
func (c *Clearer) findLateMonths(v ledger.View) ([]ledger.RaiseAlarm, []state.Command, error) {
	var alarms []ledger.RaiseAlarm
	var cleared []state.Command
	err := c.visitRests(v, func(peer federation.Region, r *rest) {
		cleared = append(cleared, r.resolveCleared(v, peer)...)
		late := r.sumLate(c.Now())
		if c.Overdue != nil {
			c.Overdue.WithLabelValues(string(peer)).Set(float64(len(late)))
		}
		for _, month := range lists.Keys(late) {
			alarms = append(alarms, ledger.RaiseAlarm{
				What: ledger.AlarmClearingLate, ID: string(peer) + "/" + month, Peer: peer, Amount: late[month],
			})
		}
	})
	if err != nil { // an unread round may hold up a month
		cleared = nil
	}
	return alarms, cleared, err
}

// findBankProblems returns the alarms about transfers and bank entries, and the commands that resolve those that are
// over.
func (c *Clearer) findBankProblems(v ledger.View) ([]ledger.RaiseAlarm, []state.Command, error) {
	b, err := bank.ReadBook(v, c.Ledger.InForce())
	alarms := b.ListAlarms(c.Now())
	if err != nil {
		return slices.DeleteFunc(alarms, func(a ledger.RaiseAlarm) bool {
			return a.What != ledger.AlarmTransferLate
		}), nil, err
	}
	var over []state.Command
	kinds := []string{ledger.AlarmTransferLate, ledger.AlarmBankDiffers, ledger.AlarmReceiptUnpaid}
	v.VisitOpenAlarms(func(open ledger.Alarm) bool {
		if slices.Contains(kinds, open.What) &&
			!slices.ContainsFunc(alarms, func(a ledger.RaiseAlarm) bool { return a.What == open.What && a.ID == open.ID }) {
			over = append(over, ledger.NewResolveCleared(open.What, open.ID))
		}
		return true
	})
	return alarms, over, nil
}

// findProblems returns the commands for alarms that are new, have grown or are over, and for rounds that release 0.2.0
// stored although they overlap.
func (c *Clearer) findProblems(v ledger.View) ([]state.Command, error) {
	alarms, commands, err := c.findLateMonths(v)
	unpaid, over, unread := c.findBankProblems(v)
	alarms, commands = append(alarms, unpaid...), append(commands, over...)
	stalled, disputes, unlisted := c.rounds().FindProblems(v)
	alarms, err = append(alarms, stalled...), errors.Join(err, unread, unlisted)
	for _, a := range alarms {
		stored, failed := v.Alarm(a.What, a.ID)
		if err = errors.Join(err, failed); stored == nil || stored.Amount < a.Amount || stored.WasCleared() {
			commands = append(commands, &a)
		}
	}
	return append(commands, disputes...), err
}

// RaiseAlarms raises an alarm for each month that is not cleared in time, and for each round and transfer that is not
// confirmed in time. A failed read suppresses no other alarm.
func (c *Clearer) RaiseAlarms(ctx context.Context) error {
	var unread error
	commands, err := readState(ctx, c, func(v ledger.View) ([]state.Command, error) {
		var found []state.Command
		found, unread = c.findProblems(v.Live())
		return found, nil
	})
	for i := 0; i < len(commands) && err == nil; i++ {
		err = c.propose(ctx, commands[i])
	}
	return errors.Join(err, unread)
}
