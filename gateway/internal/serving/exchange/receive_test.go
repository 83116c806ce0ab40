package exchange_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/federation/membus"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestRefusedParcels: what is not authentic has no effect, and is counted. It is audited with its reason if its
// sender is known. The next genuine parcel goes through.
func TestRefusedParcels(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		before := p.commandCount()
		good := p.packParcel(federation.Content{Messages: []federation.Message{p.message()}})
		m := federation.Message{Class: federation.Query, Body: []byte("x")}
		tampered := p.packParcel(federation.Content{Messages: []federation.Message{m}})
		tampered[len(tampered)-1] ^= 1
		reflected, err := p.PackParcel(shanghai, federation.Content{To: beijing, Epoch: 1})
		if err != nil {
			t.Fatal(err)
		}
		for _, record := range [][]byte{tampered, reflected, []byte("noise"), {}} {
			p.publish(record)
		}
		passTime(500 * time.Millisecond)
		if p.commandCount() != before || p.linkRecord().In.Applied != 0 {
			t.Error("a refused parcel reached the log")
		}
		refused, malformed := p.metric("gongji_parcels_refused_total"), inboxCount(t, p.sh, "malformed")
		if refused != 1 || malformed != 3 || len(p.sh.Audits.List()) != 1 {
			t.Errorf("%v parcels are refused and %v are malformed: %q", refused, malformed, p.sh.Audits.List())
		}
		p.wantAudit("parcel_refused", "seal offset=1")
		p.publish(good)
		passTime(500 * time.Millisecond)
		if p.linkRecord().In.Applied != 1 {
			t.Error("the genuine parcel was not applied")
		}
	})
}

// TestRepeatIsAckedNotLogged: a repeat costs an ack and no entry.
func TestRepeatIsAckedNotLogged(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		both := []federation.Message{p.message(), p.message()}
		p.sendParcel(federation.Content{Messages: both})
		passTime(500 * time.Millisecond)
		p.sentParcels()
		before := p.commandCount()
		for range 5 {
			p.sendParcel(federation.Content{Messages: both})
		}
		p.sendParcel(federation.Content{Messages: both[:1]})
		passTime(200 * time.Millisecond)
		if got := p.commandCount() - before; got != 0 {
			t.Errorf("%d commands for repeats", got)
		}
		if got := p.metric("gongji_messages_repeated_total"); got != 11 {
			t.Errorf("%v repeats counted", got)
		}
		got := p.sentParcels()
		if len(got) == 0 || got[len(got)-1].Header.Ack.Number != 2 {
			t.Error("a repeat was not acked again")
		}
	})
}

// TestGapIsDroppedAndAcked: what lies beyond a gap is dropped, and a repeat of all of it behind that is applied.
func TestGapIsDroppedAndAcked(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		m := []federation.Message{p.message(), p.message(), p.message()}
		before := p.commandCount()
		p.sendParcel(federation.Content{Messages: m[1:]})
		passTime(200 * time.Millisecond)
		if p.commandCount() != before || p.linkRecord().In.Applied != 0 {
			t.Error("messages beyond a gap reached the log")
		}
		if got := p.sentParcels(); len(got) == 0 || got[0].Header.Ack.Number != 0 {
			t.Error("the sender is not told how far this region is")
		}
		p.sendParcel(federation.Content{Messages: m[2:]}) // in one batch with the next
		p.sendParcel(federation.Content{Messages: m})
		passTime(200 * time.Millisecond)
		if got := p.linkRecord().In.Applied; got != 3 {
			t.Errorf("applied %d", got)
		}
	})
}

// TestForkStopsTheLink: the last number with another content. The link is stopped, and shown so.
func TestForkStopsTheLink(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		p.sendParcel(federation.Content{Messages: []federation.Message{p.message()}})
		passTime(200 * time.Millisecond)
		p.link = federation.Out{Epoch: 1}
		other := p.message()
		other.Chain[0] ^= 1
		p.sendParcel(federation.Content{Messages: []federation.Message{other}})
		passTime(200 * time.Millisecond)
		peers, err := p.sh.Exchange.Peers()
		if err != nil || len(peers) != 1 || !peers[0].Forked {
			t.Fatalf("peers: %+v, %v", peers, err)
		}
		p.link = federation.Out{Epoch: 1}
		before := p.commandCount()
		p.sendParcel(federation.Content{Messages: []federation.Message{p.message(), p.message()}})
		passTime(500 * time.Millisecond)
		if p.linkRecord().In.Applied != 1 || p.commandCount() != before {
			t.Error("a forked link goes on")
		}
		if n := p.metric("gongji_link_stopped"); n != 1 {
			t.Errorf("the alarm stands at %v", n)
		}
		p.wantAudit("link_stopped", "forked")
	})
}

