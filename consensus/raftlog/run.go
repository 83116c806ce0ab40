package raftlog

// This file opens everything that a node consists of, from the disk to the network, runs it,
// and closes it in the opposite order. start.go starts raft on top.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/fault"
	"gongji/consensus/raftlog/internal/kv"
)

// nodeParts are what a node consists of while it runs.
type nodeParts struct {
	ctx context.Context //nolint:containedctx // Run's, for calls that bring none

	dirs       dirs
	damageOnce sync.Once               // damage of the state is reported once
	raiseTerm  func(term uint64) error // raises the term that raft has on disk; set when the log is read
	lock       io.Closer
	cache      *pebble.Cache
	log        *logStore
	store      *store
	snapshots  *snapshotStore
	digests    *digestHistory
	fsm        *fsm
	rejoin     *rejoinState
	mux        *mux
	client     *client
	transport  *voteGuard
	raft       *raft.Raft
	elections  chan bool // raft's notices: true when elected, false when leadership is lost
	batcher    *batcher

	leaderReads   *coalescer
	followerReads *coalescer

	handOverFailed time.Time // only watchRoom uses it
}

// awaitCall waits for a call until the node stops. On a failed disk, the call itself may never return.
func (p *nodeParts) awaitCall(call func() error) error {
	ended := make(chan error, 1)
	go func() { ended <- call() }()
	select {
	case err := <-ended:
		return err
	case <-p.ctx.Done():
		return consensus.ErrNoLeader
	}
}

// Run serves until ctx ends, which is no error, or the node has to stop. It may be
// called once; a new Node on the same folder goes on.
func (n *Node) Run(ctx context.Context) error {
	n.mu.Lock()
	hasRun := n.started
	n.started = true
	n.mu.Unlock()
	if hasRun {
		return fmt.Errorf("%w: this node was already run once", consensus.ErrStopped)
	}
	err := n.superviseRuns(ctx)
	n.mu.Lock()
	n.stopped, n.parts, n.elected, n.leads = true, nil, false, false
	n.diskFailed = errors.Is(err, ErrDisk)
	n.metrics.leader.Set(0)
	n.publishLeadershipLocked()
	n.mu.Unlock()
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	if err != nil {
		n.cfg.Logger.Error("node stopped", slog.Any("error", err))
	}
	return err
}

// stopLooks is for how many seconds a node that is stopped still waits for room.
const stopLooks = 3

// failureLooks is how many seconds a node gets to close its files after a fatal error. Pebble retries a failed flush
// forever, so without this limit the process would never exit.
const failureLooks = 8

// superviseRuns runs the node, again after each restart, and measures its disk meanwhile. When ctx ends on a full
// disk, goroutines stay behind until their write ends, or the process: as with a disk that hangs.
func (n *Node) superviseRuns(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	n.measureRoom()
	ended := make(chan error, 1)
	go func() {
		err := n.runOnce(ctx)
		for ctx.Err() == nil && callsForRestart(err) && n.prepareRestart(ctx, err) {
			n.metrics.restarts.Inc()
			err = n.runOnce(ctx)
		}
		ended <- err
	}()
	for ticks, waits, failed := time.Tick(watchInterval), 0, 0; waits < stopLooks; {
		select {
		case err := <-ended:
			if errors.Is(err, errDisagrees) && callsForRestart(err) {
				return ctx.Err() // stopped during the restart; the next start does the same
			}
			return err
		case <-ticks:
			n.measureRoom()
			if ctx.Err() != nil && n.Room().Exhausted {
				waits++
			}
			if failure := n.failure.Load(); failure == nil {
				failed = 0
			} else if failed++; failed == failureLooks {
				return *failure
			}
		}
	}
	return fault.ErrNoRoom
}

// awaitLateEnd is called when a part did not end in time, since the disk hangs. A node that is to start again waits on,
// until ctx ends. It says whether the part has ended.
func awaitLateEnd[T any](ctx context.Context, why error, ended <-chan T) bool {
	if !callsForRestart(why) {
		return false
	}
	select {
	case <-ended:
		return true
	case <-ctx.Done():
		return false
	}
}

// repairPause is the time between finding damage and starting again, so that a disk which damages everything
// does not make the node restart without end.
const repairPause = time.Second

// prepareRestart waits a moment after raft had to end and resets the node; the next start
// repairs the files before raft runs. False if ctx ended meanwhile.
func (n *Node) prepareRestart(ctx context.Context, why error) bool {
	if errors.Is(why, fault.ErrDamaged) {
		n.cfg.Logger.Error("this node's files are corrupted; the node stops voting and repairs them",
			slog.Any("error", why))
	} else {
		n.cfg.Logger.Warn("restarting this node to reload its log", slog.Any("error", why))
	}
	if sleep(ctx, repairPause) != nil {
		return false
	}
	select {
	case another := <-n.fatal: // several goroutines may have found damage at once
		n.cfg.Logger.Debug("found more corruption at the same time", slog.Any("error", another))
	default:
	}
	n.failure.Store(nil)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stopped, n.elected, n.leads = false, false, false
	return true
}

