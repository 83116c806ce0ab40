package journal

// This file writes captures and refunds into the days of their pair of regions, and keeps the sums of each day.
//
// The sums could be derived from the movements, but a few must stay. Closing a day checks its sum inside Apply, and
// every query of a peer must be answered without reading a whole large day.

import (
	"encoding/binary"
	"math"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// CountHold and CountReturn count a region's payments to itself only where a core system outside is compared with them.
func (x *Tx) CountHold(h *ledger.HoldRecord) {
	if h.InCore || h.Origin != string(x.Self) {
		x.countMovement(h.Origin, h.ID, h.Captured, h.Ended)
	}
}

// CountReturn writes a finished return into the day with the hold's origin.
func (x *Tx) CountReturn(h *ledger.HoldRecord, r *ledger.ReturnRecord) {
	if h.InCore || h.Origin != string(x.Self) {
		x.countMovement(h.Origin, r.Ref(), r.ReturnedAmount(), r.Ended)
	}
}

// CountLeg writes a captured leg of another region into the day with that region.
func (x *Tx) CountLeg(l *payment.Leg, at time.Time) {
	if l.Region != string(x.Self) {
		x.countMovement(l.Region, l.HoldID, l.Captured, at)
	}
}

// CountRefundLeg writes a finished refund by another region into the day with that region.
func (x *Tx) CountRefundLeg(r *ledger.RefundRecord, l *refund.Leg, at time.Time) {
	if l.Receiver() != string(x.Self) && l.State == refund.Done {
		x.countMovement(l.Receiver(), (&refund.Return{RefundID: r.ID, HoldID: l.HoldID}).Ref(), l.Amount, at)
	}
}

// countMovement adds a movement to its day, once.
func (x *Tx) countMovement(peer, id string, amount money.Amount, at time.Time) {
	if x.ReplaysBefore(ledger.FormatNotices) || amount <= 0 || x.FindMovement(federation.Region(peer), id) != nil {
		return
	}
	m := ledger.PairMovement{ID: id, Day: date.Of(at), Of: date.Of(at), Amount: amount}
	if m.IsRefund() {
		if paid := x.FindMovement(federation.Region(peer), m.HoldID()); paid != nil && paid.Amount > 0 {
			m.Of = min(m.Of, paid.Day)
		}
	}
	x.PlaceMovement(federation.Region(peer), m)
}

// PlaceMovement stores a movement; if its day is closed, as a correction of the next open one. One without an amount
// is remembered too, so that a repeated message does not bring back what operators have struck out. It returns the
// day in which the movement counts.
func (x *Tx) PlaceMovement(peer federation.Region, m ledger.PairMovement) date.Date {
	if m.Amount > 0 {
		d := x.FindPairDay(peer, m.Day)
		for d.Closed != nil {
			d = x.FindPairDay(peer, d.Day+1)
		}
		m.Day = d.Day
		if !d.Moved {
			d.Moved = true
			x.KeepPairDay(d)
		}
		x.Store(state.KeyPairDay, x.SumMovement(peer, m, 1), &ledger.PairMovement{
			ID: "", Day: m.Day, Of: m.Of, Amount: m.Amount,
		})
	}
	if x.ReplaysBefore(ledger.FormatHistory) || !m.IsFoundByID() {
		x.Store(state.KeyPairMovement, m.ID+string(peer), &ledger.PairMovement{
			ID: "", Day: m.Day, Of: m.Of, Amount: m.Amount,
		})
	}
	return m.Day
}

// FindPairDay returns the day with a peer, or an empty one. A day of an archived month counts as closed.
func (x *Tx) FindPairDay(peer federation.Region, day date.Date) *ledger.PairDay {
	if x.IsMonthArchived(peer, day) {
		return &ledger.PairDay{Peer: peer, Day: day, Closed: new(ledger.ClosedDay)}
	}
	if d := x.PairDays.Get(ledger.PairDayKey(ledger.PartDay, peer, day)); d != nil {
		return d
	}
	return &ledger.PairDay{Peer: peer, Day: day}
}

// KeepPairDay stores a day, and lists it while it is open. A day of an archived month is not stored.
func (x *Tx) KeepPairDay(d *ledger.PairDay) {
	if x.IsMonthArchived(d.Peer, d.Day) {
		return
	}
	x.PairDays.Put(ledger.PairDayKey(ledger.PartDay, d.Peer, d.Day), d)
	key := ledger.PairDayKey(ledger.PartOpen, d.Peer, d.Day)
	switch {
	case x.ReplaysBefore(ledger.FormatInbox):
	case d.IsOpen(x.Self):
		x.Store(state.KeyPairDay, key, d)
	default:
		x.Remove(state.KeyPairDay, key)
	}
}

// FindMovement returns a movement with a peer, or nil.
func (x *Tx) FindMovement(peer federation.Region, id string) *ledger.PairMovement {
	m, err := x.View().FindMovement(peer, id)
	x.Fail(err)
	return m
}

const (
	// oldSummedLength applies before FormatHistory. With 4,096 ranges, most payments made a key of their own.
	oldSummedLength = 3
	// smallDayMax is the number of movements up to which a closed day keeps only its total. One query can read them all.
	smallDayMax = 20_000
)

func (x *Tx) addToSum(key string, by *ledger.DaySum) {
	sum := x.DaySums.Get(key)
	if sum == nil {
		sum = new(ledger.DaySum)
	}
	sum.Add(by)
	x.DaySums.Put(key, sum)
}

// SumMovement adds a movement to the sum of its range, or with -1 takes it out, and returns its key in the day.
func (x *Tx) SumMovement(peer federation.Region, m ledger.PairMovement, sign int) string {
	var by ledger.DaySum
	ledger.AddDigest(&by.Digest, m.Digest(x.Config.Hash).Digest, sign)
	totals, owed := &by.AToB, m.Owed()*money.Amount(sign)
	if m.Origin() == min(x.Self, peer) {
		totals = &by.BToA
	}
	totals.Count = sign
	switch {
	case m.Of < m.Day:
		totals.Corrections = owed
	case m.IsRefund():
		totals.Refunded = -owed
	default:
		totals.Captured = owed
	}
	place, length := m.Place(x.Config.Hash), ledger.SummedLength
	if x.ReplaysBefore(ledger.FormatHistory) {
		length = oldSummedLength
	}
	x.addToSum(ledger.PairDayKey(ledger.PartSum, peer, m.Day)+place[:length], &by)
	return ledger.PairDayKey(ledger.PartMovement, peer, m.Day) + place + m.ID
}

// FoldSums is called when a day has been closed. A day has at most 4,352 sums, which is the case during the upgrade.
func (x *Tx) FoldSums(d *ledger.PairDay) {
	if x.ReplaysBefore(ledger.FormatHistory) {
		return
	}
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyPairDay, ledger.PairDayKey(ledger.PartSum, d.Peer, d.Day)),
		"",
		math.MaxInt) {
		x.FoldSum(key)
	}
}

// FoldSum moves a sum into the widest range that its day needs.
func (x *Tx) FoldSum(key string) {
	const dayAt, rangeAt = len(ledger.PartSum + "110000"), len(ledger.PartSum+"110000") + 4
	sum := x.DaySums.Get(key)
	if sum == nil || len(key) <= rangeAt {
		return
	}
	day := date.Date(binary.BigEndian.Uint32([]byte(key[dayAt:]))) //nolint:gosec // written by PairDayKey
	length := rangeAt + ledger.SummedLength
	if c := x.FindPairDay(federation.Region(key[len(ledger.PartSum):dayAt]),
		day).Closed; c != nil && c.Sum.Count() <= smallDayMax {
		length = rangeAt
	}
	if len(key) > length {
		x.addToSum(key[:length], sum)
		x.DaySums.Put(key, nil)
	}
}
