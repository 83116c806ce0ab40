package payer_test

import (
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestGrant: made at the payer's home, known at the beneficiary's, in every list that names it.
func TestGrant(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing, shanghai, fuzhou)
	son := f.Live("Son", beijing, ledgertest.Employee(100, 100))
	mother := f.Live("Mother", fuzhou, ledgertest.Resident())
	id := f.GrantsWith(son, mother, func(terms *grant.Terms) {
		terms.PerPaymentLimit, terms.AnnualLimit = 30000, 100000
		terms.ValidUntil = terms.ValidFrom.AddDays(30)
	})
	v := f.View(beijing)
	g, err := v.Grant(id)
	if err != nil || g == nil || g.Status != grant.StatusActive || g.Version != 1 || g.BeneficiaryRegion != "350100" {
		t.Fatalf("%+v, %v", g, err)
	}
	byPayer, err := v.GrantsOfPayer(f.Number(beijing, son), 10)
	if err != nil || len(byPayer) != 1 || byPayer[0].ID != id {
		t.Errorf("of the payer: %v, %v", byPayer, err)
	}
	to, err := v.GrantsOfBeneficiary(f.Number(beijing, mother), 10)
	if err != nil || len(to) != 1 || to[0].ID != id {
		t.Errorf("to the beneficiary, at the payer's home: %v, %v", to, err)
	}
	rec := f.IndexRecord(id)
	if rec.Beneficiary != f.Number(fuzhou, mother) || rec.PayerRegion != "110000" || rec.Payer != "1***" ||
		rec.PerPayment != 30000 || rec.Annual != 100000 || rec.Relation != "parent" ||
		rec.Entry.ValidUntil != g.Terms.ValidUntil || !rec.Entry.CreatedAt.Equal(g.CreatedAt) {
		t.Errorf("%+v", rec)
	}
	if list, err := f.View(fuzhou).Index(rec.Beneficiary); err != nil || len(list) != 1 {
		t.Errorf("%v, %v", list, err)
	}
	if rec, err := f.View(shanghai).IndexRecord(id); err != nil || rec != nil {
		t.Errorf("a third region knows of it: %+v, %v", rec, err)
	}
	count := 0
	if err := v.Grants(func(*ledger.GrantRecord) bool { count++; return true }); err != nil || count != 1 {
		t.Error(count, err)
	}
}

// TestGrantAtHome: payer and beneficiary in one region; the notice never leaves it.
func TestGrantAtHome(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, fuzhou)
	son := f.Live("Son", fuzhou, ledgertest.Employee(500000, 500000))
	mother := f.Live("Mother", fuzhou, ledgertest.Resident())
	id := f.Grants(son, mother)
	if rec := f.IndexRecord(id); rec.Beneficiary != f.Number(fuzhou, mother) || rec.Revision != 1 {
		t.Errorf("%+v", rec)
	}
	f.Must(fuzhou, &ledger.RevokeGrant{Request: f.Request(), GrantID: id})
	if rec := f.IndexRecord(id); rec.Entry.Status != grant.StatusRevoked || rec.Revision != 2 {
		t.Errorf("%+v", rec)
	}
	id = f.Grants(son, mother) // a revoked one is in nobody's way
	p := f.Pays(fuzhou, mother, "100.00")
	f.Want(p, "held 100.00/100.00; 350100 placed 100.00")
	f.Confirms(p, "100.00")
	f.Want(p, "captured 100.00/100.00; 350100 captured 100.00 took 100.00")
	f.Refuses(fuzhou, f.GrantCommand(son, mother, f.Terms(fuzhou)), code.DuplicateGrant)
	suspend := ledger.NewChangeGrant(f.Request(), id, grant.Patch{Status: new(grant.StatusSuspended)})
	if out := f.Must(fuzhou, suspend); out.ID != id {
		t.Errorf("%+v", out)
	}
	f.Refuses(fuzhou, f.GrantCommand(son, mother, f.Terms(fuzhou)), code.DuplicateGrant)
}

