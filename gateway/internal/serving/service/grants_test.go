package service_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/simtest/regiontest"
)

func listedIDs(list []client.Grant) []string {
	out := []string{}
	for _, g := range list {
		out = append(out, g.GrantID)
	}
	return out
}

func sameIDs(t *testing.T, what string, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

// newFamily opens accounts for a grandson of Fuzhou and for his payers, one of each region.
func (w *testFederation) newFamily() (regiontest.Person, []regiontest.Person) {
	grandson := regiontest.NewResident(string(fuzhou), "周小宝", 40)
	payers := []regiontest.Person{
		regiontest.NewEmployee(string(beijing), "周建军", 41, 100_000),
		regiontest.NewEmployee(string(shanghai), "周建民", 42, 100_000),
		regiontest.NewEmployee(string(fuzhou), "周建华", 43, 500_000),
	}
	w.openAccounts(grandson)
	w.openAccounts(payers...)
	return grandson, payers
}

// TestGrantIsShown: all of it, at the payer's home, with persons masked.
func TestGrantIsShown(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		f, err := w.sh.GrantRequest(t.Context(), payers[1], grandson)
		if err != nil {
			t.Fatal(err)
		}
		f.RequestID, f.Channel, f.ClerkID = "r-1", "counter", "c-7"
		f.ScanDigest = strings.Repeat("ab", 32)
		f.Proofs = []client.Proof{{Kind: "household_register", Digest: strings.Repeat("cd", 32)}}
		f.ValidUntil, f.PerPaymentLimit, f.AnnualLimit = "2001-12-31", "300.00", "1000.00"
		key := regiontest.RequestKey("r-1")
		g, replay, err := w.sh.Service.CreateGrant(t.Context(), key, f)
		if err != nil || replay {
			t.Fatalf("%+v, %v", replay, err)
		}
		want := client.Grant{
			GrantID: g.GrantID, Status: "active", Hotline: "021-12393", RequestID: "r-1",
			Payer: payers[1].Masked(), Beneficiary: grandson.Masked(), Relation: "parent", Channel: "counter",
			ClerkID: "c-7", ScanDigest: f.ScanDigest, Consent: f.Consent, Proofs: f.Proofs, ValidFrom: f.ValidFrom,
			ValidUntil: "2001-12-31", PerPaymentLimit: "300.00", AnnualLimit: "1000.00", Funding: "balance",
		}
		if fmt.Sprintf("%+v", g) != fmt.Sprintf("%+v", want) {
			t.Errorf("%+v\nwant\n%+v", g, want)
		}
		again, replay, err := w.sh.Service.CreateGrant(t.Context(), key, f)
		if err != nil || !replay || again.GrantID != g.GrantID {
			t.Errorf("a repeat: %+v, %v", replay, err)
		}
		key.Digest[31]++
		_, _, err = w.sh.Service.CreateGrant(t.Context(), key, f)
		wantRefusal(t, err, code.Conflict)
		_, err = w.sh.Service.FindRequest(t.Context(), key)
		wantRefusal(t, err, code.Conflict)
		key.Digest[31]--
		made, err := w.sh.Service.FindRequest(t.Context(), key)
		if err != nil || made == nil || made.Result != "grant" || made.ID != g.GrantID {
			t.Errorf("the request made %+v, %v", made, err)
		}
		if made, err = w.sh.Service.FindRequest(t.Context(), regiontest.RequestKey("other")); made != nil || err != nil {
			t.Errorf("an unused id made %+v, %v", made, err)
		}
	})
}

