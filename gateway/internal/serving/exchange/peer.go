package exchange

// This file keeps the leader's list of peers. A peer joins it when both regions have an inbox. Until then,
// its messages wait in the outbox.

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// peer is one other region, as this leader knows it.
type peer struct {
	region federation.Region
	sealer federation.Sealer // seals and opens the parcels of this link

	records                   *queue[inboxItem]          // records of the inbox that wait to be opened
	inbound                   *queue[inboundParcel]      // parcels that wait for the log
	queries                   *queue[federation.Message] // queries and answers that wait for a parcel
	opener, deliverer, sender *worker
	slots                     answerSlots // bounds the answers to this peer

	budget     budget // for what it costs this region for nothing
	repeats    credit
	queryLimit budget
	staleLimit budget
	ackTimer   ackTimer
	leftovers  leftovers
	inEpoch    atomic.Uint64 // of the peer's link; parcels of older ones are refused

	sending      senderState   // only the sender uses it
	ackPostponed time.Time     // since when a received ack waits to be written, or zero; only the deliverer uses it
	scanWait     time.Duration // only the inbox's reader uses it

	linkMu  sync.Mutex // orders the readings of the link
	stopped string     // see stopReason
	closed  bool       // by the directory, at the last reading

	mu           sync.Mutex
	contact      contact
	probe        probeState
	seen         federation.Seen
	lastHeard    time.Time
	lastDated    time.Time // of the parcel that was heard last; not after lastHeard
	lastAcked    uint64
	lastSent     uint64
	lastParcel   time.Time // when the last one was published
	ackBy        time.Time // an ack has to be sent by then, if need be in a parcel without messages; zero: none is due
	outEpoch     uint64
	unwrittenAck ledger.Parcel // the newest whose ack is not yet written to the log; without messages
}

// watchEvery is how often a leader looks at the directory and at its links.
const watchEvery = time.Second

// watchPeers joins the directory's peers and follows the state of their links. This is the only regular work for an
// idle peer, apart from the check whether a greeting is due.
func (t *term) watchPeers(ctx context.Context) error {
	defer func() {
		for _, p := range t.allPeers() {
			t.s.Metrics.setStopped(p.region, p.stopReason(), 0) // the next leader sets it again
		}
	}()
	var joined ledger.InForce
	isReading := false
	for ; ctx.Err() == nil; leader.Pause(ctx, watchEvery) {
		t.listeningSince(t.s.Now())
		in := t.s.Ledger.InForce()
		if in.Directory == nil || in.History.Stage == ledger.StageRestored {
			continue
		}
		changed := in.Directory != joined.Directory
		// Links change only through the log, which has a tick every ten seconds. Hundreds of them are not read in between.
		if !t.applied.Swap(false) && !changed && len(in.Directory.Members()) > admin.FewPeersMax {
			continue
		}
		if changed {
			if err := t.joinPeers(&in, isReading); err != nil {
				return err
			}
			joined = in
		}
		if err := t.followLinks(); err != nil {
			return err
		}
		if in.Directory.HasInbox(t.s.Self) && !isReading {
			isReading = true
			t.spawn(t.runInbox)
		}
	}
	return nil
}

// joinPeers adds the directory's new peers. With isLate, the inbox's reader may have skipped their records.
func (t *term) joinPeers(in *ledger.InForce, isLate bool) error {
	// The node declares the peers up to two seconds later. Until then, the first probes would make series for all of them.
	t.s.Metrics.Peers.SetCount(len(in.Directory.Peers(t.s.Self)))
	peers := in.Peers()
	for _, region := range peers {
		if t.peer(region) != nil || !in.Directory.ByInbox(in.Self, region) {
			continue
		}
		p := t.newPeer(region)
		if isLate {
			p.leftovers.noteGap()
		}
		if err := t.loadContact(p, len(peers)); err != nil {
			return err
		}
		if _, err := t.refreshLink(p); err != nil {
			return err
		}
		t.mu.Lock()
		if len(t.peers) < 2*federation.MembersMax { // members that have left stay until the term ends
			t.peers[region] = p
		}
		t.mu.Unlock()
	}
	return nil
}

func (t *term) newPeer(region federation.Region) *peer {
	p := &peer{
		region: region, sealer: t.s.makePeerSealer(),
		records: newQueue[inboxItem](recordsMax, recordBytesMax), inbound: newQueue[inboundParcel](inboundMax, math.MaxInt),
		queries: newQueue[federation.Message](peerQueueMax, math.MaxInt), slots: newAnswerSlots(answersPeerMax),
		budget: budget{divisor: budgetDivisor}, queryLimit: budget{divisor: 1}, staleLimit: budget{divisor: 1},
	}
	p.opener = t.newWorker(func(ctx context.Context) error { return t.openRecords(ctx, p) })
	p.deliverer = t.newWorker(func(ctx context.Context) error { return t.deliverParcels(ctx, p) })
	p.sender = t.newWorker(func(ctx context.Context) error { return t.sendParcels(ctx, p) })
	return p
}

func (s *Exchange) makePeerSealer() federation.Sealer {
	if s.NewLaneSealer == nil {
		return s.Sealer
	}
	return s.NewLaneSealer()
}

// followLinks wakes the sender of each link that has messages waiting.
func (t *term) followLinks() error {
	for _, p := range t.allPeers() {
		link, err := t.refreshLink(p)
		if err != nil {
			return err
		}
		p.mu.Lock()
		p.seen.ForgetIdle(t.s.Now())
		p.mu.Unlock()
		if link.Out.Waiting() > 0 {
			p.sender.wake()
		}
	}
	return nil
}

func (t *term) peer(region federation.Region) *peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.peers[region]
}

// allPeers returns the peers in no particular order.
func (t *term) allPeers() []*peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.AppendSeq(make([]*peer, 0, len(t.peers)), maps.Values(t.peers))
}

// Peers describes the links, as this node's state has them.
func (s *Exchange) Peers() ([]admin.Link, error) {
	in := s.Ledger.InForce()
	var out []admin.Link
	err := s.readOwnState(func(v ledger.View) error {
		for _, region := range in.Peers() {
			link, err := v.Link(region)
			if err != nil {
				return fmt.Errorf("exchange: link with %s: %w", region, err)
			}
			st := admin.Link{
				Region: string(region), Acked: link.Out.Acked, Route: admin.RouteNone,
				Waiting: link.Out.Waiting(), Applied: link.In.Applied, Forked: link.In.Forked, NewEpoch: link.NewEpoch,
				OutEpoch: link.Out.Epoch, InEpoch: link.In.Epoch, Stopped: stopReason(&link), Recovery: recoveryOf(&link),
			}
			if in.ByInbox(region) {
				st.Route = admin.RouteInbox
			}
			if st.Retired, err = v.IsRetired(&in, region); err != nil {
				return fmt.Errorf("exchange: link with %s: %w", region, err)
			}
			if t := s.term.Load(); t != nil {
				st.Reachable = s.IsReachable(region)
				t.describeContact(&st)
			}
			out = append(out, st)
		}
		return nil
	})
	return out, err
}

// describeContact adds what only the leader knows about a link.
func (t *term) describeContact(l *admin.Link) {
	p := t.peer(federation.Region(l.Region))
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if l.Heard, l.Sent = p.lastHeard, p.lastSent; p.probe.isRecent(t.s.Now()) {
		l.Obstacle = p.probe.obstacle
	}
}
