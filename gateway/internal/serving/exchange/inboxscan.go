package exchange

// This file reads what the inbox has kept from the time that a restore has lost. See leftovers.go.

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// scanWaitMax is how long the reader waits for one sender during a scan. After that, the sender's records count as
// incomplete.
const scanWaitMax = 30 * time.Second

// inboxScan reads the inbox from the backup's offset up to a marker that this leader publishes. A busy inbox has no
// other reliable end, because any member can write records with any date.
type inboxScan struct {
	marker  []byte
	running atomic.Bool
	end     atomic.Int64 // the offset after the marker; 0 until it has been read
	hasGap  atomic.Bool  // Kafka has deleted or lost records, which concerns all peers
}

func (s *inboxScan) begin(random func([]byte)) {
	s.marker = make([]byte, federation.IDSize)
	random(s.marker)
	s.running.Store(true)
}

func (s *inboxScan) isRunning() bool { return s.running.Load() }

func (s *inboxScan) endAt(offset int64) {
	s.end.Store(offset + 1)
	s.running.Store(false)
}

// findInboxOffset returns where a leader starts to read the inbox, and whether it has to scan it. A scan starts where
// the backup ends, and is needed only while a peer may have paid any request.
func (s *Exchange) findInboxOffset() (int64, bool, error) {
	offset, scans, history := int64(0), false, s.Ledger.InForce().History
	err := s.readOwnState(func(v ledger.View) error {
		stored, err := v.Inbox()
		if err != nil {
			return err
		}
		offset = stored.NextOffset
		sources, err := v.Sources()
		for i := range sources {
			source := &sources[i]
			if slices.Contains(history.Opaque, source.Region) && history.IsPending(source.Region) && !source.Scanned {
				offset, scans = min(offset, source.InboxOffset), true
			}
		}
		return err
	})
	return offset, scans, err
}

// markInboxEnd publishes the marker until the reader has seen it.
func (t *term) markInboxEnd(ctx context.Context) error {
	for ; ctx.Err() == nil && t.inbox.scan.isRunning(); leader.Pause(ctx, t.s.Timing.Resend) {
		_ = t.s.Bus.Publish(ctx, federation.Inbox(t.s.Self), t.inbox.scan.marker) // the bus logs a failure
	}
	return nil
}

// isScanned reports whether a record belongs to the scan.
func (t *term) isScanned(item *inboxItem) bool {
	s := &t.inbox.scan
	return (s.isRunning() || item.parcel.Offset < s.end.Load()) && t.s.isPending(item.from.region)
}

// noteUnread records that a scan has missed a record that names a peer.
func (t *term) noteUnread(item *inboxItem) {
	if t.isScanned(item) {
		item.from.leftovers.noteGap()
	}
}

// waitToScan waits for room in a sender's queue. Only a scan does that, because nobody resends what it drops. It does
// not wait for a sender that has used up its budget, which would delay all others.
func (t *term) waitToScan(ctx context.Context, item *inboxItem) bool {
	p, began := item.from, time.Now()
	if p.budget.delay(t.s.Now()) > 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, scanWaitMax-p.scanWait)
	defer cancel()
	defer func() { p.scanWait += time.Since(began) }()
	return p.records.pushWaiting(ctx, *item, len(item.parcel.Value))
}

// hasScannedInbox reports whether every record from the backup's offset up to the marker has been processed.
func (t *term) hasScannedInbox() bool {
	s := &t.inbox.scan
	end := s.end.Load()
	return end != 0 && t.inbox.position.firstOpen() >= end && !s.hasGap.Load()
}
