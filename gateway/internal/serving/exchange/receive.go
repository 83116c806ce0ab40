package exchange

// This file brings the parcels of a peer into the log: one goroutine reads the peer's pair topic or its queue in
// the inbox, and has intake.go check each parcel. Another one writes what is new.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// inboundParcel is one parcel on its way to the log, with the offset behind it.
type inboundParcel struct {
	parcel ledger.Parcel
	next   int64
	onLane bool // next is an offset of the pair topic, not of the inbox
}

// deliveryState is what a deliverer remembers between two batches.
type deliveryState struct {
	ack        time.Time // since when an ack waits to be written
	kept, seen int64     // the pair topic's offset in the state, and the one that has been read
}

// Bounds of what one Deliver brings together.
const (
	deliverBytes   = 256 << 10 // bytes of parcels; the last one may exceed it
	deliverParcels = 256
	offsetEvery    = 256 // records without a Deliver; then the offset alone is written, or the next leader rereads them
	busRetry       = 200 * time.Millisecond
)

// receiveParcels reads a peer's pair topic from the offset in the state, checks each parcel, and hands on what is
// authentic.
func (t *term) receiveParcels(ctx context.Context, p *peer) error {
	link, err := t.s.readLink(p.region)
	if err != nil {
		return err
	}
	offset, err := t.s.findFirstOffset(p.region, &link)
	if err != nil {
		return err
	}
	var seen federation.Seen
	t.readTopic(ctx, federation.Lane{From: p.region, To: t.s.Self}, offset, &p.leftovers, func(rec federation.Record) {
		if t.waitForBudget(ctx, p, time.Time{}) {
			t.openRecord(ctx, p, &arrival{Record: rec, laneSeen: &seen})
		}
	})
	return nil
}

// readTopic passes the records of a pair topic or of the inbox to take, until ctx ends.
func (t *term) readTopic(
	ctx context.Context, lane federation.Lane, offset int64, scan *leftovers, take func(federation.Record),
) {
	name, failing := string(cmp.Or(lane.From, lane.To)), false // the inbox is reported under the region's own code
	for ctx.Err() == nil {
		records, next, err := t.s.Bus.Fetch(ctx, lane, offset)
		switch {
		case errors.Is(err, federation.ErrRewound):
			t.s.Logger.LogAttrs(ctx, slog.LevelError, "Kafka has lost data; reading the lane again from its start",
				slog.String("peer", name), slog.Int64("offset", offset))
			t.s.Metrics.rewinds.WithLabelValues(name).Inc()
			scan.noteGap()
			offset = 0
			continue
		case ctx.Err() != nil:
			continue
		case err != nil:
			if !failing {
				t.s.Logger.LogAttrs(ctx, slog.LevelWarn, "failed to read from Kafka; retrying",
					slog.String("peer", name), slog.String("error", err.Error()))
			}
			failing = true
			scan.noteFailure()
			leader.Pause(ctx, busRetry)
			continue
		}
		failing = false
		scan.noteFetch(offset, records, next, &t.busContact)
		for i := range records {
			take(records[i])
		}
		offset = next
	}
}

// deliverParcels writes parcels into the log, one Deliver at a time: what arrives meanwhile goes into the next one.
func (t *term) deliverParcels(ctx context.Context, p *peer) error {
	d := &p.delivering
	for ctx.Err() == nil {
		batch := p.inbound.take(deliverParcels, deliverBytes)
		linger := time.Duration(0) // until a waiting ack has to be written
		if !d.ack.IsZero() {
			linger = t.s.Timing.AckLinger - t.s.Now().Sub(d.ack).Abs()
		}
		due := !d.ack.IsZero() && linger <= 0
		if len(batch) == 0 && !due {
			if !p.deliverer.await(ctx, linger) {
				break
			}
			continue
		}
		if leads, err := t.deliverBatch(ctx, p, batch, due); !leads {
			return err
		}
		for i := range batch {
			if !batch[i].onLane {
				t.inbox.position.release(batch[i].next - 1)
			}
		}
	}
	return nil
}

