package exchange

// This file keeps the leader's list of peers, and chooses between each peer's inbox and its pair topics.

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

// oldLaneLife is how long a pair topic is still read after the peer has handed over the secret of its inbox.
const oldLaneLife = 24 * time.Hour

// peer is one other region, as this leader knows it.
type peer struct {
	region   federation.Region
	sealer   federation.Sealer // seals and opens the parcels of this link
	isolated bool              // Deps.PairTopics lists it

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

	sending    senderState   // only the sender uses it
	delivering deliveryState // only the deliverer uses it
	scanWait   time.Duration // only the inbox's reader uses it
	stopLane   func()        // only watchPeers uses it; nil while the pair topic is not read

	linkMu  sync.Mutex // orders the readings of the link
	stopped string     // see stopReason
	closed  bool       // by the directory, at the last reading

	mu           sync.Mutex
	route        route
	contact      contact
	seen         federation.Seen // the parcels that came through the inbox
	lastExcused  time.Time       // see excuseHeartbeat
	lastHeard    time.Time
	lastDated    time.Time // of the parcel that was heard last; not after lastHeard
	protocol     uint16    // that it has announced in that parcel
	lastAcked    uint64
	lastSent     uint64
	lastParcel   time.Time // when the last one was published
	ackBy        time.Time // an ack has to be sent by then, if need be in a parcel without messages; zero: none is due
	outEpoch     uint64
	unwrittenAck ledger.Parcel // the newest whose ack is not yet written to the log; without messages
}

// route says which topics a pair of regions uses.
type route struct {
	byInbox   bool      // both regions read an inbox
	oldLane   bool      // they are changing over, and the pair topics are still read
	hadLane   bool      // this leader or an earlier one has read from the pair topic
	laneHeard time.Time // when the peer was last heard on its pair topic
}

// readsLane reports whether the peer may write to its pair topic. p.mu must be held.
func (p *peer) readsLane() bool { return !p.route.byInbox || p.route.oldLane || p.isolated }

// sendsOnLane reports whether parcels go to the pair topic, with heartbeats. A region leaves the pair topic only when
// the peer has responded through the inboxes, and returns to it for isolation only while the peer writes there too. No
// parcel therefore goes to a topic that the peer does not read yet. p.mu must be held.
func (t *term) sendsOnLane(p *peer, now time.Time) bool {
	return !p.route.byInbox || p.route.oldLane && p.contact.secret == nil ||
		p.isolated && now.Sub(p.route.laneHeard) < t.s.Timing.Unreachable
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
	var readInbox sync.Once
	for ; ctx.Err() == nil; leader.Pause(ctx, watchEvery) {
		t.listeningSince(t.s.Now())
		in := t.s.Ledger.InForce()
		if in.Directory == nil || in.History.Stage == ledger.StageRestored {
			continue
		}
		changed := in.Directory != joined.Directory
		// Links change only through the log, which has a tick every ten seconds. Hundreds of them are not read in between.
		if !t.applied.Swap(false) && !changed && t.mayRest(&in) {
			continue
		}
		if changed {
			if err := t.joinPeers(&in); err != nil {
				return err
			}
			joined = in
		}
		if err := t.followLinks(ctx, &in); err != nil {
			return err
		}
		if in.Directory.HasInbox(t.s.Self) {
			readInbox.Do(func() { t.spawn(t.runInbox) })
		}
	}
	return nil
}

// mayRest reports whether there are many links, and none of them chooses its route by the time of a heartbeat.
func (t *term) mayRest(in *ledger.InForce) bool {
	return len(in.Directory.Members()) > admin.FewPeersMax && len(t.s.PairTopics) == 0
}