// TestNewEpoch: a peer that has begun anew is noted once; nothing of it is applied before operators resume the link.
func TestNewEpoch(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		p.link = federation.Out{Epoch: 2}
		m := p.message()
		for range 4 {
			p.sendParcel(federation.Content{Messages: []federation.Message{m}})
			passTime(300 * time.Millisecond)
		}
		l := p.linkRecord()
		if l.NewEpoch != 2 || l.In.Applied != 0 {
			t.Fatalf("%+v", l)
		}
		p.wantAudit("link_stopped", "new_epoch")
		p.sendParcel(federation.Content{Epoch: 1, Messages: []federation.Message{m}})
		passTime(300 * time.Millisecond)
		if l = p.linkRecord(); l.In.Forked {
			t.Error("a new epoch's message in the old epoch")
		}
	})
}

// TestCoalescing: parcels that come while one Deliver is under way become one Deliver.
func TestCoalescing(t *testing.T) {
	var g *gate
	c := regiontest.Config{Log: func(_ federation.Region, l consensus.Log) consensus.Log { g = &gate{Log: l}; return g }}
	withFakePeer(t, c, func(t *testing.T, p *fakePeer) {
		g.close()
		p.sendParcel(federation.Content{Messages: []federation.Message{p.message()}})
		synctest.Wait()
		for range 40 {
			p.sendParcel(federation.Content{Messages: []federation.Message{p.message()}})
		}
		synctest.Wait()
		before := g.deliverCount()
		g.open()
		passTime(50 * time.Millisecond)
		if got := p.linkRecord(); got.In.Applied != 41 {
			t.Errorf("applied %d", got.In.Applied)
		}
		if got := g.deliverCount() - before; got > 3 {
			t.Errorf("%d Delivers for 41 parcels", got)
		}
	})
}

// TestManyShortMessages: in the log they are longer than on the bus; a batch that is too large for one command goes
// in halves, and nothing stops.
func TestManyShortMessages(t *testing.T) {
	var g *gate
	c := regiontest.Config{Log: func(_ federation.Region, l consensus.Log) consensus.Log { g = &gate{Log: l}; return g }}
	withFakePeer(t, c, func(t *testing.T, p *fakePeer) {
		g.close()
		p.sendParcel(federation.Content{Messages: []federation.Message{p.message()}})
		synctest.Wait()
		persons := wire.Encode(&wirepb.Body{}) // any bytes
		persons = append(persons, make([]byte, 600)...)
		total := 1
		for range 9 {
			var batch []federation.Message
			for range federation.ParcelMessagesMax {
				m := p.messageWithPersons(persons)
				batch = append(batch, m)
			}
			total += len(batch)
			p.sendParcel(federation.Content{Messages: batch})
		}
		synctest.Wait()
		g.open()
		passTime(500 * time.Millisecond)
		if got := p.linkRecord().In.Applied; got != uint64(total) {
			t.Errorf("applied %d of %d", got, total)
		}
	})
}

// messageWithPersons is numbered with persons that nobody can read.
func (p *fakePeer) messageWithPersons(persons []byte) federation.Message {
	before := p.link
	m := p.message()
	m.Persons = persons
	m.PersonsSalt[0] = 1
	m.PersonsDigest = federation.PersonsDigest(p.Root.Hash, m.PersonsSalt, persons)
	p.link = before.Next(p.Root.Hash, federation.ContentDigest(p.Root.Hash, m.Body, m.PersonsDigest))
	m.Chain = p.link.Chain
	return m
}

// offsetBus remembers from where a lane is read.
type offsetBus struct {
	*membus.Bus

	mu      sync.Mutex
	offsets []int64
}

func (b *offsetBus) Fetch(ctx context.Context, l federation.Lane, offset int64) ([]federation.Record, int64, error) {
	if l == federation.Inbox(shanghai) {
		b.mu.Lock()
		b.offsets = append(b.offsets, offset)
		b.mu.Unlock()
	}
	return b.Bus.Fetch(ctx, l, offset)
}

