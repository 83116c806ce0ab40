package exchange_test

import (
	"bytes"
	"context"
	"encoding/hex"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/federation/membus"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestGoBackN: without an ack everything from the first unacked number on is sent again, and only that.
func TestGoBackN(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		for range 3 {
			p.requestHold()
		}
		if got := messageNumbers(p.sentParcels()); !slices.Equal(got, []uint64{1, 2, 3}) {
			t.Fatalf("sent %v, want each number once", got)
		}
		passTime(900 * time.Millisecond)
		if got := messageNumbers(p.sentParcels()); len(got) > 0 {
			t.Fatalf("sent %v again before the time", got)
		}
		passTime(200 * time.Millisecond)
		if got := messageNumbers(p.sentParcels()); !slices.Equal(got, []uint64{1, 2, 3}) {
			t.Fatalf("sent again %v, want all three", got)
		}
		if got := p.metric("gongji_messages_resent_total"); got != 3 {
			t.Errorf("%v counted as sent again", got)
		}
		p.sendParcel(federation.Content{Ack: p.ackFor(2)})
		passTime(500 * time.Millisecond)
		if l := p.linkRecord(); l.Out.Acked != 2 {
			t.Fatalf("the log has an ack of %d", l.Out.Acked)
		}
		p.sentParcels()
		passTime(1200 * time.Millisecond)
		if got := messageNumbers(p.sentParcels()); !slices.Equal(got, []uint64{3}) {
			t.Fatalf("after an ack of 2: %v", got)
		}
	})
}

// TestLostAcks: the peer has everything and its acks are lost: what it gets again it acks again, and then it is quiet.
func TestLostAcks(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		p.requestHold()
		passTime(2500 * time.Millisecond)
		if got := messageNumbers(p.sentParcels()); !slices.Equal(got, []uint64{1, 1, 1}) {
			t.Fatalf("sent %v", got)
		}
		p.sendParcel(federation.Content{Ack: p.ackFor(1)})
		passTime(time.Second)
		p.sendParcel(federation.Content{Ack: p.ackFor(2)}) // the leg was given up meanwhile: a release
		passTime(time.Second)
		p.sentParcels()
		passTime(5 * time.Second)
		if got := messageNumbers(p.sentParcels()); len(got) > 0 {
			t.Errorf("%v sent after all was acked", got)
		}
		if p.linkRecord().Out.Waiting() != 0 {
			t.Error("the outbox is not empty")
		}
	})
}

// TestFalseAck: an ack of what was never sent, or of another epoch, says nothing.
func TestFalseAck(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		p.requestHold()
		p.sendParcel(federation.Content{Ack: federation.Ack{Epoch: 1, Number: 9}})
		p.sendParcel(federation.Content{Ack: federation.Ack{Epoch: 2, Number: 1}})
		passTime(time.Second)
		if l := p.linkRecord(); l.Out.Acked != 0 {
			t.Errorf("acked %d", l.Out.Acked)
		}
	})
}

// TestAckDelay: an ack waits a moment for a parcel that carries it, and then leaves alone.
func TestAckDelay(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		delay := exchange.DefaultTiming().AckDelay
		p.sendParcel(federation.Content{Messages: []federation.Message{p.message()}})
		passTime(delay - time.Millisecond)
		if got := p.sentParcels(); len(got) != 0 {
			t.Fatalf("%d parcels before the delay was over", len(got))
		}
		passTime(2 * time.Millisecond)
		got := p.sentParcels()
		ack := federation.Ack{Epoch: 1, Number: 1, Chain: p.link.Chain}
		if len(got) != 1 || got[0].Header.Ack != ack || len(got[0].Messages) > 0 {
			t.Fatalf("the ack did not leave alone: %d parcels", len(got))
		}
		p.sendParcel(federation.Content{Messages: []federation.Message{p.message()}})
		synctest.Wait()
		p.requestHold()
		got = p.sentParcels()
		if len(got) != 1 || got[0].Header.Ack.Number != 2 || len(got[0].Messages) != 1 {
			t.Fatalf("the ack did not ride on a message: %d parcels", len(got))
		}
		passTime(2 * delay)
		if got := p.sentParcels(); len(got) != 0 {
			t.Errorf("an ack that had been carried left again")
		}
	})
}

// TestNewLeaderResends: the next leader begins from the first unacked number.
func TestNewLeaderResends(t *testing.T) {
	withFakePeer(t, regiontest.Config{Nodes: 2}, func(t *testing.T, p *fakePeer) {
		p.requestHold()
		p.requestHold()
		p.sendParcel(federation.Content{Ack: p.ackFor(1)})
		passTime(400 * time.Millisecond)
		p.sentParcels()
		lead, _ := p.sh.Log.Leadership()
		next := 1
		if !lead.Leader {
			next = 0
		}
		p.sh.Group.SetLeader(next)
		passTime(100 * time.Millisecond)
		if got := messageNumbers(p.sentParcels()); !slices.Equal(got, []uint64{2}) {
			t.Errorf("the new leader sent %v", got)
		}
	})
}