// TestGrantRefusals: the first failing check answers, nothing changes, and nobody is taken in.
func TestGrantRefusals(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing, fuzhou)
	son := f.Live("Son", beijing, ledgertest.Employee(100, 100))
	mother := f.Live("Mother", fuzhou, ledgertest.Resident())
	retired := f.Live("Retired", beijing, ledger.Facts{Known: true, Scheme: 310, Status: 2})
	farmer := f.Live("Farmer", beijing, ledgertest.Resident())
	stranger := ledgertest.Someone{Number: "110101199099990011", Name: "Stranger", Home: beijing}
	renamed := ledgertest.Someone{Number: son.Number, Name: "Nos", Home: beijing}
	for name, c := range map[string]struct {
		payer, beneficiary ledgertest.Someone
		change             func(c *ledger.MakeGrant)
		want               code.Code
	}{
		"unknown payer":      {stranger, mother, nil, code.IdentityMismatch},
		"payer's name":       {renamed, mother, nil, code.IdentityMismatch},
		"unknown to himself": {stranger, stranger, nil, code.InvalidRelation},
		"payer is resident":  {farmer, mother, nil, code.PayerScheme},
		"payer is suspended": {retired, mother, nil, code.PayerNotInsured},
		"to himself":         {son, son, nil, code.InvalidRelation},
		"unknown beneficiary": {
			son, mother, func(c *ledger.MakeGrant) { c.Standing.Known = false }, code.IdentityMismatch,
		},
		"beneficiary's status": {
			son, mother, func(c *ledger.MakeGrant) { c.Standing.Status = policy.StatusTerminated },
			code.BeneficiaryNotInsured,
		},
		"beneficiary at home, unknown": {son, stranger, nil, code.IdentityMismatch},
		"consent": {
			son, mother, func(c *ledger.MakeGrant) { c.Terms.Consent.Digest = "00" },
			code.ConsentOutdated,
		},
		"relation": {son, mother, func(c *ledger.MakeGrant) { c.Terms.Relation = "cousin" }, code.InvalidRelation},
		"a region that is no member": {
			son, mother, func(c *ledger.MakeGrant) { c.Beneficiary.Region = "440100" }, code.RegionPairClosed,
		},
	} {
		c2 := f.GrantCommand(c.payer, c.beneficiary, f.Terms(beijing))
		if c.change != nil {
			c.change(c2)
		}
		before := f.Number(beijing, stranger)
		f.Refuses(beijing, c2, c.want)
		if f.Number(beijing, stranger) != before || before != "" {
			t.Errorf("%s: who was refused was taken in", name)
		}
	}
	f.Directory(func(d *federation.DirectoryData) { d.Pairs = nil })
	f.Refuses(beijing, f.GrantCommand(son, mother, f.Terms(beijing)), code.RegionPairClosed)
	f.Refuses(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: "g-110000-none"}, code.NotFound)
	f.Refuses(beijing, &ledger.AcceptGrant{Request: f.Request(), GrantID: "g-110000-none"}, code.NotFound)
}

