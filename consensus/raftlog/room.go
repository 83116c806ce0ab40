package raftlog

// This file measures the room on a node's disk, and moves leadership to a member that has some. A full disk is no
// refusal to lead: when all are full, one of them has to finish what was begun.

import (
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"gongji/consensus"
)

const (
	usedLow  = 0.80
	usedFull = 0.95
	// roomAgain times the free bytes at which a disk became full end that state, so that a file which comes and goes
	// does not switch it on and off.
	roomAgain = 1.2
	// handOverPause follows a hand-over that failed: raft takes no entries during an attempt.
	handOverPause = 30 * time.Second
)

// Room is what a node knows of the space on its disk. The numbers are zero if the file system does not tell them.
type Room struct {
	Free uint64  // bytes that this process may still write
	Used float64 // 0 to 1, as df counts
	Low  bool    // 80 % are used, or it is Full
	// Full: 95 % are used and less than Tuning.DiskReserve is free, or it is Exhausted.
	Full      bool
	Exhausted bool // the disk has refused a write, which waits
}

// Room returns the last measurement; there is one each second while Run runs.
func (n *Node) Room() Room {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.room
}

// GroupLacksRoom says whether this node's disk is full and no other member that could lead is known to have room. The
// log takes commands as before: the caller decides which of them are worth the rest.
func (n *Node) GroupLacksRoom() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.room.Full && !n.roomElsewhere
}

// measureRoom reads the disk's usage, and tells operators of changes.
func (n *Node) measureRoom() {
	before := n.Room()
	now := Room{Exhausted: n.disk.waiting.Load() > 0}
	if u, err := n.disk.GetDiskUsage(n.cfg.Dir); err == nil && u.UsedBytes+u.AvailBytes > 0 {
		size := float64(u.UsedBytes + u.AvailBytes) // without the blocks that are kept for root
		least := min((1-usedFull)*size, float64(n.cfg.Tuning.DiskReserve))
		if before.Full {
			least *= roomAgain
		}
		now.Free, now.Used, now.Full = u.AvailBytes, float64(u.UsedBytes)/size, float64(u.AvailBytes) <= least
	}
	now.Full = now.Full || now.Exhausted
	now.Low = now.Full || now.Used >= usedLow
	n.metrics.diskFree.Set(float64(now.Free))
	n.metrics.diskUsed.Set(now.Used)
	n.metrics.diskFull.Set(gaugeOf(now.Full))
	n.mu.Lock()
	n.room = now
	n.mu.Unlock()
	switch {
	case now.Full && !before.Full, now.Exhausted && !before.Exhausted:
		n.cfg.Logger.Error("the disk is full: make room, the node goes on by itself / 磁盘已满：请腾出空间，节点将自行恢复",
			slog.String("folder", n.cfg.Dir), slog.Uint64("free_bytes", now.Free), slog.Bool("writes_wait", now.Exhausted))
	case before.Full && !now.Full:
		n.cfg.Logger.Info("the disk has room again", slog.Uint64("free_bytes", now.Free))
	}
}

// watchRoom notes whether another member has room, and hands leadership to it if this node has none.
func (n *Node) watchRoom(p *nodeParts, others []peerStatus) {
	heirs := slices.DeleteFunc(slices.Clone(others), func(o peerStatus) bool {
		_, voter := p.voterAddr(o.id)
		return o.unfit || !o.votes || !voter
	})
	n.mu.Lock()
	n.roomElsewhere = len(heirs) > 0
	due := n.leads && n.room.Full
	n.mu.Unlock()
	if !due || time.Since(p.handOverFailed) < handOverPause {
		return
	}
	for _, o := range heirs {
		if o.offset.Abs() > consensus.ClockOffMax || o.applied+n.cfg.Tuning.LagAlarm < p.raft.CommitIndex() {
			continue
		}
		addr, _ := p.voterAddr(o.id)
		err := p.raft.LeadershipTransferToServer(raft.ServerID(o.id), addr).Error()
		if err == nil {
			n.cfg.Logger.Warn("leadership is handed to a member whose disk has room", slog.String("peer", o.id))
			return
		}
		n.cfg.Logger.Warn("leadership could not be handed over", slog.String("peer", o.id), slog.Any("error", err))
		p.handOverFailed = time.Now()
	}
}
