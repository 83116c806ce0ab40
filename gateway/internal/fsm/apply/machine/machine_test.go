package machine_test

import (
	"errors"
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/adapters/embedded"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/ledgertest"
	"gongji/gateway/internal/support/record"
)

// TestDirectories: an older one changes nothing, and nonsense is refused.
func TestDirectories(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	f.Directory(nil)
	newest := f.Regions[beijing].Nodes[0].Machine.InForce().Directory
	old := federation.DirectoryData{
		Version: 1, Issued: ledgertest.Begins.AddDate(-1, 0, 0), Expires: ledgertest.Begins.AddDate(1, 0, 0),
		Members: []federation.Member{{Code: beijing, Name: "alone", State: federation.MemberOpen}},
	}
	signed, err := federation.SignDirectory(old, ledgertest.RootSigns)
	if err != nil {
		t.Fatal(err)
	}
	f.Must(beijing, &ledger.SetDirectory{Signed: signed})
	if got := f.Regions[beijing].Nodes[0].Machine.InForce().Directory; got != newest || got.Version() < 2 {
		t.Errorf("version %d is in force", got.Version())
	}
	f.Refuses(beijing, &ledger.SetDirectory{Signed: []byte("nonsense")}, code.InvalidRequest)
}

// TestBeforeAnything: a region that has no rules and no directory yet refuses, and asks nobody.
func TestBeforeAnything(t *testing.T) {
	t.Parallel()
	f := &ledgertest.Federation{T: t, Now: ledgertest.Begins, Regions: map[federation.Region]*ledgertest.Region{}}
	l, err := machine.New(ledger.Config{Self: beijing, Hash: ledgertest.Hash, Book: embedded.New(state.KeyBook)})
	if err != nil {
		t.Fatal(err)
	}
	txn := adaptertest.NewTxn()
	if err := l.Reset(txn); err != nil {
		t.Fatal(err)
	}
	do := func(c state.Command) state.Outcome {
		f.Now = f.Now.Add(time.Microsecond)
		data, err := l.Apply(txn, consensus.Command{Stamp: f.Now, Data: ledger.EncodeCommand(c)})
		if err != nil {
			t.Fatal(err)
		}
		out, err := state.DecodeOutcome(data)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	if out := do(&ledger.Upgrade{Format: ledger.FormatNewest}); !out.Replay {
		t.Fatalf("one command does not finish the upgrade of an empty state: %+v", out)
	}
	son, mother := ledgertest.Someone{Number: "110101199003070011", Name: "Son", Home: beijing}, ledgertest.Someone{
		Number: "350101199003070011", Name: "Mother", Home: fuzhou,
	}
	if out := do(f.GrantCommand(son, mother, f.Terms(beijing))); out.Code != code.RelationNotAllowed {
		t.Errorf("%+v", out)
	}
	p := ledger.CreatePayment{
		Request: f.Request(), PaymentID: "p-110000-1", Amount: 1, Bill: payment.Bill{SelfBorne: 1},
		VisitDate: date.Of(f.Now), DecideWithin: time.Minute, AllowPartial: true,
		Offers: []ledger.Offer{{GrantID: "g-350100-1", Region: "350100"}, {GrantID: "g-110000-1", Region: "110000"}},
	}
	if out := do(&p); out.Code != "" {
		t.Errorf("%+v", out)
	}
	rec, err := l.View(txn).Payment(p.PaymentID)
	if err != nil || ledgertest.Shape(rec) !=
		"declined 0.00/0.01; 110000 declined 0.00; -350100 region_unreachable; -110000 not_found" {
		t.Errorf("%s, %v", ledgertest.Shape(rec), err)
	}
}

// TestStops: a log entry or a state that cannot be read stops the node.
func TestStops(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := f.Pays(shanghai, f.Mother, "10.00")
	n := f.Regions[shanghai].Nodes[0]
	at := func(data []byte) error {
		f.Now = f.Now.Add(time.Microsecond)
		_, err := n.Machine.Apply(n.Txn.Clone(), consensus.Command{Stamp: f.Now, Data: data})
		return err
	}
	for _, data := range [][]byte{nil, {1}, {2, 1}, {1, 0}, {1, 99}} {
		if err := at(data); !errors.Is(err, state.ErrCommand) {
			t.Errorf("%x: %v", data, err)
		}
	}
	if err := at([]byte{1, 3, 0xff}); !errors.Is(err, record.ErrDamaged) {
		t.Error(err)
	}
	broken := n.Txn.Clone()
	broken.Set([]byte("p"+p.ID), []byte{0xff, 0xff, 0xff})
	if err := n.Machine.Reset(broken); err != nil {
		t.Fatal(err)
	}
	data := ledger.EncodeCommand(&ledger.Cancel{Request: f.Request(), PaymentID: p.ID})
	if _, err := n.Machine.Apply(broken, consensus.Command{Stamp: f.Now, Data: data}); !errors.Is(err, record.ErrDamaged) {
		t.Error(err)
	}
	for _, key := range []string{"d", "mdirectory", "mrules/x"} {
		broken := f.Regions[shanghai].Nodes[0].Txn.Clone()
		broken.Set([]byte(key), []byte{0xff})
		if err := n.Machine.Reset(broken); err == nil {
			t.Errorf("a broken %q was read", key)
		}
	}
	if err := n.Machine.Reset(n.Txn); err != nil {
		t.Fatal(err)
	}
}

// TestNew needs a region and a hash.
func TestNew(t *testing.T) {
	t.Parallel()
	for _, cfg := range []ledger.Config{{}, {Self: "1", Hash: ledgertest.Hash}, {Self: beijing}} {
		if _, err := machine.New(cfg); err == nil {
			t.Errorf("%+v was taken", cfg.Self)
		}
	}
	l, err := machine.New(ledger.Config{Self: beijing, Hash: ledgertest.Hash})
	if err != nil {
		t.Fatal(err)
	}
	in := l.InForce()
	if in.Self != beijing || in.Directory != nil || !in.PairOpen(ledgertest.Begins, beijing) ||
		in.PairOpen(ledgertest.Begins, shanghai) {
		t.Errorf("%+v", in)
	}
	if !l.NextDue().IsZero() {
		t.Error("something is due")
	}
}

// TestNextDue is when the region has to be woken.
func TestNextDue(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	l := f.Regions[shanghai].Nodes[0].Machine
	p := f.Payment(f.Must(shanghai, f.Bill(shanghai, f.Mother, "10.00")).ID)
	if !l.NextDue().Equal(p.Legs[0].Deadline) {
		t.Errorf("%s, the leg's deadline is %s", l.NextDue(), p.Legs[0].Deadline)
	}
	if e := f.Regions[shanghai].Last; len(e.Payments) != 1 || e.Payments[0] != p.ID ||
		len(e.Peers) != 1 || e.Peers[0] != beijing || e.Index != f.Regions[shanghai].Index {
		t.Errorf("%+v", e)
	}
	f.Flow()
	f.Pass(time.Minute)
	if due := l.NextDue(); !due.Equal(p.DecideBy) {
		t.Errorf("%s, decide_by is %s", due, p.DecideBy)
	}
}
