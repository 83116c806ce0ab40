package closing

// This file keeps what is cleared. What is due is always what is closed less what is cleared: so no day is left out,
// and one that closes with other totals after restores is made up for in the next round.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// PledgeRound records the clearing round that this region has signed.
func PledgeRound(x *journal.Tx, now time.Time, c *ledger.PledgeRound) state.Outcome {
	old := state.Load[ledger.Round](x.State, state.KeyClearing, ledger.PartPledge)
	if old != nil && c.Round.Narrows(old) {
		// Days that have closed since the first attempt wait for a later round.
		if slices.ContainsFunc(c.Round.Lines, func(l ledger.ClearingLine) bool { return !slices.Contains(old.Lines, l) }) {
			return state.Refuse(code.WrongState)
		}
	} else if old != nil && old.ID != c.Round.ID || !areDue(x, c.Round.Lines) || isDropped(x, &c.Round) {
		return state.Refuse(code.WrongState)
	}
	if old == nil && !x.ReplaysBefore(ledger.FormatAlarms) && !beginWait(x, now, c.Round.Organizer) {
		return state.Refuse(code.WrongState)
	}
	x.Store(state.KeyClearing, ledger.PartPledge, &c.Round)
	return state.Outcome{}
}

// areDue reports whether each line of this region is exactly what is due for its pair and month.
func areDue(x *journal.Tx, lines []ledger.ClearingLine) bool {
	for _, l := range lines {
		if peer := l.FindPeer(x.Self); peer != "" {
			due, err := x.View().ListDue(x.Self, peer, l.Month, l.Month)
			if err != nil {
				x.Fail(err)
			}
			if !slices.Contains(due, l) {
				return false
			}
		}
	}
	return true
}

// endPledge ends the pledge to a round and returns that round, or nil if this region is not pledged to it.
func endPledge(x *journal.Tx, id string, organizer federation.Region) *ledger.Round {
	old := state.Load[ledger.Round](x.State, state.KeyClearing, ledger.PartPledge)
	if old == nil || old.ID != id || old.Organizer != organizer {
		return nil
	}
	x.Remove(state.KeyClearing, ledger.PartPledge)
	return old
}

// DropRound remembers the round, because its organizer still has this region's signature.
func DropRound(x *journal.Tx, now time.Time, c *ledger.DropRound) state.Outcome {
	old := endPledge(x, c.ID, c.Organizer)
	if old != nil && !x.ReplaysBefore(ledger.FormatAlarms) {
		if old.Net == nil { // the signature of a position does not make a net round payable
			x.Set(state.Key(state.KeyClearing, ledger.PartDropped+old.ID), nil)
		} else if !x.ReplaysBefore(ledger.FormatCenter) && old.Organizer != x.Self { // it may have been decided meanwhile
			x.Store(state.KeyClearing, ledger.PartLapsed+string(old.Organizer), old)
		}
		chargeWait(x, now, old)
	}
	return state.Outcome{Replay: old == nil}
}

// KeepRound names its objection to a round in the outcome's Detail.
func KeepRound(x *journal.Tx, now time.Time, c *ledger.KeepRound) state.Outcome {
	r := &c.Round
	pledged := endPledge(x, r.ID, r.Organizer) != nil
	if old := state.Load[ledger.RoundVerdict](x.State, state.KeyClearing, ledger.PartVerdict+r.ID); old != nil &&
		old.Why == ledger.RoundUnverified { // this copy does verify
		x.Remove(state.KeyClearing, ledger.PartVerdict+r.ID)
		x.Remove(state.KeyClearing, ledger.PartRound+r.ID)
		payer.ResolveAlarm(x, now, &ledger.ResolveAlarm{
			What: ledger.AlarmRoundUnverified, ID: r.ID, Reason: "its signatures now verify",
		})
	}
	if state.Load[ledger.Round](x.State, state.KeyClearing, ledger.PartRound+r.ID) != nil {
		return state.Outcome{Replay: true}
	}
	why := findObjection(x, r)
	if c.Decides && (!pledged || why != "") {
		return state.Refuse(code.WrongState)
	}
	if why != "" {
		return stopRound(x, r, ledger.RoundVerdict{Why: why, By: r.Organizer})
	}
	for _, l := range r.Lines {
		addCleared(x, l)
	}
	x.Store(state.KeyClearing, ledger.PartRound+r.ID, r)
	return state.Outcome{}
}

// addCleared counts a line of this region as cleared. Days that a restore has lost become open days, so that they are
// compared again and do not hold up their month unseen.
func addCleared(x *journal.Tx, l ledger.ClearingLine) {
	peer := l.FindPeer(x.Self)
	if peer == "" {
		return
	}
	if !x.ReplaysBefore(ledger.FormatAlarms) {
		x.KeepPairDay(x.FindPairDay(peer, l.Month)) // ListDue visits only months that have a day
		for _, day := range l.ListDays() {
			d := x.FindPairDay(peer, day)
			d.Moved = true
			x.KeepPairDay(d)
		}
	}
	key := ledger.PairDayKey(ledger.PartCleared, peer, l.Month)
	if old := state.Load[ledger.ClearingLine](x.State, state.KeyClearing, key); old != nil {
		l.Days, l.AToB, l.BToA = l.Days|old.Days, l.AToB+old.AToB, l.BToA+old.BToA
	}
	x.Store(state.KeyClearing, key, &l)
}

// MarkTransfers adds the marks that say which transfers of a round were sent or received.
func MarkTransfers(x *journal.Tx, _ time.Time, c *ledger.MarkTransfers) state.Outcome {
	all := state.Load[ledger.MarkTransfers](x.State, state.KeyClearing, ledger.PartMarks+c.ID)
	if all == nil {
		all = &ledger.MarkTransfers{ID: c.ID}
	}
	before := len(all.Marks)
	for _, m := range c.Marks {
		if ledger.FindMark(all.Marks, m.Transfer, m.Received) == nil {
			all.Marks = append(all.Marks, m)
		}
	}
	x.Store(state.KeyClearing, ledger.PartMarks+c.ID, all)
	if len(all.Marks) > before {
		reopenRejected(x, c.ID)
		resolveLateTransfers(x, all)
	}
	return state.Accept(c.ID)
}

func resolveLateTransfers(x *journal.Tx, all *ledger.MarkTransfers) {
	r := state.Load[ledger.Round](x.State, state.KeyClearing, ledger.PartRound+all.ID)
	if x.ReplaysBefore(ledger.FormatRoutine) || r == nil {
		return
	}
	for i, t := range r.Transfers {
		peer := (&ledger.ClearingLine{A: t.From, B: t.To}).FindPeer(x.Self)
		if peer != "" && r.IsConfirmedFor(x.Self, i, all.Marks) {
			payer.ResolveAlarm(x, x.Now, &ledger.ResolveAlarm{
				What: ledger.AlarmTransferLate, ID: r.ID + "/" + string(peer), Reason: "confirmed", By: ledger.ByGateway,
			})
		}
	}
}
