package ledger

// This file implements consensus.StateMachine.

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// Bounds of messages.
const (
	outboxMax = 100_000  // messages waiting for one peer; beyond it no new hold is asked of it
	localMax  = 10_000   // messages of a region to itself in one command
	idMax     = 64       // bytes of an id that a peer names, as adapters.RefMax
	textMax   = 512      // bytes of any other text of a peer: 128 characters, as the API takes them
	ticketMax = 48 << 10 // bytes of a ticket: with the rest of its hold request less than federation.BodyMax
)

// unackedMax is how many messages may wait for one peer before nothing more from it is applied until it acks: so a peer
// that asks and never acks cannot fill the disk. It is far above outboxMax, so that two honest regions that were cut
// off for long both go on: beyond outboxMax they send each other only decisions.
const unackedMax = 10 * outboxMax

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
	Alarms     []Alarm
	Audited    []string          // events of the audit lines that no node has counted yet
	Untrusted  []UntrustedParcel // parcels that were signed with a key that is not valid any more
	// Violations are messages of peers that were refused.
	Violations []Violation
	// PeerCosts counts the messages of peers that had no effect.
	PeerCosts []PeerCost
}

// Ledger is a consensus.StateMachine.
type Ledger struct {
	x       *tx
	nextDue atomic.Int64 // microseconds; 0: nothing is due
	inForce atomic.Pointer[InForce]
}

// InForce is what is in force in a region: its rules, the federation's directory and its keys, as the newest applied
// entry left them.
type InForce struct {
	Rules        policy.RuleBook
	Directory    *federation.Directory // nil before the first
	Self         federation.Region
	Platforms    map[string]*access.PlatformKey // by key id
	Format       int                            // of the state, since the newest Upgrade; 0 before the first
	Keys         KeysRecord
	Destructions map[string]*KeyDestruction // by key id: what no node may have any more
	Pauses       []Pause
	History      History
	// ArchivedBefore is zero until records begin to leave the state. No record that was made after it has left.
	ArchivedBefore time.Time
}

// DirectoryExpired reports whether the directory has expired. Then no new hold begins, also within the region, since it
// is not known any more whose keys are valid. Nothing else stops.
func (f InForce) DirectoryExpired(now time.Time) bool {
	return f.Directory != nil && f.Directory.Expired(now)
}

// PairOpen reports whether new holds may begin between this region and a peer: by the directory, which must not have
// expired, and by the pairs that this region's rules list, if they do. Within the region no pair is asked for.
// A pause of the operators closes it too.
func (f InForce) PairOpen(now time.Time, peer federation.Region) bool {
	return f.PairListed(now, peer) && !f.DirectoryExpired(now) && !f.IsPaused(peer)
}

// PairListed is PairOpen for what an expired directory does not stop: grants that hold no money, statements, and
// questions between two regions about a person's insurance.
func (f InForce) PairListed(now time.Time, peer federation.Region) bool {
	if peer == f.Self {
		return true
	}
	day := date.Of(now)
	if rules, err := f.Rules.At(day); err == nil && !rules.PairOpen(string(peer), day) {
		return false
	}
	if !f.IsPeer(peer) || !f.Directory.PairOpen(f.Self, peer, now) {
		return false
	}
	return acceptsHolds(f.Directory, f.Self) && acceptsHolds(f.Directory, peer)
}

// ByInbox reports whether this region and a peer write to each other's inboxes.
func (f InForce) ByInbox(peer federation.Region) bool {
	return f.Directory != nil && f.Format >= FormatInbox && f.Directory.ByInbox(f.Self, peer)
}

// AwaitsInbox reports whether the directory gives this region an inbox that its effects version cannot read yet.
func (f InForce) AwaitsInbox() bool {
	return f.Directory != nil && f.Format < FormatInbox && f.Directory.HasInbox(f.Self)
}

// IsPeer reports whether this region exchanges messages with another. Before FormatInbox that requires a pair entry,
// because older nodes know no other pairs.
func (f InForce) IsPeer(peer federation.Region) bool {
	return f.ByInbox(peer) || f.Directory != nil && f.Directory.HasPair(f.Self, peer)
}

// Peers lists the regions for which IsPeer is true, sorted by code.
func (f InForce) Peers() []federation.Region {
	if f.Directory == nil {
		return nil
	}
	return slices.DeleteFunc(f.Directory.Peers(f.Self), func(r federation.Region) bool {
		return f.Format < FormatInbox && !f.IsPeer(r)
	})
}

