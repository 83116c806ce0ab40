package exchange

// This file reads the region's inbox, which every member can write to. The reader only sorts the records by their tags,
// and never waits for one sender. What it drops is sent again by the link, or asked again.

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/support/telemetry"
)

// Limits of the inbox.
const (
	recordsMax      = 1024    // records in the queue of one sender, and in the queue of all untagged records
	recordBytesMax  = 4 << 20 // bytes in each of those queues
	untaggedDivisor = 20      // untagged records get one part in so many of one processor
	// recordWaitMax is how long a record waits for its sender's budget. It bounds what a new leader reads again.
	recordWaitMax = 5 * time.Second
	// After an outage, the inbox is full of resends and probes that newer ones replace. Of the records that are older than
	// federation.LiveWindow, only one in staleApart is verified for each sender. A peer whose clock is wrong still gets
	// its messages through.
	staleApart = 250 * time.Millisecond
	staleBurst = 4 * staleApart
)

// What became of a record. The values are labels of gongji_inbox_records_total.
const (
	recordAccepted  = "accepted"  // it has its sender's tag, and was queued
	recordUntagged  = "untagged"  // it has no valid tag, but its signature is valid
	recordMalformed = "malformed" // it is not a parcel from a peer
	recordReplayed  = "replayed"
	recordStale     = "stale"
	recordDropped   = "dropped" // it has a valid tag or signature, but its sender's queue was full or too slow
	recordForged    = "forged"  // it has no valid tag, and it failed a check or the untagged queue was full
)

func newInboxCounter(set *telemetry.MetricSet) *prometheus.CounterVec {
	c := set.CounterVec("gongji_inbox_records_total",
		"Records that were read from the region's inbox. The result is accepted, untagged, malformed, replayed, stale, "+
			"dropped or forged.",
		"result")
	telemetry.Declare(c, []string{
		recordAccepted, recordUntagged, recordMalformed, recordReplayed, recordStale, recordDropped, recordForged,
	})
	return c
}

// inbox is what a leader knows of the region's inbox.
type inbox struct {
	secrets  ownSecrets
	position position
	scan     inboxScan

	untagged *queue[inboxItem]
	verifier *worker
	budget   budget // of the verifier
}

// inboxItem is a record of the inbox that waits in a queue.
type inboxItem struct {
	from   *peer // the sender that the header names
	parcel federation.Record
	opened *federation.Opened // nil until the signature has been verified
	age    federation.Age
	read   time.Time
}

// runInbox reads the inbox from the stored offset, and starts the work that belongs to it.
func (t *term) runInbox(ctx context.Context) error {
	in := &t.inbox
	offset, scans, err := t.s.findInboxOffset()
	if err != nil {
		return err
	}
	in.position.advance(offset)
	in.secrets.refresh(t.s)
	in.untagged, in.verifier = newQueue[inboxItem](recordsMax, recordBytesMax), t.newWorker(t.verifyUntagged)
	in.budget.divisor = untaggedDivisor
	if scans {
		in.scan.begin(t.s.Random)
		t.spawn(t.markInboxEnd)
	}
	t.spawn(t.greetPeers)
	t.spawn(t.storeInbox)
	t.readInbox(ctx, offset, func(rec federation.Record) {
		in.position.hold(rec.Offset)
		if result := t.sortRecord(ctx, rec); result != "" {
			t.endRecord(rec.Offset, result)
		}
		in.position.advance(rec.Offset + 1)
	})
	return nil
}

// readInbox passes each record to take, in order, until ctx ends. It retries after every error of the bus. If Kafka has
// lost data, it reads the inbox again from the start, which is safe because no message is applied twice.
func (t *term) readInbox(ctx context.Context, offset int64, take func(federation.Record)) {
	name := string(t.s.Self) // The inbox has no single sender, so logs and metrics show this region's own code.
	failing := false
	for ctx.Err() == nil {
		records, next, err := t.s.Bus.Fetch(ctx, federation.Inbox(t.s.Self), offset)
		switch {
		case errors.Is(err, federation.ErrRewound):
			t.s.Logger.ErrorContext(ctx, "Kafka has lost data; reading the inbox again from its start",
				slog.String("peer", name), slog.Int64("offset", offset))
			t.s.Metrics.rewinds.WithLabelValues(name).Inc()
			t.inbox.scan.hasGap.Store(true)
			offset = 0
			continue
		case ctx.Err() != nil:
			continue
		case err != nil:
			if !failing {
				t.s.Logger.WarnContext(ctx, "failed to read from Kafka; retrying",
					slog.String("peer", name), slog.String("error", err.Error()))
			}
			failing = true
			leader.Pause(ctx, busRetry)
			continue
		}
		failing = false
		if next-int64(len(records)) != offset {
			t.inbox.scan.hasGap.Store(true)
		}
		for i := range records {
			take(records[i])
		}
		offset = next
	}
}

// endRecord counts a record that is not processed any further.
func (t *term) endRecord(offset int64, result string) {
	t.s.Metrics.inbox.WithLabelValues(result).Inc()
	t.inbox.position.release(offset)
}

