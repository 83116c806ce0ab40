package ledger

// This file reads movements by day and by id. Nearly every capture counts on the day that its id names, so the id leads
// to its key in that day. From FormatHistory on, only the other movements have a key under state.KeyPairMovement.

import (
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// IsFoundByID reports whether a movement needs no key under state.KeyPairMovement.
func (m *PairMovement) IsFoundByID() bool { return m.Amount > 0 && m.Day == date.Of(IDTime(m.ID)) }

// PairMovements visits the movements of a range by their places until visit returns false; the empty range is the
// whole day.
func (v View) PairMovements(
	peer federation.Region, day date.Date, within string, visit func(PairMovement) bool,
) error {
	return v.scanMovements(peer, day, within, func(_ string, m PairMovement) bool { return visit(m) })
}

func (v View) scanMovements(
	peer federation.Region, day date.Date, within string, visit func(place string, m PairMovement) bool,
) error {
	prefix := state.Key(state.KeyPairDay, PairDayKey(PartMovement, peer, day)+within)
	var err error
	var m PairMovement
	v.State.Scan(prefix, state.PrefixEnd(prefix), func(key, value []byte) bool {
		err = record.Decode(value, &m)
		rest := string(key[len(prefix)-len(within):])
		m.ID = rest[PlaceLength:]
		return err == nil && visit(rest[:PlaceLength], m)
	})
	return err
}

// PairMovement finds a movement in whichever day; without an amount if there is none.
func (v View) PairMovement(peer federation.Region, id string) (PairMovement, error) {
	m, err := v.FindMovement(peer, id)
	if m == nil {
		return PairMovement{ID: id}, err
	}
	return *m, nil
}

// FindMovement returns nil for an unknown movement, and one without an amount if operators have struck it out.
func (v View) FindMovement(peer federation.Region, id string) (*PairMovement, error) {
	m, err := state.Read[PairMovement](v.State, state.KeyPairMovement, id+string(peer))
	if m == nil && err == nil {
		m, err = state.Read[PairMovement](v.State, state.KeyPairDay, v.KeyInDay(peer, date.Of(IDTime(id)), id))
	}
	if m != nil {
		m.ID = id
	}
	return m, err
}

// KeyInDay is the key of a movement in the day with a peer.
func (v View) KeyInDay(peer federation.Region, day date.Date, id string) string {
	return PairDayKey(PartMovement, peer, day) + (&PairMovement{ID: id}).Place(v.hash) + id
}
