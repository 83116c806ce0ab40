package ledger

// This file reads what remains of regions that are closed or have left.

import (
	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
)

// IsRetired reports whether nothing waits for a closed region, so that its silence is no fault. Every unfinished
// payment, hold and refund keeps a message in the outbox. Nothing waits for a region that has left.
func (v View) IsRetired(in *InForce, peer federation.Region) (bool, error) {
	if !in.IsClosed(peer) || in.HasLeft(peer) {
		return in.HasLeft(peer), nil
	}
	link, err := v.Link(peer)
	openDays := state.Keys(v.State, state.Key(state.KeyPairDay, PartOpen+string(peer)), "", 1)
	return err == nil && link.Out.Waiting() == 0 && len(openDays) == 0, err
}

// FindInherited returns the refund behind an irregular item if this region has taken it as a successor, and else nil.
func (v View) FindInherited(i *Irregular) (*ReturnRecord, error) {
	if i.Kind != IrregularSuspense {
		return nil, nil //nolint:nilnil // see View
	}
	r, err := v.Return(ReturnKey(i.HoldID(), (&PairMovement{ID: i.ID}).RefundID()))
	if r == nil || r.Home == "" {
		return nil, err
	}
	return r, err
}
