package exchange

// This file brings a peer's parcels into this region's log. It runs only on the leader. The first comment of send.go
// defines the terms, such as parcel, link and epoch. A parcel passes through two goroutines:
//
//   - The opener takes it from the peer's queue in the inbox (inbox.go). The code in intake.go verifies and decrypts
//     it, handles its queries, and queues the rest.
//   - The deliverer (deliverParcels) drops what the log already has, and proposes the rest in a Deliver command. That
//     command is applied in fsm/apply/machine/link.go, which applies each numbered message exactly once.
//
// A message is acknowledged only after it is in the log. If this node crashes earlier, the message is still in the
// peer's outbox, and the peer resends it. If a message is lost, the messages after it are dropped too, until the peer
// resends from the gap. If an acknowledgment is lost, the peer resends messages that are already applied. They change
// nothing, and are acknowledged again.

import (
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

// inboundParcel is a parcel that waits for the deliverer. For a rejected parcel, only the offset is set.
type inboundParcel struct {
	parcel ledger.Parcel
	offset int64 // This is the position of its record in the inbox.
}

// These constants limit one Deliver command. Its last parcel may take it above deliverBytes.
const (
	deliverBytes   = 256 << 10
	deliverParcels = 256
)

// busRetry is the wait before the next attempt after the bus or this node's keys were unavailable.
const busRetry = 200 * time.Millisecond

// deliverParcels is the deliverer's loop. It proposes one Deliver command at a time, and parcels that arrive in the
// meantime share the next one. It returns when the term ends or the deliverer has been idle for a while. The next
// parcel starts it again (see worker.go).
func (t *term) deliverParcels(ctx context.Context, p *peer) error {
	for ctx.Err() == nil {
		batch := p.inbound.take(deliverParcels, deliverBytes)
		ackWaits := !p.ackPostponed.IsZero()
		var linger time.Duration // This is how much longer a postponed acknowledgment may wait.
		if ackWaits {
			linger = t.s.Timing.AckLinger - t.s.Now().Sub(p.ackPostponed).Abs()
		}
		ackDue := ackWaits && linger <= 0
		if len(batch) == 0 && !ackDue {
			if !p.deliverer.await(ctx, linger) {
				break
			}
			continue
		}
		leads, err := t.deliverBatch(ctx, p, batch, ackDue)
		if err != nil {
			return err
		}
		if !leads {
			return nil
		}
		// Only now may the inbox's stored offset advance past these records. If it advanced earlier, a new leader would skip
		// them.
		for i := range batch {
			t.inbox.position.release(batch[i].offset)
		}
	}
	return nil
}

// deliverBatch writes the new content of a batch to the log. A batch that brings only a new acknowledgment is not worth
// a log entry of its own. That acknowledgment waits for the next Deliver command, or until Timing.AckLinger has passed
// and the caller sets ackDue.
//
// It reports false after an error, or if this node is losing its leadership. The next leader then reads the parcels
// again.
func (t *term) deliverBatch(ctx context.Context, p *peer, batch []inboundParcel, ackDue bool) (bool, error) {
	link, err := t.refreshLink(p)
	if err != nil {
		return false, err
	}
	c := t.dropRepeats(p, &link, batch)
	if !mustWrite(&link, c) && !ackDue {
		if len(c.Parcels) > 0 && p.ackPostponed.IsZero() {
			p.ackPostponed = t.s.Now()
		}
		p.keepAck(c)
		return true, nil
	}
	began := t.s.Now()
	p.addAck(c)
	if err = t.proposeDeliver(ctx, c); err != nil {
		return false, nil //nolint:nilerr // Losing the leadership is not a fault.
	}
	t.recordReceived(c, link.In.Applied, began)
	p.ackPostponed = time.Time{}
	// The command may have stopped the link, which operators must learn immediately.
	_, err = t.refreshLink(p)
	return err == nil, err
}

// startsNewEpoch reports whether a parcel shows an epoch that the link's record does not know yet.
func startsNewEpoch(link *ledger.LinkRecord, parcel *ledger.Parcel) bool {
	peerRestarted := parcel.Epoch > link.In.Epoch && parcel.Epoch > link.NewEpoch
	// The peer acknowledges a later epoch of this region's own messages. A restore from a backup has lost that epoch.
	ownEpochLost := parcel.AckEpoch > link.Out.Epoch && !link.Differs()
	return peerRestarted || ownEpochLost
}

// mustWrite reports whether a Deliver command must be written immediately, because it has messages or shows a new
// epoch.
func mustWrite(link *ledger.LinkRecord, c *ledger.Deliver) bool {
	return slices.ContainsFunc(c.Parcels, func(parcel ledger.Parcel) bool {
		return len(parcel.Messages) > 0 || startsNewEpoch(link, &parcel)
	})
}

func (s *Exchange) readLink(peer federation.Region) (ledger.LinkRecord, error) {
	return leader.ReadOwnState(s.Log, s.Ledger, func(v ledger.View) (ledger.LinkRecord, error) { return v.Link(peer) })
}

// These are the reasons why a link is stopped. The values appear in the audit log and in a metric.
const (
	stopForked   = "forked"         // The peer has sent two different messages with the same number.
	stopNewEpoch = "new_epoch"      // The peer has restarted its numbering.
	stopReceipt  = "receipt_forked" // The peer has acknowledged other content than this region sent.
	stopRecovery = "reuniting"      // One side was restored. New holds are blocked until both have compared their records.
)

// stopReason returns one of the constants above, or an empty string if the link works normally.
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

// refreshLink returns the link's current record, and remembers its epoch so that intake.go can reject parcels of older
// epochs. It updates a metric when the link stops or resumes, and records a stop in the audit log.
func (t *term) refreshLink(p *peer) (ledger.LinkRecord, error) {
	p.linkMu.Lock()
	defer p.linkMu.Unlock()
	link, err := t.s.readLink(p.region)
	if err != nil {
		return link, err
	}
	p.inEpoch.Store(link.In.Epoch)
	reason := stopReason(&link)
	closed := t.s.Ledger.InForce().IsClosed(p.region)
	if reason == p.stopped && closed == p.closed {
		return link, nil
	}
	t.s.Metrics.setStopped(p.region, p.stopped, 0)
	p.closed = closed
	// The metric omits a region that the directory has closed, because no new hold can involve that region anyway.
	if !closed {
		t.s.Metrics.setStopped(p.region, reason, 1)
	}
	p.stopped = reason
	if reason != "" {
		t.s.Audit("link_stopped", slog.String("peer", string(p.region)), slog.String("reason", reason))
	}
	return link, nil
}

func (p *peer) stopReason() string {
	p.linkMu.Lock()
	defer p.linkMu.Unlock()
	return p.stopped
}

// dropRepeats returns a Deliver command with only those parcels that bring something new. Duplicates are acknowledged
// but not written. After a lost acknowledgment, a peer resends its messages as often as once a second. Writing all
// these duplicates would put more load on the log than the payments themselves.
func (t *term) dropRepeats(p *peer, link *ledger.LinkRecord, batch []inboundParcel) *ledger.Deliver {
	c := &ledger.Deliver{Peer: p.region}
	applied := link.In.Applied
	for _, inbound := range batch {
		parcel := inbound.parcel
		ackAdvances := parcel.AckEpoch == link.Out.Epoch && parcel.AckNumber > link.Out.Acked && !link.Differs()
		headerIsNew := ackAdvances || startsNewEpoch(link, &parcel)
		if isNeeded := t.screenParcel(p, link, applied, &parcel); isNeeded {
			applied = max(applied, parcel.Messages[len(parcel.Messages)-1].Number)
		} else {
			// The header and its signature remain, because they are the evidence of the acknowledgment.
			parcel.Messages = nil
			parcel.Leaves = nil
		}
		if !headerIsNew && len(parcel.Messages) == 0 {
			continue
		}
		// Acknowledgments are cumulative, so this parcel replaces a preceding one that brought only an acknowledgment.
		last := len(c.Parcels) - 1
		followsBareAck := last >= 0 && c.Parcels[last].Messages == nil
		if headerIsNew && followsBareAck && c.Parcels[last].AckNumber <= parcel.AckNumber {
			c.Parcels = c.Parcels[:last]
		}
		c.Parcels = append(c.Parcels, parcel)
	}
	return c
}

// screenParcel reports whether a parcel's messages can change the state. It also charges duplicates to the peer's
// budget, and schedules an acknowledgment after a duplicate or a gap. The argument applied is the last number that the
// log will have after the earlier parcels of the batch.
//
// This is only a filter that saves log entries. The state machine checks each message again with federation.In.Offer,
// and that check guarantees that no message is applied twice.
func (t *term) screenParcel(p *peer, link *ledger.LinkRecord, applied uint64, parcel *ledger.Parcel) bool {
	n := len(parcel.Messages)
	if n == 0 || parcel.Epoch < link.In.Epoch {
		return false
	}
	first := &parcel.Messages[0]
	last := &parcel.Messages[n-1]
	switch {
	case parcel.Epoch > link.In.Epoch:
		// The log needs to record a new epoch only once.
		return parcel.Epoch > link.NewEpoch
	case link.In.Forked:
		return false
	case last.Number == link.In.Applied && last.Chain != link.In.Chain:
		// A chain is a digest of all messages up to its number, so the peer has now sent other content under the same
		// numbers. This is a fork. The log must record it, which stops the link.
		return true
	case last.Number <= applied:
		// All messages are duplicates. They are charged to the peer's budget, which slows down a flood (see budget.go).
		t.s.Metrics.repeats.WithLabelValues(string(p.region)).Add(float64(n))
		p.chargeRepeat(t.s.Now(), costRepeat+time.Duration(n)*costMessage)
	case first.Number <= applied+1:
		// The parcel has the next message. New messages earn credit for duplicates, which an honest peer sends too.
		fresh := min(last.Number-applied, federation.ParcelMessagesMax)
		p.repeats.earn(time.Duration(fresh) * repeatCredit)
		return true
	}
	// The parcel is a duplicate, or it follows a gap. The acknowledgment shows the peer where to resume.
	t.scheduleAck(p)
	return false
}

// keepAck remembers the newest acknowledgment of a Deliver command that is not written, so that addAck can add it to
// the next one. If a crash loses it, this region only resends messages that the peer then acknowledges again.
func (p *peer) keepAck(c *ledger.Deliver) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range c.Parcels {
		parcel := &c.Parcels[i]
		if parcel.AckNumber > p.unwrittenAck.AckNumber || parcel.AckEpoch > p.unwrittenAck.AckEpoch {
			p.unwrittenAck = *parcel
		}
	}
}

