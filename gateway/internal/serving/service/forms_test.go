package service_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/cluster/rotate"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/simtest/regiontest"
)

func withPermit(p regiontest.Person, number, name string) regiontest.Person {
	p.IDType, p.IDNumber, p.Name = "04", number, name
	return p
}

func permitPayer(number, name string, balance money.Amount) regiontest.Person {
	return withPermit(regiontest.NewEmployee(string(beijing), "", 1, balance), number, name)
}

// storeAsWritten opens an account as release 0.3.0 did, under the token of the written number.
func (w *testFederation) storeAsWritten(p regiontest.Person) {
	w.t.Helper()
	home := w.regionByCode(p.Region)
	who, err := home.Vault.Person(p.Identity(), home.Vault.NewPersonNumber())
	tokens, failed := home.Vault.WrittenTokens(p.Identity())
	if err != nil || failed != nil {
		w.t.Fatal(err, failed)
	}
	who.SetTokens(tokens)
	p.Facts.Year = date.YearOf(time.Now())
	_, err = home.Put(w.t.Context(), &ledger.OpenAccounts{Accounts: []ledger.NewAccount{{Person: who, Facts: p.Facts}}})
	if err != nil {
		w.t.Fatal(err)
	}
}

// storeRenewalAsWritten enters a renewed permit as release 0.3.0 did, as another document.
func (w *testFederation) storeRenewalAsWritten(old, renewed regiontest.Person) {
	w.t.Helper()
	home := w.regionByCode(old.Region)
	e, err := home.Exchange.PrepareLifeEvent(w.t.Context(), "1", ledger.LifeNewNumber, old.Identity(),
		new(renewed.Identity()))
	if err != nil {
		w.t.Fatal(err)
	}
	for stored, p := range map[*ledger.Person]regiontest.Person{&e.Person: old, e.New: renewed} {
		tokens, failed := home.Vault.WrittenTokens(p.Identity())
		if failed != nil {
			w.t.Fatal(failed)
		}
		stored.SetTokens(tokens)
	}
	out, err := home.Put(w.t.Context(), &ledger.EnterLifeEvents{Events: []ledger.LifeEvent{e}})
	if err != nil || out.Parts[0].Refused != "" {
		w.t.Fatal(out, err)
	}
}

func (w *testFederation) upgradeAll() {
	w.t.Helper()
	for _, r := range w.Regions {
		if _, err := r.Put(w.t.Context(), &ledger.Upgrade{Format: ledger.FormatNewest}); err != nil {
			w.t.Fatal(err)
		}
	}
}

// runStartChecks runs a new Rotator for a few looks, as a node does after it was started with a new release.
func (w *testFederation) runStartChecks(r *regiontest.Region) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 3*r.Rotator.Timing.Look)
	defer cancel()
	started, err := rotate.New(r.Rotator.Deps)
	if err == nil {
		err = started.Run(ctx)
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *testFederation) rotateTokens(r *regiontest.Region) {
	w.t.Helper()
	if err := r.Rotator.Start(w.t.Context(), ledger.KeyToken, "test"); err != nil {
		w.t.Fatal(err)
	}
	letPass(10 * time.Second)
	if stage := r.Ledger.InForce().Keys.Rotation.Stage; stage != ledger.RotationDone {
		w.t.Fatalf("the rotation is %s", stage)
	}
}

// wantBalance checks that all forms lead to one person with this balance.
func (w *testFederation) wantBalance(balance money.Amount, forms ...regiontest.Person) {
	w.t.Helper()
	first := ""
	for i, p := range forms {
		no, f, err := w.regionByCode(p.Region).Exchange.PersonFacts(w.t.Context(), p.Identity())
		if i == 0 {
			first = no
		}
		if err != nil || no == "" || no != first || !f.Known || f.Balance != balance {
			w.t.Errorf("form %d: person %q instead of %q, %+v, %v", i, no, first, f, err)
		}
	}
}

