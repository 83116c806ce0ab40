package rotate

// This file destroys the keys that two officers have ordered destroyed, so that no node has them any more. The order
// is an entry of the log. Each node carries it out when it has applied the entry, at its start if it was down, and
// again if the key comes back with an old backup of its folder. Doing it twice changes nothing.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

// destroyEvery is how often a node looks for keys that have come back, or that it could not destroy.
const destroyEvery = 10 * time.Second

// destruction is what a node has done about one key, and has not written into the log yet.
type destruction struct {
	result   ledger.DestructionResult
	wasFound bool // the node had the key
	isJudged bool // it is known whether the key had come back
}

// runOrders destroys the keys that were ordered destroyed, even without a leader, and writes the results into the log.
func (r *Rotator) runOrders(ctx context.Context, gone map[string]*ledger.KeyDestruction) error {
	var failed error
	if now := r.Now(); len(gone) > 0 && (len(gone) != r.ordersSeen || now.Sub(r.ordersSeenAt) >= destroyEvery) {
		r.ordersSeen, r.ordersSeenAt = len(gone), now
		failed = r.destroyKeys(ctx, gone)
	}
	for _, id := range lists.Keys(r.unreported) {
		if err := r.reportDestruction(ctx, id); err != nil {
			return errors.Join(failed, err)
		}
		delete(r.unreported, id)
	}
	return failed
}

func (r *Rotator) destroyKeys(ctx context.Context, gone map[string]*ledger.KeyDestruction) error {
	if err := r.Ring.Reload(); err != nil {
		return err
	}
	here, err := r.keyIDs()
	if err != nil {
		return err
	}
	waits := 0
	for _, id := range lists.Keys(gone) {
		d := cmp.Or(r.unreported[id], &destruction{})
		has, wasGone := slices.Contains(here, id), gone[id].ResultAt(r.Node).IsGone()
		if !has && (d.result.IsGone() || wasGone && !d.wasFound) {
			continue
		}
		if d.wasFound = d.wasFound || has; wasGone {
			r.judgeReturn(id, d, true)
		}
		if d.result = r.destroyKey(ctx, gone[id]); !d.result.IsGone() {
			waits++
		}
		r.unreported[id] = d
	}
	r.Metrics.toDestroy.Set(float64(waits))
	return nil
}

// judgeReturn audits, once, a key that the node has found after it had reported it as gone.
func (r *Rotator) judgeReturn(id string, d *destruction, wasGone bool) {
	if !d.isJudged && d.wasFound && wasGone {
		r.Audit("key_came_back", slog.String("key", id))
	}
	d.isJudged = true
}

// reportDestruction writes a new result into the log. It reads the current state, because a node that is replaying its
// log may not have applied its own earlier report yet.
func (r *Rotator) reportDestruction(ctx context.Context, id string) error {
	gone, err := leader.ReadState(ctx, r.Log, r.Ledger, ledger.View.Destructions)
	if err != nil || gone[id] == nil {
		return err
	}
	d, before := r.unreported[id], gone[id].ResultAt(r.Node)
	r.judgeReturn(id, d, before.IsGone())
	if before == d.result || before.IsGone() && (!d.wasFound || d.result == ledger.DestructionKeyAbsent) {
		return nil
	}
	_, err = leader.Propose(ctx, r.Log, &ledger.DestructionReport{ID: id, Node: r.Node, Result: d.result})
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
		return ledger.DestructionDone
	case errors.Is(err, crypto.ErrNoKey), errors.Is(err, crypto.ErrDestroyed):
		return ledger.DestructionKeyAbsent
	case errors.Is(err, crypto.ErrAccess):
		return ledger.DestructionNoRight
	}
	r.Logger.ErrorContext(ctx, "failed to destroy a key", slog.String("key", d.ID),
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
