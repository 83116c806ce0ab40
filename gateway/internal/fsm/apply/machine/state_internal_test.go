package machine

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func testHash(parts ...[]byte) [32]byte {
	h := sha256.New()
	for _, p := range parts {
		h.Write(p)
	}
	return [32]byte(h.Sum(nil))
}

var testStart = time.Date(2026, 11, 20, 2, 0, 0, 0, time.UTC)

// machine is a ledger of Shanghai without a Book, with its state.
type machine struct {
	t   *testing.T
	l   *Machine
	txn *adaptertest.Txn
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	l, err := New(ledger.Config{Self: "310000", Hash: testHash})
	if err != nil {
		t.Fatal(err)
	}
	m := &machine{t, l, adaptertest.NewTxn()}
	m.reset()
	m.do(testStart.Add(-time.Second), &ledger.Upgrade{Format: ledger.FormatNewest})
	return m
}

func (m *machine) reset() {
	m.t.Helper()
	if err := m.l.Reset(m.txn); err != nil {
		m.t.Fatal(err)
	}
}

// begin returns the ledger with its state, for a command that a test makes by hand.
func (m *machine) begin() *journal.Tx {
	m.l.x.Begin(m.txn, testStart)
	return m.l.x
}

func (m *machine) do(at time.Time, c state.Command) {
	m.t.Helper()
	if _, err := m.l.Apply(m.txn, consensus.Command{Stamp: at, Data: ledger.EncodeCommand(c)}); err != nil {
		m.t.Fatal(err)
	}
	m.l.Applied(1)
}

func newPayment(n int, within time.Duration, offers ...ledger.Offer) *ledger.CreatePayment {
	id := fmt.Sprintf("p-310000-%04d", n)
	return &ledger.CreatePayment{
		Request: ledger.Request{Platform: "p", ID: id}, PaymentID: id, Institution: "H",
		Bill:    payment.Bill{ID: id, SelfBorne: 100},
		VisitID: "v", VisitDate: date.Of(testStart), Amount: 100, DecideWithin: within, Offers: offers,
	}
}

// placeRecord puts a payment with a placed leg into the state, due at a time.
func (m *machine) placeRecord(x *journal.Tx, n int, due time.Time) {
	p := &ledger.PaymentRecord{Payment: payment.Payment{
		ID: fmt.Sprintf("p-310000-%04d", n), State: payment.Held, Amount: 100, Held: 100, DecideBy: due,
		Legs: []payment.Leg{{
			HoldID: fmt.Sprintf("h-310000-%04d-1", n), Region: "110000", State: payment.LegPlaced, Asked: 100, Amount: 100,
		}},
	}}
	visit.ActOnPayment(x, p, nil)
}

// TestPassedOverDoNotCount: a node with a long memory has deadlines in it that no longer stand. It fires what a
// node that has just started fires, with the same command: else their states would come apart.
func TestPassedOverDoNotCount(t *testing.T) {
	t.Parallel()
	old, young := newMachine(t), newMachine(t)
	due := testStart.Add(time.Minute)
	for _, m := range []*machine{old, young} {
		x := m.begin()
		for n := range 2 * state.DeadlinesMax {
			m.placeRecord(x, n, due)
		}
		m.placeRecord(x, 9999, due)
		for n := range 2 * state.DeadlinesMax { // decided in time: their deadlines stand no longer
			p := m.begin().Payments.Get(fmt.Sprintf("p-310000-%04d", n))
			effects, code := p.Confirm(testStart, 100)
			if code != "" {
				t.Fatal(code)
			}
			visit.ActOnPayment(x, p, effects)
			p.OnLegCaptured(p.Legs[0].HoldID, 100)
			visit.ActOnPayment(x, p, nil)
		}
		if err := x.End(); err != nil {
			t.Fatal(err)
		}
	}
	young.reset()
	for _, m := range []*machine{old, young} {
		m.do(due, &ledger.Tick{})
		p := m.begin().Payments.Get("p-310000-9999")
		if p.State != payment.Releasing {
			t.Errorf("%s: it did not fire", p.State)
		}
	}
	if !old.txn.Equal(young.txn) {
		t.Error("the replicas have come apart")
	}
}

// TestManyDeadlinesAtOnce fire a bounded number at a time, in one order, and none is lost.
func TestManyDeadlinesAtOnce(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	due := testStart.Add(time.Minute)
	x := m.begin()
	for n := range state.DeadlinesMax + 10 {
		m.placeRecord(x, n, due)
	}
	if err := x.End(); err != nil {
		t.Fatal(err)
	}
	left := func() int {
		n := 0
		if err := m.l.View(m.txn).Payments(func(p *ledger.PaymentRecord) bool {
			if p.State == payment.Held {
				n++
			}
			return true
		}); err != nil {
			t.Fatal(err)
		}
		return n
	}
	m.do(due, &ledger.Tick{})
	if n := left(); n != 10 {
		t.Fatalf("%d are left", n)
	}
	if next := m.l.NextDue(); !next.Equal(due) {
		t.Errorf("the next is due at %s", next)
	}
	m.do(due.Add(time.Second), &ledger.Tick{})
	if n := left(); n != 0 {
		t.Errorf("%d are left", n)
	}
}

// TestMemoryInsideACommand: what a command has touched stays until it ends.
func TestMemoryInsideACommand(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	release := func(n int) []byte {
		return wire.Encode(&wirepb.Body{Kind: &wirepb.Body_Release{Release: &wirepb.Release{
			HoldId: fmt.Sprintf("h-110000-%d-1", n), PaymentId: fmt.Sprintf("p-110000-%d", n),
		}}})
	}
	out := federation.Out{Epoch: 1}
	p := ledger.Parcel{Epoch: 1}
	for i := range 12 { // four holds, each three times
		body := release(i % 4)
		out = out.Next(testHash, federation.ContentDigest(testHash, body, [32]byte{}))
		p.Messages = append(p.Messages, ledger.InMessage{Number: out.Last, Chain: out.Chain, Body: body})
	}
	m.do(testStart, &ledger.Deliver{Peer: "110000", Parcels: []ledger.Parcel{p}})
	n := 0
	if err := m.l.View(m.txn).Holds(func(h *ledger.HoldRecord) bool {
		if n++; h.State != hold.Released || !h.Ended.Equal(testStart) {
			t.Errorf("%+v", h)
		}
		return true
	}); err != nil || n != 4 {
		t.Error(n, err)
	}
}

// TestLimitsUnderflow: a use below zero is a damaged state, and stops the node.
func TestLimitsUnderflow(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	x := m.begin()
	payer.AddUse(x, "key", 5)
	payer.AddUse(x, "key", -6)
	if x.End() == nil {
		t.Error("a limit's use is below zero")
	}
}
