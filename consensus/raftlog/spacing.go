package raftlog

// This file leaves time between the entries of a busy leader. An entry costs every member a call and a sync, however
// many commands it has; and what the commands of one entry send to others leaves together.

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// spacingFactor: entries are so many times as far apart as one takes, which is little where there is time to spare;
	// and at most so many times the linger.
	spacingFactor = 3
	entryTimeSpan = 8 // entries over which that time is averaged
)

// entrySpacing is what the batcher knows of its entries' pace.
type entrySpacing struct {
	expectsCommands func() bool  // may be nil
	lastEntry       time.Time    // only the goroutine that proposes uses it
	entryTime       atomic.Int64 // nanoseconds from proposal to answer
}

func (s *entrySpacing) recordEntryTime(took time.Duration) {
	s.entryTime.Add((int64(took) - s.entryTime.Load()) / entryTimeSpan)
}

// awaitSpacing waits until the next entry is due or its pack is full, if more commands are expected.
func (b *batcher) awaitSpacing(ctx context.Context) {
	s := &b.spacing
	wait := spacingFactor*min(time.Duration(s.entryTime.Load()), b.linger) - time.Since(s.lastEntry)
	clearSignal(b.packFull)
	if wait <= 0 || s.expectsCommands == nil || !s.expectsCommands() || b.isPackFull() {
		return
	}
	select {
	case <-time.After(wait):
	case <-b.packFull:
	case <-ctx.Done():
	}
}
