package ledger

// This file has the handle through which a node reads its ledger.

import (
	"errors"
	"sync/atomic"
	"time"

	"gongji/adapters"
	"gongji/federation"
)

// RequestDays is how long a request id is kept: a platform may repeat a request as long.
const RequestDays = 400

// Config is what a Ledger is made of. All nodes of a region have the same.
type Config struct {
	Self federation.Region
	Hash federation.Hash // SM3
	// Book is the region's own account book; nil when a core system outside keeps the money.
	Book adapters.Book
	// Notify gets, on every node, what the entries applied since the last call have changed. It must not block. It may be
	// nil.
	Notify func(Effects)
	// Archives has the payments that have left the state. Only queries read it. It may be nil.
	Archives ArchiveSource
}

// Effects are what applied entries have changed, for those parts of a node that act on it.
type Effects struct {
	Index      uint64
	Peers      []federation.Region // have new messages in their outbox
	AckDue     []federation.Region // are to get an ack
	Acked      []federation.Region // have acked
	Calls      []string            // holds, grants, and keys of returns, that wait for the core system
	Payments   []string            // changed
	Grants     []string            // changed in the index by a notice of their home, or in their cover
	Premiums   []string            // keys of PremiumRecords that wait for the leader
	Notified   []string            // platforms that have new notices
	Subscribed bool                // addresses for notices have changed, or are to be tried again
	Recalls    bool                // a payment or hold waits to be recalled
	Paying     bool                // a payment or a hold has changed, outside a recovery
	Alarms     []Alarm
	Audited    []string          // events of the audit lines that no node has counted yet
	Untrusted  []UntrustedParcel // parcels that were signed with a key that is not valid any more
	// Violations are messages of peers that were refused.
	Violations []Violation
	// PeerCosts counts the messages of peers that had no effect.
	PeerCosts []PeerCost
}

// Ledger is the handle through which a node reads its ledger. It changes no state: package machine does.
type Ledger struct {
	cfg     Config
	nextDue atomic.Int64 // microseconds; 0: nothing is due
	inForce atomic.Pointer[InForce]
}

// Publisher updates what a Ledger tells its readers. Only the machine that applies the commands has one.
type Publisher struct{ l *Ledger }

// New makes a Ledger and its Publisher. Nodes and tests get their Ledger from machine.New.
func New(cfg Config) (*Ledger, Publisher, error) {
	if !cfg.Self.Valid() || cfg.Hash == nil {
		return nil, Publisher{}, errors.New("ledger: the configuration needs a valid region and a hash function")
	}
	l := &Ledger{cfg: cfg}
	return l, Publisher{l}, nil
}

// SetInForce publishes what is in force. The caller must not change it afterward.
func (p Publisher) SetInForce(f *InForce) { p.l.inForce.Store(f) }

// SetNextDue publishes when a Tick has something to do. The zero time means never.
func (p Publisher) SetNextDue(due time.Time) {
	var next int64
	if !due.IsZero() {
		next = due.UnixMicro()
	}
	p.l.nextDue.Store(next)
}

// InForce returns what is in force. It is safe for concurrent use, and what it points to must not be changed.
func (l *Ledger) InForce() InForce {
	if f := l.inForce.Load(); f != nil {
		return *f
	}
	return InForce{Self: l.cfg.Self}
}

// NextDue is when a Tick has something to do; the zero time is never. Safe to call from anywhere.
func (l *Ledger) NextDue() time.Time {
	if us := l.nextDue.Load(); us != 0 {
		return time.UnixMicro(us).UTC()
	}
	return time.Time{}
}

// AppendOnce keeps the small lists of Effects free of repeats.
func AppendOnce[T comparable](list []T, v T) []T {
	for i := len(list) - 1; i >= 0 && i >= len(list)-8; i-- {
		if list[i] == v {
			return list
		}
	}
	return append(list, v)
}
