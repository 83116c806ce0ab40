package ledger_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/fsm/ledger"
)

// withWalletRegions has a son with 1000.00, of which Beijing shares 600.00 in the year, and his mother in Fuzhou.
func withWalletRegions(t *testing.T, change func(*policy.Rules)) *fed {
	t.Helper()
	f := federationOf(t, beijing, shanghai, fuzhou)
	for _, r := range []federation.Region{beijing, shanghai, fuzhou} {
		f.must(r, &ledger.Upgrade{Format: ledger.FormatWallet})
	}
	if change != nil {
		f.must(beijing, f.changedRules(change))
	}
	f.son = f.live("Son", beijing, employee(1000_00, 1000_00))
	f.mother = f.live("Mother", fuzhou, resident())
	return f
}

// changedRules returns the command for a version of Beijing's rules that takes effect today.
func (f *fed) changedRules(change func(*policy.Rules)) *ledger.SetRules {
	f.t.Helper()
	rules, err := rulebook.LoadBuiltIn(string(beijing))
	if err != nil {
		f.t.Fatal(err)
	}
	rules.EffectiveFrom = date.Of(f.now)
	change(&rules)
	data, err := policy.EncodeRules(rules)
	if err != nil {
		f.t.Fatal(err)
	}
	return &ledger.SetRules{Rules: data}
}

func (f *fed) topUpCommand(id string, amount money.Amount) *ledger.MakeTopUp {
	r := f.request()
	return &ledger.MakeTopUp{Request: r, TopUpID: "t-110000-" + r.ID, GrantID: id, Amount: amount}
}

// moveTo sets the clock and renews the directory.
func (f *fed) moveTo(t time.Time) {
	f.at(t)
	f.directory(nil)
}

// wantQuotaUsed compares what the son has used of the quotas of 2026, 2027 and so on.
func (f *fed) wantQuotaUsed(want ...money.Amount) {
	f.t.Helper()
	for i, amount := range want {
		at := time.Date(2026+i, 12, 1, 0, 0, 0, 0, time.UTC)
		q, err := f.view(beijing).Quota(at, f.number(beijing, f.son), ledger.Facts{},
			f.regions[beijing].nodes[0].l.InForce(), nil)
		if err != nil || q.LimitFacts.UsedYear != amount {
			f.t.Fatalf("%d: %s used, want %s (%v)", q.Year, q.LimitFacts.UsedYear, amount, err)
		}
	}
}

// TestTopUps: a wallet starts empty, each top-up is added once and within the limits, and the rest returns.
func TestTopUps(t *testing.T) {
	t.Parallel()
	f := withWalletRegions(t, nil)
	id := f.grantsWith(f.son, f.mother, virtual(0))
	f.want(f.pays(shanghai, f.mother, "1.00"), "declined 0.00/1.00; 110000 declined 0.00; -110000 balance_insufficient")
	first := f.topUpCommand(id, 200_00)
	f.must(beijing, first)
	if out := f.apply(beijing, first); !out.Replay || out.ID != first.TopUpID {
		t.Fatalf("the retry: %+v", out)
	}
	f.refuses(beijing, f.topUpCommand(id, 400_01), code.AnnualQuota)
	f.refuses(beijing, f.topUpCommand(id, 0), code.InvalidAmount)
	f.refuses(beijing, f.topUpCommand("g-110000-none", 1), code.NotFound)
	f.refuses(beijing, f.topUpCommand(f.grants(f.son, f.live("Aunt", fuzhou, resident())), 1), code.WrongState)
	f.must(beijing, f.topUpCommand(id, 400_00))
	f.flow()
	f.wantReserve(id, 600_00, 600_00)
	if x, err := f.view(fuzhou).IndexRecord(id); err != nil || x.Limit != 600_00 {
		t.Fatalf("the beneficiary's home has %+v, %v", x, err)
	}
	f.confirms(f.pays(shanghai, f.mother, "250.00"), "250.00")
	f.flow()
	f.setStanding(f.son, policy.SchemeEmployee, policy.StatusSuspended)
	f.refuses(beijing, f.topUpCommand(id, 1), code.PayerNotInsured)
	f.wantReserve(id, 350_00, 350_00)
	f.must(beijing, &ledger.RevokeGrant{Request: f.request(), GrantID: id})
	f.refuses(beijing, f.topUpCommand(id, 1), code.WrongState)
	f.wantReserve(id, 0, 0)
	f.wantQuotaUsed(250_00)
}

// TestTopUpRule: the rule top_ups limits the amount and the payer's daily number, also for a first amount.
func TestTopUpRule(t *testing.T) {
	t.Parallel()
	f := withWalletRegions(t, func(r *policy.Rules) { r.TopUps = policy.TopUpLimits{AmountMax: 50_00, PerDayMax: 2} })
	terms := f.terms(beijing)
	virtual(50_01)(&terms)
	f.refuses(beijing, f.grantCommand(f.son, f.mother, terms), code.TopUpLimit)
	id := f.grantsWith(f.son, f.mother, virtual(50_00))
	other := f.grantsWith(f.son, f.live("Aunt", fuzhou, resident()), virtual(0))
	f.refuses(beijing, f.topUpCommand(id, 50_01), code.TopUpLimit)
	f.must(beijing, f.topUpCommand(id, 7_00))
	f.refuses(beijing, f.topUpCommand(other, 1), code.TopUpLimit)
	f.pass(24 * time.Hour)
	f.must(beijing, f.topUpCommand(other, 1))
	list, err := f.view(beijing).TopUps(f.grant(id))
	if err != nil || len(list) != 2 || list[0].Amount != 50_00 || list[1].Amount != 7_00 {
		t.Fatalf("%+v, %v", list, err)
	}
}