// PairForGrant reports whether a grant may be made for a person of a peer. One that holds a limit at once is a new
// hold.
func (f InForce) PairForGrant(now time.Time, peer federation.Region, terms grant.Terms) bool {
	if terms.Limit > 0 {
		return f.PairOpen(now, peer)
	}
	return f.PairListed(now, peer)
}

// acceptsHolds reports whether new holds may begin with a member. One that is paused or closed only finishes what has
// begun.
func acceptsHolds(d *federation.Directory, r federation.Region) bool {
	m, ok := d.Member(r)
	return ok && m.State != federation.MemberClosed && m.State != federation.MemberPaused
}

// InForce returns what is in force. It is safe for concurrent use, and what it points to must not be changed.
func (l *Ledger) InForce() InForce {
	if f := l.inForce.Load(); f != nil {
		return *f
	}
	return InForce{Self: l.x.cfg.Self}
}

func (l *Ledger) publishInForce() {
	x := l.x
	published := x.InForce
	published.Platforms = x.Office.Platforms
	l.inForce.Store(&published)
	x.inForceChanged, x.PlatformsChanged = false, false
}

var _ consensus.StateMachine = (*Ledger)(nil)

// New makes a Ledger. The state is read by Reset.
func New(cfg Config) (*Ledger, error) {
	if !cfg.Self.Valid() || cfg.Hash == nil {
		return nil, errors.New("ledger: the configuration needs a valid region and a hash function")
	}
	if cfg.Notify == nil {
		cfg.Notify = func(Effects) {}
	}
	return &Ledger{x: newTx(cfg)}, nil
}

// Apply carries out one command. An error means that the node must stop: the command cannot be decoded, or the state is
// damaged.
func (l *Ledger) Apply(txn consensus.Txn, c consensus.Command) ([]byte, error) {
	cmd, err := commands.Decode(c.Data)
	if err != nil {
		return nil, err
	}
	x := l.x
	x.Begin(txn, c.Stamp)
	if x.Format >= FormatHistory { // one scan a second, and not one for nearly every command
		x.ForgetNonces(c.Stamp.Truncate(time.Second))
	} else {
		x.ForgetNonces(c.Stamp)
	}
	switch cmd.(type) {
	case *ResumePayments, *Restored: // they decide which deadlines may pass
	default:
		deadlines.Fire(x.Tx, x)
	}
	out := x.applyCommand(c.Stamp, cmd)
	x.deliverLocal(c.Stamp)
	if err := x.End(); err != nil {
		return nil, err
	}
	return record.Encode(&out), nil
}

// Applied hands the effects of the applied entries to Notify.
func (l *Ledger) Applied(index uint64) {
	l.publishDue()
	if l.x.inForceChanged || l.x.PlatformsChanged {
		l.publishInForce()
	}
	e := l.x.effects
	e.Index, e.Audited = index, l.x.TakeUncounted()
	l.x.effects = Effects{}
	l.x.cfg.Notify(e)
}

func (l *Ledger) publishDue() {
	var next int64
	if due := l.x.NextDue(); !due.IsZero() {
		next = due.UnixMicro()
	}
	l.nextDue.Store(next)
}

// NextDue is when a Tick has something to do; the zero time is never. Safe to call from anywhere.
func (l *Ledger) NextDue() time.Time {
	if us := l.nextDue.Load(); us != 0 {
		return time.UnixMicro(us).UTC()
	}
	return time.Time{}
}

// Reset reads from the state again what is kept in memory. It returns ErrOtherAccounts if
// the region's accounts are not where this node, by its configuration, looks for them.
func (l *Ledger) Reset(r consensus.Reader) error {
	if err := l.x.reset(r); err != nil {
		return err
	}
	l.publishInForce()
	l.publishDue()
	return l.View(r).checkAccounts()
}

func refusalOf(err error) state.Outcome {
	r, ok := code.AsRefusal(err)
	if !ok {
		return state.Outcome{Code: code.InvalidRequest, Detail: err.Error()}
	}
	return state.Outcome{Code: r.Code, Field: r.Field, Detail: r.Detail, DetailZH: r.DetailZH}
}

// appendOnce keeps the small lists of Effects free of repeats.
func appendOnce[T comparable](list []T, v T) []T {
	for i := len(list) - 1; i >= 0 && i >= len(list)-8; i-- {
		if list[i] == v {
			return list
		}
	}
	return append(list, v)
}
