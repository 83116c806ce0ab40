package rotate

// This file destroys the keys that two officers have ordered destroyed, so that no node has them any more. The order
// is an entry of the log. Each node carries it out when it has applied the entry, at its start if it was down, and
// again if the key comes back with an old backup of its folder. Doing it twice changes nothing.

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// destroyEvery is how often a node looks for keys that have come back, or that it could not destroy.
const destroyEvery = 10 * time.Second

// runOrders destroys the keys that were ordered destroyed and are still on this node, and writes the result into the
// log.
func (r *Rotator) runOrders(ctx context.Context, gone map[string]*ledger.KeyDestruction) error {
	now := r.Now()
	if len(gone) == 0 || len(gone) == r.ordersSeen && now.Sub(r.ordersSeenAt) < destroyEvery {
		return nil
	}
	if err := r.Ring.Reload(); err != nil {
		return err
	}
	here, err := r.keyIDs()
	if err != nil {
		return err
	}
	waits := 0
	var failed error
	for _, id := range slices.Sorted(maps.Keys(gone)) {
		if slices.Contains(here, id) {
			r.unreported[id] = true
		}
		if !r.unreported[id] && gone[id].ResultAt(r.Node).IsGone() {
			continue
		}
		result := r.destroyKey(ctx, gone[id])
		if !result.IsGone() {
			waits++
		}
		failed = errors.Join(failed, r.reportDestruction(ctx, id, result))
	}
	r.Metrics.toDestroy.Set(float64(waits))
	if failed == nil {
		r.ordersSeen, r.ordersSeenAt = len(gone), now
	}
	return failed
}

// reportDestruction writes a new result into the log, and audits a key that has come back. It reads the current state,
// because a node that is replaying its log may not have applied its own earlier report yet.
func (r *Rotator) reportDestruction(ctx context.Context, id string, result ledger.DestructionResult) error {
	gone, err := leader.ReadState(ctx, r.Log, r.Ledger, ledger.View.Destructions)
	if err != nil || gone[id] == nil {
		return err
	}
	before := gone[id].ResultAt(r.Node)
	if r.unreported[id] && before.IsGone() {
		r.Audit("key_came_back", slog.String("key", id))
	}
	delete(r.unreported, id)
	if before == result || before.IsGone() && result == ledger.DestructionKeyAbsent {
		return nil
	}
	_, err = leader.Propose(ctx, r.Log, &ledger.DestructionReport{ID: id, Node: r.Node, Result: result})
	return err
}

// KeyUses are the uses of all keys of a node.
func KeyUses() []crypto.Use {
	return []crypto.Use{crypto.UseSign, crypto.UseDecrypt, crypto.UseToken, crypto.UseData, crypto.UseEvidence}
}

// keyIDs are the ids of all keys of this node.
func (r *Rotator) keyIDs() ([]string, error) {
	var all []string
	for _, use := range KeyUses() {
		ids, err := r.Ring.IDs(use)
		if err != nil {
			return nil, err
		}
		all = append(all, ids...)
	}
	return all, nil
}

// destroyKey destroys one key and returns the result. The key ring's own journal records the order before and the
// result after.
func (r *Rotator) destroyKey(ctx context.Context, d *ledger.KeyDestruction) ledger.DestructionResult {
	err := r.Ring.Destroy(d.ID, orderOf(d))
	switch {
	case err == nil:
		r.destroyed[d.ID] = true
		return ledger.DestructionDone
	case r.destroyed[d.ID] && (errors.Is(err, crypto.ErrNoKey) || errors.Is(err, crypto.ErrDestroyed)):
		return ledger.DestructionDone // the first report did not reach the log
	case errors.Is(err, crypto.ErrNoKey), errors.Is(err, crypto.ErrDestroyed):
		return ledger.DestructionKeyAbsent
	case errors.Is(err, crypto.ErrAccess):
		return ledger.DestructionNoRight
	}
	r.Logger.LogAttrs(ctx, slog.LevelError, "failed to destroy a key", slog.String("key", d.ID),
		slog.String("error", err.Error()))
	return ledger.DestructionFailed
}

// orderOf names the two officers, for the journal of the key ring.
func orderOf(d *ledger.KeyDestruction) crypto.Order {
	o := crypto.Order{Who: d.Operator + " and " + d.Second, Reason: d.Reason}
	if d.Operator == "" || !o.Valid() { // a region whose operators' API asks for no names
		o = crypto.Order{Who: "operators' API", Reason: "ordered in the region's log"}
	}
	return o
}
