package exchange

// This file decides when unacknowledged messages are sent again, and how many.

import (
	"time"

	"gongji/federation"
)

// resendState is what a sender remembers about a peer's acks.
type resendState struct {
	progress time.Time // when the acks last moved, or nothing was unacked
	window   uint64    // after a resend, how many messages may be unacked; 0: any number
	resends  int       // since the acks last moved
}

// resendWindow is how many messages are sent again to a peer whose acks do not move. Once all of them are acked, twice
// as many may be under way. Without this bound, a peer that never acks would be sent the whole outbox every second,
// and could make it grow by asking for more answers.
const (
	resendWindow = 256
	windowMax    = 1 << 16 // above it there is no bound: the peer has shown that it keeps up
)

// quickResends is how often messages are sent again at the full pace. They fit into the time that a payment waits for a
// hold. A peer that still does not ack is more likely behind than missing them.
const quickResends = 2

// resendAfter is the time without a new ack after which messages are sent again. p.mu must be held.
func (t *term) resendAfter(p *peer, now time.Time) time.Duration {
	switch {
	case t.isSilent(p, now): // the probes will show when it is back
		return t.s.Timing.Resend * probeBackoff
	case p.sending.resends >= quickResends:
		return t.s.Timing.Resend * 2
	}
	return t.s.Timing.Resend
}

// resendDelay is how long a sender with unacked messages may wait before it looks at them again.
func (t *term) resendDelay(p *peer, now time.Time) time.Duration {
	wait := t.s.Timing.Resend / 2
	if left := t.resendAfter(p, now) - now.Sub(p.sending.progress); left > 0 { // other wake-ups must not postpone it
		return min(wait, left)
	}
	return wait
}

// nextNumber takes note of the peer's acks and returns the number to send from.
func (t *term) nextNumber(p *peer, out federation.Out, now time.Time, l *senderState) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if out.Epoch != p.outEpoch {
		p.outEpoch, p.lastSent, p.lastAcked = out.Epoch, 0, 0
	}
	if out.Acked > p.lastAcked || p.lastSent <= out.Acked {
		l.progress, l.resends = now, 0
	}
	p.lastAcked = out.Acked
	p.lastSent = max(p.lastSent, out.Acked)
	if p.lastSent == out.Acked {
		l.window = widenWindow(l.window)
	}
	if p.lastSent > out.Acked && now.Sub(l.progress) >= t.resendAfter(p, now) {
		l.resends++
		t.s.Metrics.countResent(p.region, p.lastSent-out.Acked)
		p.lastSent, l.progress, l.window = out.Acked, now, resendWindow
	}
	return p.lastSent + 1
}

// widenWindow is the window after a peer has acked all of the one before; 0 for no bound.
func widenWindow(window uint64) uint64 {
	if window *= 2; window <= windowMax {
		return window
	}
	return 0
}
