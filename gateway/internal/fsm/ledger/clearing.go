package ledger

// This file keeps what is cleared. What is due is always what is closed less what is cleared: so no day is left out,
// and one that closes with other totals after restores is made up for in the next round.

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/state"
)

// The parts of state.KeyClearing.
const (
	partPledge  = "p" // → Round
	partRound   = "r" // id → Round
	partMarks   = "m" // id → MarkTransfers
	partCleared = "c" // peer, month → ClearingLine, the sum of all rounds
	partVerdict = "v" // id → RoundVerdict
	partDropped = "d" // id → nothing: this region had signed the round and was released from it
	partWaited  = "w" // organizer → waitRecord
)

// FindMonth returns the first day of a day's month.
func FindMonth(day date.Date) date.Date {
	return day.AddDays(1 - day.Start().In(date.Beijing()).Day())
}

// FindMonthEnd returns the last day of a month.
func FindMonthEnd(month date.Date) date.Date { return FindMonth(month+31) - 1 }

// FindPeer returns the other region of a line; nothing if the line is not that region's.
func (l *ClearingLine) FindPeer(self federation.Region) federation.Region {
	switch self {
	case l.A:
		return l.B
	case l.B:
		return l.A
	}
	return ""
}

// ListDays lists the days that a line clears.
func (l *ClearingLine) ListDays() []date.Date {
	var days []date.Date
	for i := range 31 {
		if l.Days>>i&1 == 1 {
			days = append(days, l.Month.AddDays(i))
		}
	}
	return days
}

