package exchange

// This file wakes requests that wait for a payment, a grant or an ack to change on this node.

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"gongji/consensus"
	"gongji/federation"
)

// waitersMax is how many requests may wait for a change at the same time; the API admits fewer.
const waitersMax = 65536

// waitList wakes the requests that wait for a payment, a grant or an ack to change.
type waitList struct {
	mu      sync.Mutex
	waiting map[string][]chan struct{}
	count   int
	cut     atomic.Bool // see CutWaits
}

func (w *waitList) wakeWaiters(ids []string) {
	if len(ids) == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, id := range ids {
		for _, c := range w.waiting[id] {
			trySend(c, struct{}{})
		}
	}
}

func (w *waitList) size() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.count
}

func (w *waitList) wakeAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, list := range w.waiting {
		for _, c := range list {
			trySend(c, struct{}{})
		}
	}
}

func (w *waitList) addWaiter(id string) (chan struct{}, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.count >= waitersMax {
		return nil, false
	}
	c := make(chan struct{}, 1)
	w.waiting[id] = append(w.waiting[id], c)
	w.count++
	return c, true
}

func (w *waitList) removeWaiter(id string, c chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.count--
	w.waiting[id] = slices.DeleteFunc(w.waiting[id], func(other chan struct{}) bool { return other == c })
	if len(w.waiting[id]) == 0 {
		delete(w.waiting, id)
	}
}

// WaitForChange calls look now and whenever the thing changes on this node, until look says that it is enough, ctx
// ends, or look fails. It looks once more before it gives up, so that what was seen last is never older than the end of
// the wait.
func (s *Exchange) WaitForChange(ctx context.Context, id string, look func() (enough bool, err error)) error {
	c, ok := s.waiters.addWaiter(id)
	if !ok {
		return consensus.ErrBusy
	}
	defer s.waiters.removeWaiter(id, c)
	for {
		enough, err := look()
		if err != nil || enough || ctx.Err() != nil || s.waiters.cut.Load() {
			return err
		}
		if s.term.Load() == nil {
			return consensus.ErrUnknown
		}
		select {
		case <-c:
		case <-ctx.Done():
		}
	}
}

func ackKey(r federation.Region) string { return "ack/" + string(r) }

// WaitForAcks waits until everything that was in the outbox to a peer at the call is in the peer's log, or ctx ends.
func (s *Exchange) WaitForAcks(ctx context.Context, peer federation.Region) error {
	before, err := s.readLink(peer)
	if err != nil || before.Out.Waiting() == 0 {
		return err
	}
	return s.WaitForChange(ctx, ackKey(peer), func() (bool, error) {
		now, err := s.readLink(peer)
		return now.Out.Acked >= before.Out.Last, err
	})
}
