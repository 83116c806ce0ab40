package raftlog

// This file puts the commands that wait at the leader into log entries.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"gongji/consensus"
)

// waitingBytesMax bounds the bytes of all commands taken and not answered, as
// consensus.WaitingMax bounds their number: more are refused with ErrBusy.
const waitingBytesMax = 64 << 20

// batcher collects the commands that wait on the leader and proposes them in packs, one pack
// an entry, in the order in which they came. At most EntriesInFlight entries are under way.
// Meanwhile the next commands gather, so packs grow with the load.
type batcher struct {
	raft       *raft.Raft
	clock      func() (int64, error) // microseconds; an error after a jump of the clock
	linger     time.Duration
	spacing    entrySpacing
	timeout    time.Duration
	metrics    *metrics
	logger     *slog.Logger
	entrySlots chan struct{} // one for each entry under way
	wake       chan struct{} // buffered 1
	packFull   chan struct{} // buffered 1: a whole pack waits
	noEntries  chan struct{} // buffered 1: no entry is under way
	entries    sync.WaitGroup

	mu           sync.Mutex
	queue        []*proposal
	queueBytes   int   // of the commands in queue
	waiting      int   // taken and not answered: queue and entries under way
	waitingBytes int   // bytes of those
	refusal      error // nil while this node serves as leader, else the answer to each new command
	lastStamp    int64 // last stamp given
	// timeless selects the commands that pass the refusal while the log's time is frozen. Otherwise it is nil.
	timeless func(command []byte) bool
}

// proposal is one command on its way.
type proposal struct {
	command []byte
	done    func(result []byte, err error) // called once, from a goroutine that must not block
	state   proposalState
}

type proposalState int

const (
	proposalQueued    proposalState = iota // not in an entry yet: may be withdrawn
	proposalInEntry                        // in an entry: may be applied whatever happens
	proposalWithdrawn                      // its caller has left
)

func newBatcher(r *raft.Raft, clock func() (int64, error), t Tuning, m *metrics, logger *slog.Logger) *batcher {
	return &batcher{
		raft: r, clock: clock, linger: t.Linger, timeout: t.RPCTimeout, metrics: m, logger: logger,
		entrySlots: make(chan struct{}, t.EntriesInFlight), wake: make(chan struct{}, 1), packFull: make(chan struct{}, 1),
		noEntries: make(chan struct{}, 1), refusal: consensus.ErrNoLeader,
	}
}

// acceptCommands accepts commands from now on; their stamps are above last.
func (b *batcher) acceptCommands(last int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refusal = nil
	b.lastStamp = max(b.lastStamp, last)
}

// acceptTimeless accepts only some commands until refuseCommands, and stamps them without the clock.
func (b *batcher) acceptTimeless(last int64, timeless func(command []byte) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.timeless, b.lastStamp = timeless, max(b.lastStamp, last)
}

func (b *batcher) isFrozen() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.timeless != nil
}

// refuseCommands refuses commands with err from now on, and also those that wait and are in no entry
// yet, since they were never proposed.
func (b *batcher) refuseCommands(err error) {
	b.mu.Lock()
	if !errors.Is(b.refusal, consensus.ErrStopped) {
		b.refusal = err
	}
	b.timeless = nil
	refused := slices.DeleteFunc(b.queue, func(p *proposal) bool { return p.state != proposalQueued })
	for _, p := range refused {
		b.withdrawLocked(p)
	}
	b.queue = nil
	b.mu.Unlock()
	for _, p := range refused {
		p.done(nil, err)
	}
}

// submit queues a command, or returns why it is refused.
func (b *batcher) submit(p *proposal) error {
	b.mu.Lock()
	if b.refusal != nil && (b.timeless == nil || !b.timeless(p.command)) {
		defer b.mu.Unlock()
		return b.refusal
	}
	if b.waiting >= consensus.WaitingMax || b.waiting > 0 && b.waitingBytes+len(p.command) > waitingBytesMax {
		b.mu.Unlock()
		return consensus.ErrBusy
	}
	if len(b.queue) >= 2*consensus.WaitingMax { // many are of callers who gave up
		b.queue = slices.DeleteFunc(b.queue, func(q *proposal) bool { return q.state == proposalWithdrawn })
	}
	b.queue = append(b.queue, p)
	b.queueBytes += len(p.command)
	b.waitingBytes += len(p.command)
	b.waiting++
	b.metrics.waiting.Set(float64(b.waiting))
	full := b.isPackFullLocked()
	b.mu.Unlock()
	notify(b.wake)
	if full {
		notify(b.packFull)
	}
	return nil
}

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// withdraw takes a command back; false if it is in an entry already.
func (b *batcher) withdraw(p *proposal) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p.state == proposalQueued {
		b.withdrawLocked(p)
	}
	return p.state == proposalWithdrawn
}

func (b *batcher) withdrawLocked(p *proposal) {
	p.state = proposalWithdrawn
	b.queueBytes -= len(p.command)
	b.waitingBytes -= len(p.command)
	b.waiting--
}