func (b *offsetBus) forgetOffsets() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.offsets = nil
}

func (b *offsetBus) firstOffset() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.offsets) == 0 {
		return -1
	}
	return b.offsets[0]
}

// TestOffsetIsKept: the next leader reads on where the log says, not from the start.
func TestOffsetIsKept(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		bus := &offsetBus{Bus: membus.New(1)}
		f, err := regiontest.New(regiontest.Config{
			ListsPairs: true,
			Codes:      []federation.Region{shanghai}, Absent: []federation.Region{beijing}, Bus: bus, Nodes: 2,
		})
		if err != nil {
			t.Fatal(err)
		}
		f.Bus = bus.Bus
		f.Start(t)
		p := &fakePeer{Federation: f, t: t, sh: f.Regions[shanghai]}
		p.link.Epoch = 1
		p.waitForLeader()
		for range 40 {
			p.sendParcel(federation.Content{Messages: []federation.Message{p.message()}})
		}
		passTime(2 * time.Second)
		lead, _ := p.sh.Log.Leadership()
		bus.forgetOffsets()
		next := 1
		if !lead.Leader {
			next = 0
		}
		p.sh.Group.SetLeader(next)
		passTime(100 * time.Millisecond)
		if got := bus.firstOffset(); got != 41 { // after the greeting and all messages
			t.Errorf("the new leader reads from %d", got)
		}
	})
}

// TestOffsetAlone: many records that bring the log nothing still move the offset now and then.
func TestOffsetAlone(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		beat := p.packParcel(federation.Content{})
		for range 5000 {
			p.Bus.Inject(inLane(), beat)
		}
		passTime(2 * time.Second)
		if got, err := leader.ReadOwnState(p.sh.Log, p.sh.Ledger, ledger.View.Inbox); err != nil || got.NextOffset < 4096 {
			t.Errorf("%+v, %v", got, err)
		}
	})
}

// TestRewound: the broker has lost everything. The inbox is read from its start, and the link goes on where it was.
func TestRewound(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		for range 5 {
			p.sendParcel(federation.Content{Messages: []federation.Message{p.message()}})
		}
		passTime(500 * time.Millisecond)
		p.Bus.Forget()
		passTime(2 * time.Second)
		if got := p.metric("gongji_lanes_rewound_total"); got != 1 {
			t.Errorf("counted %v", got)
		}
		p.sendParcel(federation.Content{Messages: []federation.Message{p.message()}})
		passTime(500 * time.Millisecond)
		if l := p.linkRecord(); l.In.Applied != 6 {
			t.Errorf("applied %d", l.In.Applied)
		}
	})
}

// TestOldQueries: only queries have a time window; a numbered message of any age is applied.
func TestOldQueries(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		old := federation.Content{Time: time.Now().Add(-time.Minute), Messages: []federation.Message{p.query(), p.message()}}
		p.sendParcel(old)
		passTime(500 * time.Millisecond)
		if p.linkRecord().In.Applied != 1 {
			t.Errorf("an old numbered message was not applied: %q", p.sh.Audits.List())
		}
		if countAnswers(p.sentParcels()) != 0 {
			t.Error("an old query was answered")
		}
		p.sendParcel(federation.Content{Messages: []federation.Message{p.query()}})
		passTime(500 * time.Millisecond)
		if countAnswers(p.sentParcels()) != 1 {
			t.Error("failed to respond to a peer's query")
		}
	})
}

// TestUnreachable: a peer that owes a response for a while is unreachable, until its next parcel.
func TestUnreachable(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		p.requestHold()
		passTime(exchange.DefaultTiming().Query - time.Millisecond)
		if !p.sh.Exchange.IsReachable(beijing) {
			t.Error("unreachable before this leader has waited long enough")
		}
		passTime(2 * time.Millisecond)
		if p.sh.Exchange.IsReachable(beijing) {
			t.Error("reachable without a word")
		}
		p.sendParcel(federation.Content{})
		passTime(10 * time.Millisecond)
		if !p.sh.Exchange.IsReachable(beijing) {
			t.Error("unreachable after a parcel")
		}
		if !p.sh.Exchange.IsReachable(shanghai) || p.sh.Exchange.IsReachable("999999") {
			t.Error("this region itself is reachable, and a stranger is not")
		}
	})
}
