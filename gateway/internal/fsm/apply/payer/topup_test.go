package payer_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// moveTo sets the clock and renews the directory.
func moveTo(f *ledgertest.Federation, t time.Time) {
	at(f, t)
	f.Directory(nil)
}

// wantQuotaUsed compares what the son has used of the quotas of 2026, 2027 and so on.
func wantQuotaUsed(f *ledgertest.Federation, want ...money.Amount) {
	f.T.Helper()
	for i, amount := range want {
		at := time.Date(2026+i, 12, 1, 0, 0, 0, 0, time.UTC)
		q, err := f.View(beijing).Quota(at, f.Number(beijing, f.Son), ledger.Facts{},
			f.Regions[beijing].Nodes[0].Machine.InForce(), nil)
		if err != nil || q.LimitFacts.UsedYear != amount {
			f.T.Fatalf("%d: %s used, want %s (%v)", q.Year, q.LimitFacts.UsedYear, amount, err)
		}
	}
}

// TestTopUps: a wallet starts empty, each top-up is added once and within the limits, and the rest returns.
func TestTopUps(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithWalletRegions(t, nil)
	id := f.GrantsWith(f.Son, f.Mother, ledgertest.Virtual(0))
	f.Want(f.Pays(shanghai, f.Mother, "1.00"), "declined 0.00/1.00; 110000 declined 0.00; -110000 balance_insufficient")
	first := f.TopUpCommand(id, 200_00)
	f.Must(beijing, first)
	if out := f.Apply(beijing, first); !out.Replay || out.ID != first.TopUpID {
		t.Fatalf("the retry: %+v", out)
	}
	f.Refuses(beijing, f.TopUpCommand(id, 400_01), code.AnnualQuota)
	f.Refuses(beijing, f.TopUpCommand(id, 0), code.InvalidAmount)
	f.Refuses(beijing, f.TopUpCommand("g-110000-none", 1), code.NotFound)
	f.Refuses(beijing, f.TopUpCommand(f.Grants(f.Son, f.Live("Aunt", fuzhou, ledgertest.Resident())), 1), code.WrongState)
	f.Must(beijing, f.TopUpCommand(id, 400_00))
	f.Flow()
	wantReserve(f, id, 600_00, 600_00)
	if x, err := f.View(fuzhou).IndexRecord(id); err != nil || x.Limit != 600_00 {
		t.Fatalf("the beneficiary's home has %+v, %v", x, err)
	}
	f.Confirms(f.Pays(shanghai, f.Mother, "250.00"), "250.00")
	f.Flow()
	f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusSuspended)
	f.Refuses(beijing, f.TopUpCommand(id, 1), code.PayerNotInsured)
	wantReserve(f, id, 350_00, 350_00)
	f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: id})
	f.Refuses(beijing, f.TopUpCommand(id, 1), code.WrongState)
	wantReserve(f, id, 0, 0)
	wantQuotaUsed(f, 250_00)
}

// TestTopUpRule: the rule top_ups limits the amount and the payer's daily number, also for a first amount.
func TestTopUpRule(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithWalletRegions(t, func(r *policy.Rules) {
		r.TopUps = policy.TopUpLimits{AmountMax: 50_00, PerDayMax: 2}
	})
	terms := f.Terms(beijing)
	ledgertest.Virtual(50_01)(&terms)
	f.Refuses(beijing, f.GrantCommand(f.Son, f.Mother, terms), code.TopUpLimit)
	id := f.GrantsWith(f.Son, f.Mother, ledgertest.Virtual(50_00))
	other := f.GrantsWith(f.Son, f.Live("Aunt", fuzhou, ledgertest.Resident()), ledgertest.Virtual(0))
	f.Refuses(beijing, f.TopUpCommand(id, 50_01), code.TopUpLimit)
	f.Must(beijing, f.TopUpCommand(id, 7_00))
	f.Refuses(beijing, f.TopUpCommand(other, 1), code.TopUpLimit)
	f.Pass(24 * time.Hour)
	f.Must(beijing, f.TopUpCommand(other, 1))
	list, err := f.View(beijing).TopUps(f.Grant(id))
	if err != nil || len(list) != 2 || list[0].Amount != 50_00 || list[1].Amount != 7_00 {
		t.Fatalf("%+v, %v", list, err)
	}
}

// TestWalletOfSeveralYears: money counts in the year of its top-up, even after a payment has drawn
// it. A payment draws the newest money first, and returns the oldest first.
func TestWalletOfSeveralYears(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithWalletRegions(t, nil)
	id := f.GrantsWith(f.Son, f.Mother, ledgertest.Virtual(400_00))
	old := f.Pays(shanghai, f.Mother, "100.00")
	f.Confirms(old, "100.00")
	f.Flow()
	moveTo(f, newYear) // the quota of 2027 is 60% of 900.00
	f.Must(beijing, f.TopUpCommand(id, 500_00))
	wantQuotaUsed(f, 400_00, 500_00)

	p := f.Pays(shanghai, f.Mother, "800.00")
	f.Want(p, "held 800.00/800.00; 110000 placed 800.00")
	wantQuotaUsed(f, 400_00, 500_00)
	f.Cancels(p)
	f.Flow()
	wantQuotaUsed(f, 400_00, 500_00)

	p = f.Pays(shanghai, f.Mother, "530.00")
	f.Confirms(p, "510.00")
	f.Flow()
	wantQuotaUsed(f, 400_00, 500_00)
	givesBack(f, p, "30.00")
	givesBack(f, old, "50.00")
	wantQuotaUsed(f, 400_00, 500_00)
	wantReserve(f, id, 370_00, 370_00)

	moveTo(f, newYear.AddDate(1, 0, 0))
	f.Must(beijing, f.TopUpCommand(id, 10_00))
	wantQuotaUsed(f, 400_00, 500_00, 10_00)
	f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: id})
	wantQuotaUsed(f, 50_00, 480_00, 0)
}

