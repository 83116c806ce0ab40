// Package retention deletes expired archives and identities after two officers have ordered it, and moves old payment
// archives from the nodes to two backup stores.
//
// The order is in the state, so a node that was offline applies it when it has caught up. Every step is safe to repeat.
// plan.go prepares an order, delete.go carries it out, and offload.go moves archives to the stores and back.
package retention

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// Pauses, in units of Keeper.Interval.
const (
	retryLooks  = 30  // after a failure
	storesLooks = 360 // between two checks of stores that have no expired files
)

// storeWithin limits one pass over a store. The next pass continues it.
const storeWithin = 30 * time.Minute

// Keeper runs on every node. All exported fields are required, but Stores may be empty.
type Keeper struct {
	Config   config.Config
	Log      consensus.Log
	Ledger   *ledger.Ledger
	Sealer   federation.Sealer
	Stores   []*backup.Target
	MayWrite func() bool // false while the node doubts that it belongs to the region's current cluster
	Interval time.Duration
	Now      func() time.Time
	Logger   *slog.Logger
}

// Run works until ctx ends. Failures are logged and retried. A store that hangs delays nothing on the nodes.
func (k *Keeper) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return k.repeatStep(ctx, k.cleanNode) })
	g.Go(func() error {
		return leader.Run(ctx, k.Log, func(ctx context.Context) error { return k.repeatStep(ctx, k.advanceOrder) })
	})
	if len(k.Stores) > 0 {
		g.Go(func() error { return leader.Run(ctx, k.Log, k.watchStores) })
	}
	if k.Config.Backup.OffloadAfterDays > 0 {
		g.Go(func() error { return k.repeatStep(ctx, k.offloadArchives) })
	}
	return g.Wait()
}

// repeatStep calls step with the newest order that this node has applied, until ctx ends.
func (k *Keeper) repeatStep(ctx context.Context, step func(context.Context, *ledger.Deletion) error) error {
	for leader.Pause(ctx, k.Interval); ctx.Err() == nil; leader.Pause(ctx, k.Interval) {
		d, err := k.readDeletion()
		if err != nil {
			continue // other checks report a state that cannot be read
		}
		if err = step(ctx, &d); err != nil && ctx.Err() == nil && !errors.Is(err, consensus.ErrNoLeader) {
			k.Logger.LogAttrs(ctx, leader.JudgeError(err), "failed to delete or offload old data; retrying",
				slog.String("error", err.Error()))
			leader.Pause(ctx, retryLooks*k.Interval)
		}
	}
	return nil
}

func (k *Keeper) readDeletion() (ledger.Deletion, error) {
	return leader.ReadOwnState(k.Log, k.Ledger, ledger.View.Deletion)
}

// mayChangeStores is false until the region has confirmed that it continues the history of its stores.
func (k *Keeper) mayChangeStores() bool {
	h := k.Ledger.InForce().History
	return k.MayWrite() && !h.Practice && h.Stage != ledger.StageRestored
}
