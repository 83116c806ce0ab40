package machine_test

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
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/ledgertest"
)

// openState opens a ledger over a copy of Beijing's state, or over one that such a ledger has left.
func openState(f *ledgertest.Federation, txn *adaptertest.Txn, book adapters.Book) (*machine.Machine, error) {
	f.T.Helper()
	l, err := machine.New(ledger.Config{Self: beijing, Hash: ledgertest.Hash, Book: book})
	if err != nil {
		f.T.Fatal(err)
	}
	return l, l.Reset(txn)
}

// applyTo applies commands to such a ledger, which may not stop.
func applyTo(f *ledgertest.Federation, l *machine.Machine, txn *adaptertest.Txn, commands ...state.Command) {
	f.T.Helper()
	for _, c := range commands {
		f.Now = f.Now.Add(time.Second)
		f.Fresh++
		index := f.Regions[beijing].Index + uint64(f.Fresh)
		if _, err := l.Apply(txn, consensus.Command{Index: index, Stamp: f.Now, Data: ledger.EncodeCommand(c)}); err != nil {
			f.T.Fatalf("the node stops at %T: %v", c, err)
		}
		l.Applied(index)
	}
}

// TestOtherAccounts: a node does not start with a core system outside if the region's accounts are in the Book, and
// says what to do. If it applies a capture or the end of a virtual limit all the same, it does not stop: both wait, and
// are done when the Book is back.
func TestOtherAccounts(t *testing.T) {
	t.Parallel()
	f, id := ledgertest.WithReserve(t)
	p := f.Pays(shanghai, f.Mother, "100.00")
	f.Confirms(p, "60.00")
	captures := &ledger.Deliver{Peer: shanghai, Parcels: []ledger.Parcel{f.Parcel(shanghai, beijing)}}
	txn := f.Regions[beijing].Nodes[0].Txn.Clone()
	outside, err := openState(f, txn, nil)
	if !errors.Is(err, ledger.ErrOtherAccounts) || !strings.Contains(err.Error(), "back to embedded") ||
		!strings.Contains(err.Error(), "改回 embedded") {
		t.Errorf("the start says %v", err)
	}
	applyTo(f, outside, txn, captures, &ledger.RevokeGrant{Request: f.Request(), GrantID: id})
	f.Now = f.Now.Add(3 * time.Hour)
	applyTo(f, outside, txn, &ledger.Tick{})
	v := outside.View(txn)
	h, err := v.Hold(p.Legs[0].HoldID)
	g, failed := v.Grant(id)
	if err = errors.Join(err, failed); err != nil || h.State != hold.Capturing || !g.Status.Final() ||
		g.Reserve.Left != 200_00 {
		t.Fatalf("%+v, %+v, %v", h, g, err)
	}
	inside, err := openState(f, txn, embedded.New(state.KeyBook))
	if err != nil {
		t.Fatal(err)
	}
	f.Now = f.Now.Add(3 * time.Hour)
	applyTo(f, inside, txn, &ledger.Tick{})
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
	start := func(f *ledgertest.Federation) error {
		_, err := openState(f, f.Regions[beijing].Nodes[0].Txn.Clone(), embedded.New(state.KeyBook))
		return err
	}
	if err := start(ledgertest.WithCore(t)); !errors.Is(err, ledger.ErrOtherAccounts) ||
		!strings.Contains(err.Error(), "改回原值") {
		t.Errorf("the start says %v", err)
	}
	if err := start(ledgertest.New(t, "core:"+beijing)); err != nil {
		t.Errorf("before the first grant the start says %v", err)
	}
}
