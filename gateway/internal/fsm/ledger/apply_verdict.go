package ledger

// This file keeps each day payable once: it records which clearing rounds must not be paid, and why.

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// The verdicts on a round. A round without a verdict is payable. The words are part of the operators' API.
const (
	RoundDropped    = "dropped"    // this region was released from it before it arrived
	RoundOverlaps   = "overlaps"   // it clears days that another round has cleared
	RoundUnverified = "unverified" // a key that signed it is unknown or was not trusted at the time
	RoundDisputed   = "disputed"   // it was in force here when it turned out that not all parties count it
	RoundRejected   = "rejected"   // by two operators
	RoundAccepted   = "accepted"   // by two operators
	RoundAlone      = "alone"      // two operators closed out a removed pair without the peer's signature

	RoundUnconfirmed = "unconfirmed" // this region has confirmed a net round, and lacks other parties' confirmations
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

// IsPayable reports whether the round's transfers are to be paid.
func (d *RoundVerdict) IsPayable() bool {
	return d.Why == "" || d.Why == RoundAccepted || d.Why == RoundAlone
}

// Clears reports whether the round's days count as cleared. Those of a disputed or unconfirmed round do until operators
// reject it, because one of its transfers may already have been paid.
func (d *RoundVerdict) Clears() bool {
	return d.IsPayable() || d.Why == RoundDisputed || d.Why == RoundUnconfirmed
}

// RoundVerdict reads the verdict on a round.
func (v View) RoundVerdict(id string) (RoundVerdict, error) {
	return state.Value[RoundVerdict](v.State, state.KeyClearing, partVerdict+id)
}

// JudgedRounds visits the stored rounds whose ids begin with prefix, each with its verdict.
func (v View) JudgedRounds(prefix string, visit func(*Round, RoundVerdict) error) error {
	var failed error
	err := state.Each(v.State, state.Key(state.KeyClearing, partRound+prefix), func(r *Round) bool {
		var verdict RoundVerdict
		if verdict, failed = v.RoundVerdict(r.ID); failed == nil {
			failed = visit(r, verdict)
		}
		return failed == nil
	})
	if err != nil {
		return err
	}
	return failed
}

// VisitVerdict visits the rounds that have a verdict, without reading any other round.
func (v View) VisitVerdict(verdict RoundVerdict, visit func(*Round)) error {
	prefix, wanted := state.Key(state.KeyClearing, partVerdict), record.Encode(&verdict)
	var ids []string
	v.State.Scan(prefix, state.PrefixEnd(prefix), func(key, value []byte) bool {
		if bytes.Equal(value, wanted) {
			ids = append(ids, string(key[len(prefix):]))
		}
		return true
	})
	for _, id := range ids {
		r, err := v.Round(id)
		if r == nil {
			return err
		}
		visit(r)
	}
	return nil
}

// Overlaps reports whether two rounds clear the same day of one of a region's pairs.
func (r *Round) Overlaps(other *Round, self federation.Region) bool {
	return r.ID != other.ID && slices.ContainsFunc(r.Lines, func(a ClearingLine) bool {
		return a.FindPeer(self) != "" && slices.ContainsFunc(other.Lines, func(b ClearingLine) bool {
			return a.A == b.A && a.B == b.B && a.Month == b.Month && a.Days&b.Days != 0
		})
	})
}

// SumTransfers returns what a region pays or receives in a round.
func (r *Round) SumTransfers(region federation.Region) money.Amount {
	var sum money.Amount
	for _, t := range r.Transfers {
		if t.From == region || t.To == region {
			sum += t.Amount
		}
	}
	return sum
}

// listClearing lists the rounds whose days count as cleared.
func (x *tx) listClearing() []*Round {
	var all []*Round
	err := x.view().JudgedRounds("", func(r *Round, verdict RoundVerdict) error {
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

func (x *tx) isDropped(r *Round) bool {
	_, has := x.Get(state.Key(state.KeyClearing, partDropped+r.ID))
	return has
}

func (x *tx) readWait(now time.Time, organizer federation.Region) *waitRecord {
	w := cmp.Or(state.Load[waitRecord](x.Tx, state.KeyClearing, partWaited+string(organizer)), &waitRecord{Pledged: now})
	if month := FindMonth(date.Of(now)); w.Month != month {
		w.Month, w.Waited = month, 0
	}
	return w
}

// beginWait reports false for an organizer that has used up its time. Other regions can then organize undisturbed.
func (x *tx) beginWait(now time.Time, organizer federation.Region) bool {
	w := x.readWait(now, organizer)
	w.Pledged = now
	x.Store(state.KeyClearing, partWaited+string(organizer), w)
	return w.Waited < waitMax || organizer == x.Self
}

func (x *tx) addWait(now time.Time, organizer federation.Region, d time.Duration) {
	w := x.readWait(now, organizer)
	w.Waited += d
	x.Store(state.KeyClearing, partWaited+string(organizer), w)
}

func (x *tx) chargeWait(now time.Time, dropped *Round) {
	least := waitMin
	if dropped.Net != nil {
		least = waitMax / abandonedMax
	}
	x.addWait(now, dropped.Organizer, max(now.Sub(x.readWait(now, dropped.Organizer).Pledged), least))
}

// findObjection returns the verdict against a round that all parties have signed, or nothing if it is payable. A round
// that is not exactly what is due may still be genuine, because a restore can have lost its days.
func (x *tx) findObjection(r *Round) string {
	repeats := func(other *Round) bool { // an adjustment has no days
		return r.Overlaps(other, x.Self) || slices.ContainsFunc(r.Lines, func(l ClearingLine) bool {
			return l.FindPeer(x.Self) != "" && slices.Contains(other.Lines, l)
		})
	}
	switch {
	case x.Format < FormatAlarms:
	case x.isDropped(r):
		return RoundDropped
	case !x.areDue(r.Lines) && slices.ContainsFunc(x.listClearing(), repeats):
		return RoundOverlaps
	}
	return ""
}

var roundAlarms = map[string]string{
	RoundDropped: AlarmRoundDropped, RoundOverlaps: AlarmRoundOverlaps, RoundUnverified: AlarmRoundUnverified,
	RoundDisputed: AlarmRoundDisputed,
}

// stopRound stores a round as "do not pay" and raises its alarm. Beyond unpaidMax it only returns the objection.
func (x *tx) stopRound(r *Round, verdict RoundVerdict) state.Outcome {
	same, month := 0, r.ID[:min(len(r.ID), len("2026-01"))]
	if err := state.Each(x.Txn, state.Key(state.KeyClearing, partVerdict+month), func(d *RoundVerdict) bool {
		if *d == verdict {
			same++
		}
		return true
	}); err != nil {
		x.Fail(err)
	}
	if same >= unpaidMax && verdict.Why != RoundDisputed {
		return state.Outcome{ID: r.ID, Detail: verdict.Why}
	}
	x.Store(state.KeyClearing, partRound+r.ID, r)
	x.Store(state.KeyClearing, partVerdict+r.ID, &verdict)
	x.raiseMoneyAlarm(roundAlarms[verdict.Why], r.ID, verdict.By, r.SumTransfers(x.Self))
	return state.Outcome{ID: r.ID, Detail: verdict.Why}
}

func (x *tx) judgeRound(now time.Time, c *JudgeRound) state.Outcome {
	r := state.Load[Round](x.Tx, state.KeyClearing, partRound+c.Round.ID)
	old := state.Load[RoundVerdict](x.Tx, state.KeyClearing, partVerdict+c.Round.ID)
	switch why := c.Verdict.Why; {
	case why == RoundUnverified && (r == nil || x.replacesUnverified(c, old)):
		return x.stopRound(&c.Round, c.Verdict)
	case why == RoundDisputed && r != nil && old == nil:
		return x.stopRound(r, c.Verdict)
	case why == RoundUnverified || why == RoundDisputed || old != nil && old.Why == why:
		return state.Outcome{ID: c.Round.ID, Replay: true}
	case why == RoundAlone && r == nil && x.areDue(c.Round.Lines) &&
		state.Load[Round](x.Tx, state.KeyClearing, partPledge) == nil:
		r = &c.Round
		x.Store(state.KeyClearing, partRound+r.ID, r)
	case why == RoundRejected && old != nil && x.hasMovedMoney(r, old.Clears()):
		return state.Outcome{
			Code: code.WrongState, Detail: "A transfer of the round has been confirmed, so rejecting it " +
				"would clear the days twice. Accept it in all its regions: the next round corrects any overlap.",
			DetailZH: "该批次已有划款被确认，作废会导致重复清算。请各方均接受该批次，重叠部分由下一批次调整。",
		}
	case why == RoundAccepted && r != nil && !x.isAcceptable(r):
		return state.Outcome{
			Code: code.WrongState, Detail: "The round lacks confirmations, or this region has not found its lines of the " +
				"round. Run gateway clearing run when the other parties are available.",
			DetailZH: "该批次尚缺确认，或本统筹区未找回自己的明细。请在其他各方可用时执行 gateway clearing run。",
		}
	case old == nil || why != RoundAccepted && why != RoundRejected:
		return state.Outcome{
			Code: code.WrongState, Detail: "The round or its days have changed. See gateway clearing show.",
			DetailZH: "该批次或其业务日已有变动，请查看 gateway clearing show。",
		}
	}
	x.Store(state.KeyClearing, partVerdict+r.ID, &c.Verdict)
	x.recountCleared(r)
	if old != nil && old.Why == RoundUnconfirmed {
		x.endStall(now, r, c.Operator)
	}
	for _, why := range []string{RoundDropped, RoundOverlaps, RoundUnverified, RoundDisputed} {
		x.resolveAlarm(now, &ResolveAlarm{What: roundAlarms[why], ID: r.ID, Reason: c.Verdict.Why, By: c.Operator})
	}
	return state.Outcome{ID: r.ID}
}

// replacesUnverified reports whether a net round with trusted signatures but unknown lines replaces an unverified copy.
func (x *tx) replacesUnverified(c *JudgeRound, old *RoundVerdict) bool {
	return c.Round.Net != nil && c.Verdict.By == x.Self && old != nil && old.Why == RoundUnverified && old.By != x.Self
}

// reopenRejected raises the alarm of a rejected round again when one of its transfers is confirmed after all. If this
// region has confirmed it, the round's days count as cleared again.
func (x *tx) reopenRejected(id string) {
	verdict := state.Load[RoundVerdict](x.Tx, state.KeyClearing, partVerdict+id)
	if verdict == nil || verdict.Why != RoundRejected {
		return
	}
	r := state.Load[Round](x.Tx, state.KeyClearing, partRound+id)
	if x.hasMovedMoney(r, false) {
		x.Store(state.KeyClearing, partVerdict+id, &RoundVerdict{Why: RoundDisputed, By: x.Self})
		x.recountCleared(r)
	}
	if a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(AlarmRoundDisputed, id)); a == nil || !a.IsOpen() {
		x.effects.Alarms = appendOnce(x.effects.Alarms, Alarm{AlarmRoundDisputed, id})
		x.openAlarm(&AlarmRecord{What: AlarmRoundDisputed, ID: id, Amount: r.SumTransfers(x.Self)})
	}
}

// hasMovedMoney reports whether this region has confirmed a transfer of a round, or with byAny whether any party has.
// In a netted round, a transfer between two other regions can settle this region's debt.
func (x *tx) hasMovedMoney(r *Round, byAny bool) bool {
	all := state.Load[MarkTransfers](x.Tx, state.KeyClearing, partMarks+r.ID)
	return all != nil && slices.ContainsFunc(all.Marks, func(m TransferMark) bool {
		t := r.Transfers[m.Transfer]
		return byAny || m.Received && t.To == x.Self || !m.Received && t.From == x.Self
	})
}

// recountCleared computes again what is cleared of the pairs and months of a round.
func (x *tx) recountCleared(r *Round) {
	all := x.listClearing()
	for _, l := range r.Lines {
		peer := l.FindPeer(x.Self)
		if peer == "" {
			continue
		}
		x.Delete(state.Key(state.KeyClearing, pairDayKey(partCleared, peer, l.Month)))
		for _, round := range all {
			for _, other := range round.Lines {
				if other.FindPeer(x.Self) == peer && other.Month == l.Month {
					x.addCleared(other)
				}
			}
		}
	}
}