// runOnce opens the parts from the disk to the network, serves, and closes them in the
// opposite order.
func (n *Node) runOnce(whole context.Context) (failure error) {
	ctx, cancel := context.WithCancel(whole)
	defer cancel()
	p := &nodeParts{ctx: ctx}
	defer func() { failure = errors.Join(failure, n.closeDisk(p)) }()
	if err := n.openDisk(p); err != nil {
		return err
	}
	n.loadLineage()
	if err := n.openLog(ctx, p); err != nil {
		return err
	}
	go p.log.run() // close waits for it
	defer func() {
		err := p.log.close()
		if err != nil && awaitLateEnd(whole, failure, p.log.done) {
			err = p.log.closeError
		}
		failure = errors.Join(failure, err)
	}()
	if err := n.recoverState(ctx, p); err != nil {
		return err
	}
	if err := n.recordBootStatus(p); err != nil {
		return err
	}
	return n.withPeerClient(ctx, func(m *mux, c *client) error {
		defer cancel()
		p.mux, p.client, p.fsm.onMembers = m, c, m.forgetOthers
		if err := n.startRaft(ctx, p); err != nil {
			return err
		}
		return n.serveRaft(ctx, p)
	})
}

// withPeerClient runs do while this node can call other members and answer them.
func (n *Node) withPeerClient(ctx context.Context, do func(*mux, *client) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m, err := newMux(ctx, n)
	if err != nil {
		return err
	}
	c := &client{connect: m.connect, peers: make(map[string]*peerConn)}
	m.client = c
	n.dialer.Store(m)
	defer n.dialer.Store(nil)
	var listener sync.WaitGroup
	listener.Go(m.run)
	defer func() {
		cancel()
		m.Close()
		c.close()
		listener.Wait()
		m.waitClosed()
	}()
	return do(m, c)
}

// recordBootStatus stores the status that other members get before raft runs.
func (n *Node) recordBootStatus(p *nodeParts) error {
	term, err := p.log.GetUint64([]byte(raftTermKey))
	if err != nil {
		return err
	}
	index, lastTerm := p.lastEntry()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.bootStatus = peerStatus{term: term, lastTerm: lastTerm, lastIndex: index, applied: p.store.CurrentMark().Index}
	return nil
}

// openDisk locks the node's folder and prepares snapshots and state. It opens no database yet.
func (n *Node) openDisk(p *nodeParts) error {
	fs, t := n.cfg.FS, n.cfg.Tuning
	d := newDirs(fs, n.cfg.Dir)
	if err := makeDir(fs, d.root); err != nil {
		return err
	}
	lock, err := fs.Lock(fs.PathJoin(d.root, lockName))
	if err != nil {
		return fmt.Errorf("directory %s is in use: %w", d.root, err)
	}
	p.lock, p.dirs = lock, d
	if err = d.prepareFolders(fs); err != nil {
		return err
	}
	p.cache = n.cfg.Cache
	if p.cache == nil {
		p.cache = pebble.NewCache(t.CacheSize)
	} else {
		p.cache.Ref()
	}
	p.store = newStore(d, kv.Config{
		FS: fs, Cache: p.cache, MemTableSize: t.MemTableSize, NodeID: n.cfg.NodeID, Logger: n.cfg.Logger,
		NewKeys: n.cfg.NewKeys, FilterSize: t.CacheSize / filterShare, SeriesEnd: n.cfg.SeriesEnd,
		StandingKeys: n.cfg.StandingKeys, ResidentKeys: n.cfg.ResidentKeys, ResidentSize: t.ResidentSize,
		OrderedKeys: n.cfg.OrderedKeys,
		OnFailure: func(err error) {
			if kv.IsDamageError(err) {
				n.reportStateDamage(p, err)
				return
			}
			n.endRun(fmt.Errorf("%w: state: %w", ErrDisk, err))
		},
		OnDamage: func(err error) { n.reportStateDamage(p, err) },
	})
	p.digests = &digestHistory{}
	p.snapshots = newSnapshotStore(fs, d.checkpoints, n.cfg.Logger)
	p.snapshots.onDamage = func(err error) { n.reportStateDamage(p, err) }
	p.snapshots.sign = func(dir string, tar bool) error { return n.signSnapshot(p.ctx, dir, tar) }
	if p.rejoin, err = newRejoinState(fs, d.root, n.cfg.Logger); err != nil {
		return err
	}
	cuts := 0
	p.fsm = &fsm{
		ctx: p.ctx, store: p.store, sm: n.cfg.StateMachine, digests: p.digests, metrics: n.metrics,
		logger: n.cfg.Logger, onFailure: n.endRun, onRepeat: n.checkLogEnd, onMembers: func([]raft.Server) {},
		onApplied: n.followLineage,
		nextCheckpointDir: func() string {
			cuts++
			return fs.PathJoin(d.checkpoints, fmt.Sprintf("%s%d", checkpointPrefix, cuts))
		},
	}
	return nil
}