// TestGrantIDs: an id carries its home: 421 elsewhere; an id that no region has made is 404 everywhere.
func TestGrantIDs(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		id := w.makeGrant(payers[1], grandson)
		calls := map[string]func(r *regiontest.Region, id string) error{
			"read": func(r *regiontest.Region, id string) error {
				_, err := r.Service.Grant(t.Context(), id)
				return err
			},
			"patch": func(r *regiontest.Region, id string) error {
				_, _, err := r.Service.PatchGrant(t.Context(), w.nextKey(), id, client.GrantPatch{Status: "suspended"})
				return err
			},
			"revoke": func(r *regiontest.Region, id string) error {
				_, _, err := r.Service.RevokeGrant(t.Context(), w.nextKey(), id)
				return err
			},
		}
		for name, call := range calls {
			err := call(w.fz, id)
			wantRefusal(t, err, code.NotHomeRegion)
			if regionOf(err) != string(shanghai) {
				t.Errorf("%s: 421 names %q", name, regionOf(err))
			}
			for _, unknown := range []string{"g-310000-none", "g-999999-none", "x", "g-310000", "p-310000-1"} {
				if err := call(w.sh, unknown); codeOf(err) != code.NotFound {
					t.Errorf("%s of %s: %v", name, unknown, err)
				}
			}
		}
	})
}

// TestGrantSearch: the payer's home, the beneficiary's home with grants of all regions, and elsewhere those of the
// region's payers; oldest first, all statuses, in pages.
func TestGrantSearch(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		var made []string
		for _, p := range payers {
			made = append(made, w.makeGrant(p, grandson))
			letPass(time.Second)
		}
		w.revokeGrant(made[1])
		letPass(2 * time.Second)
		search := func(r *regiontest.Region, f client.GrantSearch) []client.Grant {
			t.Helper()
			if f.Limit == 0 {
				f.Limit = 100
			}
			list, _, err := r.Service.SearchGrants(t.Context(), f)
			if err != nil {
				t.Fatal(err)
			}
			return list
		}
		all := search(w.fz, client.GrantSearch{Beneficiary: &grandson.Person})
		sameIDs(t, "at the beneficiary's home", listedIDs(all), made)
		if all[1].Status != "revoked" || all[1].Payer != payers[1].Masked() || all[1].Beneficiary != grandson.Masked() {
			t.Errorf("%+v", all[1])
		}
		sameIDs(t, "at a payer's home", listedIDs(search(w.bj, client.GrantSearch{Beneficiary: &grandson.Person})), made[:1])
		sameIDs(t, "of a payer", listedIDs(search(w.sh, client.GrantSearch{Payer: &payers[1].Person})), made[1:2])
		stranger := regiontest.NewResident(string(fuzhou), "无此人", 900)
		sameIDs(t, "of a stranger", listedIDs(search(w.fz, client.GrantSearch{Beneficiary: &stranger.Person})), []string{})
		stranger.Region = string(shanghai)
		sameIDs(t, "of a strange payer", listedIDs(search(w.sh, client.GrantSearch{Payer: &stranger.Person})), []string{})
		_, _, err := w.fz.Service.SearchGrants(t.Context(), client.GrantSearch{Payer: &payers[1].Person, Limit: 1})
		wantRefusal(t, err, code.NotHomeRegion)
		var paged []string
		f := client.GrantSearch{Beneficiary: &grandson.Person, Limit: 2}
		for range 2 {
			list, next, err := w.fz.Service.SearchGrants(t.Context(), f)
			if err != nil {
				t.Fatal(err)
			}
			paged = append(paged, listedIDs(list)...)
			f.Cursor = next
		}
		sameIDs(t, "in pages", paged, made)
		if f.Cursor != "" {
			t.Errorf("a cursor %q behind the last page", f.Cursor)
		}
	})
}

// TestOrder: at the beneficiary's home; the listed ones first, the others as they were made, revoked ones not at all.
func TestOrder(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		var made []string
		for _, p := range payers {
			made = append(made, w.makeGrant(p, grandson))
			letPass(time.Second)
		}
		order := func(r *regiontest.Region, list ...string) ([]string, error) {
			o, _, err := r.Service.SetOrder(t.Context(), w.nextKey(), client.OrderRequest{
				Beneficiary: grandson.Person, Grants: list,
			})
			return o.Grants, err
		}
		got, err := order(w.fz, made[2])
		sameIDs(t, "one listed", got, []string{made[2], made[0], made[1]})
		if err != nil {
			t.Error(err)
		}
		if p := w.makePayment(w.fz, grandson, "10.00"); p.Legs[0].GrantID != made[2] {
			t.Errorf("a payment asks %s first", p.Legs[0].GrantID)
		}
		got, _ = order(w.fz)
		sameIDs(t, "default", got, made)
		_, err = order(w.sh, made[0])
		wantRefusal(t, err, code.NotHomeRegion)
		_, err = order(w.fz, "g-310000-none")
		wantRefusal(t, err, code.NotFound)
		w.revokeGrant(made[1])
		letPass(2 * time.Second)
		_, err = order(w.fz, made[1])
		wantRefusal(t, err, code.GrantNotActive)
		got, _ = order(w.fz)
		sameIDs(t, "after a revocation", got, []string{made[0], made[2]})
		grandson.Name = "周无此人"
		_, err = order(w.fz, made[0])
		wantRefusal(t, err, code.IdentityMismatch)
	})
}

