// Package exchange handles the leader's communication with peer regions and with an external core system. It sends
// the messages in the outboxes, receives the messages of peers, and sends and responds to queries. It also makes the
// core system calls that the log has recorded, and triggers the ledger's deadlines.
//
// All of this work is safe to repeat, even by two leaders at the same time. Messages are numbered, calls carry
// references, and results take effect only through the log. A node that loses leadership stops all the work, and the
// next leader resumes it from the state. This package makes no decisions about money.
//
// The main files, by feature:
//
//   - Peers: peer.go, worker.go, greeting.go.
//   - Messages: send.go, resend.go, pace.go, receive.go, intake.go, budget.go.
//   - The inbox: inbox.go, inboxstate.go.
//   - Recovery after a restore: recovery.go, linkrecovery.go, leftovers.go, inboxscan.go.
//   - Queries: query.go, serve.go, lookup.go, statement.go, trace.go.
//   - Core system calls: core.go, corequeue.go, coreloss.go, cover.go, refund.go, sweep.go.
//   - Deadlines: tick.go, expiry.go.
//   - Requests that wait for a change: waitlist.go.
//   - Monitoring: alarm.go, metrics.go.
package exchange

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/audit/auditwriter"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/settlement/center"
	"gongji/gateway/internal/settlement/reconcile"
	"gongji/gateway/internal/support/telemetry"
)

// Timing has the waits of the leader's work. The deadlines of payments and holds are in packages payment and hold.
type Timing struct {
	Resend     time.Duration // after so long without a new ack, unacked messages are sent again
	Query      time.Duration // a query is given up, and its peer is unreachable, after so long
	QueryAgain time.Duration // a query without an answer is asked again, and a silent peer is probed
	AckDelay   time.Duration // an ack waits so long for a parcel that carries it
	AckLinger  time.Duration // a received ack that no message brought is written to the log after so long
	CoreCall   time.Duration // one call to a core system outside
	SweepFrom  time.Duration // the daily sweep of grants begins so long after midnight in Beijing
	SweepRate  int           // grants that the sweep looks at in a second
	UnknownMax int           // consecutive sweeps after which the grants of an unknown or uninsured person end
}

// DefaultTiming fits regions a country apart.
func DefaultTiming() Timing {
	return Timing{
		Resend: time.Second, Query: 3 * time.Second, QueryAgain: time.Second,
		AckDelay: 50 * time.Millisecond, AckLinger: 200 * time.Millisecond,
		CoreCall: 5 * time.Second, SweepRate: 700, UnknownMax: 30,
	}
}

// Deps are what an Exchange works with. Core is nil where the region keeps a Book.
type Deps struct {
	Self    federation.Region
	Log     consensus.Log
	Ledger  *ledger.Ledger
	Bus     federation.Bus
	Sealer  federation.Sealer
	MAC     federation.MAC
	Ring    crypto.KeyRing
	Vault   *vault.Vault
	Tickets *evidence.Tickets
	Core    adapters.Core
	// CoreCalls is how many calls for holds may be in progress. It is raised to 16.
	CoreCalls int
	// CheckCore returns an error while Core must not be used. It is optional.
	CheckCore func(ctx context.Context) error
	DoubtCore func()           // makes the next CheckCore query Core again; it is optional
	Now       func() time.Time // the wall clock of this node
	Random    func([]byte)     // fills a slice with random bytes; it cannot fail
	Logger    *slog.Logger
	Metrics   *Metrics
	Audit     func(event string, attrs ...slog.Attr) // refusals of what peers send; must not block
	Timing    Timing
	Tracer    *telemetry.Tracer // nil: no traces
	// AuditRead records what a peer has read about people. It must not block, and it may be nil.
	AuditRead func(ctx context.Context, r auditwriter.Read)
	// Archives is this node's folder of archives, where evidence is that has left the state; zero: none.
	Archives archive.Folder
	// NewLaneSealer makes a Sealer that wraps one secret for several parcels of one peer; nil: Sealer is used.
	NewLaneSealer func() federation.Sealer
	// HasCoreFault reports whether the last probe of Core has failed. It must not block, and it is optional.
	HasCoreFault func() bool
	// HadKeyOutage reports whether this node's keys are unavailable, or were within the given time. It is optional.
	HadKeyOutage func(within time.Duration) bool
	// HadKeyTrouble also reports single calls that have failed or stalled, which precede an outage. It is optional.
	HadKeyTrouble func(within time.Duration) bool
}

