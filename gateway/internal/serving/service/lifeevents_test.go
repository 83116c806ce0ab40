package service_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// enterEvent enters an event at the person's home. reason is the expected rejection, or empty.
func (w *testFederation) enterEvent(
	reason string, kind ledger.LifeKind, who regiontest.Person, next *regiontest.Person,
) {
	w.t.Helper()
	err := w.regionByCode(who.Region).EnterLifeEvent(w.t.Context(), w.nextKey().ID, kind, who, next)
	if (err == nil) != (reason == "") || err != nil && !strings.HasSuffix(err.Error(), reason) {
		w.t.Fatalf("%s: got %v, want %q", kind, err, reason)
	}
	letPass(2 * time.Second)
}

func withNumber(p regiontest.Person, n int) regiontest.Person {
	p.IDType, p.IDNumber = client.IDTypeResident, regiontest.IdentityNumber(p.Region, n)
	return p
}

func asWalletOf300(r *client.GrantRequest) { r.Funding, r.Limit = "virtual_limit", "300.00" }

func (w *testFederation) captureAll(at *regiontest.Region, p client.Payment) {
	w.t.Helper()
	p, _, err := at.Service.Confirm(w.t.Context(), w.nextKey(), p.PaymentID, nil, 5*time.Second)
	if err != nil || p.Status != "captured" {
		w.t.Fatalf("%s: %v", declineCodes(p), err)
	}
}

func (w *testFederation) wantEndEvent(at *regiontest.Region, id, event string, beneficiary regiontest.Person) {
	w.t.Helper()
	g, err := at.Service.Grant(w.t.Context(), id)
	list, _, _ := w.regionByCode(beneficiary.Region).Service.SearchGrants(w.t.Context(), client.GrantSearch{
		Beneficiary: &beneficiary.Person, Limit: 100,
	})
	for _, seen := range append(list, g) {
		if err != nil || seen.GrantID == id && (seen.EndEvent != event || seen.EndMessage == "" || seen.EndMessageZH == "") {
			w.t.Errorf("want the event %s: %+v, %v", event, seen, err)
		}
	}
}

// TestDeathOfAPayer: the grant ends, the payment in progress finishes, the rest of the wallet returns, and
// the account can be closed. An outdated list of people does not bring the payer back.
func TestDeathOfAPayer(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		payer := payers[0]
		id := w.makeGrant(payer, grandson, asWalletOf300)
		open := w.makePayment(w.sh, grandson, "100.00")
		if err := w.sh.EnterLifeEvent(t.Context(), "1", ledger.LifeDied, payer, nil); err == nil {
			t.Error("another region entered the death")
		}
		for range 2 {
			if err := w.bj.EnterLifeEvent(t.Context(), "1", ledger.LifeDied, payer, nil); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.bj.EnterLifeEvent(t.Context(), "1", ledger.LifeMovedOut, payer, nil); err == nil {
			t.Error("an event number was used twice")
		}
		w.captureAll(w.sh, open)
		letPass(2 * time.Second) // the beneficiary's home learns of the end
		w.wantGrant(w.bj, id, "ended", "payer_insurance_ended", grandson)
		w.wantEndEvent(w.bj, id, "died", grandson)
		w.openAccounts(payer)
		_, err := w.bj.MakeGrant(t.Context(), payer, grandson)
		wantRefusal(t, err, code.PayerNotInsured)
		w.enterEvent(ledger.LifeNotDeparted, ledger.LifeMovedBack, payer, nil)

		who, err := w.bj.Vault.Person(payer.Identity(), "")
		if err != nil {
			t.Fatal(err)
		}
		o, err := w.bj.Put(t.Context(), &ledger.PostEntries{Entries: []ledger.Entry{
			{Number: "close-1", Kind: ledger.EntryClose, Person: who},
		}})
		if err != nil || o.Parts[0].Moved != 900_00 {
			t.Errorf("closing the account: %+v, %v", o, err)
		}
		w.enterEvent("", ledger.LifeDeathWithdrawn, payer, nil)
		w.makeGrant(payer, grandson)
	})
}

