package exchange

// This file keeps an outage of this node's keys from being blamed on peers.

import (
	"context"
	"fmt"
	"time"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
)

// notJudged replaces the reason of a rejection if the keys were unavailable. It is never counted or audited.
const notJudged federation.Refusal = "not_judged"

const (
	// keyRetries at intervals of busRetry give the node time to detect an outage.
	keyRetries = 25
	// resentWithin is how long after an outage the peers may still be resending what it has delayed.
	resentWithin = time.Minute
)

// errKeysAway is ErrNotLeading for callers, because a leader without keys cannot query a peer either.
var errKeysAway = fmt.Errorf("%w or cannot act as one: %w", ErrNotLeading, crypto.ErrAway)

func (s *Exchange) lacksKeys() bool { return s.HadKeyOutage(0) }

// MayHaveMissed reports whether this node's own keys may be why a peer seems silent.
func (s *Exchange) MayHaveMissed() bool {
	return s.HadKeyTrouble != nil && s.HadKeyTrouble(s.Timing.Query)
}

// listeningSince returns since when this leader has been able to hear its peers.
func (t *term) listeningSince(now time.Time) time.Time {
	if t.s.lacksKeys() || t.s.HadKeyTrouble != nil && t.s.HadKeyTrouble(0) {
		t.presence.restart(now)
	}
	return t.presence.noteTime(now)
}

// unpackWithKeys is unpackParcel. A parcel that is not judged is not acknowledged either, so the peer resends its
// messages. Nobody resends what a recovery reads, so a recovery waits for the keys.
func (t *term) unpackWithKeys(ctx context.Context, p *peer, parcel []byte, now time.Time,
) (*federation.Opened, federation.Refusal) {
	for try := 0; ; try++ {
		opened, why := t.unpackParcel(p, parcel, now)
		if why != notJudged || !t.s.isPending(p.region) {
			return opened, why
		}
		if t.s.lacksKeys() {
			try = 0
		}
		if ctx.Err() != nil || try == keyRetries {
			p.leftovers.noteGap()
			return nil, why
		}
		leader.Pause(ctx, busRetry)
	}
}
