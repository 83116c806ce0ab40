package raftlog

// This file reads all files of a node regularly. Much of a disk is seldom read, and damage must be
// found while the other members still have undamaged copies.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"gongji/consensus/raftlog/internal/fault"
)

// scrubDisk checks log, state and snapshots every ScrubInterval until ctx ends.
func (n *Node) scrubDisk(ctx context.Context, p *nodeParts) {
	for sleep(ctx, n.cfg.Tuning.ScrubInterval) == nil {
		n.scrubOnce(ctx, p)
	}
}

func (n *Node) scrubOnce(ctx context.Context, p *nodeParts) {
	if err := n.scrubLog(ctx, p); errors.Is(err, fault.ErrDamaged) {
		p.log.onFailure(err)
		return
	}
	pace := func(size int64) error { return n.limitScrubRate(ctx, size) }
	if err := p.store.checkLiveTables(pace); errors.Is(err, fault.ErrDamaged) {
		n.reportStateDamage(p, err)
		return
	}
	if bad, err := p.snapshots.findDamaged(pace); err == nil && len(bad) > 0 {
		n.reportStateDamage(p, fmt.Errorf("%w: snapshots %v", fault.ErrDamaged, bad))
	}
}

// limitScrubRate waits as long as reading so many bytes takes at ScrubRate.
func (n *Node) limitScrubRate(ctx context.Context, bytes int64) error {
	return sleep(ctx, time.Duration(float64(bytes)/float64(n.cfg.Tuning.ScrubRate)*float64(time.Second)))
}

// scrubLog reads every entry, and both copies of the metadata.
func (n *Node) scrubLog(ctx context.Context, p *nodeParts) error {
	if err := p.log.meta.checkFiles(); err != nil {
		return err
	}
	first, last, err := p.log.indexRange()
	if err != nil || last == 0 {
		return err
	}
	unpaid := int64(0)
	for index := first; index <= last; index++ {
		var l raft.Log
		if err = p.log.readEntry(index, &l); errors.Is(err, raft.ErrLogNotFound) {
			continue // cut off meanwhile
		}
		if err != nil {
			return err
		}
		if unpaid += int64(len(l.Data)); unpaid > readChunk || index == last {
			if err = n.limitScrubRate(ctx, unpaid); err != nil {
				return err
			}
			unpaid = 0
		}
	}
	return nil
}
