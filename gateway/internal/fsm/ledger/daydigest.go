package ledger

// This file computes the digest that a signed day commits to.
//
// The sums of hashes in DaySum only help two regions find differences quickly. They are not collision-resistant,
// because whoever chooses the ids can find two sets of movements with one sum. A signature therefore covers a hash
// chain.

import (
	"errors"
	"fmt"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// Chain returns the digest of a day's movements up to this one, given the digest of those before it. A day begins with
// 32 zero bytes, and its movements are ordered by place and id.
func (m *PairMovement) Chain(hash federation.Hash, before [32]byte) [32]byte {
	return hash(fmt.Appendf(append(make([]byte, 0, 128), before[:]...), "%s %s %d\n", m.ID, m.Of, m.Amount.Fen()))
}

// DayChain is the digest of a day while it is computed page by page. The zero value has read nothing.
type DayChain struct {
	Sum      DaySum
	Revision DayRevision
	Digest   [32]byte
	Done     bool

	after string // place and id of the last movement that was read
}

// DayRevision reads how often a movement was taken out of a day. Adding a movement changes the day's count, so the sum
// and the revision together identify the day's contents without relying on the sum of hashes.
func (v View) DayRevision(peer federation.Region, day date.Date) (DayRevision, error) {
	return state.Value[DayRevision](v.State, state.KeyPairDay, PairDayKey(PartRevision, peer, day))
}

// ExtendChain adds at most limit movements to a chain. It restarts the chain if the day has changed since the last
// page.
func (v View) ExtendChain(
	hash federation.Hash, peer federation.Region, day date.Date, c DayChain, limit int,
) (DayChain, error) {
	sum, err := v.SumDay(peer, day, "")
	revision, unread := v.DayRevision(peer, day)
	if err = errors.Join(err, unread); err != nil {
		return DayChain{}, err
	}
	if sum != c.Sum || revision != c.Revision {
		c = DayChain{Sum: sum, Revision: revision}
	}
	prefix := state.Key(state.KeyPairDay, PairDayKey(PartMovement, peer, day))
	var m PairMovement
	v.State.Scan([]byte(string(prefix)+c.after+"\x00"), state.PrefixEnd(prefix), func(key, value []byte) bool {
		err = record.Decode(value, &m)
		c.after = string(key[len(prefix):])
		m.ID = c.after[PlaceLength:]
		c.Digest = m.Chain(hash, c.Digest)
		limit--
		return err == nil && limit > 0
	})
	c.Done = limit > 0
	return c, err
}
