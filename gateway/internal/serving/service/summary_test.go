package service_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

func asWalletOf(limit string) func(*client.GrantRequest) {
	return func(f *client.GrantRequest) { f.Funding, f.Limit = "virtual_limit", limit }
}

// wantSummary compares a beneficiary's summary with one line for each grant, followed by the missing regions.
func (w *testFederation) wantSummary(who regiontest.Person, want ...string) client.Summary {
	w.t.Helper()
	s, err := w.regionByCode(who.Region).Service.Summary(w.t.Context(), who.Identity())
	var got []string
	for _, g := range s.Grants {
		line := fmt.Sprint(g.Payer.Region, " ", g.Status, " usable=", g.Usable, " ", g.LimitLeft, " ", g.Available, " ",
			g.LimitedBy)
		if !g.Confirmed {
			line += " unconfirmed"
		}
		if g.Reason != nil {
			line += " reason=" + g.Reason.Code
		}
		got = append(got, strings.Join(strings.Fields(line), " "))
	}
	if got = append(got, s.Missing...); err != nil || !slices.Equal(got, want) {
		w.t.Errorf("summary: %v\n got %q\nwant %q", err, got, want)
	}
	return s
}

// TestSummary: the grants appear in the order of use with what is left in each wallet, and a direct-debit grant
// looks the same whatever its payer's balance is.
func TestSummary(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		mother := regiontest.NewResident("350100", "林秀兰", 1)
		son := regiontest.NewEmployee("110000", "王建国", 2, 4321_00)
		daughter, poor := regiontest.NewEmployee("310000", "林丽", 3, 8765_00), regiontest.NewEmployee("350100", "林海", 4, 0)
		w.openAccounts(mother, son, daughter, poor)
		w.wantSummary(mother)
		wallet := w.makeGrant(son, mother, asWalletOf("500.00"),
			func(f *client.GrantRequest) { f.PerPaymentLimit = "300.00" })
		letPass(time.Second)
		direct := w.makeGrant(daughter, mother, func(f *client.GrantRequest) { f.AnnualLimit = "100.00" })
		letPass(time.Second)
		empty := w.makeGrant(poor, mother)
		s := w.wantSummary(mother, "110000 active usable=true 500.00 300.00 payment_limit", "310000 active usable=true",
			"350100 active usable=true")
		text, _ := json.Marshal(s)
		for _, secret := range []string{son.IDNumber, son.Name, "4321.", "3821.", "8765."} {
			if strings.Contains(string(text), secret) {
				t.Errorf("%s is in %s", secret, text)
			}
		}
		w.makePayment(w.sh, mother, "300.00")
		w.wantSummary(mother, "110000 active usable=true 200.00 200.00 balance_insufficient", "310000 active usable=true",
			"350100 active usable=true")
		w.makePayment(w.sh, mother, "300.00")
		order := client.OrderRequest{Beneficiary: mother.Person, Grants: []string{direct, wallet}}
		if _, _, err := w.fz.Service.SetOrder(t.Context(), w.nextKey(), order); err != nil {
			t.Fatal(err)
		}
		if _, _, err := w.fz.Service.RevokeGrant(t.Context(), w.nextKey(), empty); err != nil {
			t.Fatal(err)
		}
		s = w.wantSummary(mother, "310000 active usable=false reason=grant_annual_limit",
			"110000 active usable=false 0.00 0.00 balance_insufficient reason=balance_insufficient")
		if r := s.Grants[1].Reason; !strings.Contains(r.Message, "used up") || r.Hotline != "010-12393" {
			t.Errorf("%+v", r)
		}
		_, err := w.bj.Service.Summary(t.Context(), mother.Identity())
		wantRefusal(t, err, code.NotHomeRegion)
		mother.Name = "林无此人"
		_, err = w.fz.Service.Summary(t.Context(), mother.Identity())
		wantRefusal(t, err, code.IdentityMismatch)
	})
}

