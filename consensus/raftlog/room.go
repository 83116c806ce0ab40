package raftlog

// This file measures the room on a node's disk, and moves leadership to a member that has some. A full disk is no
// refusal to lead: when all are full, one of them has to finish what was begun.

import (
	"cmp"
	"log/slog"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"gongji/consensus"
)

const (
	usedLow     = 0.80
	usedFull    = 0.95
	diskReserve = 2 << 30 // bytes, unless Tuning says otherwise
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

// MeasureRoom judges the disk of a folder as a node with that Tuning.DiskReserve does at its start.
func MeasureRoom(dir string, reserve uint64) (Room, error) {
	u, err := vfs.Default.GetDiskUsage(dir)
	return judgeRoom(u, cmp.Or(reserve, diskReserve), false), err
}

func judgeRoom(u vfs.DiskUsage, reserve uint64, wasFull bool) Room {
	size := float64(u.UsedBytes + u.AvailBytes) // without the blocks that are kept for root
	if size == 0 {
		return Room{}
	}
	least := min((1-usedFull)*size, float64(reserve))
	if wasFull {
		least *= roomAgain
	}
	r := Room{Free: u.AvailBytes, Used: float64(u.UsedBytes) / size, Full: float64(u.AvailBytes) <= least}
	r.Low = r.Used >= usedLow
	return r
}

// measureRoom reads the disk's usage, and tells operators of changes.
func (n *Node) measureRoom() {
	before, now := n.Room(), Room{}
	if u, err := n.disk.GetDiskUsage(n.cfg.Dir); err == nil {
		now = judgeRoom(u, n.cfg.Tuning.DiskReserve, before.Full)
	}
	if n.disk.waiting.Load() > 0 {
		now.Low, now.Full, now.Exhausted = true, true, true
	}
	n.metrics.diskFree.Set(float64(now.Free))
	n.metrics.diskUsed.Set(now.Used)
	n.metrics.diskFull.Set(gaugeOf(now.Full))
	n.mu.Lock()
	n.room = now
	n.mu.Unlock()
	switch {
	case now.Full && !before.Full, now.Exhausted && !before.Exhausted:
		n.cfg.Logger.Error("the disk is full; free disk space and the node continues automatically / 磁盘已满：请腾出空间，节点将自行恢复",
			slog.String("folder", n.cfg.Dir), slog.Uint64("free_bytes", now.Free), slog.Bool("writes_wait", now.Exhausted))
	case before.Full && !now.Full:
		n.cfg.Logger.Info("the disk has free space again", slog.Uint64("free_bytes", now.Free))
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
			n.cfg.Logger.Warn("transferred leadership to a member that has free disk space", slog.String("peer", o.id))
			return
		}
		n.cfg.Logger.Warn("failed to transfer leadership", slog.String("peer", o.id), slog.Any("error", err))
		p.handOverFailed = time.Now()
	}
}
