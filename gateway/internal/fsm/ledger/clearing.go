package ledger

// This file reads clearing rounds, and lists what is due: what is closed less what is cleared.

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/state"
)

// The parts of state.KeyClearing.
const (
	PartPledge  = "p" // → Round
	PartRound   = "r" // id → Round
	PartMarks   = "m" // id → MarkTransfers
	PartCleared = "c" // peer, month → ClearingLine, the sum of all rounds
	PartVerdict = "v" // id → RoundVerdict
	PartDropped = "d" // id → nothing: this region had signed the round and was released from it
	PartWaited  = "w" // organizer → WaitRecord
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
	return state.Value[Round](v.State, state.KeyClearing, PartPledge)
}

// Round reads a stored round; nil if there is none. Its verdict says whether it is payable.
func (v View) Round(id string) (*Round, error) {
	return state.Read[Round](v.State, state.KeyClearing, PartRound+id)
}

// TransferMarks reads the marks of a round.
func (v View) TransferMarks(id string) ([]TransferMark, error) {
	m, err := state.Value[MarkTransfers](v.State, state.KeyClearing, PartMarks+id)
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
			if d := &days[0]; d.Closed != nil {
				l.AddDay(d)
				closed[l.Month] |= 1 << (d.Day - l.Month)
			}
		}
		if !archived {
			months = append(months, l)
		}
	}
	slices.SortFunc(months, func(a, b ClearingLine) int { return cmp.Compare(a.Month, b.Month) })
	var due []ClearingLine
	for _, l := range months {
		done, unread := state.Value[ClearingLine](v.State, state.KeyClearing, PairDayKey(PartCleared, peer, l.Month))
		err = errors.Join(err, unread)
		l.Days, l.AToB, l.BToA = l.Days&^done.Days, l.AToB-done.AToB, l.BToA-done.BToA
		if done.Days&^closed[l.Month] == 0 && (l.Days != 0 || l.AToB != 0 || l.BToA != 0) {
			due = append(due, l)
		}
	}
	return due, err
}

// AddDay adds what a closed day owes in each direction. A day without movements is left out, and so is a day that the
// center settles.
func (l *ClearingLine) AddDay(d *PairDay) {
	if c := d.Closed; !d.ViaCenter && c.Sum.AToB.Count+c.Sum.BToA.Count > 0 {
		l.Days, l.AToB, l.BToA = l.Days|1<<(c.Day-l.Month), l.AToB+c.Sum.AToB.Owed(), l.BToA+c.Sum.BToA.Owed()
	}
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

// IsConfirmedFor reports whether a region has nothing more to confirm about a transfer of a round.
func (r *Round) IsConfirmedFor(region federation.Region, transfer int, marks []TransferMark) bool {
	return FindMark(marks, transfer, true) != nil || FindMark(marks, transfer, r.Transfers[transfer].To == region) != nil
}

const reasonCleared = "cleared"

// NewResolveCleared returns the command by which the gateway resolves an alarm about clearing whose cause is gone.
func NewResolveCleared(what, id string) *ResolveAlarm {
	return &ResolveAlarm{What: what, ID: id, Reason: reasonCleared, By: ByGateway}
}

// WasCleared reports whether NewResolveCleared has resolved the alarm. It opens again if its cause returns, for
// example because a month's round is disputed. The same holds for a loss of the core system that has been repaired.
func (a *AlarmRecord) WasCleared() bool {
	return a.By == ByGateway && (a.Reason == reasonCleared || a.What == AlarmCoreLacks)
}