// TestPatch: what is given changes, null removes, and states that do not allow it refuse.
func TestPatch(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		id := w.makeGrant(payers[1], grandson)
		patch := func(f client.GrantPatch) (client.Grant, error) {
			g, _, err := w.sh.Service.PatchGrant(t.Context(), w.nextKey(), id, f)
			return g, err
		}
		g, err := patch(client.GrantPatch{
			PerPaymentLimit: client.Set("30.00"), AnnualLimit: client.Set("90.00"), ValidUntil: client.Set("2000-06-30"),
		})
		if err != nil || g.PerPaymentLimit != "30.00" || g.AnnualLimit != "90.00" || g.ValidUntil != "2000-06-30" {
			t.Fatalf("%+v, %v", g, err)
		}
		letPass(2 * time.Second)
		p := w.makePayment(w.fz, grandson, "50.00")
		if p.Held != "30.00" || p.Legs[0].LimitedBy != "payment_limit" {
			t.Errorf("%+v", p)
		}
		g, err = patch(client.GrantPatch{
			PerPaymentLimit: client.Remove(), AnnualLimit: client.Remove(), ValidUntil: client.Remove(),
		})
		if err != nil || g.PerPaymentLimit != "" || g.AnnualLimit != "" || g.ValidUntil != "" {
			t.Errorf("%+v, %v", g, err)
		}
		for range 2 {
			if g, err = patch(client.GrantPatch{Status: "suspended"}); err != nil || g.Status != "suspended" {
				t.Errorf("%+v, %v", g, err)
			}
		}
		letPass(2 * time.Second)
		if p = w.makePayment(w.fz, grandson, "50.00"); declineCodes(p) != "declined grant_not_active" {
			t.Errorf("with a suspended grant: %s", declineCodes(p))
		}
		for field, f := range map[string]client.GrantPatch{
			"nothing":     {},
			"limit":       {PerPaymentLimit: client.Set("0.00")},
			"annual":      {AnnualLimit: client.Set("1")},
			"until":       {ValidUntil: client.Set("1999-12-31")},
			"date":        {ValidUntil: client.Set("soon")},
			"from":        {ValidFrom: "2000-13-01"},
			"other state": {Status: "revoked"},
		} {
			if _, err := patch(f); !strings.HasPrefix(string(codeOf(err)), "invalid_") {
				t.Errorf("%s: %v", field, err)
			}
		}
		w.revokeGrant(id)
		_, err = patch(client.GrantPatch{Status: "active"})
		wantRefusal(t, err, code.WrongState)
		_, _, err = w.sh.Service.RevokeGrant(t.Context(), w.nextKey(), id)
		wantRefusal(t, err, code.WrongState)
	})
}

