package service_test

import (
	"testing"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/simtest/regiontest"
)

// flaw is one thing wrong with a request, and the code that it is refused with. The tables stand in the order that
// package api promises: of two flaws the earlier one answers.
type flaw[T any] struct {
	code  code.Code
	spoil func(*T)
}

// visitFlawPairs visits the good request, each flaw alone, and every two flaws together.
func visitFlawPairs[T any](flaws []flaw[T], visit func(want code.Code, spoil ...func(*T))) {
	visit("none")
	for i := range flaws {
		visit(flaws[i].code, flaws[i].spoil)
		for j := i + 1; j < len(flaws); j++ {
			visit(flaws[i].code, flaws[i].spoil, flaws[j].spoil)
		}
	}
}

// grantOf says who makes a grant to whom, as a payer and a beneficiary that may each be wrong in several ways.
type grantOf struct {
	elsewhere, payerName, payerResident, payerSuspended bool
	name, suspended                                     bool
	change                                              []func(*client.GrantRequest)
}

func grantFlaws() []flaw[grantOf] {
	with := func(change func(*client.GrantRequest)) func(*grantOf) {
		return func(g *grantOf) { g.change = append(g.change, change) }
	}
	return []flaw[grantOf]{
		{code.InvalidRequest, with(func(f *client.GrantRequest) { f.Channel = "fax" })},
		{code.NotHomeRegion, func(g *grantOf) { g.elsewhere = true }},
		{code.IdentityMismatch, func(g *grantOf) { g.payerName = true }},
		{code.PayerScheme, func(g *grantOf) { g.payerResident = true }},
		{code.PayerNotInsured, func(g *grantOf) { g.payerSuspended = true }},
		{code.IdentityMismatch, func(g *grantOf) { g.name = true }},
		{code.BeneficiaryNotInsured, func(g *grantOf) { g.suspended = true }},
		{code.RelationNotAllowed, with(func(f *client.GrantRequest) { f.Relation = "sibling" })},
		{code.ConsentOutdated, with(func(f *client.GrantRequest) { f.Consent.Version = "1999-01" })},
	}
}

// grantPeople are the persons that grantOf names: by region, scheme and status.
type grantPeople struct{ payers, beneficiaries map[[2]bool]regiontest.Person }

func (p *grantPeople) personsOf(g grantOf) (regiontest.Person, regiontest.Person) {
	payer := p.payers[[2]bool{g.payerResident, g.payerSuspended}]
	beneficiary := p.beneficiaries[[2]bool{g.suspended}]
	if g.elsewhere {
		payer.Region = string(beijing)
	}
	if g.payerName {
		payer.Name = "赵无此人"
	}
	if g.name {
		beneficiary.Name = "钱无此人"
	}
	return payer, beneficiary
}

func (w *testFederation) grantPeople() *grantPeople {
	p := &grantPeople{map[[2]bool]regiontest.Person{}, map[[2]bool]regiontest.Person{}}
	for i, resident := range []bool{false, true} {
		for j, suspended := range []bool{false, true} {
			one := regiontest.NewEmployee(string(shanghai), "赵建国", 10+2*i+j, 100_000)
			if resident {
				one = regiontest.NewResident(string(shanghai), "赵建国", 10+2*i+j)
			}
			if suspended {
				one.Facts.Status = adapters.StatusSuspended
			}
			w.openAccounts(one)
			p.payers[[2]bool{resident, suspended}] = one
		}
	}
	for j, suspended := range []bool{false, true} {
		one := regiontest.NewResident(string(fuzhou), "钱小红", 20+j)
		if suspended {
			one.Facts.Status = adapters.StatusSuspended
		}
		w.openAccounts(one)
		p.beneficiaries[[2]bool{suspended}] = one
	}
	return p
}

// withoutSiblings leaves a relation out of Shanghai's rules.
func withoutSiblings(code federation.Region, r *policy.Rules) {
	if code == shanghai {
		var kept []policy.Relation
		for _, x := range r.Relations {
			if x != "sibling" {
				kept = append(kept, x)
			}
		}
		r.Relations = kept
	}
}

// TestGrantRefusals: the first failing check answers, and nothing is made.
func TestGrantRefusals(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{Rules: withoutSiblings}, func(t *testing.T, w *testFederation) {
		people := w.grantPeople()
		visitFlawPairs(grantFlaws(), func(want code.Code, spoil ...func(*grantOf)) {
			var g grantOf
			for _, s := range spoil {
				s(&g)
			}
			payer, beneficiary := people.personsOf(g)
			id, err := w.sh.MakeGrant(t.Context(), payer, beneficiary, g.change...)
			wantRefusal(t, err, want)
			if g.elsewhere && want == code.NotHomeRegion && regionOf(err) != string(beijing) {
				t.Errorf("421 names %q", regionOf(err))
			}
			if want == "none" { // it is in the way of the next good one
				w.revokeGrant(id)
			} else if id != "" {
				t.Errorf("a refused grant has the id %s", id)
			}
		})
		payer, beneficiary := people.personsOf(grantOf{})
		w.makeGrant(payer, beneficiary)
		_, err := w.sh.MakeGrant(t.Context(), payer, beneficiary)
		wantRefusal(t, err, code.DuplicateGrant)
		_, err = w.sh.MakeGrant(t.Context(), payer, beneficiary, func(f *client.GrantRequest) { f.Consent.Digest = "0" })
		wantRefusal(t, err, code.ConsentOutdated)
		list, _, err := w.sh.Service.SearchGrants(t.Context(), client.GrantSearch{Payer: &payer.Person, Limit: 10})
		if err != nil || len(list) != 2 {
			t.Errorf("%d grants, %v; want the revoked one and the one in force", len(list), err)
		}
	})
}