// deliverBatch writes what is new in a batch. Parcels that bring nothing new are acked, and not written. It reports
// false if leadership is ending. The next leader then reads the parcels again.
func (t *term) deliverBatch(ctx context.Context, p *peer, batch []inboundParcel, ackDue bool) (bool, error) {
	d := &p.delivering
	link, err := t.refreshLink(p)
	if err != nil {
		return false, err
	}
	c := t.dropRepeats(p, &link, batch)
	for i := range batch {
		if batch[i].onLane {
			d.seen = batch[i].next
		}
	}
	if !mustWrite(&link, c) && !ackDue && max(d.seen-d.kept, d.kept-d.seen) < offsetEvery { // a lane may be rewound
		if len(c.Parcels) > 0 && d.ack.IsZero() {
			d.ack = t.s.Now()
		}
		p.keepAck(c)
		return true, nil
	}
	began := t.s.Now()
	p.addAck(c)
	c.NextOffset = d.seen
	if t.proposeDeliver(ctx, c) != nil {
		return false, nil //nolint:nilerr // losing leadership is not a fault
	}
	t.recordReceived(c, link.In.Applied, began)
	d.ack, d.kept = time.Time{}, d.seen
	_, err = t.refreshLink(p)
	return err == nil, err
}

// startsNewEpoch reports whether a parcel shows a new epoch: the peer has begun one, or it acks one of this region that
// this region, restored from a backup, does not know.
func startsNewEpoch(link *ledger.LinkRecord, q *ledger.Parcel) bool {
	return q.Epoch > link.In.Epoch && q.Epoch > link.NewEpoch || q.AckEpoch > link.Out.Epoch && !link.Differs()
}

// mustWrite reports whether a Deliver has messages or such a parcel, and so has to be written at once.
func mustWrite(link *ledger.LinkRecord, c *ledger.Deliver) bool {
	return slices.ContainsFunc(c.Parcels, func(q ledger.Parcel) bool {
		return len(q.Messages) > 0 || startsNewEpoch(link, &q)
	})
}

func (s *Exchange) readLink(peer federation.Region) (ledger.LinkRecord, error) {
	return leader.ReadOwnState(s.Log, s.Ledger, func(v ledger.View) (ledger.LinkRecord, error) { return v.Link(peer) })
}

// Why a link is stopped; the words name audit lines and a metric.
const (
	stopForked   = "forked"         // the same number came with another content
	stopNewEpoch = "new_epoch"      // the peer has begun anew
	stopReceipt  = "receipt_forked" // the peer has acked another content than was sent
	stopRecovery = "reuniting"      // one side was restored; no new holds before both have reconciled
)

// stopReason is why a link is stopped; empty while it is not.
func stopReason(link *ledger.LinkRecord) string {
	switch {
	case link.In.Forked:
		return stopForked
	case link.NewEpoch != 0:
		return stopNewEpoch
	case link.Differs():
		return stopReceipt
	case link.IsRecovering():
		return stopRecovery
	}
	return ""
}

// refreshLink reads a link's record, keeps its epoch for the checks of parcels, and reports to operators when the link
// stops or resumes.
func (t *term) refreshLink(p *peer) (ledger.LinkRecord, error) {
	p.linkMu.Lock()
	defer p.linkMu.Unlock()
	link, err := t.s.readLink(p.region)
	if err != nil {
		return link, err
	}
	p.inEpoch.Store(link.In.Epoch)
	now, closed := stopReason(&link), t.s.Ledger.InForce().IsClosed(p.region)
	if now == p.stopped && closed == p.closed {
		return link, nil
	}
	t.s.Metrics.setStopped(p.region, p.stopped, 0)
	if p.closed = closed; !closed { // no new hold begins with a closed region anyway
		t.s.Metrics.setStopped(p.region, now, 1)
	}
	if p.stopped = now; now != "" {
		t.s.Audit("link_stopped", slog.String("peer", string(p.region)), slog.String("reason", now))
	}
	return link, nil
}

func (p *peer) stopReason() string {
	p.linkMu.Lock()
	defer p.linkMu.Unlock()
	return p.stopped
}