// TestMoveOfABeneficiary: grants and mandates end in every region. The person is served again at the new
// home, and at the old one after moving back.
func TestMoveOfABeneficiary(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		remote, local := w.makeGrant(payers[0], grandson, asWalletOf300), w.makeGrant(payers[2], grandson)
		_, _, err := w.fz.Service.CreateMandate(t.Context(), w.nextKey(), local,
			client.MandateRequest{Purpose: "resident_premium"})
		if err != nil {
			t.Fatal(err)
		}
		w.enterEvent("", ledger.LifeMovedOut, grandson, nil)
		for id, at := range map[string]*regiontest.Region{remote: w.bj, local: w.fz} {
			w.wantGrant(at, id, "ended", "beneficiary_insurance_ended", grandson)
			w.wantEndEvent(at, id, "moved_out", grandson)
		}
		_ = w.fz.ReadState(func(v ledger.View) error {
			if m, failed := v.Mandates(local); failed != nil || m.List[0].Status != ledger.MandateEnded {
				t.Errorf("the mandate: %+v, %v", m, failed)
			}
			return nil
		})
		if _, f, _ := w.bj.Exchange.PersonFacts(t.Context(), payers[0].Identity()); f.Held != 0 {
			t.Errorf("the wallet still holds %s", f.Held)
		}

		moved := grandson
		moved.Region = string(shanghai)
		w.openAccounts(moved)
		g, err := w.fz.Service.Grant(t.Context(), w.makeGrant(payers[2], moved))
		if err != nil || g.Beneficiary.Region != moved.Region {
			t.Errorf("the grant at the new home: %+v, %v", g, err)
		}
		w.captureAll(w.bj, w.makePayment(w.bj, moved, "10.00"))

		w.enterEvent("", ledger.LifeMovedBack, grandson, nil)
		w.makeGrant(payers[0], grandson)
		w.captureAll(w.sh, w.makePayment(w.sh, grandson, "10.00"))
	})
}

// TestNewNumber: grants, their order, used limits and statements continue under the new number, and the old
// number stops working.
func TestNewNumber(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		old, payers := w.newFamily()
		ended := w.makeGrant(payers[1], old)
		w.captureAll(w.sh, w.makePayment(w.sh, old, "5.00"))
		if _, _, err := w.sh.Service.RevokeGrant(t.Context(), w.nextKey(), ended); err != nil {
			t.Fatal(err)
		}
		local := w.makeGrant(payers[2], old)
		limited := w.makeGrant(payers[0], old, func(r *client.GrantRequest) { r.AnnualLimit = "100.00" })
		order := client.OrderRequest{Beneficiary: old.Person, Grants: []string{limited, local}}
		if _, _, err := w.fz.Service.SetOrder(t.Context(), w.nextKey(), order); err != nil {
			t.Fatal(err)
		}
		open := w.makePayment(w.sh, old, "70.00")

		next := withNumber(old, 140)
		w.enterEvent(ledger.LifeNumberTaken, ledger.LifeNewNumber, old, &payers[2])
		w.enterEvent("", ledger.LifeNewNumber, old, &next)
		w.enterEvent("", ledger.LifeNewNumber, payers[0], new(withNumber(payers[0], 141)))
		w.captureAll(w.sh, open)
		p := w.makePayment(w.sh, next, "50.00")
		if len(p.Legs) != 2 || p.Legs[0].GrantID != limited || p.Legs[0].Amount != "30.00" {
			t.Fatalf("the order or the limit is lost: %+v", p)
		}
		today := date.Of(time.Now()).String()
		s, err := w.fz.Service.Statement(t.Context(), client.StatementRequest{
			Person: next.Person, Role: client.RoleBeneficiary, From: today, To: today, Limit: 100,
		})
		if err != nil || len(s.Entries) != 6 {
			t.Errorf("the statement: %+v, %v", s, err)
		}
		_, err = w.bj.MakeGrant(t.Context(), withNumber(payers[0], 141), next)
		wantRefusal(t, err, code.DuplicateGrant)

		_, err = w.sh.MakePayment(t.Context(), old, "old", "1.00")
		wantRefusal(t, err, code.IdentityMismatch)
		_, err = w.fz.Service.Summary(t.Context(), old.Identity())
		wantRefusal(t, err, code.IdentityMismatch)
		_, _, err = w.fz.Service.Service.SearchGrants(t.Context(), old.Identity(), client.RoleBeneficiary, 10, "")
		wantRefusal(t, err, code.IdentityMismatch)
		if err = w.bj.OpenAccounts(t.Context(), payers[0]); err == nil {
			t.Error("the old number got a second account")
		}
		w.enterEvent(ledger.LifeReplaced, ledger.LifeDied, old, nil)
		w.enterEvent("", ledger.LifeNewNumber, next, &old) // a mistake can be corrected
		w.captureAll(w.sh, w.makePayment(w.sh, old, "1.00"))
	})
}

