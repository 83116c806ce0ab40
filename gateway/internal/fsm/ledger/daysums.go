package ledger

// This file keeps the sums of a day's movements. They could be derived from the movements, but a few must stay. Closing
// a day checks its sum inside Apply, and every query of a peer must be answered without reading a whole large day.
//
// Sums are only ever added up. A reader therefore gets the same result however long the ranges of the stored sums are.

import (
	"encoding/binary"
	"math"
	"strings"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

const (
	// SummedLength is the length of the 256 ranges whose sums Apply keeps. Of ten million movements, 39,000 are read
	// again for one difference.
	SummedLength = 2
	// oldSummedLength applies before FormatHistory. With 4,096 ranges, most payments made a key of their own.
	oldSummedLength = 3
	// smallDayMax is the number of movements up to which a closed day keeps only its total. One query can read them all.
	smallDayMax = 20_000
)

// Count is the number of movements.
func (s *DaySum) Count() int { return s.AToB.Count + s.BToA.Count }

func (s *DaySum) add(other *DaySum) {
	addDigest(&s.Digest, other.Digest, 1)
	s.AToB.add(other.AToB)
	s.BToA.add(other.BToA)
}

func (x *tx) addToSum(key string, by *DaySum) {
	sum := x.daySums.Get(key)
	if sum == nil {
		sum = new(DaySum)
	}
	sum.add(by)
	x.daySums.Put(key, sum)
}

// sumMovement adds a movement to the sum of its range, or with -1 takes it out, and returns its key in the day.
func (x *tx) sumMovement(peer federation.Region, m PairMovement, sign int) string {
	var by DaySum
	addDigest(&by.Digest, m.Digest(x.cfg.Hash).Digest, sign)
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
	place, length := m.Place(x.cfg.Hash), SummedLength
	if x.Format < FormatHistory {
		length = oldSummedLength
	}
	x.addToSum(pairDayKey(partSum, peer, m.Day)+place[:length], &by)
	return pairDayKey(partMovement, peer, m.Day) + place + m.ID
}

// foldSums is called when a day has been closed. A day has at most 4,352 sums, which is the case during the upgrade.
func (x *tx) foldSums(d *PairDay) {
	if x.Format < FormatHistory {
		return
	}
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyPairDay, pairDayKey(partSum, d.Peer, d.Day)), "",
		math.MaxInt) {
		x.foldSum(key)
	}
}

// foldSum moves a sum into the widest range that its day needs.
func (x *tx) foldSum(key string) {
	const dayAt, rangeAt = len(partSum + "110000"), len(partSum+"110000") + 4
	sum := x.daySums.Get(key)
	if sum == nil || len(key) <= rangeAt {
		return
	}
	day := date.Date(binary.BigEndian.Uint32([]byte(key[dayAt:]))) //nolint:gosec // written by pairDayKey
	length := rangeAt + SummedLength
	if c := x.findPairDay(federation.Region(key[len(partSum):dayAt]),
		day).Closed; c != nil && c.Sum.Count() <= smallDayMax {
		length = rangeAt
	}
	if len(key) > length {
		x.addToSum(key[:length], sum)
		x.daySums.Put(key, nil)
	}
}

// SumDay sums the whole day if within is empty. It reads no movement. A range of at most SummedLength digits can be
// summed only while the day is open.
func (v View) SumDay(peer federation.Region, day date.Date, within string) (DaySum, error) {
	var sum DaySum
	err := state.Each(v.State, state.Key(state.KeyPairDay, pairDayKey(partSum, peer, day)+within), func(s *DaySum) bool {
		sum.add(s)
		return true
	})
	return sum, err
}

// SplitRange returns the digests of the 16 parts of a range, which must be shorter than PlaceLength.
func (v View) SplitRange(
	hash federation.Hash, peer federation.Region, day date.Date, within string,
) ([]RangeDigest, error) {
	digests := make([]RangeDigest, len(PlaceDigits))
	_, onlyTotal := v.State.Get(state.Key(state.KeyPairDay, pairDayKey(partSum, peer, day)))
	if onlyTotal || len(within) >= SummedLength {
		return digests, v.scanMovements(peer, day, within, func(place string, m PairMovement) bool {
			digests[strings.IndexByte(PlaceDigits, place[len(within)])].Add(m.Digest(hash))
			return true
		})
	}
	for i, digit := range PlaceDigits {
		sum, err := v.SumDay(peer, day, within+string(digit))
		if err != nil {
			return nil, err
		}
		digests[i] = RangeDigest{Digest: sum.Digest, Count: sum.Count()}
	}
	return digests, nil
}
