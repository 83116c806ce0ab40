package raftlog

// This file leaves time between the entries of a busy leader. An entry costs every member a call and a sync, however
// many commands it has; and what the commands of one entry send to others leaves together.

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// spacingFactor is the ratio of the spacing to the time that one entry takes. That time is short while processors
	// and disks have spare capacity, and it grows when they are saturated.
	spacingFactor = 3
	// spacingMax limits the latency that the spacing adds to a command.
	spacingMax = 32 * time.Millisecond
	// averageSpan is the number of entries over which their time and size are averaged.
	averageSpan = 8
)

// entrySpacing is what the batcher knows of its entries' pace.
type entrySpacing struct {
	expectsCommands func() bool  // may be nil
	lastEntry       time.Time    // only the goroutine that proposes uses it
	commands        float64      // in an average entry; only the goroutine that proposes uses it
	entryTime       atomic.Int64 // nanoseconds from proposal to answer
}

func (s *entrySpacing) recordEntry(proposed time.Time, commands int) {
	s.lastEntry = proposed
	s.commands += (float64(commands) - s.commands) / averageSpan
}

func (s *entrySpacing) recordEntryTime(took time.Duration) {
	s.entryTime.Add((int64(took) - s.entryTime.Load()) / averageSpan)
}

// awaitSpacing waits until the next entry is due or its pack is full, if more commands are expected.
func (b *batcher) awaitSpacing(ctx context.Context) {
	s := &b.spacing
	// Slow entries alone do not justify a long wait, because they may be due to distant members. The limit therefore
	// grows only while waiting collects more commands. With the default linger, this takes about 170 commands a second.
	limit := time.Duration(max(s.commands, 1) * float64(b.linger))
	wait := min(spacingFactor*min(time.Duration(s.entryTime.Load()), limit), spacingMax) - time.Since(s.lastEntry)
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
