package payer_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// wantGrant: status and cause at the payer's home, and the status in the index.
func wantGrant(f *ledgertest.Federation, id string, status grant.Status, cause grant.Cause) {
	f.T.Helper()
	g, rec := f.Grant(id), f.IndexRecord(id)
	if g.Status != status || g.Cause != cause || rec.Entry.Status != status || rec.Revision != g.Version {
		f.T.Fatalf("%s %q, want %s %q; the index has %s of revision %d", g.Status, g.Cause, status, cause,
			rec.Entry.Status, rec.Revision)
	}
}

func newGrantPair(t *testing.T) (*ledgertest.Federation, string) {
	t.Helper()
	f := ledgertest.New(t, beijing, shanghai, fuzhou)
	f.Son = f.Live("Son", beijing, ledgertest.Employee(100000, 100000))
	f.Mother = f.Live("Mother", fuzhou, ledgertest.Resident())
	return f, f.Grants(f.Son, f.Mother)
}

// TestStandingIsSet: a person's scheme and status change after the import, and decide at once.
func TestStandingIsSet(t *testing.T) {
	t.Parallel()
	f, id := newGrantPair(t)
	f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusSuspended)
	f.Want(f.Pays(shanghai, f.Mother, "10.00"), "declined 0.00/10.00; 110000 declined 0.00; -110000 payer_not_insured")
	wantGrant(f, id, grant.StatusActive, "") // a suspended one comes back
	f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusNormal)
	f.Want(f.Pays(shanghai, f.Mother, "10.00"), "held 10.00/10.00; 110000 placed 10.00")

	stranger := f.Son
	stranger.Name = "Sam"
	f.Refuses(beijing, &ledger.SetStanding{Person: f.Person(beijing, stranger), Scheme: 310, Status: 1},
		code.IdentityMismatch)
	f.Refuses(beijing, &ledger.SetStanding{Person: f.Person(beijing, f.Mother), Scheme: 310, Status: 1},
		code.IdentityMismatch) // known here by the grant, and no account
	f.Refuses(beijing, &ledger.SetStanding{Person: f.Person(beijing, f.Son), Scheme: 1 << 20, Status: 1},
		code.InvalidRequest)
	core := ledgertest.New(t, "core:"+beijing)
	core.Refuses(beijing, &ledger.SetStanding{Person: core.Person(beijing, f.Son), Scheme: 310, Status: 1},
		code.NotSupported)
}

// TestImportAgain: an import that names a person who has an account sets scheme and status, and publishes
// an opening that was late; the balance stays.
func TestImportAgain(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing)
	late := ledgertest.Employee(50000, 0)
	late.Year = 0 // not published: the balance stands in
	son := f.Live("Son", beijing, late)
	again := func(facts ledger.Facts) ledger.Facts {
		f.Must(beijing, &ledger.OpenAccounts{Accounts: []ledger.NewAccount{{Person: f.Person(beijing, son), Facts: facts}}})
		got, ok, err := f.View(beijing).Account(f.Number(beijing, son))
		if err != nil || !ok {
			t.Fatal(ok, err)
		}
		return got
	}
	if got := again(ledgertest.Employee(1, 60000)); got.Opening != 60000 || got.Provisional || got.Balance != 50000 {
		t.Errorf("the late opening: %+v", got)
	}
	changed := ledgertest.Employee(2, 70000)
	changed.Scheme, changed.Status = 390, 2
	if got := again(changed); got.Opening != 60000 || got.Balance != 50000 || got.Scheme != 390 || got.Status != 2 {
		t.Errorf("published once: %+v", got)
	}
}

// TestPayerGone: the check at use ends the grant in the same entry, and its beneficiary's home hears of
// it.
func TestPayerGone(t *testing.T) {
	t.Parallel()
	for name, set := range map[string]struct {
		scheme policy.Scheme
		status policy.InsuredStatus
		code   string
	}{
		"terminated": {policy.SchemeEmployee, policy.StatusTerminated, "payer_not_insured"},
		"a resident": {policy.SchemeResident, policy.StatusNormal, "payer_scheme"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, id := newGrantPair(t)
			held := f.Pays(shanghai, f.Mother, "10.00")
			f.SetStanding(f.Son, set.scheme, set.status)
			f.Want(f.Pays(shanghai, f.Mother, "20.00"), "declined 0.00/20.00; 110000 declined 0.00; -110000 "+set.code)
			wantGrant(f, id, grant.StatusEnded, grant.CausePayerInsurance)
			f.Confirms(held, "10.00") // what was placed before finishes
			f.Flow()
			f.Want(held, "captured 10.00/10.00; 110000 captured 10.00 took 10.00")
			f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusNormal)
			f.Grants(f.Son, f.Mother) // an ended one is no duplicate
		})
	}
}

