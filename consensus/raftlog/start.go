package raftlog

// This file starts raft on an opened disk and a listener, decides whether this node forms the
// group, and ends raft in an order that loses no answer.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/fault"
)

// startRaft builds raft on the parts; it forms the group if there is none.
func (n *Node) startRaft(ctx context.Context, p *nodeParts) error {
	if err := n.awaitRestoredMajority(ctx, p); err != nil {
		return err
	}
	form, err := n.formsGroup(ctx, p)
	if err != nil {
		return err
	}
	t, logger := n.cfg.Tuning, &hclogAdapter{n.cfg.Logger}
	network := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: p.mux, MaxPool: 3, MaxRPCsInFlight: t.MaxRPCsInFlight, Timeout: t.RPCTimeout,
		Logger: logger.newLogger("transport"), MsgpackUseNewTimeFormat: true,
	})
	p.transport = newVoteGuard(network, p.rejoin.isActive, p.log.isSlow, p.log.meta.term.Load)
	p.transport.proof = newLeadProof(n.cfg)
	p.transport.moves.setPeers(n.readPeers(movedName))
	p.elections = make(chan bool, 1)
	cfg := n.raftConfig(p.elections)
	if form {
		err = n.bootstrapGroup(p, cfg)
	}
	var cached *raft.LogCache
	if err == nil {
		cached, err = raft.NewLogCache(t.LogCache, p.log)
	}
	if err == nil {
		p.raft, err = newRaft(cfg, p, cached)
	}
	if err != nil {
		return errors.Join(err, network.Close())
	}
	p.log.running.Store(true)
	p.batcher = newBatcher(p.raft, n.readStampClock, t, n.metrics, n.cfg.Logger)
	p.batcher.spacing.expectsCommands = n.cfg.ExpectsCommands
	p.leaderReads = newCoalescer(func(ctx context.Context) (uint64, error) { return n.readIndexByRound(ctx, p) })
	p.followerReads = newCoalescer(n.readIndexFromLeader)
	return nil
}

func (n *Node) raftConfig(elections chan<- bool) *raft.Config {
	t := n.cfg.Tuning
	cfg := raft.DefaultConfig()
	cfg.LocalID = raft.ServerID(n.cfg.NodeID)
	cfg.HeartbeatTimeout, cfg.ElectionTimeout = t.Heartbeat, t.Election
	cfg.LeaderLeaseTimeout, cfg.CommitTimeout = t.LeaderLease, t.CommitInterval
	cfg.MaxAppendEntries = t.MaxAppendEntries
	// A buffered channel to raft's main loop, so that the batcher never waits there. Apply's
	// timeout then does not bound the time until the entry is in the log; nothing relies on it.
	cfg.BatchApplyCh = true
	cfg.SnapshotInterval, cfg.SnapshotThreshold = t.SnapshotInterval, t.SnapshotThreshold
	cfg.TrailingLogs = t.TrailingLogs
	cfg.NoSnapshotRestoreOnStart = true // reconcileState has done it, if it was needed
	cfg.ShutdownOnRemove = false        // Run ends raft, after all that uses it
	cfg.NoLegacyTelemetry = true
	cfg.Logger = (&hclogAdapter{n.cfg.Logger}).newLogger("raft")
	cfg.NotifyCh = elections
	return cfg
}

// newRaft starts raft. It panics on a log that it cannot read; here that is an error.
//
//nolint:nonamedreturns // the deferred function sets them
func newRaft(cfg *raft.Config, p *nodeParts, logs raft.LogStore) (r *raft.Raft, err error) {
	defer fault.RecoverAs(&err, "%w", ErrDisk)
	return raft.NewRaft(cfg, p.fsm, logs, p.log, p.snapshots, p.transport)
}

// formsGroup says whether this node forms a new group. A node with state goes on with it. A
// node without state forms the group with others that have none either, or has to catch up
// with an existing group before it votes.
func (n *Node) formsGroup(ctx context.Context, p *nodeParts) (bool, error) {
	fresh := n.bootStatus.lastIndex == 0 && n.bootStatus.applied == 0
	if !fresh || p.rejoin.isActive() {
		return false, nil
	}
	if err := n.forgetLineage(); err != nil {
		return false, err
	}
	if !n.cfg.Bootstrap {
		return false, p.rejoin.startCatchUp()
	}
	ask := func() []peerStatus { return askStatuses(ctx, p.client, n.cfg.Clock, n.otherPeers()) }
	return p.rejoin.decideFormation(ctx, ask, len(n.cfg.Peers))
}

