package ledger

// This file keeps each day payable once: it records which clearing rounds must not be paid, and why.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/money"
	"gongji/gateway/internal/office"
	"gongji/gateway/internal/policy"
	"gongji/gateway/internal/state"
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
)

// Limits on what one region can make another store for one month.
const (
	droppedMax = 4096
	unpaidMax  = 32
)

// IsPayable reports whether the round's transfers are to be paid.
func (d RoundVerdict) IsPayable() bool {
	return d.Why == "" || d.Why == RoundAccepted || d.Why == RoundAlone
}

// Clears reports whether the round's days count as cleared. Those of a disputed round do until operators reject it,
// because one of its transfers may already have been paid.
func (d RoundVerdict) Clears() bool { return d.IsPayable() || d.Why == RoundDisputed }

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

// Overlaps reports whether two rounds clear the same day of one of a region's pairs, or make the same adjustment.
func (r *Round) Overlaps(other *Round, self federation.Region) bool {
	return r.ID != other.ID && slices.ContainsFunc(r.Lines, func(a ClearingLine) bool {
		return a.FindPeer(self) != "" && slices.ContainsFunc(other.Lines, func(b ClearingLine) bool {
			return a == b || a.A == b.A && a.B == b.B && a.Month == b.Month && a.Days&b.Days != 0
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
	err := View{View: office.View{State: x.Txn}}.JudgedRounds("", func(r *Round, verdict RoundVerdict) error {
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

func droppedPrefix(r *Round) string { return partDropped + r.Month.String() + string(r.Organizer) }

func (x *tx) isDropped(r *Round) bool {
	_, has := x.Get(state.Key(state.KeyClearing, droppedPrefix(r)+r.ID))
	return has
}

// mayPledge refuses a round that was dropped, and an organizer that has dropped too many.
func (x *tx) mayPledge(r *Round) bool {
	dropped := state.Keys(x.Txn, state.Key(state.KeyClearing, droppedPrefix(r)), "", droppedMax)
	return !x.isDropped(r) && len(dropped) < droppedMax
}

// findObjection returns the verdict against a round that all parties have signed, or nothing if it is payable.
func (x *tx) findObjection(r *Round) string {
	switch {
	case x.Format < FormatAlarms:
	case x.isDropped(r):
		return RoundDropped
	case slices.ContainsFunc(x.listClearing(), func(other *Round) bool { return r.Overlaps(other, x.Self) }):
		return RoundOverlaps
	}
	return ""
}

var roundAlarms = map[string]string{
	RoundDropped: AlarmRoundDropped, RoundOverlaps: AlarmRoundOverlaps, RoundUnverified: AlarmRoundUnverified,
	RoundDisputed: AlarmRoundDisputed,
}

// stopRound stores a round as "do not pay" and raises its alarm.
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
		return state.Refuse(policy.CodeWrongState)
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
	case why == RoundUnverified && r == nil:
		return x.stopRound(&c.Round, c.Verdict)
	case why == RoundDisputed && r != nil && old == nil:
		return x.stopRound(r, c.Verdict)
	case why == RoundUnverified || why == RoundDisputed || old != nil && old.Why == why:
		return state.Outcome{ID: c.Round.ID, Replay: true}
	case why == RoundAlone && r == nil && x.areDue(c.Round.Lines) &&
		state.Load[Round](x.Tx, state.KeyClearing, partPledge) == nil:
		r = &c.Round
		x.Store(state.KeyClearing, partRound+r.ID, r)
	case why == RoundRejected && old != nil && x.hasMovedMoney(r):
		return state.Outcome{
			Code: policy.CodeWrongState, Detail: "This region has confirmed a transfer of the round, so rejecting it " +
				"would clear the days twice. Accept it in all its regions: the next round corrects any overlap.",
			DetailZH: "本统筹区已确认该批次的划款，作废会导致重复清算。请各方均接受该批次，重叠部分由下一批次调整。",
		}
	case old == nil || why != RoundAccepted && why != RoundRejected:
		return state.Outcome{
			Code: policy.CodeWrongState, Detail: "The round or its days have changed. See gateway clearing show.",
			DetailZH: "该批次或其业务日已有变动，请查看 gateway clearing show。",
		}
	}
	x.Store(state.KeyClearing, partVerdict+r.ID, &c.Verdict)
	x.recountCleared(r)
	for _, why := range []string{RoundDropped, RoundOverlaps, RoundUnverified, RoundDisputed} {
		x.resolveAlarm(now, &ResolveAlarm{What: roundAlarms[why], ID: r.ID, Reason: c.Verdict.Why, By: c.Operator})
	}
	return state.Outcome{ID: r.ID}
}

// hasMovedMoney reports whether this region has confirmed that it paid or received a transfer of a round.
func (x *tx) hasMovedMoney(r *Round) bool {
	all := state.Load[MarkTransfers](x.Tx, state.KeyClearing, partMarks+r.ID)
	return all != nil && slices.ContainsFunc(all.Marks, func(m TransferMark) bool {
		t := r.Transfers[m.Transfer]
		return m.Received && t.To == x.Self || !m.Received && t.From == x.Self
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