// ListParties lists the regions that sign a round, by their codes.
func (r *Round) ListParties() []federation.Region {
	all := []federation.Region{r.Organizer}
	for _, l := range r.Lines {
		all = append(all, l.A, l.B)
	}
	for i := 0; r.Net != nil && i < len(r.Net.Positions); i++ {
		all = append(all, r.Net.Positions[i].Region)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Pledge reads the round that this region has signed and whose end it does not know. Without one the id is empty.
func (v View) Pledge() (Round, error) {
	return state.Value[Round](v.State, state.KeyClearing, partPledge)
}

// Round reads a stored round; nil if there is none. Its verdict says whether it is payable.
func (v View) Round(id string) (*Round, error) {
	return state.Read[Round](v.State, state.KeyClearing, partRound+id)
}

// TransferMarks reads the marks of a round.
func (v View) TransferMarks(id string) ([]TransferMark, error) {
	m, err := state.Value[MarkTransfers](v.State, state.KeyClearing, partMarks+id)
	return m.Marks, err
}

// ListDue lists what is closed with a peer and not cleared, for the months from first to last. A month waits while
// one of its cleared days is open again, as after a restore.
func (v View) ListDue(self, peer federation.Region, first, last date.Date) ([]ClearingLine, error) {
	days, err := v.Live().PairDays(peer, first, FindMonthEnd(last)) // clearing must not need an archive
	months, failed := v.listArchivedMonths(peer, first, last)
	err = errors.Join(err, failed)
	closed := map[date.Date]uint64{}
	for _, l := range months {
		closed[l.Month] = math.MaxUint64
	}
	for len(days) > 0 {
		l := ClearingLine{A: min(self, peer), B: max(self, peer), Month: FindMonth(days[0].Day)}
		_, archived := closed[l.Month]
		for end := FindMonthEnd(l.Month); len(days) > 0 && days[0].Day <= end; days = days[1:] {
			if c := days[0].Closed; c != nil {
				l.addDay(c)
				closed[l.Month] |= 1 << (c.Day - l.Month)
			}
		}
		if !archived {
			months = append(months, l)
		}
	}
	slices.SortFunc(months, func(a, b ClearingLine) int { return cmp.Compare(a.Month, b.Month) })
	var due []ClearingLine
	for _, l := range months {
		done, unread := state.Value[ClearingLine](v.State, state.KeyClearing, pairDayKey(partCleared, peer, l.Month))
		err = errors.Join(err, unread)
		l.Days, l.AToB, l.BToA = l.Days&^done.Days, l.AToB-done.AToB, l.BToA-done.BToA
		if done.Days&^closed[l.Month] == 0 && (l.Days != 0 || l.AToB != 0 || l.BToA != 0) {
			due = append(due, l)
		}
	}
	return due, err
}

func (l *ClearingLine) addDay(c *ClosedDay) {
	if c.Sum.AToB.Count+c.Sum.BToA.Count > 0 {
		l.Days, l.AToB, l.BToA = l.Days|1<<(c.Day-l.Month), l.AToB+c.Sum.AToB.Owed(), l.BToA+c.Sum.BToA.Owed()
	}
}

func (x *tx) pledgeRound(now time.Time, c *PledgeRound) state.Outcome {
	old := state.Load[Round](x.Tx, state.KeyClearing, partPledge)
	if old != nil && c.Round.Narrows(old) {
		// Days that have closed since the first attempt wait for a later round.
		if slices.ContainsFunc(c.Round.Lines, func(l ClearingLine) bool { return !slices.Contains(old.Lines, l) }) {
			return state.Refuse(code.WrongState)
		}
	} else if old != nil && old.ID != c.Round.ID || !x.areDue(c.Round.Lines) || x.isDropped(&c.Round) {
		return state.Refuse(code.WrongState)
	}
	if old == nil && x.Format >= FormatAlarms && !x.beginWait(now, c.Round.Organizer) {
		return state.Refuse(code.WrongState)
	}
	x.Store(state.KeyClearing, partPledge, &c.Round)
	return state.Outcome{}
}

// areDue reports whether each line of this region is exactly what is due for its pair and month.
func (x *tx) areDue(lines []ClearingLine) bool {
	for _, l := range lines {
		if peer := l.FindPeer(x.Self); peer != "" {
			due, err := x.view().ListDue(x.Self, peer, l.Month, l.Month)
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
func (x *tx) endPledge(id string, organizer federation.Region) *Round {
	old := state.Load[Round](x.Tx, state.KeyClearing, partPledge)
	if old == nil || old.ID != id || old.Organizer != organizer {
		return nil
	}
	x.Delete(state.Key(state.KeyClearing, partPledge))
	return old
}

// dropRound remembers the round, because its organizer still has this region's signature.
func (x *tx) dropRound(now time.Time, c *DropRound) state.Outcome {
	old := x.endPledge(c.ID, c.Organizer)
	if old != nil && x.Format >= FormatAlarms {
		if old.Net == nil { // the signature of a position does not make a net round payable
			x.Set(state.Key(state.KeyClearing, partDropped+old.ID), nil)
		}
		x.chargeWait(now, old)
	}
	return state.Outcome{Replay: old == nil}
}

// keepRound names its objection to a round in the outcome's Detail.
func (x *tx) keepRound(now time.Time, c *KeepRound) state.Outcome {
	r := &c.Round
	pledged := x.endPledge(r.ID, r.Organizer) != nil
	if old := state.Load[RoundVerdict](x.Tx, state.KeyClearing, partVerdict+r.ID); old != nil &&
		old.Why == RoundUnverified { // this copy does verify
		x.Delete(state.Key(state.KeyClearing, partVerdict+r.ID))
		x.Delete(state.Key(state.KeyClearing, partRound+r.ID))
		x.resolveAlarm(now, &ResolveAlarm{What: AlarmRoundUnverified, ID: r.ID, Reason: "its signatures now verify"})
	}
	if state.Load[Round](x.Tx, state.KeyClearing, partRound+r.ID) != nil {
		return state.Outcome{Replay: true}
	}
	why := x.findObjection(r)
	if c.Decides && (!pledged || why != "") {
		return state.Refuse(code.WrongState)
	}
	if why != "" {
		return x.stopRound(r, RoundVerdict{Why: why, By: r.Organizer})
	}
	for _, l := range r.Lines {
		x.addCleared(l)
	}
	x.Store(state.KeyClearing, partRound+r.ID, r)
	return state.Outcome{}
}

// addCleared counts a line of this region as cleared. Days that a restore has lost become open days, so that they are
// compared again and do not hold up their month unseen.
func (x *tx) addCleared(l ClearingLine) {
	peer := l.FindPeer(x.Self)
	if peer == "" {
		return
	}
	if x.Format >= FormatAlarms {
		x.keepPairDay(x.findPairDay(peer, l.Month)) // ListDue visits only months that have a day
		for _, day := range l.ListDays() {
			d := x.findPairDay(peer, day)
			d.Moved = true
			x.keepPairDay(d)
		}
	}
	key := pairDayKey(partCleared, peer, l.Month)
	if old := state.Load[ClearingLine](x.Tx, state.KeyClearing, key); old != nil {
		l.Days, l.AToB, l.BToA = l.Days|old.Days, l.AToB+old.AToB, l.BToA+old.BToA
	}
	x.Store(state.KeyClearing, key, &l)
}

// FindMark returns one of a transfer's two marks, or nil.
func FindMark(marks []TransferMark, transfer int, received bool) *TransferMark {
	for i := range marks {
		if marks[i].Transfer == transfer && marks[i].Received == received {
			return &marks[i]
		}
	}
	return nil
}

func (x *tx) markTransfers(_ time.Time, c *MarkTransfers) state.Outcome {
	all := state.Load[MarkTransfers](x.Tx, state.KeyClearing, partMarks+c.ID)
	if all == nil {
		all = &MarkTransfers{ID: c.ID}
	}
	before := len(all.Marks)
	for _, m := range c.Marks {
		if FindMark(all.Marks, m.Transfer, m.Received) == nil {
			all.Marks = append(all.Marks, m)
		}
	}
	x.Store(state.KeyClearing, partMarks+c.ID, all)
	if len(all.Marks) > before {
		x.reopenRejected(c.ID)
		x.resolveLateTransfers(all)
	}
	return state.Outcome{ID: c.ID}
}

// IsConfirmedFor reports whether a region has nothing more to confirm about a transfer of a round.
func (r *Round) IsConfirmedFor(region federation.Region, transfer int, marks []TransferMark) bool {
	return FindMark(marks, transfer, true) != nil || FindMark(marks, transfer, r.Transfers[transfer].To == region) != nil
}

const reasonCleared = "cleared"

// NewResolveCleared returns the command by which the gateway resolves the AlarmClearingLate of a cleared month.
func NewResolveCleared(id string) *ResolveAlarm {
	return &ResolveAlarm{What: AlarmClearingLate, ID: id, Reason: reasonCleared, By: byGateway}
}

// WasCleared reports whether NewResolveCleared has resolved the alarm. It opens again if the month is late again, for
// example because its round is disputed.
func (a *AlarmRecord) WasCleared() bool {
	return a.What == AlarmClearingLate && a.By == byGateway && a.Reason == reasonCleared
}

func (x *tx) resolveLateTransfers(all *MarkTransfers) {
	r := state.Load[Round](x.Tx, state.KeyClearing, partRound+all.ID)
	if x.Format < FormatRoutine || r == nil {
		return
	}
	for i, t := range r.Transfers {
		peer := (&ClearingLine{A: t.From, B: t.To}).FindPeer(x.Self)
		if peer != "" && r.IsConfirmedFor(x.Self, i, all.Marks) {
			x.resolveAlarm(x.Now, &ResolveAlarm{
				What: AlarmTransferLate, ID: r.ID + "/" + string(peer), Reason: "confirmed", By: byGateway,
			})
		}
	}
}
