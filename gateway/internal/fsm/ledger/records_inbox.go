package ledger

// This file stores how far the region has read its inbox, and the secrets for its peers' inboxes.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/state"
)

// Names under state.KeyMeta. metaSecret is followed by a region.
const (
	metaInbox  = "inbox"
	metaSecret = "secret/"
)

// UpdateInbox stores the inbox's offset, and the secrets that have changed.
type UpdateInbox struct {
	NextOffset int64
	Secrets    []PeerSecret
}

// InboxRecord says where a new leader starts to read the inbox. Every earlier record is in the log or was dropped.
type InboxRecord struct{ NextOffset int64 }

// PeerSecret is the secret with which this region tags the records for a peer's inbox.
type PeerSecret struct {
	Peer   federation.Region
	Secret Envelope  // encrypted under a data key
	Since  time.Time // when the peer's first secret was stored; the ledger sets it
}

func (x *tx) updateInbox(now time.Time, c *UpdateInbox) state.Outcome {
	if c.NextOffset < 0 || len(c.Secrets) > federation.MembersMax {
		return state.Refuse(code.InvalidRequest)
	}
	x.Store(state.KeyMeta, metaInbox, &InboxRecord{c.NextOffset})
	for _, s := range c.Secrets {
		s.Since = now
		if old := state.Load[PeerSecret](x.Tx, state.KeyMeta, metaSecret+string(s.Peer)); old != nil {
			s.Since = old.Since
		}
		x.Store(state.KeyMeta, metaSecret+string(s.Peer), &s)
	}
	return state.Outcome{}
}

// forgetSecrets deletes the secrets of the peers with which a changeover begins. A pair that went back has one from its
// earlier changeover, whose date would make the new one count as finished.
func (x *tx) forgetSecrets(old, next *federation.Directory) {
	if old == nil || x.Format < FormatInbox {
		return
	}
	for _, peer := range next.Peers(x.Self) {
		name := metaSecret + string(peer)
		if next.ByInbox(x.Self, peer) && !old.ByInbox(x.Self, peer) &&
			state.Load[PeerSecret](x.Tx, state.KeyMeta, name) != nil {
			x.Delete(state.Key(state.KeyMeta, name))
		}
	}
}

// inboxOffset is 0 before FormatInbox.
func (x *tx) inboxOffset() int64 {
	if r := state.Load[InboxRecord](x.Tx, state.KeyMeta, metaInbox); r != nil {
		return r.NextOffset
	}
	return 0
}

// Inbox returns the inbox's record.
func (v View) Inbox() (InboxRecord, error) {
	return state.Value[InboxRecord](v.State, state.KeyMeta, metaInbox)
}

// PeerSecret returns the secret for a peer's inbox, or the zero value.
func (v View) PeerSecret(peer federation.Region) (PeerSecret, error) {
	return state.Value[PeerSecret](v.State, state.KeyMeta, metaSecret+string(peer))
}
