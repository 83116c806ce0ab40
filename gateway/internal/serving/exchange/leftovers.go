package exchange

// This file collects what Kafka has kept of a peer's messages from the time that a restore has lost. Those messages are
// never applied. They only show which requests the peer may have paid, and from which accounts it may have taken money.

import (
	"slices"
	"sync"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

// leftovers is what one leader has read of a peer's records while that peer is pending.
type leftovers struct {
	mu  sync.Mutex
	ids map[string]bool // of the holds that the peer has placed, and of the grants that it has asked to use
	gap bool            // records were unreadable, or there are too many ids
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
func (l *leftovers) takeMessages(o *federation.Opened, self federation.Region, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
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
}

// listLeftovers implements recovery.Rebuilder.Leftovers. Nothing in a backup of 0.6.0 or earlier can rule out
// that the peer has since used a pair topic, which only those releases read.
func (s *Exchange) listLeftovers(region federation.Region) ([]string, bool) {
	t := s.term.Load()
	if t == nil {
		return nil, false
	}
	p := t.peer(region)
	if p == nil || !s.Ledger.InForce().History.OnlyInboxes || !t.hasScannedInbox() {
		return nil, false
	}
	l := &p.leftovers
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.gap {
		return nil, false
	}
	return lists.Keys(l.ids), true
}