// bootstrapGroup writes the members as the first entry. Every member writes the same one.
func (n *Node) bootstrapGroup(p *nodeParts, cfg *raft.Config) error {
	// A crash between raft's two writes leaves the term without the entry, and raft would
	// refuse for ever. Nobody votes in the first term, so it may be taken back.
	if n.bootStatus.term == 1 {
		if err := p.log.SetUint64([]byte(raftTermKey), 0); err != nil {
			return err
		}
	}
	members := makeVoters(n.cfg.Peers)
	if err := raft.BootstrapCluster(cfg, p.log, p.log, p.snapshots, p.transport, members); err != nil {
		return fmt.Errorf("bootstrap the cluster: %w", err)
	}
	n.cfg.Logger.Info("bootstrapping the cluster", slog.Int("members", len(members.Servers)))
	return nil
}

// readStampClock reads the clock that stamps commands. If it has jumped, the node stops serving as leader
// before any command is stamped.
func (n *Node) readStampClock() (int64, error) {
	now, err := n.clock.readMicros()
	if err != nil && n.cfg.CheckClock != nil && !n.clockTrusted.Load() {
		n.recheckClock()
	} else if err != nil {
		n.setRefusal(refusedClockJump, true)
	}
	return now, err
}

// serveRaft runs everything that works on raft until ctx ends or the node fails.
func (n *Node) serveRaft(ctx context.Context, p *nodeParts) error {
	observations := make(chan raft.Observation, 64)
	observer := raft.NewObserver(observations, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState:
			return true
		}
		return false
	})
	p.raft.RegisterObserver(observer)
	// Two groups of goroutines. The receivers take what raft sends and must run until raft has
	// ended, since it waits for them. The callers call raft and end before it.
	var receivers, callers sync.WaitGroup
	receiveCtx, stopReceivers := context.WithCancel(context.WithoutCancel(ctx))
	callCtx, stopCallers := context.WithCancel(ctx)
	defer stopReceivers()
	defer stopCallers()
	receivers.Go(func() { n.watchElections(receiveCtx, p.elections, observations) })
	receivers.Go(func() { p.transport.run(receiveCtx) })
	n.mu.Lock()
	n.parts = p
	n.publishLeadershipLocked()
	n.mu.Unlock()
	callers.Go(func() { p.batcher.run(callCtx) })
	callers.Go(func() { p.leaderReads.run(callCtx) })
	callers.Go(func() { p.followerReads.run(callCtx) })
	callers.Go(func() { n.serveWhenElected(callCtx) })
	callers.Go(func() { n.watchGroup(callCtx, p) })
	callers.Go(func() { n.keepAddresses(callCtx, p) })
	callers.Go(func() { n.scrubDisk(callCtx, p) })
	callers.Go(func() { p.store.PreloadStates(callCtx, n.metrics.resident.Set) })
	var failure error
	select {
	case <-ctx.Done():
		failure = ctx.Err()
	case failure = <-n.fatal:
	}
	n.closeForShutdown(p, failure)
	if ctx.Err() == nil {
		p.store.BeginClose() // Raft may be waiting for a snapshot whose flush keeps failing.
	}
	stopCallers()
	err := n.endRaft(p, &callers, failure)
	stopReceivers()
	receivers.Wait()
	p.raft.DeregisterObserver(observer)
	return errors.Join(failure, err)
}

// closeForShutdown refuses all calls before raft ends. After damage the node starts again, so callers
// get ErrNoLeader and not ErrStopped.
func (n *Node) closeForShutdown(p *nodeParts, why error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.leads = false
	if !callsForRestart(why) {
		n.stopped = true
		p.batcher.refuseCommands(consensus.ErrStopped)
		n.publishLeadershipLocked()
		return
	}
	// Until raft runs again other members get this status. It must not be behind what this
	// node has voted for or acknowledged, so the current term stands for the last entry's too.
	term := p.raft.CurrentTerm()
	n.bootStatus = peerStatus{
		term: term, lastTerm: term, lastIndex: p.raft.LastIndex(),
		applied: p.store.CurrentMark().Index,
	}
	n.parts = nil
	p.batcher.refuseCommands(consensus.ErrNoLeader)
	n.publishLeadershipLocked()
}

// endRaft ends raft. It first waits for the entries under way, since raft never answers
// those that are in its channels when it shuts down. They end by being committed or by the
// loss of leadership, within its lease. With a hung disk neither they nor raft end; their
// goroutines stay until the disk answers or the process ends.
func (n *Node) endRaft(p *nodeParts, callers *sync.WaitGroup, why error) error {
	t := n.cfg.Tuning
	ended := make(chan struct{})
	go func() {
		callers.Wait()
		p.batcher.entries.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(t.LeaderLease + 2*t.Heartbeat + statusTimeout):
		n.cfg.Logger.Warn("timed out waiting for in-flight entries")
	}
	shutdown := p.raft.Shutdown()
	p.mux.Close()
	down := make(chan error, 1)
	go func() { down <- shutdown.Error() }()
	select {
	case err := <-down:
		return err
	case <-time.After(t.DiskLimit + t.RPCTimeout):
		if awaitLateEnd(p.ctx, why, down) {
			return nil
		}
		return fmt.Errorf("%w: raft did not shut down", ErrDisk)
	}
}