// TestWalletOfSeveralYears: money counts in the year of its top-up, and returns to that year.
func TestWalletOfSeveralYears(t *testing.T) {
	t.Parallel()
	f := withWalletRegions(t, nil)
	id := f.grantsWith(f.son, f.mother, virtual(400_00))
	old := f.pays(shanghai, f.mother, "100.00")
	f.confirms(old, "100.00")
	f.flow()
	f.moveTo(newYear) // the quota of 2027 is 60% of 900.00
	f.must(beijing, f.topUpCommand(id, 500_00))
	f.wantQuotaUsed(400_00, 500_00)

	p := f.pays(shanghai, f.mother, "800.00")
	f.want(p, "held 540.00/800.00; 110000 placed 540.00 annual_quota")
	f.wantQuotaUsed(360_00, 540_00)
	f.cancels(p)
	f.flow()
	f.wantQuotaUsed(400_00, 500_00)

	p = f.pays(shanghai, f.mother, "530.00")
	f.confirms(p, "510.00")
	f.flow()
	f.wantQuotaUsed(390_00, 510_00)
	f.givesBack(p, "30.00")
	f.givesBack(old, "50.00")
	f.wantQuotaUsed(400_00, 500_00)
	f.wantReserve(id, 370_00, 370_00)

	f.moveTo(newYear.AddDate(1, 0, 0))
	f.must(beijing, f.topUpCommand(id, 10_00))
	f.wantQuotaUsed(400_00, 500_00, 10_00)
	f.must(beijing, &ledger.RevokeGrant{Request: f.request(), GrantID: id})
	f.wantQuotaUsed(50_00, 480_00, 0)
}

// TestMonthlyLimit: the limit counts the whole calendar month. An older visit region gets a code that it
// knows.
func TestMonthlyLimit(t *testing.T) {
	t.Parallel()
	f := withWalletRegions(t, nil)
	id := f.grants(f.son, f.mother)
	first := f.pays(beijing, f.mother, "60.00")
	f.confirms(first, "60.00")
	f.must(beijing, ledger.NewChangeGrant(f.request(), id, grant.Patch{MonthlyLimit: new(money.Amount(100_00))}))
	f.flow()
	p := f.pays(beijing, f.mother, "60.00")
	f.want(p, "held 40.00/60.00; 110000 placed 40.00 grant_monthly_limit")
	f.confirms(p, "40.00")
	f.want(f.pays(shanghai, f.mother, "1.00"), "declined 0.00/1.00; 110000 declined 0.00; -110000 grant_annual_limit")
	if x, err := f.view(fuzhou).IndexRecord(id); err != nil || x.Monthly != 100_00 {
		t.Fatalf("the beneficiary's home has %+v, %v", x, err)
	}
	f.moveTo(newYear.AddDate(0, 0, -1))
	f.givesBack(first, "60.00") // frees the month of the payment
	f.want(f.pays(beijing, f.mother, "200.00"), "held 100.00/200.00; 110000 placed 100.00 grant_monthly_limit")
	f.must(beijing, ledger.NewChangeGrant(f.request(), id, grant.Patch{MonthlyLimit: new(money.Amount(0))}))
	f.want(f.pays(beijing, f.mother, "200.00"), "held 200.00/200.00; 110000 placed 200.00")
}

// TestBenefitYear: the quota and the opening balance turn on the region's day, and a grant's annual limit turns
// on 1 January. The day cannot change once there are holds.
func TestBenefitYear(t *testing.T) {
	t.Parallel()
	f := withWalletRegions(t, func(r *policy.Rules) { r.YearStarts = 701 })
	f.refuses(beijing, f.changedRules(func(r *policy.Rules) { r.EffectiveFrom++ }), code.InvalidRequest)
	f.grantsWith(f.son, f.mother, func(t *grant.Terms) { t.AnnualLimit = 400_00 })
	takes := func(amount, why string) {
		t.Helper()
		p := f.pays(shanghai, f.mother, "900.00")
		f.want(p, fmt.Sprintf("held %s/900.00; 110000 placed %[1]s %s", amount, why))
		f.confirms(p, amount)
		f.flow()
	}
	takes("400.00", "grant_annual_limit")
	f.refuses(beijing, f.changedRules(func(*policy.Rules) {}), code.WrongState)
	f.moveTo(newYear)
	takes("200.00", "annual_quota")
	f.moveTo(newYear.AddDate(0, 0, 181)) // 1 July; the quota is 60% of 400.00
	takes("200.00", "grant_annual_limit")
	f.wantQuotaUsed(600_00, 200_00)
	a, _, err := f.view(beijing).Account(f.number(beijing, f.son))
	if err != nil || a.Year != 2027 || a.Opening != 400_00 {
		t.Fatalf("%+v, %v", a, err)
	}
}

// TestEmptyWalletWaitsForTheFormat: nodes of the previous release refuse such a grant, so newer nodes must too.
func TestEmptyWalletWaitsForTheFormat(t *testing.T) {
	t.Parallel()
	f := federationOf(t, beijing)
	terms := f.terms(beijing)
	virtual(0)(&terms)
	son, mother := f.live("Son", beijing, employee(1, 1)), f.live("Mother", beijing, resident())
	f.refuses(beijing, f.grantCommand(son, mother, terms), code.InvalidRequest)
}
