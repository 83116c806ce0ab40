package people_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestRulesFromTheirDay: a version holds from its day on; the same day again replaces it; nothing else is touched.
func TestRulesFromTheirDay(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	tomorrow := date.Of(f.Now).AddDays(1)
	floor := func(day date.Date, floor string) *ledger.SetRules {
		return ledgertest.SetRules(t, func(r *policy.Rules) {
			r.EffectiveFrom, r.RetainedFloor = day, ledgertest.Yuan(t, floor)
		})
	}
	f.Must(beijing, floor(tomorrow, "50.00"))
	f.Must(beijing, floor(tomorrow, "150.00"))
	f.Want(f.Pays(beijing, f.Mother, "60.00"), "held 60.00/60.00; 110000 placed 60.00")
	f.Pass(24 * time.Hour)
	f.Flow()
	f.Want(f.Pays(beijing, f.Mother, "60.00"),
		"held 60.00/60.00; 110000 placed 50.00 retained_floor; 310000 placed 10.00")
	in := f.Regions[beijing].Nodes[0].Machine.InForce()
	if n := len(in.Rules.Versions()); n != 2 || in.Self != beijing {
		t.Errorf("%d versions", n)
	}
	f.Refuses(beijing, ledgertest.SetRules(t, func(r *policy.Rules) { r.Region = "310000" }), code.InvalidRegion)
	f.Refuses(beijing, &ledger.SetRules{Rules: []byte("{}")}, code.InvalidRequest)
}

// TestOpenAccounts: once for each person; one that the Book does not take may be said again.
func TestOpenAccounts(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing)
	s := ledgertest.Someone{Number: "110101199003070011", Name: "Li", Home: beijing}
	bad := &ledger.OpenAccounts{
		Accounts: []ledger.NewAccount{{Person: f.Person(beijing, s), Facts: ledgertest.Employee(-1, 0)}},
	}
	if out := f.Apply(beijing, bad); out.Code != code.InvalidRequest {
		t.Errorf("%+v", out)
	}
	good := &ledger.OpenAccounts{
		Accounts:   []ledger.NewAccount{{Person: f.Person(beijing, s), Facts: ledgertest.Employee(500, 500)}},
		EndsImport: "people",
	}
	v := f.View(beijing)
	if v.IsImported("people") {
		t.Error("imported before")
	}
	f.Must(beijing, good)
	f.WantAccount(s, "5.00", "0.00")
	good.Accounts[0].Facts = ledgertest.Employee(900, 900)
	f.Must(beijing, good)
	f.WantAccount(s, "5.00", "0.00")
	if !f.View(beijing).IsImported("people") || f.View(beijing).IsImported("peopl") {
		t.Error("the end of the import is not remembered")
	}
	p, err := f.View(beijing).Person(f.Number(beijing, s))
	if err != nil || p == nil || !p.InBook || p.Region != "110000" {
		t.Errorf("%+v, %v", p, err)
	}
}

// TestRequestIDsAreKept 400 days and then forgotten, a few at each tick; payments and bills stay.
func TestRequestIDsAreKept(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	first := f.Bill(shanghai, f.Mother, "1.00")
	f.Must(shanghai, first)
	f.Pass(24 * time.Hour)
	for range 200 {
		f.Must(shanghai, f.Bill(shanghai, f.Mother, "0.01"))
	}
	last := f.Bill(shanghai, f.Mother, "1.00")
	f.Must(shanghai, last)
	f.Flow()
	kept := func(c *ledger.CreatePayment) bool {
		rec, err := f.View(shanghai).Request(c.Request.Platform, c.Request.ID)
		if err != nil {
			t.Fatal(err)
		}
		return rec != nil
	}
	ticks := func() {
		for range 12 {
			f.Must(shanghai, &ledger.Tick{})
		}
	}
	f.Now = ledgertest.Begins.Add(400*24*time.Hour - time.Hour)
	ticks()
	if !kept(first) || !kept(last) {
		t.Fatal("forgotten too early")
	}
	f.Now = ledgertest.Begins.Add(400*24*time.Hour + time.Hour)
	ticks()
	if kept(first) || !kept(last) {
		t.Fatalf("kept: the old one %v, the young one %v", kept(first), kept(last))
	}
	f.Now = ledgertest.Begins.Add(402 * 24 * time.Hour)
	ticks()
	if kept(last) {
		t.Error("still there")
	}
	if f.Payment(first.PaymentID) == nil {
		t.Error("the payment is gone")
	}
	// What is left of the bill: its id can be used again, its amount cannot, and the visit is too old.
	again := *first
	f.Refuses(shanghai, &again, code.InvalidRequest)
	before := f.Regions[shanghai].Nodes[0].Txn.Clone()
	ticks()
	if !before.Equal(f.Regions[shanghai].Nodes[0].Txn) {
		t.Error("a tick without anything to do writes")
	}
}