// TestRenounce: the beneficiary ends a grant at the own home, in every state that is not final; from that entry
// on it is offered to nobody there.
func TestRenounce(t *testing.T) {
	t.Parallel()
	f, id := newGrantPair(t)
	f.Cut(beijing, fuzhou)
	request := f.Request()
	f.Must(fuzhou, &ledger.RenounceGrant{Request: request, GrantID: id})
	if rec := f.IndexRecord(id); rec.Entry.Status != grant.StatusRevoked || rec.Cause != grant.CauseBeneficiary {
		t.Fatalf("before the payer's home knows: %s %s", rec.Entry.Status, rec.Cause)
	}
	// A notice that was on its way is ignored, and does not bring it back.
	f.Must(beijing, ledger.NewChangeGrant(f.Request(), id, grant.Patch{Status: new(grant.StatusSuspended)}))
	f.Silent[federation.Lane{From: beijing, To: fuzhou}] = false
	f.Flow()
	if rec := f.IndexRecord(id); rec.Entry.Status != grant.StatusRevoked || rec.Revision != 1 {
		t.Fatalf("%s of revision %d", rec.Entry.Status, rec.Revision)
	}
	f.Heal()
	f.Flow()
	wantGrant(f, id, grant.StatusRevoked, grant.CauseBeneficiary)
	if rec := f.IndexRecord(id); rec.Entry.Status != grant.StatusRevoked || rec.Revision != 3 {
		t.Fatalf("after the payer's home knows: %s of revision %d", rec.Entry.Status, rec.Revision)
	}
	if out := f.Must(fuzhou, &ledger.RenounceGrant{Request: request, GrantID: id}); !out.Replay || out.ID != id {
		t.Errorf("a repeat: %+v", out)
	}
	f.Refuses(fuzhou, &ledger.RenounceGrant{Request: f.Request(), GrantID: id}, code.WrongState)
	f.Refuses(fuzhou, &ledger.RenounceGrant{Request: f.Request(), GrantID: "g-110000-none"}, code.NotFound)
	f.Refuses(beijing, &ledger.RenounceGrant{Request: f.Request(), GrantID: id}, code.NotFound)
	f.Refuses(fuzhou, &ledger.AcceptGrant{Request: f.Request(), GrantID: id}, code.WrongState)

	// Only the beneficiary's home can say it, and of a known grant.
	id = f.Grants(f.Son, f.Mother)
	for _, body := range []*wirepb.Body{
		{Kind: &wirepb.Body_GrantRenounced{GrantRenounced: &wirepb.GrantRenounced{GrantId: id}}},
		{Kind: &wirepb.Body_InsuranceEnded{InsuranceEnded: &wirepb.InsuranceEnded{GrantId: id}}},
	} {
		f.Say(shanghai, beijing, body, nil)
		f.Flow()
		wantGrant(f, id, grant.StatusActive, "")
	}
	// Renounced at both ends at once: the payer's word came first.
	f.Cut(beijing, fuzhou)
	f.Must(fuzhou, &ledger.RenounceGrant{Request: f.Request(), GrantID: id})
	f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: id})
	f.Heal()
	f.Flow()
	wantGrant(f, id, grant.StatusRevoked, grant.CausePayer)
}

// bothConsents has Beijing ask for both.
func bothConsents(f *ledgertest.Federation) {
	f.T.Helper()
	rules, err := rulebook.LoadBuiltIn(string(beijing))
	if err != nil {
		f.T.Fatal(err)
	}
	rules.Consent, rules.EffectiveFrom = policy.ConsentBoth, date.Of(f.Now)
	f.Rules(rules)
}

