package raftlog

// This file decides when a node that raft has elected serves as leader, and hands leadership
// over when it must not.

import (
	"context"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"gongji/consensus"
)

// Reasons for which a node refuses to lead, as Status shows them.
const (
	refusedClockOff  = "clock_off"     // its clock does not agree with a majority's; clears automatically
	refusedClockJump = "clock_jump"    // its clock jumped; ends by AcknowledgeClock
	RefusedDiskSlow  = "disk_slow"     // a write of the log takes too long; ends with the write
	RefusedHistory   = "other_history" // half of the voters or more belong to another history
	refusedDiverged  = "diverged"      // its state differs from the majority's, and it is about to stop
)

// Reasons in Status.Refused of a node whose disk has damaged the log or the state. They end when the other members
// have given what is missing.
const (
	RefusedLog   = "log_damaged"
	RefusedState = "state_damaged"
)

// refusals lists the reasons, the most important first.
func refusals() []string {
	return []string{
		refusedDiverged, RefusedHistory, RefusedLog, RefusedState, refusedClockJump, refusedClockOff, RefusedDiskSlow,
	}
}

// retryInterval is the time between two attempts: of an elected node to serve, and of others that
// wait for an answer from the group.
const retryInterval = 200 * time.Millisecond

// retryUntilDone calls do at every retryInterval until it is done or fails, or ctx ends.
func retryUntilDone(ctx context.Context, do func() (bool, error)) error {
	ticks := time.Tick(retryInterval)
	for {
		if done, err := do(); done || err != nil {
			return err
		}
		if err := awaitTick(ctx, ticks); err != nil {
			return err
		}
	}
}

// sleep returns after d, or with ctx's error when that ends first.
func sleep(ctx context.Context, d time.Duration) error { return awaitTick(ctx, time.After(d)) }