// dropRepeats makes a Deliver of what the log does not have yet. Repeats are acked, and not written: after a lost ack a
// peer sends everything again each second, and writing all that cost the log more than the payments did.
func (t *term) dropRepeats(p *peer, link *ledger.LinkRecord, batch []inboundParcel) *ledger.Deliver {
	c := &ledger.Deliver{Peer: p.region}
	applied := link.In.Applied
	for _, b := range batch {
		q := b.parcel
		news := q.AckEpoch == link.Out.Epoch && q.AckNumber > link.Out.Acked && !link.Differs() ||
			startsNewEpoch(link, &q)
		if t.changesState(p, link, applied, &q) {
			applied = max(applied, q.Messages[len(q.Messages)-1].Number)
		} else {
			q.Messages, q.Leaves = nil, nil // an ack's header and signature are its receipt
		}
		if !news && len(q.Messages) == 0 {
			continue
		}
		if n := len(c.Parcels) - 1; news && n >= 0 && c.Parcels[n].Messages == nil && c.Parcels[n].AckNumber <= q.AckNumber {
			c.Parcels = c.Parcels[:n] // the later ack says it too
		}
		c.Parcels = append(c.Parcels, q)
	}
	return c
}

// changesState reports whether a parcel's messages can change the state; applied is the last number of the parcels
// before it. The log judges each message itself (federation.In.Offer): this only saves it messages that it would
// ignore.
func (t *term) changesState(p *peer, link *ledger.LinkRecord, applied uint64, q *ledger.Parcel) bool {
	n := len(q.Messages)
	if n == 0 || q.Epoch < link.In.Epoch {
		return false
	}
	first, last := &q.Messages[0], &q.Messages[n-1]
	switch {
	case q.Epoch > link.In.Epoch:
		return q.Epoch > link.NewEpoch // the log notes a new epoch once
	case link.In.Forked:
		return false
	case last.Number == link.In.Applied && last.Chain != link.In.Chain:
		return true // a fork, which the log is to see
	case last.Number <= applied:
		t.s.Metrics.repeats.WithLabelValues(string(p.region)).Add(float64(n))
		p.chargeRepeat(t.s.Now(), costRepeat+time.Duration(n)*costMessage)
	case first.Number <= applied+1:
		p.repeats.earn(time.Duration(min(last.Number-applied, federation.ParcelMessagesMax)) * repeatCredit)
		return true
	}
	t.scheduleAck(p) // after a duplicate or a gap, the ack tells the peer where to resume
	return false
}

// keepAck remembers the newest ack of parcels that are not written, for the next Deliver that is.
func (p *peer) keepAck(c *ledger.Deliver) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range c.Parcels {
		q := &c.Parcels[i]
		if q.AckNumber > p.unwrittenAck.AckNumber || q.AckEpoch > p.unwrittenAck.AckEpoch {
			p.unwrittenAck = *q
		}
	}
}

// addAck puts the remembered ack in front of a Deliver's parcels.
func (p *peer) addAck(c *ledger.Deliver) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.unwrittenAck.AckNumber != 0 {
		c.Parcels = append([]ledger.Parcel{p.unwrittenAck}, c.Parcels...)
	}
	p.unwrittenAck = ledger.Parcel{}
}

// proposeDeliver proposes a Deliver, in halves if it is too large for one command: in the log a parcel of many short
// messages is longer than it was on the bus. One parcel alone always fits.
func (t *term) proposeDeliver(ctx context.Context, c *ledger.Deliver) error {
	done := t.s.Metrics.timePeer(c.Peer, "deliver")
	err := t.propose(ctx, t.s.chooseDeliver(c))
	done()
	if !errors.Is(err, consensus.ErrTooLarge) || len(c.Parcels) < 2 {
		return err
	}
	half := len(c.Parcels) / 2
	if err := t.proposeDeliver(ctx, &ledger.Deliver{Peer: c.Peer, Parcels: c.Parcels[:half]}); err != nil {
		return err
	}
	return t.proposeDeliver(ctx, &ledger.Deliver{Peer: c.Peer, Parcels: c.Parcels[half:], NextOffset: c.NextOffset})
}

// proposeRetry is the wait before a command whose outcome is unknown is proposed again. A repeat is harmless: messages
// are numbered, and results name their call.
const proposeRetry = 20 * time.Millisecond

// propose puts a command into the log, again and again until it is there or leadership ends.
func (t *term) propose(ctx context.Context, c state.Command) error {
	for {
		done := t.s.Metrics.timeStage("log")
		_, err := t.s.Vault.Propose(ctx, t.s.Log, c)
		done()
		if err == nil || ctx.Err() != nil || errors.Is(err, consensus.ErrTooLarge) || errors.Is(err, consensus.ErrStopped) {
			return err
		}
		if !t.s.isLeader() {
			return err
		}
		leader.Pause(ctx, proposeRetry)
	}
}
