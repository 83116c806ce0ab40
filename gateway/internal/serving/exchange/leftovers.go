package exchange

// This file collects what Kafka has kept of a peer's messages from the time that a restore has lost. Those messages are
// never applied. They only show which requests the peer may have paid, and from which accounts it may have taken money.

import (
	"context"
	"slices"
	"sync"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

// endSilence is how long all fetches of a pair topic must be empty to show its end. An isolated broker also returns
// nothing, until the bus finds the new leader, which it looks for every 10 s.
const endSilence = 25 * time.Second

// contactPauses is how many heartbeats may be missing before a busContact begins again.
const contactPauses = 5

// leftovers is what one leader has read of a lane while the peer is pending.
//
// The reader of a pair topic has reached the present when it finds the response to one of this leader's queries, a
// parcel that no clock within the allowed skew can have dated before the recovery, or silence. Silence counts only
// while Kafka confirms this leader's records, because an isolated broker may be the only one within its reach.
type leftovers struct {
	mu    sync.Mutex
	ids   map[string]bool // of the holds that the peer has placed, and of the grants that it has asked to use
	ended bool            // the pair topic's reader has reached the present
	gap   bool            // records were deleted or unreadable, or there are too many ids

	emptySince time.Time // zero unless the last fetch was empty
}

// busContact is the period in which Kafka has confirmed this leader's records without a long pause. Its times are those
// at which the records were sent.
type busContact struct {
	mu          sync.Mutex
	since, last time.Time
	pauseMax    time.Duration
}

// noteConfirmed records that Kafka has confirmed a record.
func (t *term) noteConfirmed(sent time.Time) {
	c := &t.busContact
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pauseMax = contactPauses * max(t.s.Timing.Heartbeat, t.s.Timing.Resend)
	if sent.Sub(c.last) > c.pauseMax {
		c.since = sent
	}
	if sent.After(c.last) {
		c.last = sent
	}
}

// coversSilence reports whether enough of the period lies after the start of a silence. With slow heartbeats that is
// more than endSilence, so that one outage is never most of it.
func (c *busContact) coversSilence(from time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return min(c.last.Sub(from), c.last.Sub(c.since)) >= max(endSilence, contactPauses*c.pauseMax)
}

// findFirstOffset returns where a leader starts to read a lane. For a pending peer that is where the backup ends.
func (s *Exchange) findFirstOffset(peer federation.Region, link *ledger.LinkRecord) (int64, error) {
	if !s.isPending(peer) {
		return link.NextOffset, nil
	}
	source, err := leader.ReadOwnState(s.Log, s.Ledger, func(v ledger.View) (ledger.Source, error) {
		return v.Source(peer)
	})
	if source.Scanned {
		return link.NextOffset, err
	}
	return source.Offset, err
}

// noteFetch records the result of a fetch that started at an offset.
func (l *leftovers) noteFetch(offset int64, records []federation.Record, next int64, contact *busContact) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.gap = l.gap || next-int64(len(records)) != offset
	switch {
	case len(records) > 0:
		l.emptySince = time.Time{}
	case l.emptySince.IsZero():
		l.emptySince = time.Now()
	case contact.coversSilence(l.emptySince):
		l.ended = true
	}
}

func (l *leftovers) noteFailure() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.emptySince = time.Time{}
}

func (l *leftovers) noteEnd() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = true
}

func (l *leftovers) isRunning() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.ended && !l.gap
}

func (l *leftovers) isInSilence() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.ended && !l.gap && !l.emptySince.IsZero()
}

func (l *leftovers) noteGap() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.gap = true
}

// noteRefusal counts a parcel as missing if the nodes before the restore may have been able to read it.
func (l *leftovers) noteRefusal(why federation.Refusal) {
	if slices.Contains([]federation.Refusal{
		federation.RefusedDowngrade, federation.RefusedKeyUnknown, federation.RefusedKeyRevoked,
		federation.RefusedKeyExpired, federation.RefusedKeyNotYet, federation.RefusedClockSkew,
		federation.RefusedRecipient, federation.RefusedDisagreement, federation.RefusedSeal, "fault",
	}, why) {
		l.noteGap()
	}
}

// takeMessages notes the holds and grants that a parcel names, and empties the parcel if it is from before the
// restore.
func (l *leftovers) takeMessages(a *arrival, self federation.Region, began, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	o := a.opened
	for i := range o.Messages {
		body, _ := wire.Decode(o.Messages[i].Body) // a nil body has no response
		id := body.GetHoldRequest().GetGrantId()
		if a := body.GetHoldAnswer(); a.GetAmount() > 0 {
			id = a.GetHoldId()
		}
		if ledger.RegionOfID(id) == self && ledger.IsWellFormed(body) && !l.gap {
			if l.ids == nil {
				l.ids = map[string]bool{}
			}
			l.ids[id] = true
			l.gap = len(l.ids) > ledger.SuspectsMax
		}
	}
	if now.Sub(o.Header.Time) >= queryWindow {
		o.Messages = nil
	}
	l.ended = l.ended || a.isOnLane() && o.Header.Time.Sub(began) > federation.ClockSkewMax
}

// listLeftovers implements recovery.Rebuilder.Leftovers.
func (s *Exchange) listLeftovers(ctx context.Context, region federation.Region, isLastTry bool) ([]string, bool) {
	t := s.term.Load()
	if t == nil || t.peer(region) == nil {
		return nil, false
	}
	p := t.peer(region)
	in := s.Ledger.InForce()
	p.mu.Lock()
	readsLane, byInbox := p.readsLane(), p.route.byInbox
	// If the backup is from before the end of a changeover, the peer may have written to a topic that is no longer read.
	since := p.contact.since
	missesLane := !readsLane && p.route.hadLane && (since.IsZero() || in.History.LostFrom.Sub(since) < oldLaneLife)
	p.mu.Unlock()
	// The peer may also have written to the inbox before the pair went back, or while this region cannot read it.
	missesInbox := !byInbox && (!since.IsZero() || in.Directory.ByInbox(s.Self, region))
	if missesLane || missesInbox {
		return nil, false
	}
	l := &p.leftovers
	// After a changeover, the peer responds through the inbox long before its old topic has been silent for long enough.
	ctx, cancel := context.WithTimeout(ctx, 2*endSilence)
	defer cancel()
	for isLastTry && readsLane && l.isRunning() && ctx.Err() == nil {
		leader.Pause(ctx, busRetry)
	}
	if byInbox && !t.hasScannedInbox() {
		return nil, false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if readsLane && !l.ended || l.gap {
		return nil, false
	}
	return lists.Keys(l.ids), true
}
