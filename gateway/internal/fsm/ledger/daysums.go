package ledger

// This file reads the sums of a day's movements. Sums are only ever added up. A reader therefore gets the same result
// however long the ranges of the stored sums are.

import (
	"strings"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/state"
)

// SummedLength is the length of the 256 ranges whose sums Apply keeps. Of ten million movements, 39,000 are read
// again for one difference.
const SummedLength = 2

// Count is the number of movements.
func (s *DaySum) Count() int { return s.AToB.Count + s.BToA.Count }

// Add adds another sum to this one.
func (s *DaySum) Add(other *DaySum) {
	AddDigest(&s.Digest, other.Digest, 1)
	s.AToB.add(other.AToB)
	s.BToA.add(other.BToA)
}

// SumDay sums the whole day if within is empty. It reads no movement. A range of at most SummedLength digits can be
// summed only while the day is open.
func (v View) SumDay(peer federation.Region, day date.Date, within string) (DaySum, error) {
	var sum DaySum
	err := state.Each(v.State, state.Key(state.KeyPairDay, PairDayKey(PartSum, peer, day)+within), func(s *DaySum) bool {
		sum.Add(s)
		return true
	})
	return sum, err
}

// SplitRange returns the digests of the 16 parts of a range, which must be shorter than PlaceLength.
func (v View) SplitRange(
	hash federation.Hash, peer federation.Region, day date.Date, within string,
) ([]RangeDigest, error) {
	digests := make([]RangeDigest, len(PlaceDigits))
	_, onlyTotal := v.State.Get(state.Key(state.KeyPairDay, PairDayKey(PartSum, peer, day)))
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