// openLog repairs the log if it is damaged, and opens it.
func (n *Node) openLog(ctx context.Context, p *nodeParts) error {
	t := n.cfg.Tuning
	c := logConfig{
		fs: n.cfg.FS, dir: p.dirs.wal, segment: t.SegmentSize, diskLimit: t.DiskLimit, logger: &hclogAdapter{n.cfg.Logger},
		metrics: n.metrics, onFailure: n.endRun, onSlow: func(on bool) { n.setRefusal(RefusedDiskSlow, on) },
		patientStart: true,
	}
	if err := n.repairLog(ctx, p, c); err != nil {
		return err
	}
	log, err := openLog(c)
	if err != nil {
		return err
	}
	p.log, p.raiseTerm = log, log.meta.raiseTerm
	return nil
}

// closeDisk closes what openDisk opened; the log closes itself before.
func (n *Node) closeDisk(p *nodeParts) error {
	var errs []error
	if p.store != nil {
		errs = append(errs, p.store.Close())
	}
	if p.cache != nil {
		p.cache.Unref()
	}
	if p.lock != nil {
		errs = append(errs, p.lock.Close())
	}
	return errors.Join(errs...)
}

// reconcileState makes state, newest snapshot and log fit together, or returns why they do
// not. raft begins to apply after the newest snapshot, so the state must have at least the
// snapshot's index and at most the log's last.
func (n *Node) reconcileState(ctx context.Context, p *nodeParts) error {
	if err := p.store.OpenLive(); err != nil {
		return err
	}
	newest, err := p.snapshots.newestMeta()
	if err != nil {
		return err
	}
	if err = n.emptyStaleLog(p, newest); err != nil {
		return err
	}
	if p.store.CurrentMark().Index < newest.Index {
		n.cfg.Logger.Warn("the state is behind the newest snapshot; restoring from the snapshot",
			slog.Uint64("state", p.store.CurrentMark().Index), slog.Uint64("snapshot", newest.Index))
		if err = restoreSnapshot(ctx, p, newest); err != nil {
			return err
		}
	}
	if err = p.checkLogFits(newest); err != nil {
		return err
	}
	p.fsm.raftIndex = 0
	return p.fsm.resetMachine()
}

// checkLogFits returns why the log cannot go on from the state and the newest snapshot, nil if it can.
func (p *nodeParts) checkLogFits(newest snapMeta) error {
	first, last, err := p.log.indexRange()
	if err != nil {
		return err
	}
	term, err := p.log.GetUint64([]byte(raftTermKey))
	if err != nil {
		return err
	}
	applied := p.store.CurrentMark().Index
	if applied > 0 && last == 0 && newest.Index == 0 && (term > 0 || p.rejoin.isActive()) {
		// Only a snapshot empties a log that has been in use.
		return fmt.Errorf("%w: applied %d, but the log is empty and its snapshot is missing", ErrStateBehind, applied)
	}
	if applied > max(last, newest.Index) {
		return fmt.Errorf("%w: applied %d, log ends at %d, snapshot at %d", ErrStateAhead, applied, last, newest.Index)
	}
	if last > 0 && first > newest.Index+1 {
		return fmt.Errorf("%w: snapshot at %d, log begins at %d", ErrStateBehind, newest.Index, first)
	}
	if term < newest.Term {
		return fmt.Errorf("%w: term %d, snapshot of term %d", ErrLogLost, term, newest.Term)
	}
	return nil
}

func restoreSnapshot(ctx context.Context, p *nodeParts, meta snapMeta) error {
	r, err := p.snapshots.openReader(meta.ID)
	if err != nil {
		return err
	}
	return errors.Join(p.store.restore(ctx, r, meta.Index), r.Close())
}

// emptyStaleLog empties the log if a snapshot was installed over it and the node ended before
// raft emptied it. The log takes no gaps, and entries of another leader's history up to the
// snapshot's index would make the leader send the same snapshot for ever (raft issue 697).
func (n *Node) emptyStaleLog(p *nodeParts, newest snapMeta) error {
	first, last, err := p.log.indexRange()
	if err != nil || last == 0 || newest.Index == 0 {
		return err
	}
	stale := last < newest.Index
	if index := max(first, newest.Index); !stale && index <= newest.Index+1 {
		var l raft.Log
		if err := p.log.GetLog(index, &l); err != nil {
			return fmt.Errorf("%w: read entry %d: %w", ErrDisk, index, err)
		}
		// Terms only grow along a history, so an entry behind the snapshot has at least its term.
		stale = l.Term < newest.Term || index == newest.Index && l.Term != newest.Term
	}
	if !stale {
		return nil
	}
	n.cfg.Logger.Warn("the log is older than the newest snapshot; emptying the log",
		slog.Uint64("last", last), slog.Uint64("snapshot", newest.Index))
	return p.log.DeleteRange(first, last)
}
