package exchange_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	beijing  = regiontest.Beijing
	shanghai = regiontest.Shanghai
)

const joining = regiontest.Joining

func passTime(d time.Duration) { regiontest.PassTime(d) }

// fakePeer is a federation of Shanghai, which runs, and Beijing, which the test plays.
type fakePeer struct {
	*regiontest.Federation

	t    *testing.T
	sh   *regiontest.Region
	read int // records of Shanghai's lane that the test has looked at
	link federation.Out
	next int // names of things
}

// withFakePeer runs in virtual time.
func withFakePeer(t *testing.T, c regiontest.Config, act func(t *testing.T, p *fakePeer)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c.Codes, c.Absent = []federation.Region{shanghai}, []federation.Region{beijing}
		c.ListsPairs = true
		f, err := regiontest.New(c)
		if err != nil {
			t.Fatal(err)
		}
		f.Start(t)
		p := &fakePeer{Federation: f, t: t, sh: f.Regions[shanghai]}
		p.link.Epoch = 1
		p.waitForLeader()
		act(t, p)
	})
}

// waitForLeader responds to the leader's probe, so that Beijing counts as reachable and is not probed again.
func (p *fakePeer) waitForLeader() {
	passTime(joining)
	greeting := federation.Message{Class: federation.Answer, Body: federation.Greeting(make([]byte, federation.HashSize))}
	p.sendParcel(federation.Content{Messages: []federation.Message{greeting}})
	passTime(2 * time.Second) // The secret is stored.
	p.sentParcels()
}

func outLane() federation.Lane { return federation.Lane{From: shanghai, To: beijing} }
func inLane() federation.Lane  { return federation.Lane{From: beijing, To: shanghai} }

// beneficiary is Shanghai's own.
func beneficiary() regiontest.Person { return regiontest.NewResident(string(shanghai), "王小明", 1) }

// requestHold makes Shanghai ask Beijing for a hold: one numbered message.
func (p *fakePeer) requestHold() {
	p.t.Helper()
	p.next++
	who := beneficiary().Identity()
	person, err := p.sh.Vault.Person(who, p.sh.Vault.NewPersonNumber())
	if err != nil {
		p.t.Fatal(err)
	}
	bundle, err := p.sh.Vault.SealBundle(who)
	if err != nil {
		p.t.Fatal(err)
	}
	n := fmt.Sprint(p.next)
	c := &ledger.CreatePayment{
		Request: ledger.Request{Platform: "test", ID: n}, PaymentID: p.sh.Vault.ID("p-" + string(shanghai)),
		Beneficiary: person, Persons: bundle, Institution: "H1", Purpose: "outpatient", VisitID: n,
		VisitDate: date.Of(time.Now()), Bill: payment.Bill{ID: n, SelfBorne: 100}, Amount: 100, AllowPartial: true,
		DecideWithin: time.Minute, Offers: []ledger.Offer{{GrantID: "g-110000-x", Region: string(beijing)}},
	}
	if _, err := p.sh.Put(p.t.Context(), c); err != nil {
		p.t.Fatal(err)
	}
}

// sentParcels returns the parcels that Shanghai has published since the last call.
func (p *fakePeer) sentParcels() []*federation.Opened {
	p.t.Helper()
	synctest.Wait()
	out, err := p.UnpackLane(outLane(), p.read)
	if err != nil {
		p.t.Fatal(err)
	}
	p.read += len(out)
	return out
}

// messageNumbers are those of the messages in parcels.
func messageNumbers(parcels []*federation.Opened) []uint64 {
	out := []uint64{}
	for _, o := range parcels {
		for i := range o.Messages {
			if o.Messages[i].Class == federation.Numbered {
				out = append(out, o.Messages[i].Number)
			}
		}
	}
	return out
}

// message makes Beijing's next message. It tells Shanghai nothing that it has to answer.
func (p *fakePeer) message() federation.Message {
	return p.messageOf(
		wire.Encode(&wirepb.Body{Kind: &wirepb.Body_EnquiryAnswer{EnquiryAnswer: &wirepb.EnquiryAnswer{HoldId: "h"}}}))
}