// TestSummaryOfWallets: a wallet that was bound first is empty, and a monthly limit lowers what is
// available.
func TestSummaryOfWallets(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		mother := regiontest.NewResident("350100", "林秀兰", 1)
		son, daughter := regiontest.NewEmployee("110000", "王建国", 2, 1000_00), regiontest.NewEmployee("310000", "林丽", 3,
			1000_00)
		w.openAccounts(mother, son, daughter)
		w.makeGrant(son, mother, asWalletOf(""))
		letPass(time.Second)
		w.makeGrant(daughter, mother, asWalletOf("500.00"), func(f *client.GrantRequest) { f.MonthlyLimit = "100.00" })
		w.makePayment(w.sh, mother, "30.00")
		s := w.wantSummary(mother, "110000 active usable=false 0.00 0.00 balance_insufficient reason=balance_insufficient",
			"310000 active usable=true 470.00 70.00 grant_monthly_limit")
		if s.Grants[0].Limit != "0.00" || s.Grants[1].MonthlyLimit != "100.00" {
			t.Errorf("%+v", s)
		}
	})
}

// TestSummaryAfterFundingRule: a grant that the rules no longer allow at the beneficiary's home is not
// shown as usable.
func TestSummaryAfterFundingRule(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		mother, son := regiontest.NewResident("350100", "林秀兰", 1), regiontest.NewEmployee("110000", "王建国", 2, 1000_00)
		w.openAccounts(mother, son)
		w.makeGrant(son, mother)
		rules := w.bj.Ledger.InForce().Rules.Versions()[0]
		rules.EffectiveFrom, rules.ScopeFundings = date.Of(time.Now()), []policy.ScopeFundings{
			{Scope: policy.ScopeCrossProvince, Fundings: []string{policy.FundingVirtualLimit}},
		}
		data, err := policy.EncodeRules(rules)
		if err == nil {
			_, err = w.bj.Put(t.Context(), &ledger.SetRules{Rules: data})
		}
		s, failed := w.fz.Service.Summary(t.Context(), mother.Identity())
		if err != nil || failed != nil || s.Grants[0].Usable || s.Grants[0].Reason.Code != "funding_not_allowed" {
			t.Errorf("%+v, %v, %v", s, err, failed)
		}
	})
}

// TestSummaryHidesTheQuota: in a later year the payer's quota limits a wallet's payments, but not its summary.
func TestSummaryHidesTheQuota(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		mother, son := regiontest.NewResident("110000", "林秀兰", 1), regiontest.NewEmployee("110000", "王建国", 2, 1000_00)
		w.openAccounts(mother, son)
		id := w.makeGrant(son, mother, asWalletOf("600.00"))
		err := w.bj.Vault.WithTokens(mother.Identity(), func(tokens ledger.Tokens) error {
			return w.bj.ReadState(func(v ledger.View) error {
				got, err := v.GrantStates(time.Now().AddDate(1, 0, 0), tokens, "110000", []string{id}, w.bj.Ledger.InForce())
				if err == nil && (got[0].Available != 600_00 || got[0].LimitedBy != code.BalanceInsufficient) {
					t.Errorf("%+v", got)
				}
				return err
			})
		})
		if err != nil {
			t.Fatal(err)
		}
	})
}

// TestSummaryWithRegionsDown: two silent regions together cost less than the timeout of one leg, in virtual
// time, and their grants are still listed.
func TestSummaryWithRegionsDown(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		mother := regiontest.NewResident("350100", "林秀兰", 1)
		w.openAccounts(mother)
		for _, region := range []string{"110000", "310000", "350100"} {
			payer := regiontest.NewEmployee(region, "王建国", 2, 9000_00)
			w.openAccounts(payer)
			w.makeGrant(payer, mother, asWalletOf("50.00"))
			letPass(time.Second)
		}
		w.Bus.Cut(federation.Lane{From: beijing, To: fuzhou})
		w.Bus.Cut(federation.Lane{From: shanghai, To: fuzhou})
		for range 4 { // at first the regions still count as reachable
			began := time.Now()
			w.wantSummary(mother, "110000 active usable=true unconfirmed reason=region_unreachable",
				"310000 active usable=true unconfirmed reason=region_unreachable",
				"350100 active usable=true 50.00 50.00 balance_insufficient", "110000", "310000")
			if took := time.Since(began); took >= payment.LegWait {
				t.Errorf("the summary took %v", took)
			}
		}
	})
}