// Exchange does the leader's traffic while this node leads, and answers what other packages ask about peers. Safe for
// concurrent use.
type Exchange struct {
	Deps
	waiters waitList
	chains  reconcile.Chains
	settled center.Memory

	watchesCore bool // CheckCore stops the calls after a loss, so the leader looks for losses
	failedHolds failedHolds
	openings    seenOpenings

	term         atomic.Pointer[term] // nil on a node that does not lead
	keepsAmounts atomic.Bool          // see corerepair.Repairer
}

// term is the work of one leadership, and what it has to remember.
type term struct {
	prober    prober
	searching sync.Mutex   // held while a day is searched for a peer
	ending    atomic.Bool  // tickLedger has started endWallets
	mayKeep   atomic.Bool  // false while no wallet of the region has kept money; see returnKeptMoney
	lateOn    atomic.Int64 // the last day on which a late check was audited

	s           *Exchange
	spawn       func(run func(context.Context) error) bool // starts a goroutine, unless the term has ended
	inbox       inbox
	presence    presence
	entries     entryClock
	ended       <-chan struct{}
	peers       map[federation.Region]*peer
	callQueue   chan string
	recalls     chan struct{} // wakes recallWaiting
	repairs     chan struct{} // wakes runRepairs
	mu          sync.Mutex
	queuedCalls map[string]bool
	pending     map[[federation.IDSize]byte]pendingQuery
	slots       answerSlots  // bounds the answers to all peers together
	busyCalls   atomic.Int64 // calls of the queue that are in progress
	changes     atomic.Int64 // of payments, since the last tick
	applied     atomic.Bool  // an entry has been applied since the last look at the links
}

// Bounds of the leader's queues.
const (
	peerQueueMax = 4096 // queries and answers waiting for one peer; more are dropped, and asked again
	inboundMax   = 64   // parcels waiting for the log; then no more of the peer's are opened
	callsMax     = 4096 // holds waiting for a call to the core; more wait until they wake
	callersMin   = 16   // see Deps.CoreCalls
	answersMax   = 256  // queries being answered at the same time, of either kind; more are dropped, and asked again
	// answersPeerMax bounds those of one peer, so that it cannot take the answers of the others.
	answersPeerMax = 64
	pendingMax     = 8192 // queries without an answer
)

// ErrUnreachable: the region has not responded to a probe or to a query.
var ErrUnreachable = errors.New("exchange: region unreachable")

// ErrNotLeading: this node does not lead, so it asks nobody.
var ErrNotLeading = errors.New("exchange: this node is not the leader")

// New checks Deps and makes an Exchange. It starts nothing.
func New(d Deps) (*Exchange, error) {
	if d.Log == nil || d.Ledger == nil || d.Bus == nil || d.Sealer == nil || d.MAC == nil || d.Ring == nil ||
		d.Vault == nil || d.Tickets == nil || d.Now == nil || d.Random == nil || d.Logger == nil || d.Metrics == nil ||
		d.Audit == nil {
		return nil, errors.New("exchange: a required field of Deps is missing")
	}
	d.CoreCalls = max(d.CoreCalls, callersMin)
	if d.HadKeyOutage == nil {
		d.HadKeyOutage = func(time.Duration) bool { return false }
	}
	watchesCore := d.CheckCore != nil && d.Core != nil
	if d.CheckCore == nil {
		d.CheckCore = func(context.Context) error { return nil }
	}
	if d.DoubtCore == nil {
		d.DoubtCore = func() {}
	}
	if d.Core != nil {
		if c := d.Core.Capabilities(); !c.ReleaseIsFinal && !c.RemembersRefusals {
			return nil, errors.New("exchange: cannot use a core system that guarantees neither rule 1 nor rule 2 of the " +
				"adapter contract")
		}
	}
	return &Exchange{Deps: d, watchesCore: watchesCore, waiters: waitList{waiting: map[string][]chan struct{}{}}}, nil
}

// Run does the leader's work whenever this node leads, until ctx ends.
func (s *Exchange) Run(ctx context.Context) error { return leader.Run(ctx, s.Log, s.runTerm) }