// messageOf makes Beijing's next message, of any body.
func (p *fakePeer) messageOf(body []byte) federation.Message {
	hash := p.Root.Hash
	p.link = p.link.Next(hash, federation.ContentDigest(hash, body, [federation.HashSize]byte{}))
	m := federation.Message{Class: federation.Numbered, Number: p.link.Last, Chain: p.link.Chain, Body: body}
	m.Salt[0] = 1
	return m
}

// packParcel packs what Beijing sends.
func (p *fakePeer) packParcel(c federation.Content) []byte {
	p.t.Helper()
	c.To = shanghai
	if c.Epoch == 0 {
		c.Epoch = p.link.Epoch
	}
	data, err := p.PackParcel(beijing, c)
	if err != nil {
		p.t.Fatal(err)
	}
	return data
}

// ackFor is Beijing's word that it has Shanghai's message of that number, and all before it.
func (p *fakePeer) ackFor(number uint64) federation.Ack {
	p.t.Helper()
	a := federation.Ack{Epoch: 1, Number: number}
	err := p.sh.ReadState(func(v ledger.View) error {
		return v.Outbox(beijing, number, func(_ uint64, m ledger.OutMessage) bool {
			a.Chain = m.Chain
			return false
		})
	})
	if err != nil {
		p.t.Fatal(err)
	}
	return a
}

// sendParcel puts a parcel of Beijing's on the bus.
func (p *fakePeer) sendParcel(c federation.Content) { p.publish(p.packParcel(c)) }

func (p *fakePeer) publish(parcel []byte) {
	p.t.Helper()
	if err := p.PublishParcel(p.t.Context(), inLane(), parcel); err != nil {
		p.t.Fatal(err)
	}
}

func (p *fakePeer) linkRecord() ledger.LinkRecord {
	p.t.Helper()
	var l ledger.LinkRecord
	err := p.sh.ReadState(func(v ledger.View) error {
		var failed error
		l, failed = v.Link(beijing)
		return failed
	})
	if err != nil {
		p.t.Fatal(err)
	}
	return l
}

// commandCount is how many commands Shanghai's log has.
func (p *fakePeer) commandCount() uint64 { return p.sh.Log.Status().Commands }

// sumMetric sums a counter over its labels.
func sumMetric(t *testing.T, g prometheus.Gatherer, name string) float64 {
	t.Helper()
	families, err := g.Gather()
	if err != nil {
		t.Fatal(err)
	}
	sum := 0.0
	for _, f := range families {
		if f.GetName() == name {
			for _, m := range f.GetMetric() {
				sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return sum
}

func (p *fakePeer) metric(name string) float64 { return sumMetric(p.t, p.sh.Registry, name) }

// wantAudit expects an event with a reason, once.
func (p *fakePeer) wantAudit(event, reason string) {
	p.t.Helper()
	n := 0
	for _, line := range p.sh.Audits.List() {
		if strings.HasPrefix(line, event+" ") && strings.HasSuffix(line, "reason="+reason) {
			n++
		}
	}
	if n != 1 {
		p.t.Errorf("%s with reason %s is audited %d times in %q", event, reason, n, p.sh.Audits.List())
	}
}

// gate is a Log whose Propose waits while it is shut.
type gate struct {
	consensus.Log

	mu   sync.Mutex
	shut chan struct{} // nil: open
	puts int           // Deliver commands let through
}

func (g *gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = make(chan struct{})
}

func (g *gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	close(g.shut)
	g.shut = nil
}

// Propose waits while the gate is shut, whatever else comes.
func (g *gate) Propose(ctx context.Context, command []byte) ([]byte, error) {
	g.mu.Lock()
	shut := g.shut
	g.mu.Unlock()
	if shut != nil {
		select {
		case <-shut:
		case <-ctx.Done():
			return nil, errors.Join(consensus.ErrUnknown, ctx.Err())
		}
	}
	c, err := ledger.DecodeCommand(command)
	if _, is := c.(*ledger.Deliver); err == nil && is {
		g.mu.Lock()
		g.puts++
		g.mu.Unlock()
	}
	return g.Log.Propose(ctx, command)
}

func (g *gate) deliverCount() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.puts
}
