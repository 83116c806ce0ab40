package rotate_test

import (
	"slices"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/cluster/rotate"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// restoredRing is a key ring to which an old backup has brought a destroyed key back.
type restoredRing struct {
	crypto.KeyKeeper

	restored []string
}

func (r *restoredRing) IDs(use crypto.Use) ([]string, error) {
	ids, err := r.KeyKeeper.IDs(use)
	return slices.Concat(ids, r.restored), err
}

func (r *restoredRing) Destroy(id string, o crypto.Order) error {
	if !slices.Contains(r.restored, id) {
		return r.KeyKeeper.Destroy(id, o)
	}
	r.restored = nil
	return nil
}

// A restarted node has applied the order, but not yet its own earlier report. It neither overwrites that report nor
// fails to audit a key that has come back, even if it finds no leader at first.
func TestDestructionWhileReplaying(t *testing.T) {
	t.Parallel()
	withFamilies(t, 1, regiontest.Config{}, func(t *testing.T, w *fixture) {
		r := w.Regions[beijing]
		id := w.rotateKey(r, ledger.KeyData).Old
		passTime(time.Hour)
		w.destroyOldKey(r, id)
		n := r.Nodes[0]
		replayed := map[string]*ledger.KeyDestruction{id: {ID: id}}
		for cameBack, restored := range [][]string{nil, {id}} {
			deps, ring := n.Rotator.Deps, &restoredRing{KeyKeeper: n.Ring, restored: restored}
			deps.Ring = ring
			restarted, err := rotate.New(deps)
			if err != nil {
				t.Fatal(err)
			}
			r.Group.SetLeader(-1)
			if err := rotate.RunOrders(restarted, t.Context(), replayed); err == nil || len(ring.restored) > 0 {
				t.Errorf("without a leader: %v, and the node has %q", err, ring.restored)
			}
			r.Group.SetLeader(0)
			if err := rotate.RunOrders(restarted, t.Context(), replayed); err != nil {
				t.Fatal(err)
			}
			result := n.Ledger.InForce().Destructions[id].ResultAt(deps.Node)
			if audited := auditsOf(r, "key_came_back"); result != ledger.DestructionDone || len(audited) != cameBack {
				t.Errorf("restored %q: the result is %s, audited %q", restored, result, audited)
			}
		}
	})
}
