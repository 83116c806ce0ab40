// Package leader supports the background work that the leader performs for its whole region.
//
// This work must be safe to repeat, and to run briefly on two nodes at the same time. All its changes go through the
// log, which applies each change only once.
package leader

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// errOver ends the work of a node that does not lead any more.
var errOver = errors.New("leader: this node is no longer the leader")

// Run does work whenever this node leads, until ctx ends. The context of the work ends with the leadership, and the
// next leadership's work begins when the one before has returned. Work that fails while the node leads ends Run with
// its error.
func Run(ctx context.Context, log consensus.Log, work func(ctx context.Context) error) error {
	for ctx.Err() == nil {
		lead, changed := log.Leadership()
		if !lead.Leader {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		g, leading := errgroup.WithContext(ctx)
		g.Go(func() error {
			select {
			case <-changed:
				return errOver
			case <-leading.Done():
				return nil
			}
		})
		g.Go(func() error { return work(leading) })
		if err := g.Wait(); !errors.Is(err, errOver) && ctx.Err() == nil {
			return err
		}
	}
	return nil
}

// Leads reports whether this node is the leader now.
func Leads(log consensus.Log) bool {
	lead, _ := log.Leadership()
	return lead.Leader
}

// IsKnown reports whether this node knows of a leader, which may be itself.
func IsKnown(log consensus.Log) bool {
	lead, _ := log.Leadership()
	return lead.LeaderID != ""
}

// CatchUp waits until this node has applied all entries that are committed.
func CatchUp(ctx context.Context, log consensus.Log) error {
	return log.Read(ctx, func(consensus.Reader) error { return nil })
}

// Propose puts a command into the log, and reads what became of it.
func Propose(ctx context.Context, log consensus.Log, c state.Command) (state.Outcome, error) {
	before, _ := log.Leadership()
	data, err := log.Propose(ctx, ledger.EncodeCommand(c))
	recordProof(ctx, before, err)
	if err != nil {
		return state.Outcome{}, err
	}
	return state.DecodeOutcome(data)
}

// ReadState returns what find finds in the region's newest state.
func ReadState[T any](
	ctx context.Context, log consensus.Log, l *ledger.Ledger, find func(ledger.View) (T, error),
) (T, error) {
	var found T
	err := Read(ctx, log, func(r consensus.Reader) error {
		return l.ReadWithArchives(r, func(v ledger.View) error {
			var err error
			found, err = find(v)
			return err
		})
	})
	return found, err
}

// ReadOwnState returns what find finds in this node's own state, which may be behind.
func ReadOwnState[T any](log consensus.Log, l *ledger.Ledger, find func(ledger.View) (T, error)) (T, error) {
	var found T
	err := log.ReadStale(func(r consensus.Reader) error {
		var err error
		found, err = find(l.View(r))
		return err
	})
	return found, err
}

// FindInOwnState is ReadOwnState for what a method of the view finds under a key.
func FindInOwnState[K, T any](
	log consensus.Log, l *ledger.Ledger, find func(ledger.View, K) (T, error), key K,
) (T, error) {
	return ReadOwnState(log, l, func(v ledger.View) (T, error) { return find(v, key) })
}

// Pause waits for a time, or until ctx ends.
func Pause(ctx context.Context, d time.Duration) {
	if d <= 0 { // In virtual time, timers that are already due can crash the race detector (golang/go#78156).
		return
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