// TestGrantChanges travel to the beneficiary's home; an older notice changes nothing.
func TestGrantChanges(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	son, _, mother := f.Kin()
	id := f.IndexOf(mother)[0].Entry.ID
	patch := ledger.NewChangeGrant(f.Request(), id, grant.Patch{
		Status: new(grant.StatusSuspended), PerPaymentLimit: new(money.Amount(500)),
		AnnualLimit: new(money.Amount(700)), ValidFrom: new(date.Of(f.Now)), ValidUntil: new(date.Of(f.Now).AddDays(1)),
	})
	f.Must(beijing, patch)
	f.Flow()
	if rec := f.IndexRecord(id); rec.Entry.Status != grant.StatusSuspended || rec.PerPayment != 500 ||
		rec.Annual != 700 || rec.Revision != 2 || rec.Entry.ValidUntil != date.Of(f.Now).AddDays(1) {
		t.Errorf("%+v", rec)
	}
	f.Want(f.Pays(shanghai, mother, "10.00"), "held 10.00/10.00; 310000 placed 10.00; -110000 grant_not_active")
	// The present values again change nothing and tell nobody, but they use the request id up.
	same := ledger.NewChangeGrant(f.Request(), id, grant.Patch{Status: new(grant.StatusSuspended)})
	f.Must(beijing, same)
	if n := len(f.Queue(beijing, fuzhou)); n != 0 {
		t.Errorf("%d messages for nothing", n)
	}
	if out := f.Must(beijing, same); !out.Replay || out.ID != id {
		t.Errorf("%+v", out)
	}
	same.Request.Digest = ledgertest.Hash([]byte("other"))
	f.Refuses(beijing, same, code.Conflict)
	f.Must(beijing, ledger.NewChangeGrant(f.Request(), id, grant.Patch{
		Status: new(grant.StatusActive), ValidUntil: new(date.Date(0)), PerPaymentLimit: new(money.Amount(0)),
	}))
	f.Flow()
	if rec := f.IndexRecord(id); rec.PerPayment != 0 || rec.Entry.ValidUntil != 0 || rec.Annual != 700 {
		t.Errorf("%+v", rec)
	}
	f.Refuses(beijing, ledger.NewChangeGrant(f.Request(), id, grant.Patch{}), code.InvalidRequest)
	f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: id})
	f.Refuses(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: id}, code.WrongState)
	f.Flow()
	f.Want(f.Pays(shanghai, mother, "10.00"), "held 10.00/10.00; 310000 placed 10.00")
	if again := f.Grants(son, mother); again == id {
		t.Error("the same id")
	}
}

// TestRevokedWhileHeld: a revoked grant takes no new hold, and a hold already placed still finishes.
func TestRevokedWhileHeld(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	son, _, mother := f.Kin()
	p := f.Pays(shanghai, mother, "100.00")
	stale := f.Bill(shanghai, mother, "10.00") // looked up before
	f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: f.Payment(p.ID).Legs[0].GrantID})
	f.Flow()
	f.Confirms(p, "100.00")
	f.Flow()
	f.Want(p, "captured 100.00/100.00; 110000 captured 100.00 took 100.00")
	f.WantAccount(son, "100.00", "0.00")
	q := f.Payment(f.Must(shanghai, stale).ID)
	f.Flow()
	f.Want(q, "held 10.00/10.00; 110000 declined 0.00; 310000 placed 10.00; -110000 grant_not_active")
}

// TestOrder of use.
func TestOrder(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	_, _, mother := f.Kin()
	ids := []string{f.IndexOf(mother)[0].Entry.ID, f.IndexOf(mother)[1].Entry.ID}
	order := func(list ...string) *ledger.SetOrder {
		return &ledger.SetOrder{Request: f.Request(), Beneficiary: f.Person(fuzhou, mother), Grants: list}
	}
	c := order(ids[1], ids[0])
	f.Must(fuzhou, c)
	if got, err := f.View(fuzhou).Order(f.Number(fuzhou, mother)); err != nil || !slices.Equal(got, c.Grants) {
		t.Error(got, err)
	}
	if out := f.Must(fuzhou, c); !out.Replay {
		t.Errorf("%+v", out)
	}
	f.Want(f.Pays(beijing, mother, "10.00"), "held 10.00/10.00; 310000 placed 10.00")
	f.Must(fuzhou, order())
	f.Want(f.Pays(beijing, mother, "10.00"), "held 10.00/10.00; 110000 placed 10.00")

	f.Refuses(fuzhou, order("g-110000-none"), code.NotFound)
	f.Refuses(fuzhou, order(ids[0], ids[0]), code.InvalidRequest)
	wrong := order(ids[0])
	wrong.Beneficiary = f.Person(fuzhou, ledgertest.Someone{Number: mother.Number, Name: "Other", Home: fuzhou})
	if out := f.Refuses(fuzhou, wrong, code.IdentityMismatch); out.Field != "/beneficiary" {
		t.Errorf("%+v", out)
	}
	f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: ids[0]})
	f.Flow()
	f.Refuses(fuzhou, order(ids[0]), code.GrantNotActive)
}

