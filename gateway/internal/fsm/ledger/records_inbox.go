package ledger

// This file stores how far the region has read its inbox, and the secrets for its peers' inboxes.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
)

// Names under state.KeyMeta. MetaSecret is followed by a region.
const (
	MetaInbox  = "inbox"
	MetaSecret = "secret/"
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

// Inbox returns the inbox's record.
func (v View) Inbox() (InboxRecord, error) {
	return state.Value[InboxRecord](v.State, state.KeyMeta, MetaInbox)
}

// PeerSecret returns the secret for a peer's inbox, or the zero value.
func (v View) PeerSecret(peer federation.Region) (PeerSecret, error) {
	return state.Value[PeerSecret](v.State, state.KeyMeta, MetaSecret+string(peer))
}