// addAck moves the acknowledgment that keepAck remembered into a Deliver command. It goes first, because it arrived
// before the command's parcels.
func (p *peer) addAck(c *ledger.Deliver) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.unwrittenAck.AckNumber != 0 {
		c.Parcels = append([]ledger.Parcel{p.unwrittenAck}, c.Parcels...)
	}
	p.unwrittenAck = ledger.Parcel{}
}

// proposeDeliver splits a Deliver command in halves if the log rejects it as too large. That can happen despite
// deliverBytes, because a parcel of many short messages is larger in the log than on the bus. A single parcel always
// fits.
func (t *term) proposeDeliver(ctx context.Context, c *ledger.Deliver) error {
	done := t.s.Metrics.timePeer(c.Peer, "deliver")
	err := t.propose(ctx, t.s.chooseDeliver(c))
	done()
	if !errors.Is(err, consensus.ErrTooLarge) || len(c.Parcels) < 2 {
		return err
	}
	half := len(c.Parcels) / 2
	if err = t.proposeDeliver(ctx, &ledger.Deliver{Peer: c.Peer, Parcels: c.Parcels[:half]}); err != nil {
		return err
	}
	return t.proposeDeliver(ctx, &ledger.Deliver{Peer: c.Peer, Parcels: c.Parcels[half:]})
}

// proposeRetry is the wait before a command is proposed again after an error.
const proposeRetry = 20 * time.Millisecond

// propose retries a command until it is in the log. It gives up if ctx ends, if this node is no longer the leader, or
// if no retry can succeed.
//
// An attempt with an unknown outcome may have succeeded, so the log can contain the command twice. This is harmless,
// because messages are numbered, and each result from the core system names the call that it belongs to.
func (t *term) propose(ctx context.Context, c state.Command) error {
	for {
		done := t.s.Metrics.timeStage("log")
		_, err := t.s.Vault.Propose(ctx, t.s.Log, c)
		done()
		if err == nil {
			return nil
		}
		permanent := errors.Is(err, consensus.ErrTooLarge) || errors.Is(err, consensus.ErrStopped)
		if ctx.Err() != nil || permanent || !t.s.isLeader() {
			return err
		}
		leader.Pause(ctx, proposeRetry)
	}
}