func (w *testFederation) revokeGrant(id string) {
	w.t.Helper()
	if _, _, err := w.sh.Service.RevokeGrant(w.t.Context(), w.nextKey(), id); err != nil {
		w.t.Error(err)
	}
}

// TestGrantClosedPair: nobody is asked across a closed pair; what this region knows by itself comes first.
func TestGrantClosedPair(t *testing.T) {
	t.Parallel()
	c := regiontest.Config{Rules: withoutSiblings, ListsPairs: true, Directory: func(d *federation.DirectoryData) {
		for i := range d.Pairs {
			if d.Pairs[i].A == shanghai && d.Pairs[i].B == fuzhou {
				d.Pairs[i].Until = "1999-12-31"
			}
		}
	}}
	runFederation(t, c, func(t *testing.T, w *testFederation) {
		people := w.grantPeople()
		payer, beneficiary := people.personsOf(grantOf{name: true})
		_, err := w.sh.MakeGrant(t.Context(), payer, beneficiary)
		wantRefusal(t, err, code.RegionPairClosed)
		_, err = w.sh.MakeGrant(t.Context(), payer, beneficiary, func(f *client.GrantRequest) { f.Relation = "sibling" })
		wantRefusal(t, err, code.RelationNotAllowed)
		payer.Name = "赵无此人"
		_, err = w.sh.MakeGrant(t.Context(), payer, beneficiary)
		wantRefusal(t, err, code.IdentityMismatch)
		_, err = w.sh.MakePayment(t.Context(), beneficiary, "v", "1.00")
		wantRefusal(t, err, code.RegionPairClosed)
	})
}

// payOf is a payment at Shanghai for a beneficiary of Fuzhou.
type payOf struct {
	name, suspended, own bool
	change               []func(*client.PaymentRequest)
}

func payFlaws() []flaw[payOf] {
	with := func(change func(*client.PaymentRequest)) func(*payOf) {
		return func(p *payOf) { p.change = append(p.change, change) }
	}
	return []flaw[payOf]{
		{code.KinAccount, with(func(f *client.PaymentRequest) { f.Credential.Type = client.CredentialKinAccount })},
		{code.PurposeForbidden, with(func(f *client.PaymentRequest) { f.Purpose = "fitness" })},
		{code.AmountExceedsSelfBorne, with(func(f *client.PaymentRequest) { f.Bill.SelfBorne = "9.99" })},
		{code.CredentialMismatch, with(func(f *client.PaymentRequest) {
			f.Credential.HolderIDNumber = regiontest.IdentityNumber(string(fuzhou), 999)
		})},
		{code.RemoteUseRequired, with(func(f *client.PaymentRequest) {
			if *f.Credential.RemoteUse = false; f.Credential.Type == client.CredentialECredential {
				f.Credential.Type = client.CredentialSocialCard
			}
		})},
		{code.InstitutionNotDesignated, with(func(f *client.PaymentRequest) { f.Institution.Code = "H999" })},
		{code.IdentityMismatch, func(p *payOf) { p.name = true }},
		{code.BeneficiaryNotInsured, func(p *payOf) { p.suspended = true }},
		{code.OwnAccountFirst, func(p *payOf) { p.own = true }},
	}
}

// TestPaymentRefusals: the same for payments and quotes; no payment exists afterwards.
func TestPaymentRefusals(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		people := map[[2]bool]regiontest.Person{}
		n := 30
		for _, suspended := range []bool{false, true} {
			for _, own := range []bool{false, true} {
				p := regiontest.NewResident(string(fuzhou), "孙小军", n)
				if own {
					p = regiontest.NewEmployee(string(fuzhou), "孙小军", n, 500)
				}
				if suspended {
					p.Facts.Status = adapters.StatusTerminated
				}
				n++
				w.openAccounts(p)
				people[[2]bool{suspended, own}] = p
			}
		}
		made := 0
		visitFlawPairs(payFlaws(), func(want code.Code, spoil ...func(*payOf)) {
			var p payOf
			for _, s := range spoil {
				s(&p)
			}
			who := people[[2]bool{p.suspended, p.own}]
			if p.name {
				who.Name = "孙无此人"
			}
			f := w.sh.PaymentRequest(who, "one-visit", "10.00")
			f.Bill.ID += string(want)
			for _, change := range p.change {
				change(&f)
			}
			_, err := w.sh.Service.Quote(t.Context(), f)
			wantRefusal(t, err, want)
			_, _, err = w.sh.Service.CreatePayment(t.Context(), w.nextKey(), f)
			wantRefusal(t, err, want)
			if want == "none" {
				made++
			}
		})
		all := client.PaymentSearch{VisitID: "one-visit", Limit: 100}
		list, _, err := w.sh.Service.SearchPayments(t.Context(), searchForAll("test"), all)
		if err != nil || len(list) != made {
			t.Errorf("%d payments, %v; want %d", len(list), err, made)
		}
	})
}
