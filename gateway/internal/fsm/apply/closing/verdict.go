package closing

// This file keeps each day payable once: it records which clearing rounds must not be paid, and why.

import (
	"cmp"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// Limits on what one region can cost another in one month.
const (
	unpaidMax = 32
	// waitMax is the time for which an organizer's dropped rounds may block all other rounds. Each counts at least
	// waitMin.
	waitMax = 24 * time.Hour
	waitMin = 20 * time.Second
	// confirmedMax is how many net rounds use up that time. A round needs no lines, so nothing else limits their number.
	confirmedMax = 64
	// abandonedMax is how many dropped net rounds use it up. Even a short pledge can end this region's own attempt to
	// organize, and an honest organizer narrows its round instead of dropping it.
	abandonedMax = 16
)

// listClearing lists the rounds whose days count as cleared.
func listClearing(x *journal.Tx) []*ledger.Round {
	var all []*ledger.Round
	err := x.View().JudgedRounds("", func(r *ledger.Round, verdict ledger.RoundVerdict) error {
		if verdict.Clears() {
			all = append(all, r)
		}
		return nil
	})
	if err != nil {
		x.Fail(err)
	}
	return all
}

func isDropped(x *journal.Tx, r *ledger.Round) bool {
	_, has := x.Get(state.Key(state.KeyClearing, ledger.PartDropped+r.ID))
	return has
}

func readWait(x *journal.Tx, now time.Time, organizer federation.Region) *ledger.WaitRecord {
	w := cmp.Or(state.Load[ledger.WaitRecord](x.State, state.KeyClearing, ledger.PartWaited+string(organizer)),
		&ledger.WaitRecord{Pledged: now})
	if month := ledger.FindMonth(date.Of(now)); w.Month != month {
		w.Month, w.Waited = month, 0
	}
	return w
}

// beginWait reports false for an organizer that has used up its time. Other regions can then organize undisturbed.
func beginWait(x *journal.Tx, now time.Time, organizer federation.Region) bool {
	w := readWait(x, now, organizer)
	w.Pledged = now
	x.Store(state.KeyClearing, ledger.PartWaited+string(organizer), w)
	return w.Waited < waitMax || organizer == x.Self
}

func addWait(x *journal.Tx, now time.Time, organizer federation.Region, d time.Duration) {
	w := readWait(x, now, organizer)
	w.Waited += d
	x.Store(state.KeyClearing, ledger.PartWaited+string(organizer), w)
}

func chargeWait(x *journal.Tx, now time.Time, dropped *ledger.Round) {
	least := waitMin
	if dropped.Net != nil {
		least = waitMax / abandonedMax
	}
	addWait(x, now, dropped.Organizer, max(now.Sub(readWait(x, now, dropped.Organizer).Pledged), least))
}

// findObjection returns the verdict against a round that all parties have signed, or nothing if it is payable. A round
// that is not exactly what is due may still be genuine, because a restore can have lost its days.
func findObjection(x *journal.Tx, r *ledger.Round) string {
	repeats := func(other *ledger.Round) bool { // an adjustment has no days
		return r.Overlaps(other, x.Self) || slices.ContainsFunc(r.Lines, func(l ledger.ClearingLine) bool {
			return l.FindPeer(x.Self) != "" && slices.Contains(other.Lines, l)
		})
	}
	switch {
	case x.ReplaysBefore(ledger.FormatAlarms):
	case isDropped(x, r):
		return ledger.RoundDropped
	case !areDue(x, r.Lines) && slices.ContainsFunc(listClearing(x), repeats), hasCenterDay(x, r.Lines):
		return ledger.RoundOverlaps
	}
	return ""
}

var roundAlarms = map[string]string{
	ledger.RoundDropped: ledger.AlarmRoundDropped, ledger.RoundOverlaps: ledger.AlarmRoundOverlaps,
	ledger.RoundUnverified: ledger.AlarmRoundUnverified,
	ledger.RoundDisputed:   ledger.AlarmRoundDisputed,
}

// stopRound stores a round as "do not pay" and raises its alarm. Beyond unpaidMax it only returns the objection.
func stopRound(x *journal.Tx, r *ledger.Round, verdict ledger.RoundVerdict) state.Outcome {
	same, month := 0, r.ID[:min(len(r.ID), len("2026-01"))]
	if err := state.Each(x.Txn, state.Key(state.KeyClearing, ledger.PartVerdict+month), func(d *ledger.RoundVerdict) bool {
		if *d == verdict {
			same++
		}
		return true
	}); err != nil {
		x.Fail(err)
	}
	if same >= unpaidMax && verdict.Why != ledger.RoundDisputed {
		return state.Outcome{ID: r.ID, Detail: verdict.Why}
	}
	x.Store(state.KeyClearing, ledger.PartRound+r.ID, r)
	x.Store(state.KeyClearing, ledger.PartVerdict+r.ID, &verdict)
	x.RaiseMoneyAlarm(roundAlarms[verdict.Why], r.ID, verdict.By, r.SumTransfers(x.Self))
	return state.Outcome{ID: r.ID, Detail: verdict.Why}
}

// JudgeRound stores a verdict on whether a round may be paid.
func JudgeRound(x *journal.Tx, now time.Time, c *ledger.JudgeRound) state.Outcome {
	r := state.Load[ledger.Round](x.State, state.KeyClearing, ledger.PartRound+c.Round.ID)
	old := state.Load[ledger.RoundVerdict](x.State, state.KeyClearing, ledger.PartVerdict+c.Round.ID)
	switch why := c.Verdict.Why; {
	case why == ledger.RoundUnverified && (r == nil || replacesUnverified(x, c, old)):
		return stopRound(x, &c.Round, c.Verdict)
	case why == ledger.RoundDisputed && r != nil && old == nil:
		return stopRound(x, r, c.Verdict)
	case why == ledger.RoundDisputed && old.TakesObjection(x.Format):
		old.Objector = c.Verdict.By
		x.Store(state.KeyClearing, ledger.PartVerdict+r.ID, old)
		return state.Accept(r.ID)
	case why == ledger.RoundUnverified || why == ledger.RoundDisputed || old != nil && old.Why == why:
		return state.Outcome{ID: c.Round.ID, Replay: true}
	case why == ledger.RoundAlone && r == nil && areDue(x, c.Round.Lines) &&
		state.Load[ledger.Round](x.State, state.KeyClearing, ledger.PartPledge) == nil:
		r = &c.Round
		x.Store(state.KeyClearing, ledger.PartRound+r.ID, r)
	case why == ledger.RoundRejected && old != nil && hasMovedMoney(x, r, old.Clears()):
		return state.Outcome{
			Code: code.WrongState, Detail: "A transfer of the round has been confirmed, so rejecting it " +
				"would clear the days twice. Accept it in all its regions: the next round corrects any overlap.",
			DetailZH: "该批次已有划款被确认，作废会导致重复清算。请各方均接受该批次，重叠部分由下一批次调整。",
		}
	case why == ledger.RoundAccepted && r != nil && !isAcceptable(x, r):
		return state.Outcome{
			Code: code.WrongState, Detail: "The round lacks confirmations, or this region has not found its lines of the " +
				"round. Run gateway clearing run when the other parties are available.",
			DetailZH: "该批次尚缺确认，或本统筹区未找回自己的明细。请在其他各方可用时执行 gateway clearing run。",
		}
	case old == nil || why != ledger.RoundAccepted && why != ledger.RoundRejected:
		return state.Outcome{
			Code: code.WrongState, Detail: "The round or its days have changed. See gateway clearing show.",
			DetailZH: "该批次或其业务日已有变动，请查看 gateway clearing show。",
		}
	}
	x.Store(state.KeyClearing, ledger.PartVerdict+r.ID, &c.Verdict)
	recountCleared(x, r)
	if old != nil && old.Why == ledger.RoundUnconfirmed {
		endStall(x, now, r, c.Operator)
	}
	for _, why := range []string{ledger.RoundDropped, ledger.RoundOverlaps, ledger.RoundUnverified, ledger.RoundDisputed} {
		payer.ResolveAlarm(x, now, &ledger.ResolveAlarm{
			What: roundAlarms[why], ID: r.ID, Reason: c.Verdict.Why, By: c.Operator,
		})
	}
	return state.Accept(r.ID)
}

// replacesUnverified reports whether a net round with trusted signatures but unknown lines replaces an unverified copy.
func replacesUnverified(x *journal.Tx, c *ledger.JudgeRound, old *ledger.RoundVerdict) bool {
	return c.Round.Net != nil && c.Verdict.By == x.Self && old != nil && old.Why == ledger.RoundUnverified &&
		old.By != x.Self
}

// reopenRejected raises the alarm of a rejected round again when one of its transfers is confirmed after all. If this
// region has confirmed it, the round's days count as cleared again.
func reopenRejected(x *journal.Tx, id string) {
	verdict := state.Load[ledger.RoundVerdict](x.State, state.KeyClearing, ledger.PartVerdict+id)
	if verdict == nil || verdict.Why != ledger.RoundRejected {
		return
	}
	r := state.Load[ledger.Round](x.State, state.KeyClearing, ledger.PartRound+id)
	if hasMovedMoney(x, r, false) {
		x.Store(state.KeyClearing, ledger.PartVerdict+id, &ledger.RoundVerdict{Why: ledger.RoundDisputed, By: x.Self})
		recountCleared(x, r)
	}
	if a := x.FindAlarm(ledger.AlarmRoundDisputed, id); a == nil || !a.IsOpen() {
		x.Effects.Alarms = ledger.AppendOnce(x.Effects.Alarms, ledger.Alarm{What: ledger.AlarmRoundDisputed, ID: id})
		x.OpenAlarm(&ledger.AlarmRecord{What: ledger.AlarmRoundDisputed, ID: id, Amount: r.SumTransfers(x.Self)})
	}
}

// hasMovedMoney reports whether this region has confirmed a transfer of a round, or with byAny whether any party has.
// In a netted round, a transfer between two other regions can settle this region's debt.
func hasMovedMoney(x *journal.Tx, r *ledger.Round, byAny bool) bool {
	all := state.Load[ledger.MarkTransfers](x.State, state.KeyClearing, ledger.PartMarks+r.ID)
	return all != nil && slices.ContainsFunc(all.Marks, func(m ledger.TransferMark) bool {
		t := r.Transfers[m.Transfer]
		return byAny || m.Received && t.To == x.Self || !m.Received && t.From == x.Self
	})
}

// recountCleared computes again what is cleared of the pairs and months of a round.
func recountCleared(x *journal.Tx, r *ledger.Round) {
	all := listClearing(x)
	for _, l := range r.Lines {
		peer := l.FindPeer(x.Self)
		if peer == "" {
			continue
		}
		x.Remove(state.KeyClearing, ledger.PairDayKey(ledger.PartCleared, peer, l.Month))
		for _, round := range all {
			for _, other := range round.Lines {
				if other.FindPeer(x.Self) == peer && other.Month == l.Month {
					addCleared(x, other)
				}
			}
		}
	}
}
