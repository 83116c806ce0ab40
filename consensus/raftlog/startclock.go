package raftlog

// This file keeps a node that was started with a wrong clock from moving the log's time, which can never go back. The
// checks of clock.go cannot see this, because the clock has not jumped, and the members may share the error.

import (
	"context"
	"log/slog"
	"time"

	"gongji/consensus"
)

// correctionWait is how long after a clock was behind the log a jump counts as its correction.
const correctionWait = 10 * time.Minute

// StampOf returns the time that the leader gave to an entry, or the zero time if the entry has no command.
func StampOf(e consensus.Entry) time.Time {
	p, err := decodePack(e.Data)
	if err != nil || len(p.commands) == 0 {
		return time.Time{}
	}
	return p.stampOf(0)
}

// trustsClock reports whether this node's clock was confirmed, or has been close to the log's time. From then on the
// check for jumps is enough. Closeness proves nothing until the node has replayed its log. Nor does it for a clock that
// was recently behind, because the log's time waits for such a clock.
func (n *Node) trustsClock(p *nodeParts) bool {
	n.mu.Lock()
	logEnd := n.bootStatus.lastIndex
	n.mu.Unlock()
	applied := p.store.CurrentMark()
	now, err := n.readStampClock()
	behind := n.clockBehind.Load()
	mayBeCorrected := behind != nil && time.Since(*behind) < correctionWait
	switch ahead := time.UnixMicro(now).Sub(applied.StampTime()); {
	case err != nil:
	case ahead < -consensus.ClockJumpMax:
		n.clockBehind.Store(new(time.Now()))
	case ahead <= consensus.ClockJumpMax && applied.Index >= logEnd && !mayBeCorrected:
		n.clockTrusted.Store(true)
	}
	return n.cfg.CheckClock == nil || n.clockTrusted.Load()
}

// watchLogTime measures how far the log is ahead, and lets a follower learn that its clock is right.
func (n *Node) watchLogTime(p *nodeParts) {
	n.trustsClock(p)
	n.metrics.logAhead.Set(max(0, p.store.CurrentMark().StampTime().Sub(n.cfg.Clock()).Seconds()))
}

// awaitClockCheck reports whether an elected node may stamp its own time. It returns false when the election is over.
func (n *Node) awaitClockCheck(ctx context.Context, p *nodeParts, epoch uint64) bool {
	last := p.store.CurrentMark()
	if last.Stamp == 0 { // a new log has no time to compare with
		n.ConfirmClock()
	}
	if n.trustsClock(p) || n.cfg.Clock().Before(last.StampTime()) {
		return true // a clock that is behind moves nothing
	}
	ctx, cancel := context.WithCancel(ctx)
	verdict := make(chan bool, 1)
	go func() {
		defer close(verdict)
		verdict <- n.cfg.CheckClock(ctx, last.StampTime())
	}()
	p.batcher.acceptTimeless(last.Stamp, n.cfg.Timeless)
	defer func() {
		p.batcher.refuseCommands(consensus.ErrNoLeader)
		cancel()
		<-verdict
	}()
	for ticks := time.Tick(retryInterval); !n.trustsClock(p) && n.mayServe(p, epoch); {
		select {
		case good := <-verdict:
			_, err := n.readStampClock() // the verdict does not apply after a jump
			good = good && err == nil && n.mayServe(p, epoch)
			n.clockTrusted.CompareAndSwap(false, good)
			return good
		case <-ticks:
		}
	}
	return n.mayServe(p, epoch)
}

// recheckClock handles a jump of a clock that nobody has trusted yet, which is most likely its correction. It needs no
// operator, because an elected node starts over as after an election.
func (n *Node) recheckClock() {
	n.mu.Lock()
	n.electionCount++
	n.stopServingLocked()
	n.mu.Unlock()
	n.clock.acknowledgeJump()
	n.clockBehind.Store(nil)
	n.cfg.Logger.Warn("the clock was set after the start; checking it again", slog.Time("now", n.cfg.Clock()))
	notify(n.leadWake)
}

// ConfirmClock ends the wait for Config.CheckClock. Unlike AcknowledgeClock, it does not excuse a jump.
func (n *Node) ConfirmClock() { n.clockTrusted.Store(true) }