// TestMonthlyLimit: the limit counts the whole calendar month.
func TestMonthlyLimit(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithWalletRegions(t, nil)
	id := f.Grants(f.Son, f.Mother)
	first := f.Pays(beijing, f.Mother, "60.00")
	f.Confirms(first, "60.00")
	f.Must(beijing, ledger.NewChangeGrant(f.Request(), id, grant.Patch{MonthlyLimit: new(money.Amount(100_00))}))
	f.Flow()
	p := f.Pays(beijing, f.Mother, "60.00")
	f.Want(p, "held 40.00/60.00; 110000 placed 40.00 grant_monthly_limit")
	f.Confirms(p, "40.00")
	f.Want(f.Pays(shanghai, f.Mother, "1.00"), "declined 0.00/1.00; 110000 declined 0.00; -110000 grant_monthly_limit")
	if x, err := f.View(fuzhou).IndexRecord(id); err != nil || x.Monthly != 100_00 {
		t.Fatalf("the beneficiary's home has %+v, %v", x, err)
	}
	moveTo(f, newYear.AddDate(0, 0, -1))
	givesBack(f, first, "60.00") // frees the month of the payment
	f.Want(f.Pays(beijing, f.Mother, "200.00"), "held 100.00/200.00; 110000 placed 100.00 grant_monthly_limit")
	f.Must(beijing, ledger.NewChangeGrant(f.Request(), id, grant.Patch{MonthlyLimit: new(money.Amount(0))}))
	f.Want(f.Pays(beijing, f.Mother, "200.00"), "held 200.00/200.00; 110000 placed 200.00")
}

// TestReplayedMonthlyLimitHasTheOldCode: a visit region from before wallets got a code that it knew.
func TestReplayedMonthlyLimitHasTheOldCode(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(ledgertest.AtFormat(t, ledger.FormatWallet), beijing, shanghai)
	f.Protocol = federation.ProtocolWallet - 1
	son := f.Live("Son", beijing, ledgertest.Employee(1000_00, 1000_00))
	mother := f.Live("Mother", shanghai, ledgertest.Resident())
	f.GrantsWith(son, mother, func(terms *grant.Terms) { terms.MonthlyLimit = 100_00 })
	f.Pays(shanghai, mother, "100.00")
	f.Want(f.Pays(shanghai, mother, "1.00"), "declined 0.00/1.00; 110000 declined 0.00; -110000 grant_annual_limit")
}

// TestBenefitYear: the quota and the opening balance turn on the region's day, and a grant's annual limit turns
// on 1 January. The day cannot change once there are holds.
func TestBenefitYear(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithWalletRegions(t, func(r *policy.Rules) { r.YearStarts = 701 })
	f.Refuses(beijing, f.ChangedRules(func(r *policy.Rules) { r.EffectiveFrom++ }), code.InvalidRequest)
	f.GrantsWith(f.Son, f.Mother, func(t *grant.Terms) { t.AnnualLimit = 400_00 })
	takes := func(amount, why string) {
		t.Helper()
		p := f.Pays(shanghai, f.Mother, "900.00")
		f.Want(p, fmt.Sprintf("held %s/900.00; 110000 placed %[1]s %s", amount, why))
		f.Confirms(p, amount)
		f.Flow()
	}
	takes("400.00", "grant_annual_limit")
	f.Refuses(beijing, f.ChangedRules(func(*policy.Rules) {}), code.WrongState)
	moveTo(f, newYear)
	takes("200.00", "annual_quota")
	moveTo(f, newYear.AddDate(0, 0, 181)) // 1 July; the quota is 60% of 400.00
	takes("200.00", "grant_annual_limit")
	wantQuotaUsed(f, 600_00, 200_00)
	a, _, err := f.View(beijing).Account(f.Number(beijing, f.Son))
	if err != nil || a.Year != 2027 || a.Opening != 400_00 {
		t.Fatalf("%+v, %v", a, err)
	}
}

// TestEmptyWalletWaitsForTheFormat: earlier releases rejected such a grant, so a replay must too.
func TestEmptyWalletWaitsForTheFormat(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(ledgertest.AtFormat(t, ledger.FormatWallet-1), beijing)
	terms := f.Terms(beijing)
	ledgertest.Virtual(0)(&terms)
	son, mother := f.Live("Son", beijing, ledgertest.Employee(1, 1)), f.Live("Mother", beijing, ledgertest.Resident())
	f.Refuses(beijing, f.GrantCommand(son, mother, terms), code.InvalidRequest)
}
