package raftlog

// This file applies committed log entries to the state. raft calls it as its state machine; it
// calls the consensus.StateMachine.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/fault"
	"gongji/consensus/raftlog/internal/kv"
)

// fsm is raft's state machine. All calls come from one goroutine at a time: Run's until raft
// runs, then raft's.
//
// raft has no way for a state machine to fail. So after the first error the fsm applies
// nothing more, refuses snapshots (whose index would be ahead of the state), answers
// every entry with the error, and the node stops.
type fsm struct {
	//nolint:containedctx // Run's: raft's calls carry none, and a restore has to end with the node
	ctx               context.Context
	store             *store
	sm                consensus.StateMachine
	digests           *digestHistory
	metrics           *metrics
	logger            *slog.Logger
	onFailure         func(error)
	onMembers         func([]raft.Server) // told the new members, or none if a snapshot may hide changes
	onRepeat          func()              // told when the same snapshot came again
	onApplied         func(index uint64)  // told when the state machine has moved; may be nil
	nextCheckpointDir func() string       // names a folder for the next checkpoint

	raftIndex uint64 // last index that raft has handed over; less than the state's while raft replays after a start
	err       error  // first failure; nothing is applied after it
	lastSnap  uint64 // index of the newest snapshot restored from another node

	// Counts since the start, which Status reads from any goroutine.
	commands, entries, installs atomic.Uint64
	// logBytes is the size of the entries that raft has handed over since the last snapshot began.
	logBytes atomic.Int64
	// barrier is the mark after the last barrier of a leader.
	barrier atomic.Pointer[kv.Mark]
}

var (
	_ raft.BatchingFSM = (*fsm)(nil)
	_ raft.FSMSnapshot = (*fsmSnapshot)(nil)
)

// entryResult is raft's answer for an entry: one result for each command, or why the entry was
// not applied.
type entryResult struct {
	results [][]byte
	err     error
}

// Apply applies one entry; raft uses ApplyBatch.
func (f *fsm) Apply(l *raft.Log) any {
	return f.ApplyBatch([]*raft.Log{l})[0]
}

// ApplyBatch applies committed entries in order, and then tells the state machine once.
func (f *fsm) ApplyBatch(logs []*raft.Log) []any {
	answers := make([]any, len(logs))
	before := f.store.CurrentMark().Index
	for i, l := range logs {
		answers[i] = f.applyEntry(l)
	}
	if now := f.store.CurrentMark().Index; now > before {
		f.sm.Applied(now)
		f.noteApplied()
	}
	return answers
}

func (f *fsm) noteApplied() {
	if f.onApplied != nil && f.err == nil {
		f.onApplied(f.store.CurrentMark().Index)
	}
}

func (f *fsm) applyEntry(l *raft.Log) entryResult {
	f.raftIndex = max(f.raftIndex, l.Index)
	f.logBytes.Add(int64(len(l.Data)))
	if f.err != nil {
		return entryResult{err: f.err}
	}
	m := f.store.CurrentMark()
	if l.Index <= m.Index {
		return entryResult{} // replayed after a restart: the state has it already
	}
	if l.Type == raft.LogConfiguration {
		f.onMembers(raft.DecodeConfiguration(l.Data).Servers)
	}
	start := time.Now()
	var p pack
	if l.Type == raft.LogCommand {
		decoded, err := decodePack(l.Data)
		if err != nil {
			return f.failEntry(l.Index, err)
		}
		p = decoded
	}
	results, next, err := f.applyPack(m, l.Index, p)
	if err != nil {
		return f.failEntry(l.Index, err)
	}
	f.digests.recordDigest(m, next)
	if l.Type == raft.LogCommand && len(p.commands) == 0 {
		f.barrier.Store(new(next))
	}
	f.commands.Add(uint64(len(p.commands)))
	f.entries.Add(1)
	f.store.PublishMark(next)
	f.metrics.entries.Inc()
	f.metrics.apply.Observe(time.Since(start).Seconds())
	if n := float64(len(p.commands)); n > 0 {
		f.metrics.commands.Add(n)
		f.metrics.packSize.Observe(n)
	}
	return entryResult{results: results}
}

func (f *fsm) failEntry(index uint64, cause error) entryResult {
	if errors.Is(cause, fault.ErrDamaged) { // the state could not be read; the entry may be good
		f.err = cause
		f.store.onDamage(cause)
	} else {
		f.err = fmt.Errorf("%w: entry %d: %w", ErrUndecodable, index, cause)
		f.onFailure(f.err)
	}
	return entryResult{err: f.err}
}