// renumberingCore is a core system that can change a person's number. It can also lose the responses to holds.
type renumberingCore struct {
	*adaptertest.SimCore

	mu       sync.Mutex
	old, new string
	silent   bool
}

func (c *renumberingCore) change(old, next string, silent bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.old, c.new, c.silent = old, next, silent
}

func (c *renumberingCore) translate(p adapters.Person) (adapters.Person, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch p.Number {
	case c.old:
		p.Number = c.new
	case c.new:
		p.Number = c.old
	}
	return p, c.silent
}

func (c *renumberingCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	p, _ = c.translate(p)
	return c.SimCore.Person(ctx, p)
}

func (c *renumberingCore) Hold(
	ctx context.Context, call adapters.Call, p adapters.Person, amount, floor int64,
) (int64, error) {
	p, silent := c.translate(p)
	held, err := c.SimCore.Hold(ctx, call, p, amount, floor)
	if silent {
		return 0, adapters.ErrUnknown
	}
	return held, err
}

// TestLifeEventsWithACore: the core must confirm a new number, a hold and a refund in flight finish under it,
// and a death counts although the core still reports the person as insured.
func TestLifeEventsWithACore(t *testing.T) {
	t.Parallel()
	core := &renumberingCore{SimCore: adaptertest.NewCore(1, time.Now, adaptertest.Faults{})}
	c := regiontest.Config{Cores: map[federation.Region]adapters.Core{beijing: core}}
	runFederation(t, c, func(t *testing.T, w *testFederation) {
		old := regiontest.NewEmployee(string(beijing), "周建军", 41, 1000_00)
		core.AddPerson(ledger.CorePerson(old.Identity()), adapters.Account{Scheme: 310, Status: 1, Balance: 1000_00})
		kin, next := regiontest.NewResident(string(fuzhou), "周小宝", 40), withNumber(old, 141)
		w.openAccounts(kin)
		id := w.makeGrant(old, kin, asWalletOf300)
		paid := w.makePayment(w.sh, kin, "40.00")
		w.captureAll(w.sh, paid)
		w.enterEvent(ledger.LifeNotConfirmed, ledger.LifeNewNumber, old, &next)

		open := w.makePayment(w.sh, kin, "100.00")
		core.change("", "", true)
		go func() { _, _ = w.sh.MakePayment(t.Context(), kin, "lost", "7.00") }()
		letPass(100 * time.Millisecond)
		core.change(old.IDNumber, next.IDNumber, false)
		w.enterEvent("", ledger.LifeNewNumber, old, &next)
		w.captureAll(w.sh, open)
		_, _, err := w.sh.Service.CreateRefund(t.Context(), w.nextKey(), paid.PaymentID, client.RefundRequest{}, 40_00)
		if err != nil {
			t.Fatal(err)
		}
		w.captureAll(w.sh, w.makePayment(w.sh, kin, "20.00"))

		w.enterEvent("", ledger.LifeDied, next, nil)
		w.wantEndEvent(w.bj, id, "died", kin)
		_, err = w.bj.MakeGrant(t.Context(), next, kin)
		wantRefusal(t, err, code.PayerNotInsured)
		letPass(16 * time.Minute) // the undecided payment expires
		if a, _ := core.Person(t.Context(), ledger.CorePerson(next.Identity())); a.Balance != 880_00 || a.Held != 0 {
			t.Errorf("the account: %+v", a)
		}
	})
}