// TestConsentMeanwhile: a grant that waits for the beneficiary may be revoked, declined, or run out while
// the consent is on its way; a repeat changes nothing.
func TestConsentMeanwhile(t *testing.T) {
	t.Parallel()
	waiting := func(t *testing.T, change func(*grant.Terms)) (*ledgertest.Federation, string) {
		t.Helper()
		f := ledgertest.New(t, beijing, shanghai, fuzhou)
		bothConsents(f)
		f.Son = f.Live("Son", beijing, ledgertest.Employee(100000, 100000))
		f.Mother = f.Live("Mother", fuzhou, ledgertest.Resident())
		id := f.GrantsWith(f.Son, f.Mother, change)
		wantGrant(f, id, grant.StatusPending, "")
		return f, id
	}
	forever := func(*grant.Terms) {}
	t.Run("accepted once", func(t *testing.T) {
		t.Parallel()
		f, id := waiting(t, forever)
		f.Cut(beijing, fuzhou)
		request := f.Request()
		f.Must(fuzhou, &ledger.AcceptGrant{Request: request, GrantID: id})
		f.Refuses(fuzhou, &ledger.AcceptGrant{Request: f.Request(), GrantID: id}, code.WrongState)
		if out := f.Must(fuzhou, &ledger.AcceptGrant{Request: request, GrantID: id}); !out.Replay {
			t.Error("no replay")
		}
		f.Heal()
		f.Flow()
		wantGrant(f, id, grant.StatusActive, "")
		f.Say(fuzhou, beijing, &wirepb.Body{Kind: &wirepb.Body_GrantConsent{
			GrantConsent: &wirepb.GrantConsent{GrantId: id},
		}}, nil)
		f.Flow()
		if g := f.Grant(id); g.Version != 2 {
			t.Errorf("version %d", g.Version)
		}
		f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: id})
		f.Say(fuzhou, beijing, &wirepb.Body{Kind: &wirepb.Body_GrantConsent{
			GrantConsent: &wirepb.GrantConsent{GrantId: id},
		}}, nil)
		f.Flow()
		wantGrant(f, id, grant.StatusRevoked, grant.CausePayer)
	})
	t.Run("revoked meanwhile", func(t *testing.T) {
		t.Parallel()
		f, id := waiting(t, forever)
		f.Cut(beijing, fuzhou)
		f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: id})
		f.Must(fuzhou, &ledger.AcceptGrant{Request: f.Request(), GrantID: id})
		f.Heal()
		f.Flow()
		wantGrant(f, id, grant.StatusRevoked, grant.CausePayer)
	})
	t.Run("declined", func(t *testing.T) {
		t.Parallel()
		f, id := waiting(t, forever)
		f.Must(fuzhou, &ledger.RenounceGrant{Request: f.Request(), GrantID: id})
		f.Flow()
		wantGrant(f, id, grant.StatusRevoked, grant.CauseBeneficiary)
	})
	t.Run("validity over", func(t *testing.T) {
		t.Parallel()
		f, id := waiting(t, func(terms *grant.Terms) { terms.ValidUntil = terms.ValidFrom })
		f.Cut(beijing, fuzhou)
		f.Must(fuzhou, &ledger.AcceptGrant{Request: f.Request(), GrantID: id})
		f.Pass(24 * time.Hour)
		f.Heal()
		f.Flow()
		if g := f.Grant(id); g.Status != grant.StatusPending || g.EffectiveStatus(date.Of(f.Now)) != grant.StatusEnded {
			t.Errorf("%s", g.Status)
		}
		f.Refuses(fuzhou, &ledger.AcceptGrant{Request: f.Request(), GrantID: id}, code.WrongState)
		f.Refuses(fuzhou, &ledger.RenounceGrant{Request: f.Request(), GrantID: id}, code.WrongState)
	})
	t.Run("not by another region", func(t *testing.T) {
		t.Parallel()
		f, id := waiting(t, forever)
		f.Say(shanghai, beijing, &wirepb.Body{Kind: &wirepb.Body_GrantConsent{
			GrantConsent: &wirepb.GrantConsent{GrantId: id},
		}}, nil)
		f.Flow()
		wantGrant(f, id, grant.StatusPending, "")
	})
}

// TestBeneficiaryGone: the home that finds the insurance ended tells every payer's home of the index, once a
// day; with a Book the log looks itself before.
func TestBeneficiaryGone(t *testing.T) {
	t.Parallel()
	f, first := newGrantPair(t)
	daughter := f.Live("Daughter", shanghai, ledgertest.Employee(100000, 100000))
	second := f.Grants(daughter, f.Mother)
	end := &ledger.EndInsurance{Person: f.Number(fuzhou, f.Mother)}
	f.Refuses(fuzhou, end, code.WrongState)
	f.SetStanding(f.Mother, policy.SchemeResident, policy.StatusSuspended)
	f.Refuses(fuzhou, end, code.WrongState)
	f.SetStanding(f.Mother, policy.SchemeResident, policy.StatusTerminated)
	f.Cut(shanghai, fuzhou)
	f.Must(fuzhou, end)
	f.Must(fuzhou, end)
	if n := len(f.Queue(fuzhou, shanghai)); n != 1 {
		t.Errorf("told %d times", n)
	}
	f.Flow()
	wantGrant(f, first, grant.StatusEnded, grant.CauseBeneficiaryInsurance)
	f.Pass(24 * time.Hour)
	f.Must(fuzhou, end)
	if n := len(f.Queue(fuzhou, shanghai)); n != 2 {
		t.Errorf("told %d times", n)
	}
	f.Heal()
	f.Flow()
	wantGrant(f, second, grant.StatusEnded, grant.CauseBeneficiaryInsurance)
}

