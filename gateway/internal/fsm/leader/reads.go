package leader

// This file lets the reads of one request share one proof that this node leads, which may cost calls to the followers.
//
// A read is linearizable if it shows a state that was the newest at some moment between request and answer. Once a read
// or a command of the request has gone through a majority, this node's state has all that was answered before the
// request came, and from then on it only gains committed entries. So later reads need no proof of their own. That holds
// however long the node is paused.

import (
	"context"
	"sync/atomic"

	"gongji/consensus"
)

// proofKey finds in a context the term in which its request has proved this node's leadership; 0 while it has not.
type proofKey struct{}

// ShareReads returns a context for requests that have already arrived, under which Read asks the other nodes once at
// most. It is not for work that goes on and has to see what happens elsewhere meanwhile.
func ShareReads(ctx context.Context) context.Context {
	return context.WithValue(ctx, proofKey{}, new(atomic.Uint64))
}

// Read is log.Read, without a round to the followers where ShareReads allows it.
func Read(ctx context.Context, log consensus.Log, view func(consensus.Reader) error) error {
	before, _ := log.Leadership()
	// In another term the request's command may have been carried to another leader, and not be applied here yet.
	term, ok := ctx.Value(proofKey{}).(*atomic.Uint64)
	if ok && before.Leader && before.Term != 0 && term.Load() == before.Term {
		return log.ReadStale(view)
	}
	err := log.Read(ctx, view)
	recordProof(ctx, before, err)
	return err
}

// recordProof records how a call to the log has ended, and what this node was when it began.
func recordProof(ctx context.Context, before consensus.Leadership, err error) {
	term, ok := ctx.Value(proofKey{}).(*atomic.Uint64)
	switch {
	case !ok:
	case err == nil && before.Leader:
		term.Store(before.Term)
	default:
		term.Store(0)
	}
}