// TestSummaryWithACore: a wallet's remaining amount is shown while the payer's core system is down.
func TestSummaryWithACore(t *testing.T) {
	t.Parallel()
	sim := adaptertest.NewCore(5, time.Now, adaptertest.Faults{})
	config := regiontest.Config{Cores: map[federation.Region]adapters.Core{beijing: sim}}
	runFederation(t, config, func(_ *testing.T, w *testFederation) {
		mother, son := regiontest.NewResident("310000", "林秀兰", 1), regiontest.NewEmployee("110000", "王建国", 2, 0)
		sim.AddPerson(ledger.CorePerson(son.Identity()), adapters.Account{
			Scheme: adapters.SchemeEmployee, Status: adapters.StatusNormal, Balance: 1000_00,
		})
		w.openAccounts(mother)
		w.makeGrant(son, mother, asWalletOf("50.00"))
		letPass(time.Second)
		w.wantSummary(mother, "110000 active usable=true 50.00 50.00 balance_insufficient")
		sim.SetFaults(adaptertest.Faults{Down: true})
		w.wantSummary(mother, "110000 active usable=false 50.00 0.00 core_unavailable reason=core_unavailable")
	})
}

// TestDeclineReason: a declined payment, its later reads and its quote have the same reason. A wallet's message
// does not mention the payer's account.
func TestDeclineReason(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		mother := regiontest.NewResident("350100", "林秀兰", 1)
		son, poor := regiontest.NewEmployee("110000", "王建国", 2, 1000_00), regiontest.NewEmployee("350100", "林海", 4, 0)
		w.openAccounts(mother, son, poor)
		whole := func(f *client.PaymentRequest) { *f.AllowPartial = false }
		want := func(reason, words string) {
			t.Helper()
			request := w.sh.PaymentRequest(mother, "quoted", "60.00")
			whole(&request)
			quote, _ := w.sh.Service.Quote(t.Context(), request)
			made := w.makePayment(w.sh, mother, "60.00", whole)
			read, _ := w.sh.Service.Payment(t.Context(), made.PaymentID)
			for _, p := range []client.Payment{quote, made, read} {
				r := p.DeclineReason
				if r == nil || r.Code != reason || !strings.Contains(r.Message, words) || r.MessageZH == "" ||
					r.Hotline != "021-12393" ||
					reason != client.ReasonNoActiveGrant && p.Declines[len(p.Declines)-1].Message != r.Message {
					t.Errorf("got %+v and %+v, want %s with %q", r, p.Declines, reason, words)
				}
			}
		}
		want(client.ReasonNoActiveGrant, "no grant")
		direct := w.makeGrant(poor, mother)
		want("balance_insufficient", "personal account")
		suspend := client.GrantPatch{Status: "suspended"}
		if _, _, err := w.fz.Service.PatchGrant(t.Context(), w.nextKey(), direct, suspend); err != nil {
			t.Fatal(err)
		}
		want(client.ReasonNoActiveGrant, "no grant")
		letPass(time.Second)
		w.makeGrant(son, mother, asWalletOf("50.00"))
		want("balance_insufficient", "shared amount that is left")
		if p := w.makePayment(w.sh, mother, "50.00"); p.Status != client.PaymentHeld || p.DeclineReason != nil {
			t.Errorf("%+v", p)
		}
		want("balance_insufficient", "shared amount is used up")
	})
}

// TestRegionsAndRules: an app can read which regions are open, and the rules for wallets and premiums.
func TestRegionsAndRules(t *testing.T) {
	t.Parallel()
	config := regiontest.Config{Rules: func(_ federation.Region, r *policy.Rules) {
		if r.Region == string(fuzhou) {
			r.Pairs = []policy.Pair{{Region: string(shanghai), From: r.EffectiveFrom}}
			r.WalletFirst, r.TopUps = true, policy.TopUpLimits{AmountMax: 500_00, PerDayMax: 3}
		}
	}}
	runFederation(t, config, func(t *testing.T, w *testFederation) {
		list, err := w.fz.Service.Regions(t.Context())
		const want = "[{110000 pool 110000 false []} {310000 pool 310000 true []} {350100 pool 350100 true []}]"
		if got := fmt.Sprint(list.Regions); err != nil || got != want {
			t.Errorf("%s, %v", got, err)
		}
		r, err := w.fz.Service.Rules(t.Context())
		premium := client.PremiumRule{Amount: "400.00", SeasonFrom: "09-01", SeasonTo: "12-31", InsuredYear: 2000}
		if err != nil || r.Premiums["resident_premium"] != premium || r.EmergencyDays != 14 || r.Consent != "payer" ||
			!r.WalletFirst || r.KinAccountCode != "accept" || r.TopUps != (client.TopUpRules{
			AmountMax: "500.00", PerDayMax: 3,
		}) {
			t.Errorf("%+v, %v", r, err)
		}
	})
}
