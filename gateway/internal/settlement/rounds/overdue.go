package rounds

// This file has the deadlines, and finds the rounds that are stalled or overlap.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/settlement/bank"
)

const (
	clearWithin = 10 * 24 * time.Hour // after the end of a month
	payWithin   = bank.PayWithin
)

// FindDeadline returns the time by which a month must be cleared.
func FindDeadline(month date.Date) time.Time {
	return (ledger.FindMonthEnd(month) + 1).Start().Add(clearWithin)
}

// FindProblems returns the alarms about stalled rounds, and the commands that dispute rounds that release 0.2.0 stored
// although they overlap. After a failed read, it still returns what it has found.
func (c *Clearer) FindProblems(v ledger.View) ([]ledger.RaiseAlarm, []state.Command, error) {
	var alarms []ledger.RaiseAlarm
	var rounds []*storedRound
	err := c.visitRounds(v, func(r *storedRound) {
		if r.verdict.Why == ledger.RoundUnconfirmed && c.Now().Sub(r.At) >= stallAfter {
			alarms = append(alarms, ledger.RaiseAlarm{
				What: ledger.AlarmRoundStalled, ID: r.ID, Peer: r.ListMissing()[0], Amount: r.SumTransfers(c.Self),
			})
		}
		if r.Net == nil && (r.verdict.Why == "" || r.verdict.Why == ledger.RoundDisputed) {
			rounds = append(rounds, r)
		}
	})
	var commands []state.Command
	for _, r := range rounds {
		overlaps := func(other *storedRound) bool { return r.Overlaps(other.Round, c.Self) }
		if r.verdict.Why == "" && slices.ContainsFunc(rounds, overlaps) {
			verdict := ledger.RoundVerdict{Why: ledger.RoundDisputed, By: c.Self}
			commands = append(commands, &ledger.JudgeRound{Round: *r.Round, Verdict: verdict})
		}
	}
	return alarms, commands, err
}