// sortRecord puts a record into a queue, or returns why it does not. Nothing is charged to a peer or reported under its
// name before the tag has been checked.
func (t *term) sortRecord(ctx context.Context, rec federation.Record) string {
	in, now := &t.inbox, t.s.Now()
	if in.scan.marker != nil && bytes.Equal(rec.Value, in.scan.marker) {
		if in.scan.isRunning() {
			in.scan.endAt(rec.Offset)
		}
		return recordAccepted
	}
	r, err := federation.ReadInboxRecord(rec.Value)
	p := t.peer(r.Header.From)
	if err != nil || p == nil {
		return recordMalformed
	}
	item := inboxItem{from: p, parcel: federation.Record{Offset: rec.Offset, Value: r.Parcel}, read: now}
	if current, previous := in.secrets.derive(t.s.MAC, p.region); !r.HasTag(t.s.MAC, current) {
		if !r.HasTag(t.s.MAC, previous) {
			return t.queueUntagged(&item)
		}
		t.offerSecret(p, t.s.Timing.QueryAgain)
	}
	result := t.queueRecord(ctx, &item, &r.Header)
	if result == "" {
		t.s.Metrics.inbox.WithLabelValues(recordAccepted).Inc()
	}
	return result
}

// queueUntagged queues a record that anyone may have written. The offer does not wait for the verification, so that a
// first contact also succeeds while a flood fills the queue.
func (t *term) queueUntagged(item *inboxItem) string {
	t.offerSecret(item.from, offerApart)
	if !t.inbox.untagged.push(*item, len(item.parcel.Value)) {
		t.noteUnread(item)
		return recordForged
	}
	t.inbox.verifier.wake()
	return ""
}

// queueRecord puts a record whose sender is known into that sender's queue, or returns why it does not.
func (t *term) queueRecord(ctx context.Context, item *inboxItem, h *federation.Header) string {
	p := item.from
	p.mu.Lock()
	replayed := p.seen.Has(h.ParcelID)
	item.age = p.seen.Note(h, item.read)
	p.mu.Unlock()
	scanned := t.isScanned(item)
	if replayed {
		return recordReplayed
	}
	// A parcel of a new epoch is never skipped, because it may announce the cluster that has replaced this one.
	if !scanned && h.Epoch <= max(p.inEpoch.Load(), 1) && item.read.Sub(h.Time) > federation.LiveWindow {
		if _, may := p.staleLimit.spendUpTo(item.read, staleApart, staleBurst); !may {
			return recordStale
		}
	}
	if !p.records.push(*item, len(item.parcel.Value)) && (!scanned || item.opened != nil || !t.waitToScan(ctx, item)) {
		t.noteUnread(item)
		return recordDropped
	}
	p.opener.wake()
	return ""
}

// verifyUntagged verifies the untagged records within their shared budget. An authentic one continues like a tagged
// one.
func (t *term) verifyUntagged(ctx context.Context) error {
	in := &t.inbox
	for ctx.Err() == nil {
		items := in.untagged.take(1, 1)
		if len(items) == 0 && !in.verifier.await(ctx, 0) {
			break
		}
		for i := range items {
			if wait := in.budget.delay(t.s.Now()); wait > 0 {
				leader.Pause(ctx, max(wait, 20*time.Millisecond)) // long enough to verify several records in a row
			}
			if result := t.verifyRecord(ctx, &items[i]); result != "" {
				t.endRecord(items[i].parcel.Offset, result)
			}
		}
	}
	return nil
}

func (t *term) verifyRecord(ctx context.Context, item *inboxItem) string {
	p := item.from
	began := time.Now() // a wrong signature costs more than the estimate, because it gets a second opinion
	opened, why := t.unpackWithKeys(ctx, p, item.parcel.Value, item.read)
	if why == notJudged {
		t.inbox.budget.spend(t.s.Now(), costRepeat)
		t.inbox.position.release(item.parcel.Offset)
		return ""
	}
	if opened == nil {
		t.inbox.budget.spend(t.s.Now(), max(time.Since(began), costOf(why, len(item.parcel.Value))))
		if t.isScanned(item) {
			p.leftovers.noteRefusal(why)
		}
		return recordForged
	}
	t.inbox.budget.spend(t.s.Now(), costOf(federation.RefusedRoot, len(item.parcel.Value)))
	item.opened = opened
	result := t.queueRecord(ctx, item, &opened.Header)
	if result == "" {
		t.s.Metrics.inbox.WithLabelValues(recordUntagged).Inc()
		t.offerSecret(p, t.s.Timing.QueryAgain)
	}
	return result
}

// openRecords opens the records in one sender's queue, as fast as that sender's budget allows.
func (t *term) openRecords(ctx context.Context, p *peer) error {
	for ctx.Err() == nil {
		items := p.records.take(1, 1)
		if len(items) == 0 && !p.opener.await(ctx, 0) {
			break
		}
		for i := range items {
			item := &items[i]
			if !t.waitForBudget(ctx, p, item.read.Add(recordWaitMax)) {
				t.noteUnread(item)
				t.endRecord(item.parcel.Offset, recordDropped)
				continue
			}
			t.openRecord(ctx, p, &arrival{Record: item.parcel, opened: item.opened, age: item.age})
		}
	}
	return nil
}