// applyPack applies the commands of one entry, all or none.
func (f *fsm) applyPack(m kv.Mark, index uint64, p pack) ([][]byte, kv.Mark, error) {
	// An entry of a former leader may be committed late and have stamps below the last one
	// applied. Every node raises them by the same rule, so stamps still grow.
	first := max(p.stamp, m.Stamp+1)
	last := m.Stamp
	if len(p.commands) > 0 {
		last = first + int64(len(p.commands)) - 1
	}
	t := f.store.NewTxn(m.Digest, index, last)
	results := make([][]byte, 0, len(p.commands))
	p.stamp = first
	for i, data := range p.commands {
		result, err := f.applyCommand(t, consensus.Command{Index: index, Stamp: p.stampOf(i), Data: data})
		if err = errors.Join(err, t.Err()); err != nil {
			return nil, kv.Mark{}, t.Abort(fmt.Errorf("command %d: %w", i, err))
		}
		results = append(results, result)
	}
	next, err := t.Commit(index, last)
	return results, next, err
}

// applyCommand turns a panic of the state machine into an error. The panic would come again at
// every start and on every member, and would end the nodes of other regions in this process.
//
//nolint:nonamedreturns // the deferred function sets them
func (f *fsm) applyCommand(t *kv.Txn, c consensus.Command) (result []byte, err error) {
	defer func() {
		if p := recover(); p != nil {
			f.logger.Error("state machine panicked", slog.Any("panic", p), slog.String("stack", string(debug.Stack())))
			err = fmt.Errorf("state machine panicked: %v", p)
		}
	}()
	return f.sm.Apply(t, c)
}

// Snapshot begins a checkpoint of the state as it is now. Entries are applied while it is written.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	if f.err != nil {
		return nil, f.err
	}
	// raft gives the snapshot the index that it handed over last. While it replays entries
	// that the state has already, the state is ahead of that index.
	if now := f.store.CurrentMark().Index; f.raftIndex != now {
		return nil, fmt.Errorf("cannot take a snapshot while entries are replayed: replay is at %d, state is at %d",
			f.raftIndex, now)
	}
	f.logBytes.Store(0)
	dir := f.nextCheckpointDir()
	return &fsmSnapshot{fsm: f, dir: dir, index: f.raftIndex, began: time.Now(), job: f.store.StartCheckpoint(dir)}, nil
}

// Restore replaces the state by a snapshot that the leader sent.
func (f *fsm) Restore(r io.ReadCloser) error {
	if f.err != nil {
		return errors.Join(f.err, r.Close())
	}
	var index uint64
	if w, ok := r.(raft.ReadCloserWrapper); ok {
		if s, ok := w.WrappedReadCloser().(*snapReader); ok {
			index = s.meta.Index
		}
	}
	err := errors.Join(f.store.restore(f.ctx, r, index), r.Close())
	if err == nil {
		err = f.resetMachine()
	}
	if err != nil {
		f.err = err
		if f.ctx.Err() == nil {
			f.onFailure(err)
		}
		return err
	}
	m := f.store.CurrentMark()
	f.raftIndex = m.Index
	f.digests.forgetAfter(m.Index)
	f.onMembers(nil)
	f.installs.Add(1)
	f.metrics.installs.Inc()
	if f.lastSnap == m.Index {
		f.metrics.reinstalls.Inc()
		f.onRepeat()
		f.logger.Error("received the same snapshot again; if this continues after a restart, wipe this node and rejoin",
			slog.Uint64("index", m.Index))
	}
	f.lastSnap = m.Index
	return nil
}

// resetMachine hands the state as it is to the state machine.
func (f *fsm) resetMachine() error {
	err := f.store.ViewState(f.ctx, f.sm.Reset)
	if err != nil {
		return fmt.Errorf("the state machine cannot load the state: %w", err)
	}
	f.noteApplied()
	return nil
}

// fsmSnapshot is a checkpoint of the state that raft is about to store as a snapshot.
type fsmSnapshot struct {
	fsm   *fsm
	dir   string
	index uint64
	began time.Time
	job   *kv.Job // that writes it
}

// Persist moves the checkpoint into the snapshot. raft closes the sink.
func (c *fsmSnapshot) Persist(to raft.SnapshotSink) error {
	k, ok := to.(*snapshotSink)
	if !ok {
		return fmt.Errorf("%w: unexpected type of snapshot sink", ErrSnapshot)
	}
	if err := c.job.AwaitEnd(); err != nil {
		return err
	}
	c.fsm.metrics.checkpoint.Observe(time.Since(c.began).Seconds())
	return k.adoptCheckpoint(c.dir, c.index)
}

// Release removes the checkpoint if it did not become a snapshot.
func (c *fsmSnapshot) Release() {
	<-c.job.Done()
	there, err := pathExists(c.fsm.store.fs, c.dir)
	if err == nil && there {
		err = removeTree(c.fsm.store.fs, c.dir)
	}
	if err != nil {
		c.fsm.logger.Error("failed to remove a checkpoint", slog.Any("error", err))
	}
}
