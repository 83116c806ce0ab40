package rotate

// This file tells operators how far a rotation is.

import (
	"context"
	"slices"

	"gongji/crypto"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
)

// Progress reads the state, up to date.
func (r *Rotator) Progress(ctx context.Context) (admin.KeysAtRest, error) {
	k, err := r.readKeys(ctx)
	if err != nil {
		return admin.KeysAtRest{}, err
	}
	p := admin.KeysAtRest{InForce: map[string]string{}, Destroyable: []string{}}
	p.MissingKeys = append([]string{}, r.MissingKeys()...)
	for _, use := range []ledger.KeyUse{ledger.KeyToken, ledger.KeyData, ledger.KeyEvidence} {
		p.InForce[string(use)] = k.InForce(use)
		ids, err := r.Ring.IDs(crypto.Use(use))
		if err != nil {
			return p, err
		}
		if use != ledger.KeyEvidence && r.needsPurge(&k) {
			continue
		}
		// Only those behind the one in force: a newer one may be waiting for its rotation.
		for _, id := range ids[min(slices.Index(ids, k.InForce(use))+1, len(ids)):] {
			if slices.Contains(ids, k.InForce(use)) && r.MayDestroy(ctx, crypto.Use(use), id) == nil {
				p.Destroyable = append(p.Destroyable, id)
			}
		}
	}
	if u := k.Rotation; u.Number > 0 {
		p.Rotation = &admin.Rotation{
			Number: u.Number, Use: string(u.Use), Old: u.Old, New: u.New, Stage: u.Stage.String(), Step: u.Step.String(),
			Confirmed: append([]string{}, u.Confirmed...), Missing: []string{}, Seen: u.Seen, Changed: u.Changed,
			Operator: u.Operator, Started: u.Started, Begun: u.Begun, Moved: u.Moved, Ended: u.Ended,
		}
		if u.Stage == ledger.RotationPreparing {
			p.Rotation.Missing = append(p.Rotation.Missing, notConfirmed(r.members(), u.Confirmed)...)
		}
	}
	return p, nil
}
