package exchange

// This file has the queues and workers of a peer. Both use memory only while the peer is active.

import (
	"context"
	"sync"
	"time"
)

// workerLinger is how long a worker without work waits before it ends.
const workerLinger = 5 * time.Second

// worker runs a function in a goroutine while there is work for it. Safe for concurrent use.
type worker struct {
	start func() bool // starts the goroutine, unless the term has ended
	woken chan struct{}

	mu      sync.Mutex
	running bool
}

// newWorker returns a worker that is not running. run must return when await reports false.
func (t *term) newWorker(run func(context.Context) error) *worker {
	return &worker{start: func() bool { return t.spawn(run) }, woken: make(chan struct{}, 1)}
}

// wake makes the worker look for work. It does not block.
func (w *worker) wake() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.running {
		trySend(w.woken, struct{}{})
	} else {
		w.running = w.start()
	}
}

// await waits until the worker is woken, or for the given time. A time of zero means that nothing is due. await then
// reports false after workerLinger, and the next wake starts a new goroutine.
func (w *worker) await(ctx context.Context, due time.Duration) bool {
	wait := due
	if due == 0 {
		wait = workerLinger
	}
	select {
	case <-w.woken:
		return true
	case <-ctx.Done():
		return false
	case <-time.After(wait):
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running = due > 0 || len(w.woken) > 0
	return w.running
}

// queue is a bounded first-in, first-out queue. Safe for concurrent use.
type queue[T any] struct {
	itemsMax, bytesMax int
	freed              chan struct{}

	mu    sync.Mutex
	items []queued[T]
	bytes int
}

type queued[T any] struct {
	item T
	size int
}

func newQueue[T any](itemsMax, bytesMax int) *queue[T] {
	return &queue[T]{itemsMax: itemsMax, bytesMax: bytesMax, freed: make(chan struct{}, 1)}
}

// push adds an item of the given size, and reports false if the queue is full.
func (q *queue[T]) push(item T, size int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.items) >= q.itemsMax || q.bytes+size > q.bytesMax {
		return false
	}
	q.items, q.bytes = append(q.items, queued[T]{item, size}), q.bytes+size
	return true
}

func (q *queue[T]) size() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.items)
}

// pushWaiting is like push, but waits for room until ctx ends.
func (q *queue[T]) pushWaiting(ctx context.Context, item T, size int) bool {
	for !q.push(item, size) {
		select {
		case <-q.freed:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// take removes the oldest items, until it has itemsMax of them or at least bytesMax bytes.
func (q *queue[T]) take(itemsMax, bytesMax int) []T {
	q.mu.Lock()
	defer q.mu.Unlock()
	var taken []T
	size := 0
	for len(q.items) > 0 && len(taken) < itemsMax && size < bytesMax {
		taken, size = append(taken, q.items[0].item), size+q.items[0].size
		q.items[0], q.items = queued[T]{}, q.items[1:]
	}
	if q.bytes -= size; len(q.items) == 0 {
		q.items = nil
	}
	trySend(q.freed, struct{}{})
	return taken
}