// TestBusDown: parcels are tried on while the bus takes none, an operator is told once, and nothing is lost.
func TestBusDown(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		p.Bus.Cut(outLane())
		p.requestHold()
		passTime(30 * time.Second)
		if got := strings.Count(p.sh.Output.String(), "failed to publish to Kafka"); got != 1 {
			t.Errorf("an operator was told %d times", got)
		}
		p.sentParcels()
		p.Bus.Mend(outLane())
		passTime(3 * time.Second)
		if got := messageNumbers(p.sentParcels()); !slices.Contains(got, 1) || !slices.Contains(got, 2) {
			t.Errorf("sent %v after the bus was back", got)
		}
	})
}

// TestPersonsAreOpenedForAParcel: state and outbox have the person sealed; the parcel has them clear, with the
// commitment that the message was chained with, and the same leaf each time.
func TestPersonsAreOpenedForAParcel(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		p.requestHold()
		passTime(1100 * time.Millisecond)
		sent := p.sentParcels()
		var leaves [][federation.HashSize]byte
		for _, o := range sent {
			for i := range o.Messages {
				m := &o.Messages[i]
				if m.Class != federation.Numbered {
					continue
				}
				leaves = append(leaves, o.Leaves[i])
				who, err := vault.DecodeClear(m.Persons)
				if err != nil || !who.Equal(beneficiary().Identity()) {
					t.Fatalf("the parcel has no readable person: %v", err)
				}
				if m.PersonsDigest != federation.PersonsDigest(p.Root.Hash, m.PersonsSalt, m.Persons) {
					t.Error("the digest is not that of the persons")
				}
			}
		}
		if len(leaves) < 2 || leaves[0] != leaves[1] {
			t.Errorf("%d sendings of one message with different leaves", len(leaves))
		}
		p.wantNoClearPerson(p.sh.Log)
	})
}

// wantNoClearPerson fails if anything of the beneficiary stands clear in the state.
func (p *fakePeer) wantNoClearPerson(log consensus.Log) {
	p.t.Helper()
	who := beneficiary()
	var marks [][]byte
	for _, s := range []string{who.IDNumber, who.Name} {
		marks = append(marks, []byte(s), []byte(hex.EncodeToString([]byte(s))))
	}
	seen := 0
	err := log.ReadStale(func(r consensus.Reader) error {
		r.Scan([]byte{0}, nil, func(key, value []byte) bool {
			seen++
			for _, m := range marks {
				if bytes.Contains(key, m) || bytes.Contains(value, m) {
					p.t.Errorf("a clear person under a key of kind %q", key[0])
				}
			}
			return true
		})
		return nil
	})
	if err != nil || seen == 0 {
		p.t.Errorf("%d keys, %v", seen, err)
	}
}

// lossyPipeline confirms records after a minute, and loses the first one that it gets while armed.
type lossyPipeline struct {
	*membus.Bus

	armed atomic.Bool
}

func (b *lossyPipeline) Send(ctx context.Context, lane federation.Lane, value []byte, done func(error)) error {
	result := federation.ErrBus
	if !b.armed.Swap(false) {
		result = b.Publish(ctx, lane, value)
	}
	time.AfterFunc(time.Minute, func() { done(result) })
	return nil
}

// TestPipelinedParcels: a parcel does not wait for the confirmation of its predecessor, and the messages of a parcel
// that fails later are resent.
func TestPipelinedParcels(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		bus := &lossyPipeline{Bus: membus.New(1)}
		f, err := regiontest.New(regiontest.Config{
			Codes: []federation.Region{shanghai}, Absent: []federation.Region{beijing}, ListsPairs: true, Bus: bus,
		})
		if err != nil {
			t.Fatal(err)
		}
		f.Bus = bus.Bus
		f.Start(t)
		p := &fakePeer{Federation: f, t: t, sh: f.Regions[shanghai]}
		p.link.Epoch = 1
		p.waitForLeader()
		bus.armed.Store(true)
		for range 3 {
			p.requestHold()
			synctest.Wait() // each message gets its own parcel
		}
		if got := messageNumbers(p.sentParcels()); !slices.Equal(got, []uint64{2, 3}) {
			t.Fatalf("the bus has %v", got)
		}
		passTime(1500 * time.Millisecond)
		if got := messageNumbers(p.sentParcels()); !slices.Equal(got, []uint64{1, 2, 3}) {
			t.Errorf("resent %v", got)
		}
	})
}
