package rotate_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/cluster/rotate"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// restoredRing is a key ring to which an old backup may have brought a destroyed key back.
type restoredRing struct {
	crypto.KeyKeeper

	restored []string
	failure  error // of every destruction
	attempts int
}

func (r *restoredRing) IDs(use crypto.Use) ([]string, error) {
	ids, err := r.KeyKeeper.IDs(use)
	return slices.Concat(ids, r.restored), err
}

func (r *restoredRing) Destroy(id string, o crypto.Order) error {
	switch r.attempts++; {
	case r.failure != nil:
		return r.failure
	case !slices.Contains(r.restored, id):
		return r.KeyKeeper.Destroy(id, o)
	}
	r.restored = nil
	return nil
}

// A node has reported a key as destroyed, restarts, and finds no leader at first. It may not have applied that report
// again yet. It neither overwrites the report nor fails to audit, once, a key that has come back.
func TestDestructionAfterRestart(t *testing.T) {
	t.Parallel()
	withFamilies(t, 1, regiontest.Config{}, func(t *testing.T, w *fixture) {
		r := w.Regions[beijing]
		id := w.rotateKey(r, ledger.KeyData).Old
		passTime(time.Hour)
		w.destroyOldKey(r, id)
		n := r.Nodes[0]
		replaying, current := map[string]*ledger.KeyDestruction{id: {ID: id}}, n.Ledger.InForce().Destructions
		for name, c := range map[string]struct {
			ring          restoredRing
			applied       map[string]*ledger.KeyDestruction
			restartsAgain bool
			isRemoved     bool // by an operator
		}{
			"the key is gone":          {applied: replaying},
			"the PIN is gone too":      {applied: replaying, ring: restoredRing{failure: crypto.ErrAccess}},
			"the key is back":          {applied: replaying, ring: restoredRing{restored: []string{id}}},
			"back, and a second start": {applied: current, ring: restoredRing{restored: []string{id}}, restartsAgain: true},
			"back, and it resists": {
				applied: current, ring: restoredRing{restored: []string{id}, failure: errors.New("disk fault")},
			},
			"back, and removed by hand": {
				applied: current, ring: restoredRing{restored: []string{id}, failure: errors.New("disk fault")}, isRemoved: true,
			},
		} {
			wantAudits := len(auditsOf(r, "key_came_back")) + len(c.ring.restored)
			c.ring.KeyKeeper = n.Ring
			node := restartRotator(t, n, &c.ring)
			r.Group.SetLeader(-1)
			for range 60 {
				_ = rotate.RunOrders(node, t.Context(), c.applied)
				passTime(250 * time.Millisecond)
			}
			if c.ring.attempts > 2 || c.ring.failure == nil && len(c.ring.restored) > 0 {
				t.Errorf("%s: after %d attempts in 15 s, the node has %q", name, c.ring.attempts, c.ring.restored)
			}
			if len(c.ring.restored) > 0 { // an operator repairs the disk
				c.ring.failure = nil
			}
			if c.isRemoved {
				c.ring.restored = nil
			}
			if c.restartsAgain {
				node = restartRotator(t, n, &c.ring)
			}
			r.Group.SetLeader(0)
			passTime(10 * time.Second)
			if err := rotate.RunOrders(node, t.Context(), c.applied); err != nil {
				t.Fatal(err)
			}
			passTime(0)
			result := n.Ledger.InForce().Destructions[id].ResultAt(node.Node)
			if audited := auditsOf(r, "key_came_back"); result != ledger.DestructionDone || len(audited) != wantAudits {
				t.Errorf("%s: the result is %s, audited %q", name, result, audited)
			}
		}
	})
}

func restartRotator(t *testing.T, n *regiontest.Node, ring crypto.KeyKeeper) *rotate.Rotator {
	t.Helper()
	deps := n.Rotator.Deps
	deps.Ring = ring
	restarted, err := rotate.New(deps)
	if err != nil {
		t.Fatal(err)
	}
	return restarted
}