// TestNewNumberFromAnotherRegion: a region that claims another region's person changes only its own grants.
func TestNewNumberFromAnotherRegion(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		victim, payers := w.newFamily()
		claimed, other := victim, regiontest.NewEmployee(string(fuzhou), "吴建国", 45, 100_00)
		claimed.Region = string(shanghai)
		w.openAccounts(claimed, other)
		own := w.makeGrant(payers[2], victim)
		w.makeGrant(other, claimed)
		next := withNumber(claimed, 140)
		w.enterEvent("", ledger.LifeNewNumber, claimed, &next)
		if p := w.makePayment(w.bj, victim, "1.00"); p.Status != "held" || p.Legs[0].GrantID != own {
			t.Errorf("the person lost their grant: %s", declineCodes(p))
		}
		next.Region = victim.Region
		_, err := w.bj.MakePayment(t.Context(), next, "claimed", "1.00")
		wantRefusal(t, err, code.IdentityMismatch)
	})
}

// TestGrantThatCrossesALifeEvent: a grant that was checked before an event and arrives after it follows the
// event. A region that was restored without the event repeats its notice in the same way.
func TestGrantThatCrossesALifeEvent(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		old, payers := w.newFamily()
		model := w.makeGrant(payers[2], old)
		grantLate := func(at *regiontest.Region, payer, to regiontest.Person) string {
			c := &ledger.MakeGrant{
				Request: w.nextKey(), GrantID: at.Vault.ID("g-" + payer.Region), Standing: to.Facts.Standing(),
			}
			err := w.fz.ReadState(func(v ledger.View) error {
				g, failed := v.Grant(model)
				c.Terms = g.Terms
				return failed
			})
			text, _ := at.Service.Commitment(t.Context())
			c.Terms.Consent.Version, c.Terms.Consent.Digest = text.Version, text.Digest
			c.Payer, _ = at.Vault.Person(payer.Identity(), "")
			c.Beneficiary, _ = at.Vault.Person(to.Identity(), at.Vault.NewPersonNumber())
			c.Persons, _ = at.Vault.SealBundle(to.Identity())
			if _, failed := at.Put(t.Context(), c); err != nil || failed != nil {
				t.Fatal(err, failed)
			}
			letPass(2 * time.Second)
			return c.GrantID
		}
		next := withNumber(old, 140)
		w.enterEvent("", ledger.LifeNewNumber, old, &next)
		id := grantLate(w.bj, payers[0], old)
		w.captureAll(w.sh, w.makePayment(w.sh, next, "1.00", func(r *client.PaymentRequest) { r.Grants = []string{id} }))
		w.enterEvent("", ledger.LifeDied, next, nil)
		w.wantEndEvent(w.sh, grantLate(w.sh, payers[1], next), "died", next)
	})
}

// TestBirthCertificateBecomesAnIdentityNumber: a newborn keeps their grant under a new document and name.
func TestBirthCertificateBecomesAnIdentityNumber(t *testing.T) {
	t.Parallel()
	c := regiontest.Config{Rules: func(_ federation.Region, r *policy.Rules) { r.BirthCertificateType = "99" }}
	runFederation(t, c, func(_ *testing.T, w *testFederation) {
		_, payers := w.newFamily()
		baby := regiontest.NewResident(string(fuzhou), "周之子", 46)
		baby.IDType, baby.IDNumber = "99", "Z350123456"
		w.openAccounts(baby)
		w.makeGrant(payers[0], baby)
		named := withNumber(baby, 146)
		named.Name = "周小安"
		w.enterEvent("", ledger.LifeNewNumber, baby, &named)
		w.captureAll(w.sh, w.makePayment(w.sh, named, "1.00"))
	})
}