func awaitTick(ctx context.Context, ticks <-chan time.Time) error {
	select {
	case <-ticks:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// watchElections receives raft's notices of elections won and lost, and that another node leads. It must always
// receive, since raft's main loop waits for it. Each election stops serving at once; serveWhenElected
// begins again after a won one.
func (n *Node) watchElections(ctx context.Context, elections <-chan bool, observations <-chan raft.Observation) {
	for {
		select {
		case elected := <-elections:
			n.mu.Lock()
			n.electionCount++
			n.elected = elected
			n.stopServingLocked()
			n.mu.Unlock()
			notify(n.leadWake)
		case <-observations:
			n.mu.Lock()
			n.publishLeadershipLocked()
			n.mu.Unlock()
		case <-ctx.Done():
			return
		}
	}
}

// serveWhenElected makes an elected node serve as leader once its clock agrees with a majority's,
// everything committed before is applied here, and there is no reason to refuse. If there is
// a reason, it hands leadership over.
func (n *Node) serveWhenElected(ctx context.Context) {
	ticks := time.Tick(retryInterval)
	for {
		select {
		case <-n.leadWake:
		case <-ticks:
		case <-ctx.Done():
			return
		}
		n.mu.Lock()
		elected, leads, epoch, refused := n.elected, n.leads, n.electionCount, n.refusalLocked() != ""
		n.publishLeadershipLocked()
		n.mu.Unlock()
		switch {
		case !elected || leads:
		case refused:
			n.transferLeadership(ctx)
		default:
			n.startServing(ctx, epoch)
		}
	}
}

// startServing makes one attempt to serve, for the election with the number epoch.
func (n *Node) startServing(ctx context.Context, epoch uint64) {
	p, err := n.activeParts()
	if err != nil {
		return
	}
	if _, err := n.readStampClock(); err != nil {
		return
	}
	verdict, offset := compareClocks(n.askOthers(ctx, p), p.voterCount())
	if verdict == clockOff {
		n.cfg.Logger.Error("refusing to lead because this node's clock differs from the clocks of the majority",
			slog.Float64("offset_seconds", offset.Seconds()))
		n.setRefusal(refusedClockOff, true)
		return
	}
	if verdict == clockUnknown {
		return
	}
	term := p.raft.CurrentTerm()
	barrier := p.raft.Apply(encodePack(0, nil), n.cfg.Tuning.RPCTimeout)
	if err := barrier.Error(); err != nil {
		n.cfg.Logger.Debug("lost leadership before this node started serving", slog.Any("error", err))
		return
	}
	if a, ok := barrier.Response().(entryResult); !ok || a.err != nil || n.differsAtBarrier(ctx, p) {
		return
	}
	if !n.awaitClockCheck(ctx, p, epoch) || !n.mayServe(p, epoch) || n.applyFirstCommand(p) != nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.mayServeLocked(p, epoch) {
		return
	}
	p.batcher.acceptCommands(p.store.CurrentMark().Stamp)
	n.leads, n.leadTerm = true, term
	n.metrics.leader.Set(1)
	n.publishLeadershipLocked()
	n.cfg.Logger.Info("this node is now the leader", slog.Uint64("term", n.leadership.Term))
}

// mayServe reports whether this node is still elected by the election with the number epoch, and does not refuse.
func (n *Node) mayServe(p *nodeParts, epoch uint64) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mayServeLocked(p, epoch)
}

func (n *Node) mayServeLocked(p *nodeParts, epoch uint64) bool {
	return n.parts == p && n.electionCount == epoch && n.elected && !n.stopped && n.refusalLocked() == ""
}

// stopServingLocked stops serving. Commands that are in no entry yet are refused; the others
// get raft's answer.
func (n *Node) stopServingLocked() {
	n.leads = false
	n.metrics.leader.Set(0)
	if n.parts != nil {
		n.parts.batcher.refuseCommands(consensus.ErrNoLeader)
	}
	n.publishLeadershipLocked()
}

// publishLeadershipLocked updates what Leadership returns, and closes its channel if that has changed.
func (n *Node) publishLeadershipLocked() {
	now := consensus.Leadership{Leader: n.leads, Term: n.leadership.Term}
	if n.parts != nil && !n.stopped {
		_, id := n.parts.raft.LeaderWithID()
		now.LeaderID = string(id)
		now.Term = n.parts.raft.CurrentTerm()
		now.Leader = n.leads && now.Term == n.leadTerm // raft takes on another's term before it tells of the loss
	}
	if now == n.leadership {
		return
	}
	n.leadership = now
	close(n.leadershipChanged)
	n.leadershipChanged = make(chan struct{})
}

// refusalLocked returns the first reason not to lead, empty if there is none. n.mu is held.
func (n *Node) refusalLocked() string {
	for _, reason := range refusals() {
		if n.refused[reason] {
			return reason
		}
	}
	return ""
}

// setRefusal sets or clears a reason not to lead. Setting one stops serving at once, and
// leadership is handed over.
func (n *Node) setRefusal(reason string, on bool) {
	n.mu.Lock()
	if n.refused[reason] == on {
		n.mu.Unlock()
		return
	}
	n.refused[reason] = on
	n.metrics.refused.WithLabelValues(reason).Set(gaugeOf(on))
	if on && n.leads {
		n.stopServingLocked()
	}
	n.mu.Unlock()
	n.cfg.Logger.Warn("refusing to lead", slog.String("reason", reason), slog.Bool("refused", on))
	notify(n.leadWake)
}

// transferLeadership gives leadership to a member that votes and whose clock agrees with the group's
// median. If there is none, raft chooses.
func (n *Node) transferLeadership(ctx context.Context) {
	p, err := n.activeParts()
	if err != nil {
		return
	}
	others := n.askOthers(ctx, p)
	_, offset := compareClocks(others, p.voterCount())
	for _, o := range others {
		if (o.offset+offset).Abs() > consensus.ClockOffMax || !o.votes {
			continue
		}
		if addr, ok := p.voterAddr(o.id); ok {
			if err := p.raft.LeadershipTransferToServer(raft.ServerID(o.id), addr).Error(); err == nil {
				return
			}
		}
	}
	if err := p.raft.LeadershipTransfer().Error(); err != nil {
		n.cfg.Logger.Warn("failed to transfer leadership", slog.Any("error", err))
	}
}
