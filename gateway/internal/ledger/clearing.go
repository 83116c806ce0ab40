package ledger

// This file keeps what is cleared. What is due is always what is closed less what is cleared: so no day is left out,
// and one that closes with other totals after restores is made up for in the next round.

import (
	"errors"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/office"
	"gongji/gateway/internal/policy"
	"gongji/gateway/internal/state"
)

// The parts of state.KeyClearing.
const (
	partPledge  = "p" // → Round
	partRound   = "r" // id → Round
	partMarks   = "m" // id → MarkTransfers
	partCleared = "c" // peer, month → ClearingLine, the sum of all rounds
)

// FindMonth returns the first day of a day's month.
func FindMonth(day policy.Date) policy.Date {
	return day.AddDays(1 - day.Start().In(policy.Beijing()).Day())
}

// FindMonthEnd returns the last day of a month.
func FindMonthEnd(month policy.Date) policy.Date { return FindMonth(month+31) - 1 }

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
func (l *ClearingLine) ListDays() []policy.Date {
	var days []policy.Date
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
	slices.Sort(all)
	return slices.Compact(all)
}

// Pledge reads the round that this region has signed and whose end it does not know. Without one the id is empty.
func (v View) Pledge() (Round, error) {
	return state.Value[Round](v.State, state.KeyClearing, partPledge)
}

// Round reads a round in force; nil if there is none.
func (v View) Round(id string) (*Round, error) {
	return state.Read[Round](v.State, state.KeyClearing, partRound+id)
}

// Rounds visits the rounds in force whose ids begin with prefix, until visit returns false.
func (v View) Rounds(prefix string, visit func(*Round) bool) error {
	return state.Each(v.State, state.Key(state.KeyClearing, partRound+prefix), visit)
}

// TransferMarks reads the marks of a round.
func (v View) TransferMarks(id string) ([]TransferMark, error) {
	m, err := state.Value[MarkTransfers](v.State, state.KeyClearing, partMarks+id)
	return m.Marks, err
}

// ListDue lists what is closed with a peer and not cleared, for the months from first to last. A month waits while
// one of its cleared days is open again, as after a restore.
func (v View) ListDue(self, peer federation.Region, first, last policy.Date) ([]ClearingLine, error) {
	days, err := v.PairDays(peer, first, FindMonthEnd(last))
	var due []ClearingLine
	for len(days) > 0 {
		l := ClearingLine{A: min(self, peer), B: max(self, peer), Month: FindMonth(days[0].Day)}
		var closed uint64
		for end := FindMonthEnd(l.Month); len(days) > 0 && days[0].Day <= end; days = days[1:] {
			if c := days[0].Closed; c != nil {
				l.addDay(c)
				closed |= 1 << (c.Day - l.Month)
			}
		}
		done, failed := state.Value[ClearingLine](v.State, state.KeyClearing, pairDayKey(partCleared, peer, l.Month))
		err = errors.Join(err, failed)
		l.Days, l.AToB, l.BToA = l.Days&^done.Days, l.AToB-done.AToB, l.BToA-done.BToA
		if done.Days&^closed == 0 && (l.Days != 0 || l.AToB != 0 || l.BToA != 0) {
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

func (x *tx) pledgeRound(_ time.Time, c *PledgeRound) state.Outcome {
	if old := state.Load[Round](x.Tx, state.KeyClearing, partPledge); old != nil && old.ID != c.Round.ID {
		return state.Refuse(policy.CodeWrongState)
	}
	for _, l := range c.Round.Lines {
		if peer := l.FindPeer(x.Self); peer != "" {
			due, err := View{View: office.View{State: x.Txn}}.ListDue(x.Self, peer, l.Month, l.Month)
			if err != nil {
				x.Fail(err)
			}
			if !slices.Contains(due, l) {
				return state.Refuse(policy.CodeWrongState)
			}
		}
	}
	x.Store(state.KeyClearing, partPledge, &c.Round)
	return state.Outcome{}
}

func (x *tx) dropRound(_ time.Time, c *DropRound) state.Outcome {
	old := state.Load[Round](x.Tx, state.KeyClearing, partPledge)
	if old == nil || old.ID != c.ID || old.Organizer != c.Organizer {
		return state.Outcome{Replay: true}
	}
	x.Delete(state.Key(state.KeyClearing, partPledge))
	return state.Outcome{}
}

func (x *tx) keepRound(now time.Time, c *KeepRound) state.Outcome {
	r := &c.Round
	pledged := !x.dropRound(now, &DropRound{r.ID, r.Organizer}).Replay
	if state.Load[Round](x.Tx, state.KeyClearing, partRound+r.ID) != nil {
		return state.Outcome{Replay: true}
	}
	if c.Decides && !pledged {
		return state.Refuse(policy.CodeWrongState)
	}
	for _, l := range r.Lines {
		if peer := l.FindPeer(x.Self); peer != "" {
			key := pairDayKey(partCleared, peer, l.Month)
			if old := state.Load[ClearingLine](x.Tx, state.KeyClearing, key); old != nil {
				l.Days, l.AToB, l.BToA = l.Days|old.Days, l.AToB+old.AToB, l.BToA+old.BToA
			}
			x.Store(state.KeyClearing, key, &l)
		}
	}
	x.Store(state.KeyClearing, partRound+r.ID, r)
	return state.Outcome{}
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
	for _, m := range c.Marks {
		if FindMark(all.Marks, m.Transfer, m.Received) == nil {
			all.Marks = append(all.Marks, m)
		}
	}
	x.Store(state.KeyClearing, partMarks+c.ID, all)
	return state.Outcome{ID: c.ID}
}