// TestBothConsents: where the rules ask for both, the grant waits for the beneficiary, who accepts at home.
func TestBothConsents(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing, fuzhou, shanghai)
	rules, err := rulebook.LoadBuiltIn("110000")
	if err != nil {
		t.Fatal(err)
	}
	rules.Consent = policy.ConsentBoth
	rules.EffectiveFrom = date.Of(f.Now)
	f.Rules(rules)
	son := f.Live("Son", beijing, ledgertest.Employee(10000, 10000))
	mother := f.Live("Mother", fuzhou, ledgertest.Resident())
	id := f.Grants(son, mother)
	if rec := f.IndexRecord(id); rec.Entry.Status != grant.StatusPending {
		t.Fatalf("%+v", rec)
	}
	f.Want(f.Pays(fuzhou, mother, "10.00"), "declined 0.00/10.00")
	f.Say(shanghai, beijing, &wirepb.Body{Kind: &wirepb.Body_GrantConsent{
		GrantConsent: &wirepb.GrantConsent{GrantId: id},
	}}, nil) // nobody else consents for her
	if g, err := f.View(beijing).Grant(id); err != nil || g.Status != grant.StatusPending {
		t.Fatalf("%+v, %v", g, err)
	}
	accept := &ledger.AcceptGrant{Request: f.Request(), GrantID: id}
	f.Must(fuzhou, accept)
	if out := f.Must(fuzhou, accept); !out.Replay {
		t.Errorf("%+v", out)
	}
	f.Refuses(fuzhou, &ledger.AcceptGrant{Request: f.Request(), GrantID: id}, code.WrongState)
	f.Flow()
	if rec := f.IndexRecord(id); rec.Entry.Status != grant.StatusActive || rec.Revision != 2 {
		t.Fatalf("%+v", rec)
	}
	f.Want(f.Pays(fuzhou, mother, "10.00"), "held 10.00/10.00; 110000 placed 10.00")
}

// TestValidity: a grant is used from its first to its last Beijing day.
func TestValidity(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing, fuzhou)
	son := f.Live("Son", beijing, ledgertest.Employee(100000, 100000))
	mother := f.Live("Mother", fuzhou, ledgertest.Resident())
	f.GrantsWith(son, mother, func(terms *grant.Terms) {
		terms.ValidFrom = date.Of(f.Now).AddDays(1)
		terms.ValidUntil = terms.ValidFrom
	})
	f.Want(f.Pays(fuzhou, mother, "1.00"), "declined 0.00/1.00; -110000 grant_not_active")
	midnight := time.Date(2026, 11, 20, 16, 0, 0, 0, time.UTC) // in Beijing
	f.Now = midnight.Add(-10 * time.Second)
	late := f.Bill(fuzhou, mother, "1.00")
	late.Offers = []ledger.Offer{{GrantID: f.IndexOf(mother)[0].Entry.ID, Region: "110000"}}
	q := f.Payment(f.Must(fuzhou, late).ID)
	f.Flow() // the payer's home decides by its own day
	f.Want(q, "declined 0.00/1.00; 110000 declined 0.00; -110000 grant_not_active")
	f.Now = midnight
	f.Want(f.Pays(fuzhou, mother, "1.00"), "held 1.00/1.00; 110000 placed 1.00")
	f.Now = midnight.Add(24*time.Hour - time.Second)
	f.Want(f.Pays(fuzhou, mother, "1.00"), "held 1.00/1.00; 110000 placed 1.00")
	f.Now = midnight.Add(24 * time.Hour)
	f.Want(f.Pays(fuzhou, mother, "1.00"), "declined 0.00/1.00")
	f.Grants(son, mother) // ended by itself: no duplicate
}