// listDuplicates returns the causes of a region's alarms about duplicates.
func (w *testFederation) listDuplicates(r *regiontest.Region) []string {
	var causes []string
	err := r.ReadState(func(v ledger.View) error {
		open, err := v.OpenAlarms(10)
		for _, a := range open {
			if told, _ := (search.Judge{}).ExplainAlarm(v, a); a.What == ledger.AlarmPersonDuplicate {
				causes = append(causes, told.Cause.EN)
			}
		}
		return err
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return causes
}

// TestFormsOfStoredPeople: people who were stored in an older data format keep one account and one grant under
// every form of their name and permit. That holds after the upgrade, and after a key rotation.
func TestFormsOfStoredPeople(t *testing.T) {
	t.Parallel()
	c := regiontest.Config{Format: ledger.FormatCauses, RotationLook: time.Second}
	runFederation(t, c, func(t *testing.T, w *testFederation) {
		payers := []regiontest.Person{
			permitPayer("H7000000901", "ANNA EXAMPLE", 1000_00), permitPayer("H70000009", "Anna Example", 900_00),
			permitPayer("H7000000999", "ａnna example", 800_00),
		}
		child := regiontest.NewResident(string(fuzhou), "", 2)
		kin := []regiontest.Person{
			withPermit(child, "H70000010", "\uf92c试明"), withPermit(child, "H7000001003", "郎试明"),
			withPermit(child, "H7000001004", "郎\ufe00试明"),
		}
		w.storeAsWritten(payers[0])
		w.storeAsWritten(kin[0])
		w.makeGrant(payers[1], kin[1], asWalletOf300)
		balance := money.Amount(1000_00)
		for _, step := range []func(){w.upgradeAll, func() { w.rotateTokens(w.bj); w.rotateTokens(w.fz) }} {
			step()
			w.openAccounts(payers...)
			for i := range kin {
				_, err := w.bj.MakeGrant(t.Context(), payers[i], kin[i])
				wantRefusal(t, err, code.DuplicateGrant)
				w.captureAll(w.sh, w.makePayment(w.sh, kin[i], "10.00", func(r *client.PaymentRequest) {
					r.Credential.HolderIDNumber = "H7000001007"
				}))
				balance -= 10_00
			}
			w.wantBalance(balance, payers...)
			w.wantBalance(0, kin...)
		}
		for _, other := range []regiontest.Person{
			withPermit(child, "H70000010", "朗试明"), withPermit(child, "H70000011", "郎试明"),
		} {
			_, err := w.bj.MakeGrant(t.Context(), payers[0], other)
			wantRefusal(t, err, code.IdentityMismatch)
		}
		w.enterEvent("", ledger.LifeDied, payers[2], nil)
		if causes := w.listDuplicates(w.bj); len(causes) > 0 {
			t.Errorf("there is no duplicate: %q", causes)
		}
	})
}

// TestFormsOfNewPeople: two commands that were prepared at the same time add one person, who survives a key
// rotation and a renewal of the permit.
func TestFormsOfNewPeople(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{RotationLook: time.Second}, func(t *testing.T, w *testFederation) {
		one, other := permitPayer("H7000000901", "何试卡", 500_00), permitPayer("H7000000902", "何试卡", 700_00)
		if err := w.bj.OpenAccounts(t.Context(), one, other); err != nil {
			t.Fatal(err)
		}
		w.rotateTokens(w.bj)
		w.wantBalance(500_00, one, other)
		for range 2 {
			if err := w.bj.EnterLifeEvent(t.Context(), "1", ledger.LifeNewNumber, one, &other); err != nil {
				t.Fatal(err)
			}
		}
		w.wantBalance(500_00, one, other)
		if i, err := w.bj.Exchange.FindInsured(t.Context(), one.Identity()); err != nil || !i.Who.Equal(other.Identity()) {
			t.Errorf("the stored identity is %s: %v", i.Who, err)
		}
		w.enterEvent("", ledger.LifeNewNumber, one, new(withNumber(one, 5)))
		if err := w.bj.OpenAccounts(t.Context(), permitPayer("H7000000903", "何试卡", 1)); err == nil {
			t.Error("another form of a replaced permit has opened an account")
		}
	})
}

// TestDuplicatesAreReported: two stored forms of a permit keep their own money, and raise one alarm. A renewal
// that was entered as a new number is no duplicate.
func TestDuplicatesAreReported(t *testing.T) {
	t.Parallel()
	c := regiontest.Config{Format: ledger.FormatCauses, RotationLook: time.Second}
	runFederation(t, c, func(t *testing.T, w *testFederation) {
		long, short := permitPayer("H7000000901", "何试卡", 500_00), permitPayer("H70000009", "何试卡", 700_00)
		old, renewed := permitPayer("H7000002001", "何试换", 100_00), permitPayer("H7000002002", "何试换", 0)
		for _, p := range []regiontest.Person{long, short, old} {
			w.storeAsWritten(p)
		}
		w.storeRenewalAsWritten(old, renewed)
		w.upgradeAll()
		w.runStartChecks(w.bj)
		causes := w.listDuplicates(w.bj)
		if len(causes) != 1 || !strings.Contains(causes[0], "何** H********01") || !strings.Contains(causes[0], "H******09") {
			t.Errorf("the alarms: %q", causes)
		}
		w.rotateTokens(w.bj)
		w.wantBalance(500_00, long)
		w.wantBalance(700_00, short)
		w.wantBalance(100_00, renewed, old, permitPayer("H70000020", "何试换", 0))
	})
}

// TestFormsInACore: a core system that knows exactly one form serves all of them, also after a renewal that
// nobody has entered. A duplicate cannot reach the account, and an event merges it.
func TestFormsInACore(t *testing.T) {
	t.Parallel()
	core := &renumberingCore{SimCore: adaptertest.NewCore(1, time.Now, adaptertest.Faults{})}
	c := regiontest.Config{Cores: map[federation.Region]adapters.Core{beijing: core}}
	runFederation(t, c, func(t *testing.T, w *testFederation) {
		payer, written := permitPayer("H7000000903", "ANNA EXAMPLE", 0), permitPayer("H70000009", "ANNA EXAMPLE", 0)
		card := permitPayer("810000198001010014", "何试双", 0)
		for _, p := range []regiontest.Person{payer, card} {
			core.AddPerson(ledger.CorePerson(p.Identity()), adapters.Account{Scheme: 310, Status: 1, Balance: 1000_00})
		}
		kin, other := regiontest.NewResident(string(fuzhou), "周小宝", 40), regiontest.NewResident(string(fuzhou), "周小贝", 41)
		w.openAccounts(kin, other)
		w.makeGrant(written, kin)
		card.IDType = client.IDTypeResident
		w.makeGrant(card, other)
		written.Name = "Anna Example"
		_, err := w.bj.MakeGrant(t.Context(), written, kin)
		wantRefusal(t, err, code.DuplicateGrant)
		w.captureAll(w.sh, w.makePayment(w.sh, kin, "10.00"))
		w.captureAll(w.sh, w.makePayment(w.sh, other, "10.00"))
		core.change(payer.IDNumber, "H7000000904", false)
		w.captureAll(w.sh, w.makePayment(w.sh, kin, "20.00"))
		w.wantBalance(970_00, payer, written)

		// A region of release 0.3.0 could store a third form as another person.
		duplicate := permitPayer("H7000000901", "ANNA EXAMPLE", 0)
		who, _ := w.bj.Vault.Person(duplicate.Identity(), w.bj.Vault.NewPersonNumber())
		tokens, _ := w.bj.Vault.WrittenTokens(duplicate.Identity())
		who.SetTokens(tokens)
		if _, err = w.bj.Put(t.Context(), &ledger.EnterLifeEvents{Events: []ledger.LifeEvent{
			{Number: "1", Kind: ledger.LifeNewName, Person: who, New: &who, InCore: true, Confirmed: true},
		}}); err != nil {
			t.Fatal(err)
		}
		_, err = w.bj.MakeGrant(t.Context(), duplicate, other)
		wantRefusal(t, err, code.IdentityMismatch)
		w.enterEvent("", ledger.LifeNewNumber, duplicate, new(permitPayer("H7000000904", "ANNA EXAMPLE", 0)))
		w.wantBalance(970_00, payer, written, duplicate)
		w.captureAll(w.sh, w.makePayment(w.sh, kin, "5.00"))
	})
}