// run proposes packs until ctx ends.
func (b *batcher) run(ctx context.Context) {
	for {
		select {
		case <-b.wake:
		case <-ctx.Done():
			return
		}
		for b.hasQueued() {
			select {
			case b.entrySlots <- struct{}{}:
			case <-ctx.Done():
				return
			}
			b.awaitSpacing(ctx)
			b.gatherCommands(ctx)
			b.proposePack()
		}
	}
}

func (b *batcher) hasQueued() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.queue) > 0
}

// gatherCommands waits for more commands, but only while other entries are under way: until these
// are done, a pack is full, or linger is over. So entries grow with the load, and a command
// that comes alone does not wait. With a fast disk and network one entry is under way while
// the next one gathers; with slow links a new entry starts after each linger.
func (b *batcher) gatherCommands(ctx context.Context) {
	clearSignal(b.packFull)
	clearSignal(b.noEntries)
	if b.linger <= 0 || len(b.entrySlots) <= 1 {
		return
	}
	if b.isPackFull() {
		return
	}
	select {
	case <-time.After(b.linger):
	case <-b.packFull:
	case <-b.noEntries:
	case <-ctx.Done():
	}
}

func (b *batcher) isPackFull() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.isPackFullLocked()
}

func (b *batcher) isPackFullLocked() bool {
	return len(b.queue) >= consensus.PackMax || b.queueBytes >= consensus.PackBytesMax
}

func clearSignal(c chan struct{}) {
	select {
	case <-c:
	default:
	}
}

// proposePack takes a pack off the queue and proposes it. The caller has taken a slot; it is
// given back when the entry is answered.
func (b *batcher) proposePack() {
	now, err := b.clock()
	if err != nil {
		<-b.entrySlots
		b.logger.Error("cannot propose commands because the clock is unreliable", slog.Any("error", err))
		b.refuseCommands(consensus.ErrNoLeader)
		return
	}
	b.mu.Lock()
	taken := b.takePackLocked()
	if b.timeless != nil {
		now = 0
	}
	first := max(b.lastStamp+1, now)
	b.lastStamp = max(b.lastStamp, first+int64(len(taken))-1)
	b.mu.Unlock()
	if len(taken) == 0 {
		<-b.entrySlots
		return
	}
	commands := make([][]byte, len(taken))
	for i, p := range taken {
		commands[i] = p.command
	}
	// raft takes entries in the order of these calls; its channel is buffered for more
	// entries than there are slots, so the call does not wait.
	began := time.Now()
	b.spacing.recordEntry(began, len(taken))
	future := b.raft.Apply(encodePack(first, commands), b.timeout)
	b.entries.Go(func() {
		results, err := awaitEntry(future, len(taken))
		b.spacing.recordEntryTime(time.Since(began))
		<-b.entrySlots
		if len(b.entrySlots) <= 1 { // one slot may be taken for the pack being gathered
			notify(b.noEntries)
		}
		b.answerProposals(taken, results, err)
	})
}

// takePackLocked removes one pack from the queue: up to PackMax commands of PackBytesMax
// together, or a single larger one.
func (b *batcher) takePackLocked() []*proposal {
	var taken []*proposal
	size, n := 0, 0
	for _, p := range b.queue {
		if p.state == proposalWithdrawn {
			n++
			continue
		}
		if len(taken) == consensus.PackMax || len(taken) > 0 && size+len(p.command) > consensus.PackBytesMax {
			break
		}
		p.state = proposalInEntry
		taken = append(taken, p)
		size += len(p.command)
		n++
	}
	b.queue = b.queue[n:]
	b.queueBytes -= size
	if len(b.queue) == 0 {
		b.queue = nil // lets the array go
	}
	return taken
}

func (b *batcher) answerProposals(taken []*proposal, results [][]byte, err error) {
	b.mu.Lock()
	b.waiting -= len(taken)
	for _, p := range taken {
		b.waitingBytes -= len(p.command)
	}
	b.metrics.waiting.Set(float64(b.waiting))
	b.mu.Unlock()
	for i, p := range taken {
		if err != nil {
			p.done(nil, err)
			continue
		}
		p.done(results[i], nil)
	}
}

// awaitEntry waits for an entry's future.
func awaitEntry(future raft.ApplyFuture, commands int) ([][]byte, error) {
	if err := future.Error(); err != nil {
		return nil, classifyRaftError(err)
	}
	a, ok := future.Response().(entryResult)
	switch {
	case !ok:
		return nil, fmt.Errorf("%w: the state machine returned no result", consensus.ErrUnknown)
	case a.err != nil:
		return nil, fmt.Errorf("%w: %w", consensus.ErrUnknown, a.err)
	case len(a.results) != commands:
		return nil, fmt.Errorf("%w: %d results for %d commands", consensus.ErrUnknown, len(a.results), commands)
	}
	return a.results, nil
}

// classifyRaftError turns raft's errors into those of package consensus: ErrNoLeader if raft refused
// the entry before it took it, else ErrUnknown. Nil stays nil.
func classifyRaftError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrEnqueueTimeout),
		errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return fmt.Errorf("%w: %w", consensus.ErrNoLeader, err)
	default: // ErrLeadershipLost, ErrRaftShutdown, ErrAbortedByRestore, errors of the disk
		return fmt.Errorf("%w: %w", consensus.ErrUnknown, err)
	}
}