// TestManyDeadGrants: however many grants of a beneficiary are over, those that can be used are all found, in
// their order.
func TestManyDeadGrants(t *testing.T) {
	t.Parallel()
	f, id := newGrantPair(t)
	terms := func(n int) *wirepb.GrantNotice {
		return &wirepb.GrantNotice{
			GrantId: fmt.Sprintf("g-110000-00%04d", n), Revision: 1, Relation: "parent", Status: "revoked",
			ValidFrom: "2026-01-01", Created: ledgertest.Begins.UnixMicro(), Payer: "1***", PayerName: "张*", Channel: "portal",
			Funding: "balance",
		}
	}
	for n := range 1100 { // their ids stand before the living one's
		body := &wirepb.Body{Kind: &wirepb.Body_GrantNotice{GrantNotice: terms(n)}}
		if n%2 == 0 { // half of them are over by their validity, which nobody tells
			body.GetGrantNotice().Status, body.GetGrantNotice().ValidUntil = "active", "2026-02-01"
		}
		f.Tells(beijing, fuzhou, body, &f.Mother)
	}
	f.Flow()
	no := f.Number(fuzhou, f.Mother)
	all, err := f.View(fuzhou).Index(no)
	if err != nil || len(all) != 1101 {
		t.Fatalf("%d grants, %v", len(all), err)
	}
	live, err := f.View(fuzhou).UsableGrants(no, date.Of(f.Now))
	if err != nil || len(live) != 1 || live[0].Entry.ID != id {
		t.Fatalf("%d that can be used, %v", len(live), err)
	}
	f.Must(fuzhou, &ledger.SetOrder{
		Request: f.Request(), Beneficiary: f.Person(fuzhou, f.Mother), Grants: []string{id},
	})
	f.Refuses(fuzhou, &ledger.SetOrder{
		Request: f.Request(), Beneficiary: f.Person(fuzhou, f.Mother), Grants: []string{"g-110000-000001"},
	}, code.GrantNotActive)
}

// TestConsentByScope: a region may ask for both consents only where the beneficiary's home lies in another
// province.
func TestConsentByScope(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing, fuzhou)
	rules, err := rulebook.LoadBuiltIn(string(beijing))
	if err != nil {
		t.Fatal(err)
	}
	rules.Consent, rules.EffectiveFrom = policy.ConsentCross, date.Of(f.Now)
	f.Rules(rules)
	son := f.Live("Son", beijing, ledgertest.Employee(100000, 100000))
	near, far := f.Live("Near", beijing, ledgertest.Resident()), f.Live("Far", fuzhou, ledgertest.Resident())
	if g := f.Grant(f.Grants(son, near)); g.Status != grant.StatusActive {
		t.Errorf("at home: %s", g.Status)
	}
	if g := f.Grant(f.Grants(son, far)); g.Status != grant.StatusPending {
		t.Errorf("in another province: %s", g.Status)
	}
}

// TestPaymentsEndFiveGrantsADay where a status counts at once. The rest is left to the daily check.
func TestPaymentsEndFiveGrantsADay(t *testing.T) {
	t.Parallel()
	for home, format := range map[federation.Region]int{
		beijing: ledger.FormatNewest, "core:" + beijing: ledger.FormatCorrections - 1,
	} {
		t.Run(string(home), func(t *testing.T) {
			t.Parallel()
			f := ledgertest.New(ledgertest.AtFormat(t, format), home, shanghai, fuzhou)
			for i := range 7 {
				want := grant.StatusEnded
				switch i {
				case 5:
					want = grant.StatusActive
				case 6:
					f.Pass(24 * time.Hour)
				}
				if got := f.Grant(payWithUninsuredPayer(f, i, home != beijing)).Status; got != want {
					t.Errorf("grant %d is %s, want %s", i+1, got, want)
				}
			}
		})
	}
}

// payWithUninsuredPayer makes a new family and returns its grant.
func payWithUninsuredPayer(f *ledgertest.Federation, family int, hasCore bool) string {
	name, facts := fmt.Sprint("Son", family), ledgertest.Employee(100000, 100000)
	f.Mother = f.Live(fmt.Sprint("Mother", family), fuzhou, ledgertest.Resident())
	if !hasCore {
		son := f.Live(name, beijing, facts)
		id := f.Grants(son, f.Mother)
		f.SetStanding(son, policy.SchemeEmployee, policy.StatusTerminated)
		f.Pays(shanghai, f.Mother, "10.00")
		return id
	}
	son := ledgertest.Someone{Number: fmt.Sprint("11010119900307001", family), Name: name, Home: beijing}
	c := f.GrantCommand(son, f.Mother, f.Terms(beijing))
	c.PayerFacts = &facts
	f.Must(beijing, c)
	f.Flow()
	_, leg := f.Asks("10.00")
	f.Answers(leg, hold.CallPerson, func(c *ledger.CoreResult) {
		ledgertest.Facts(100000, 0)(c)
		c.Facts.Status = adapters.StatusTerminated
	})
	return leg.GrantID
}
