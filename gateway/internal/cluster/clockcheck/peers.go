package clockcheck

// This file learns the peers' times from the signed headers of their parcels. It stores no offset, so the exchange
// reads the same parcels later.

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	peersMax    = 16                     // that are asked
	triesMax    = 4                      // signatures that are verified for one peer in one fetch
	samplesSpan = 900 * time.Millisecond // between two samples that show a running clock; just below the pace of greetings
)

// peerClock is the last sample of a peer's time.
type peerClock struct{ dated, read time.Time }

// isRunning reports whether the peer's time advances at the speed of this node's. An old parcel alone says nothing: the
// peer may have stopped, or the reader may be far behind in the topic.
func (c *peerClock) isRunning(dated time.Time) bool {
	before, elapsed := *c, time.Since(c.read)
	if elapsed < samplesSpan {
		return false
	}
	*c = peerClock{dated, time.Now()}
	return !before.read.IsZero() && (dated.Sub(before.dated)-elapsed).Abs() <= elapsed/2
}

// inboxReader reads the peers' times from the inbox.
type inboxReader struct {
	*Guard

	offset int64
	clocks map[federation.Region]*peerClock
	survey *survey
}

// askPeers starts to listen to some peers, and returns their number.
func (g *Guard) askPeers(ctx context.Context, asking *sync.WaitGroup, s *survey, last time.Time) int {
	in := g.Ledger.InForce()
	stored, _ := leader.ReadOwnState(g.Log, g.Ledger, ledger.View.Inbox) // without it, the topic is read from its start
	r := &inboxReader{g, stored.NextOffset, map[federation.Region]*peerClock{}, s}
	peers := slices.DeleteFunc(slices.Clone(in.Peers()), func(p federation.Region) bool { return !in.ByInbox(p) })
	for _, peer := range g.choosePeers(peers) {
		link, err := leader.FindInOwnState(g.Log, g.Ledger, ledger.View.Link, peer)
		if err != nil {
			continue
		}
		r.clocks[peer] = &peerClock{}
		asking.Go(func() { g.prompt(ctx, federation.Content{To: peer, Epoch: link.Out.Epoch, Time: last}) })
	}
	if len(r.clocks) > 0 {
		asking.Go(func() { r.run(ctx) })
	}
	return len(r.clocks)
}

// choosePeers draws at random, because regions with neighboring codes may share their machines.
func (g *Guard) choosePeers(all []federation.Region) []federation.Region {
	for len(all) > peersMax {
		var b [2]byte
		g.Random(b[:])
		at := int(binary.BigEndian.Uint16(b[:])) % len(all)
		all = slices.Delete(all, at, at+1)
	}
	return all
}

// prompt makes a peer send greetings, which is its response to an authentic parcel without a tag. The
// parcel has the log's time, because the peer would reject a time in the future.
func (g *Guard) prompt(ctx context.Context, c federation.Content) {
	in := g.Ledger.InForce()
	own, _ := in.Directory.Member(in.Self)
	const every = 1100 * time.Millisecond // a peer greets at most once a second
	for c.Protocol = own.Protocol; ctx.Err() == nil; leader.Pause(ctx, every) {
		g.Random(c.ParcelID[:])
		if parcel, err := federation.Pack(in.Directory, g.Sealer, in.Self, c); err == nil {
			_ = g.Bus.Publish(ctx, federation.Inbox(c.To), federation.TagRecord(nil, nil, parcel)) // the bus logs failures
		}
	}
}

func (r *inboxReader) run(ctx context.Context) {
	for ctx.Err() == nil {
		switch records, next, err := r.Bus.Fetch(ctx, federation.Inbox(r.Ledger.InForce().Self), r.offset); {
		case errors.Is(err, federation.ErrRewound):
			r.offset = 0
		case err != nil:
			leader.Pause(ctx, askEvery)
		default:
			r.offset = next
			r.takeNewest(records)
		}
	}
}

// takeNewest takes one sample of each peer.
func (r *inboxReader) takeNewest(records []federation.Record) {
	in, tries := r.Ledger.InForce(), map[federation.Region]int{}
	for _, record := range slices.Backward(records) {
		from, parcel := findSender(record.Value)
		clock := r.clocks[from]
		if clock == nil || tries[from] >= triesMax {
			continue
		}
		tries[from]++
		lane := federation.Lane{From: from, To: in.Self}
		h, err := federation.ReadSignedHeader(in.Directory, r.Sealer, lane, parcel)
		if err != nil {
			continue
		}
		tries[from] = triesMax
		if ahead := r.Now().Sub(h.Time); ahead <= Tolerance || clock.isRunning(h.Time) {
			r.survey.note(string(from), ahead)
		}
	}
}

// findSender skips the empty parcels, because they may be the prompts of a peer that doubts its own clock.
func findSender(record []byte) (federation.Region, []byte) {
	in, err := federation.ReadInboxRecord(record)
	if err != nil || in.Header.Count == 0 {
		return "", nil
	}
	return in.Header.From, in.Parcel
}
