package ledger_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/adapters/embedded"
	"gongji/consensus"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// openState opens a ledger over a copy of Beijing's state, or over one that such a ledger has left.
func (f *fed) openState(txn *adaptertest.Txn, book adapters.Book) (*ledger.Ledger, error) {
	f.t.Helper()
	l, err := ledger.New(ledger.Config{Self: beijing, Hash: hash, Book: book})
	if err != nil {
		f.t.Fatal(err)
	}
	return l, l.Reset(txn)
}

// applyTo applies commands to such a ledger, which may not stop.
func (f *fed) applyTo(l *ledger.Ledger, txn *adaptertest.Txn, commands ...state.Command) {
	f.t.Helper()
	for _, c := range commands {
		f.now = f.now.Add(time.Second)
		f.fresh++
		index := f.regions[beijing].index + uint64(f.fresh)
		if _, err := l.Apply(txn, consensus.Command{Index: index, Stamp: f.now, Data: ledger.EncodeCommand(c)}); err != nil {
			f.t.Fatalf("the node stops at %T: %v", c, err)
		}
		l.Applied(index)
	}
}

// TestOtherAccounts: a node does not start with a core system outside if the region's accounts are in the Book, and
// says what to do. If it applies a capture or the end of a virtual limit all the same, it does not stop: both wait, and
// are done when the Book is back.
func TestOtherAccounts(t *testing.T) {
	t.Parallel()
	f, id := withReserve(t)
	p := f.pays(shanghai, f.mother, "100.00")
	f.confirms(p, "60.00")
	captures := &ledger.Deliver{Peer: shanghai, Parcels: []ledger.Parcel{f.parcel(shanghai, beijing)}}
	txn := f.regions[beijing].nodes[0].txn.Clone()
	outside, err := f.openState(txn, nil)
	if !errors.Is(err, ledger.ErrOtherAccounts) || !strings.Contains(err.Error(), "back to embedded") ||
		!strings.Contains(err.Error(), "改回 embedded") {
		t.Errorf("the start says %v", err)
	}
	f.applyTo(outside, txn, captures, &ledger.RevokeGrant{Request: f.request(), GrantID: id})
	f.now = f.now.Add(3 * time.Hour)
	f.applyTo(outside, txn, &ledger.Tick{})
	v := outside.View(txn)
	h, err := v.Hold(p.Legs[0].HoldID)
	g, failed := v.Grant(id)
	if err = errors.Join(err, failed); err != nil || h.State != hold.Capturing || !g.Status.Final() ||
		g.Reserve.Left != 200_00 {
		t.Fatalf("%+v, %+v, %v", h, g, err)
	}
	inside, err := f.openState(txn, embedded.New(state.KeyBook))
	if err != nil {
		t.Fatal(err)
	}
	f.now = f.now.Add(3 * time.Hour)
	f.applyTo(inside, txn, &ledger.Tick{})
	v = inside.View(txn)
	h, err = v.Hold(h.ID)
	account, _, failed := v.Account(string(g.Payer))
	if err = errors.Join(err, failed); err != nil || h.State != hold.Captured || account.Held != 0 ||
		account.Balance != 940_00 {
		t.Errorf("%+v, %+v, %v", h, account, err)
	}
}

// TestOtherCore: neither does a node start with a Book if the region has a core system outside, from the first grant
// on.
func TestOtherCore(t *testing.T) {
	t.Parallel()
	start := func(f *fed) error {
		_, err := f.openState(f.regions[beijing].nodes[0].txn.Clone(), embedded.New(state.KeyBook))
		return err
	}
	if err := start(withCore(t)); !errors.Is(err, ledger.ErrOtherAccounts) || !strings.Contains(err.Error(), "改回原值") {
		t.Errorf("the start says %v", err)
	}
	if err := start(federationOf(t, "core:"+beijing)); err != nil {
		t.Errorf("before the first grant the start says %v", err)
	}
}