// runTerm does the work of one leadership. Its errors are faults of the state; everything else is logged and tried
// again.
func (s *Exchange) runTerm(ctx context.Context) error {
	g, work := errgroup.WithContext(ctx)
	t := &term{
		s: s, spawn: makeSpawner(work, g), peers: map[federation.Region]*peer{}, callQueue: make(chan string, callsMax),
		queuedCalls: map[string]bool{}, pending: map[[federation.IDSize]byte]pendingQuery{},
		slots: newAnswerSlots(answersMax), ended: work.Done(), recalls: make(chan struct{}, 1),
		repairs: make(chan struct{}, 1),
	}
	hasKept, err := leader.ReadOwnState(s.Log, s.Ledger, ledger.View.HasKept)
	t.mayKeep.Store(hasKept || err != nil)
	s.term.Store(t)
	defer func() {
		s.term.Store(nil)
		s.waiters.wakeAll() // whoever waits here looks again, and is told to go to the new leader
	}()
	g.Go(func() error {
		// Who leads stands in the log, for traces. A leader that cannot write it has nothing else to write either.
		_ = t.propose(work, &ledger.LeaderNote{Node: s.Log.Status().ID})
		return nil
	})
	g.Go(func() error { return t.watchPeers(work) })
	g.Go(func() error { return t.tickLedger(work) })
	g.Go(func() error { return t.recallWaiting(work) })
	g.Go(func() error { return t.updateGauges(work) })
	g.Go(func() error { return t.sweepGrants(work) })
	g.Go(func() error { return t.compareLinks(work) })
	g.Go(func() error { return s.makeRebuilder().Run(work) })
	if s.Core != nil {
		g.Go(func() error { return t.callCore(work) })
		g.Go(func() error { return t.queueOpenCalls(work) })
		g.Go(func() error { return t.runRepairs(work) })
	}
	if s.watchesCore {
		g.Go(func() error { return t.readBack(work) })
	}
	return g.Wait()
}

// makeSpawner returns a function that adds goroutines to a group until ctx ends. Any goroutine may call it, also while
// the group is being waited for.
func makeSpawner(ctx context.Context, g *errgroup.Group) func(func(context.Context) error) bool {
	var mu sync.Mutex
	g.Go(func() error { // keeps the group from ending while a goroutine is being added
		<-ctx.Done()
		mu.Lock()
		defer mu.Unlock()
		return nil
	})
	return func(run func(context.Context) error) bool {
		mu.Lock()
		defer mu.Unlock()
		if ctx.Err() != nil {
			return false
		}
		g.Go(func() error { return run(ctx) })
		return true
	}
}

// Notify takes what an applied entry asks the leader to do (ledger.Effects). The ledger calls it on every node. It
// does not block.
func (s *Exchange) Notify(e ledger.Effects) {
	s.waiters.wakeWaiters(e.Payments)
	s.waiters.wakeWaiters(e.Grants)
	for _, r := range e.Acked {
		s.waiters.wakeWaiters([]string{ackKey(r)})
	}
	t := s.term.Load()
	if len(e.Alarms)+len(e.Untrusted) > 0 && (t != nil || s.isLeader()) {
		s.reportAlarms(e.Alarms)
		s.reportUntrusted(e.Untrusted)
	}
	if t == nil {
		return
	}
	t.applied.Store(true)
	if e.Recalls {
		t.wakeRecalls()
	}
	if s.Ledger.InForce().CoreLoss.IsRepairing() {
		trySend(t.repairs, struct{}{})
	}
	t.entries.advance()
	t.changes.Add(int64(len(e.Payments)))
	for _, r := range e.Peers {
		if p := t.peer(r); p != nil {
			p.sender.wake()
		}
	}
	for _, r := range e.AckDue {
		if p := t.peer(r); p != nil {
			t.scheduleAck(p)
		}
	}
	for _, id := range e.Calls {
		t.queueCall(id)
	}
	for _, x := range e.Violations {
		t.auditViolation(x)
	}
	for _, w := range e.PeerCosts {
		t.chargePeerCost(w)
	}
}

// isLeader reports whether this node leads, also before the work of its term has begun: the first entry after a
// change of leader raises the alarms of all deadlines that passed meanwhile.
func (s *Exchange) isLeader() bool {
	l, _ := s.Log.Leadership()
	return l.Leader
}

// trySend sends a value unless the channel is full, and reports whether it did.
func trySend[T any](c chan<- T, value T) bool {
	select {
	case c <- value:
		return true
	default:
		return false
	}
}

// readState reads the region's newest state.
func (s *Exchange) readState(ctx context.Context, read func(ledger.View) error) error {
	return leader.Read(ctx, s.Log, func(r consensus.Reader) error { return s.Ledger.ReadWithArchives(r, read) })
}

// readOwnState reads this node's own state, which may be behind.
func (s *Exchange) readOwnState(read func(ledger.View) error) error {
	return s.Log.ReadStale(func(r consensus.Reader) error { return read(s.Ledger.View(r)) })
}