// TestAccept: where both are asked a grant waits for the beneficiary, who consents at home.
func TestAccept(t *testing.T) {
	t.Parallel()
	c := regiontest.Config{Rules: func(_ federation.Region, r *policy.Rules) { r.Consent = policy.ConsentBoth }}
	runFederation(t, c, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		id := w.makeGrant(payers[1], grandson)
		if p := w.makePayment(w.fz, grandson, "1.00"); declineCodes(p) != "declined" {
			t.Errorf("with a pending grant: %s", declineCodes(p))
		}
		_, _, err := w.sh.Service.PatchGrant(t.Context(), w.nextKey(), id, client.GrantPatch{Status: "suspended"})
		wantRefusal(t, err, code.WrongState)
		_, _, err = w.bj.Service.AcceptGrant(t.Context(), w.nextKey(), id)
		wantRefusal(t, err, code.NotFound)
		_, _, err = w.fz.Service.AcceptGrant(t.Context(), w.nextKey(), "none")
		wantRefusal(t, err, code.NotFound)
		key := w.nextKey()
		if _, _, err = w.fz.Service.AcceptGrant(t.Context(), key, id); err != nil {
			t.Fatal(err)
		}
		letPass(2 * time.Second)
		g, replay, err := w.fz.Service.AcceptGrant(t.Context(), key, id)
		if err != nil || !replay || g.Status != "active" {
			t.Errorf("a repeat: %+v %+v %v", g, replay, err)
		}
		_, _, err = w.fz.Service.AcceptGrant(t.Context(), w.nextKey(), id)
		wantRefusal(t, err, code.WrongState)
		if g, err = w.sh.Service.Grant(t.Context(), id); err != nil || g.Status != "active" {
			t.Errorf("at the payer's home: %s, %v", g.Status, err)
		}
		if p := w.makePayment(w.fz, grandson, "1.00"); p.Status != "held" {
			t.Errorf("after the consent: %s", declineCodes(p))
		}
	})
}

// TestNotLeading: a follower answers nothing from its own state, which may be old: the caller has to ask the leader.
func TestNotLeading(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{Nodes: 2}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		w.sh.Group.SetLeader(0)
		letPass(1200 * time.Millisecond)
		follower := w.sh.Nodes[1].Service
		f, err := w.sh.GrantRequest(t.Context(), payers[1], grandson)
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = follower.CreateGrant(t.Context(), w.nextKey(), f)
		wantRefusal(t, err, code.Code(consensus.ErrNoLeader.Error()))
		_, _, err = follower.CreatePayment(t.Context(), w.nextKey(), w.sh.PaymentRequest(grandson, "v", "1.00"))
		wantRefusal(t, err, code.Code(consensus.ErrNoLeader.Error()))
		w.sh.Group.SetLeader(-1)
		_, _, err = w.sh.Service.RevokeGrant(t.Context(), w.nextKey(), "g-310000-x")
		wantRefusal(t, err, code.Code(consensus.ErrNoLeader.Error()))
		if ready, _ := w.sh.Service.Ready(); !slices.Contains(ready, "no leader") {
			t.Errorf("ready for %v", ready)
		}
	})
}

// TestUnreachable: a home that cannot be asked is named, and nothing has happened.
func TestUnreachable(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		w.Bus.Cut(federation.Lane{From: fuzhou, To: shanghai})
		for range 2 { // not answered in time; then known to be unreachable
			_, err := w.sh.MakeGrant(t.Context(), payers[1], grandson)
			wantRefusal(t, err, code.RegionUnreachable)
			if regionOf(err) != string(fuzhou) {
				t.Errorf("names %q", regionOf(err))
			}
			_, err = w.sh.MakePayment(t.Context(), grandson, "v", "1.00")
			wantRefusal(t, err, code.RegionUnreachable)
		}
		list, _, err := w.sh.Service.SearchPayments(t.Context(), searchForAll("test"),
			client.PaymentSearch{VisitID: "v", Limit: 1})
		if err != nil || len(list) > 0 {
			t.Errorf("%d payments, %v", len(list), err)
		}
	})
}

// TestInfo: rules, commitment, members, readiness.
func TestInfo(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		rules, err := w.fz.Service.Rules(t.Context())
		if err != nil || rules.AnnualShare != "0.70" || rules.RetainedFloor != "2000.00" || rules.Hotline != "0591-12393" {
			t.Errorf("%+v, %v", rules, err)
		}
		text, err := w.fz.Service.Commitment(t.Context())
		if err != nil || text.Digest != fmt.Sprintf("%x", w.Root.Hash([]byte(text.TextZH))) {
			t.Errorf("%+v, %v", text, err)
		}
		if !w.fz.Service.Member("110000") || !w.fz.Service.Member("350100") || w.fz.Service.Member("999999") {
			t.Error("members")
		}
		if ready, warned := w.fz.Service.Ready(); len(ready)+len(warned) > 0 {
			t.Errorf("not ready: %v", ready)
		}
	})
}