// joinPeers adds the directory's new peers.
func (t *term) joinPeers(in *ledger.InForce) error {
	// The node declares the peers up to two seconds later. Until then, the first probes would make series for all of them.
	t.s.Metrics.Peers.SetCount(len(in.Directory.Peers(t.s.Self)))
	peers := in.Peers()
	for _, region := range peers {
		if t.peer(region) != nil {
			continue
		}
		p := t.newPeer(region)
		if err := t.loadContact(p, len(peers)); err != nil {
			return err
		}
		link, err := t.refreshLink(p)
		if err != nil {
			return err
		}
		t.followLink(p, in, &link)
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
		region: region, sealer: t.s.makePeerSealer(), isolated: slices.Contains(t.s.PairTopics, string(region)),
		records: newQueue[inboxItem](recordsMax, recordBytesMax), inbound: newQueue[inboundParcel](inboundMax, math.MaxInt),
		queries: newQueue[federation.Message](peerQueueMax, math.MaxInt), slots: newAnswerSlots(answersPeerMax),
		budget: budget{divisor: budgetDivisor}, queryLimit: budget{divisor: 1}, staleLimit: budget{divisor: 1},
	}
	p.opener = t.newWorker(func(ctx context.Context) error { return t.openRecords(ctx, p) })
	p.deliverer = t.newWorker(func(ctx context.Context) error { return t.deliverParcels(ctx, p) })
	p.sender = t.newWorker(func(ctx context.Context) error { return t.sendParcels(ctx, p) })
	return p
}

// followLinks starts the work that each link needs now, and stops the readers of pair topics that are no longer used.
func (t *term) followLinks(ctx context.Context, in *ledger.InForce) error {
	for _, p := range t.allPeers() {
		link, err := t.refreshLink(p)
		if err != nil {
			return err
		}
		readsLane, sends := t.followLink(p, in, &link)
		if sends {
			p.sender.wake()
		}
		if readsLane && p.stopLane == nil {
			reading, stop := context.WithCancel(ctx)
			p.stopLane = stop
			t.spawn(func(context.Context) error { return t.receiveParcels(reading, p) })
		} else if !readsLane && p.stopLane != nil {
			p.stopLane()
			p.stopLane = nil
		}
	}
	return nil
}

// followLink updates a peer's route. It reports whether its pair topic has to be read, and whether its
// sender has work.
func (t *term) followLink(p *peer, in *ledger.InForce, link *ledger.LinkRecord) (bool, bool) {
	now := t.s.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if in.IsPeer(p.region) { // a peer that has left the directory keeps its last route
		byInbox := in.ByInbox(p.region)
		if c := &p.contact; byInbox && !p.route.byInbox && p.stopLane != nil { // a changeover begins, as in the ledger
			c.secret, c.since, c.storedKey, c.probeAt = nil, time.Time{}, "", now
		}
		p.route.byInbox = byInbox
	}
	if p.route.byInbox {
		p.protocol = max(p.protocol, federation.ProtocolInbox)
		p.route.hadLane = link.NextOffset != 0 || !p.route.laneHeard.IsZero()
		since := p.contact.since
		p.route.oldLane = p.route.hadLane && in.Directory.HasPair(in.Self, p.region) &&
			(since.IsZero() || now.Sub(since) < oldLaneLife)
	}
	p.seen.ForgetIdle(now)
	return p.readsLane(), link.Out.Waiting() > 0 || t.sendsOnLane(p, now)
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
				Region: string(region), Acked: link.Out.Acked, Route: routeName(!in.ByInbox(region)),
				Waiting: link.Out.Waiting(), Applied: link.In.Applied, Forked: link.In.Forked, NewEpoch: link.NewEpoch,
				OutEpoch: link.Out.Epoch, InEpoch: link.In.Epoch, Stopped: stopReason(&link), Recovery: recoveryOf(&link),
			}
			if st.Retired, err = v.IsRetired(&in, region); err != nil {
				return fmt.Errorf("exchange: link with %s: %w", region, err)
			}
			if t := s.term.Load(); t != nil {
				st.Reachable = s.IsReachable(region)
				if p := t.peer(region); p != nil {
					p.mu.Lock()
					st.Heard, st.Sent, st.Route = p.lastHeard, p.lastSent, routeName(t.sendsOnLane(p, s.Now()))
					p.mu.Unlock()
				}
			}
			out = append(out, st)
		}
		return nil
	})
	return out, err
}

func routeName(onLane bool) string {
	if onLane {
		return admin.RoutePairTopics
	}
	return admin.RouteInbox
}
