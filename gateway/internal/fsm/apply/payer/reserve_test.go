package payer_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"gongji/adapters"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// wantReserve: what is left of the virtual limit, what the Book holds of it under its newest reference, and what the
// account holds in all.
func wantReserve(f *ledgertest.Federation, id string, left, held money.Amount) {
	f.T.Helper()
	g := f.Grant(id)
	in, err := f.View(beijing).BookHold(g.ReserveRef())
	if err != nil {
		f.T.Fatal(err)
	}
	book := money.Amount(0)
	if in.State == adapters.HoldOpen {
		book = money.Amount(in.Held)
	}
	account, _, err := f.View(beijing).Account(string(g.Payer))
	if err != nil || g.Reserve.Left != left || book != left || account.Held != held {
		f.T.Fatalf("%s are left, the Book holds %s of it and %s in all; want %s and %s (%v)", g.Reserve.Left, book,
			account.Held, left, held, err)
	}
}

// TestReserve: the limit is held at once, payments draw from it, what they do not take comes back to it, and the
// rest goes back to the account and its quota when the grant ends.
func TestReserve(t *testing.T) {
	t.Parallel()
	f, id := ledgertest.WithReserve(t)
	wantReserve(f, id, 30000, 30000)
	p := f.Pays(shanghai, f.Mother, "100.00")
	f.Want(p, "held 100.00/100.00; 110000 placed 100.00")
	wantReserve(f, id, 20000, 30000)
	f.Confirms(p, "60.00")
	f.Flow()
	f.Want(p, "captured 100.00/100.00; 110000 captured 100.00 took 60.00")
	wantReserve(f, id, 24000, 24000)
	q := f.Pays(shanghai, f.Mother, "300.00") // more than is left
	f.Want(q, "held 240.00/300.00; 110000 placed 240.00 balance_insufficient")
	wantReserve(f, id, 0, 24000)
	f.Want(f.Pays(shanghai, f.Mother, "1.00"), "declined 0.00/1.00; 110000 declined 0.00; -110000 balance_insufficient")
	f.Cancels(q)
	f.Flow()
	wantReserve(f, id, 24000, 24000)

	// The quota has 600.00 less 60.00 taken and 240.00 reserved: 300.00 for somebody else.
	aunt := f.Live("Aunt", fuzhou, ledgertest.Resident())
	other := f.Grants(f.Son, aunt)
	r := f.Pays(shanghai, aunt, "400.00")
	f.Want(r, "held 300.00/400.00; 110000 placed 300.00 annual_quota")
	f.Cancels(r)
	f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: other})
	q = f.Pays(shanghai, f.Mother, "40.00")
	f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: id})
	f.Flow()
	wantReserve(f, id, 0, 4000) // the leg that is under way finishes
	f.Cancels(q)
	f.Flow()
	wantReserve(f, id, 0, 0)
	f.Grants(f.Son, aunt)
	f.Want(f.Pays(shanghai, aunt, "600.00"), "held 540.00/600.00; 110000 placed 540.00 annual_quota")
}

// TestReserveRefused: a limit that is not wholly there is refused with the limit's name, and nothing is made.
func TestReserveRefused(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing, fuzhou, "core:"+shanghai)
	son := f.Live("Son", beijing, ledgertest.Employee(100000, 100000))
	poor := f.Live("Poor", beijing, ledgertest.Employee(5000, 100000))
	keeps := f.Live("Keeps", fuzhou, ledgertest.Employee(250000, 1000000))
	mother := f.Live("Mother", fuzhou, ledgertest.Resident())
	asks := func(payer ledgertest.Someone, limit money.Amount) *ledger.MakeGrant {
		terms := f.Terms(payer.Home)
		ledgertest.Virtual(limit)(&terms)
		return f.GrantCommand(payer, mother, terms)
	}
	f.Refuses(beijing, asks(son, 60001), code.AnnualQuota)
	f.Refuses(beijing, asks(poor, 5001), code.BalanceInsufficient)
	f.Refuses(fuzhou, asks(keeps, 50001), code.RetainedFloor)
	f.Must(beijing, asks(son, 60000))
	f.Must(beijing, asks(poor, 5000))
	f.Must(fuzhou, asks(keeps, 50000))

	outside := asks(ledgertest.Someone{Number: "110101199003070011", Name: "Out", Home: shanghai}, 100)
	outside.PayerFacts = new(ledgertest.Employee(20000, 20000))
	f.Must(shanghai, outside)
	second := f.GrantCommand(ledgertest.Someone{Number: "110101199003070011", Name: "Out", Home: shanghai}, son,
		outside.Terms)
	second.PayerFacts = new(ledgertest.Employee(199, 20000)) // the core does not hold the first limit yet
	f.Refuses(shanghai, second, code.BalanceInsufficient)
}

// TestReplayedReserveNeedsABook: before FormatCovers, a region with a core system rejected every virtual limit.
func TestReplayedReserveNeedsABook(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(ledgertest.AtFormat(t, ledger.FormatFirst), fuzhou, "core:"+shanghai)
	mother, terms := f.Live("Mother", fuzhou, ledgertest.Resident()), f.Terms(shanghai)
	ledgertest.Virtual(100)(&terms)
	c := f.GrantCommand(ledgertest.Someone{Number: "110101199003070011", Name: "Out", Home: shanghai}, mother, terms)
	c.PayerFacts = new(ledgertest.Employee(20000, 20000))
	f.Refuses(shanghai, c, code.NotSupported)
	f.UpgradeTo(ledger.FormatNotices)
	f.Refuses(shanghai, c, code.NotSupported)
	f.UpgradeTo(ledger.FormatCovers)
	f.Must(shanghai, c)
}

// TestReserveEnds: whatever ends the grant gives the rest back at once; a suspended grant keeps it.
func TestReserveEnds(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(f *ledgertest.Federation, id string){
		"revoked": func(f *ledgertest.Federation, id string) {
			f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: id})
		},
		"renounced": func(f *ledgertest.Federation, id string) {
			f.Must(fuzhou, &ledger.RenounceGrant{Request: f.Request(), GrantID: id})
		},
		"beneficiary gone": func(f *ledgertest.Federation, _ string) {
			f.SetStanding(f.Mother, policy.SchemeResident, policy.StatusTerminated)
			f.Must(fuzhou, &ledger.EndInsurance{Person: f.Number(fuzhou, f.Mother)})
		},
		"payer gone": func(f *ledgertest.Federation, _ string) {
			f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusTerminated)
			f.Pays(shanghai, f.Mother, "1.00")
		},
		"last day over": func(f *ledgertest.Federation, id string) {
			until := date.Of(f.Now).AddDays(2)
			f.Must(beijing, ledger.NewChangeGrant(f.Request(), id, grant.Patch{ValidUntil: &until}))
			f.Now = until.AddDays(1).Start().Add(-time.Second)
			f.Pass(0)
			wantReserve(f, id, 30000, 30000)
			f.Pass(time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, id := ledgertest.WithReserve(t)
			f.Must(beijing, ledger.NewChangeGrant(f.Request(), id, grant.Patch{Status: new(grant.StatusSuspended)}))
			wantReserve(f, id, 30000, 30000)
			f.Must(beijing, ledger.NewChangeGrant(f.Request(), id, grant.Patch{Status: new(grant.StatusActive)}))
			f.Flow()
			end(f, id)
			f.Flow()
			wantReserve(f, id, 0, 0)
			if g := f.Grant(id); !g.Status.Final() || g.Cause == "" {
				t.Errorf("%s %s", g.Status, g.Cause)
			}
		})
	}
}

// TestReserveOfSuspendedPayer: what a leg gives back returns to the wallet while its payer is suspended.
// The wallet pays nothing until the payer is insured again.
func TestReserveOfSuspendedPayer(t *testing.T) {
	t.Parallel()
	f, id := ledgertest.WithReserve(t)
	p := f.Pays(shanghai, f.Mother, "100.00")
	f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusSuspended)
	f.Cancels(p)
	f.Flow()
	wantReserve(f, id, 30000, 30000)
	f.Want(f.Pays(shanghai, f.Mother, "1.00"), "declined 0.00/1.00; 110000 declined 0.00; -110000 payer_not_insured")
	f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusNormal)
	p = f.Pays(shanghai, f.Mother, "300.00")
	f.Want(p, "held 300.00/300.00; 110000 placed 300.00")
	f.Cancels(p)
	f.Flow()
	f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusSuspended)
	f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: id})
	wantReserve(f, id, 0, 0)
}

// TestReserveOverTheYear: a reserve counts in the year in which it was made. A payment of another year
// that draws from it neither needs nor uses that year's quota.
func TestReserveOverTheYear(t *testing.T) {
	t.Parallel()
	f, id := ledgertest.WithReserve(t)
	aunt := f.Live("Aunt", fuzhou, ledgertest.Resident())
	f.Now = time.Date(2026, 12, 31, 15, 59, 0, 0, time.UTC) // 23:59 in Beijing
	f.Grants(f.Son, aunt)
	old := f.Pays(shanghai, f.Mother, "50.00")
	f.Now = time.Date(2026, 12, 31, 16, 0, 0, 0, time.UTC)
	f.Pass(time.Minute)
	f.Cancels(old) // back into the reserve of 2026
	f.Flow()
	wantReserve(f, id, 30000, 30000)

	// 2027: 1000.00 of balance, 600.00 to share; 500.00 are the aunt's.
	f.Want(f.Pays(shanghai, aunt, "500.00"), "held 500.00/500.00; 110000 placed 500.00")
	p := f.Pays(fuzhou, f.Mother, "200.00")
	f.Want(p, "held 200.00/200.00; 110000 placed 200.00")
	wantReserve(f, id, 10000, 80000)
	wantQuotaUsed(f, 300_00, 500_00)
	f.Confirms(p, "80.00")
	f.Flow()
	wantReserve(f, id, 22000, 72000)
	f.Want(f.Pays(fuzhou, f.Mother, "200.00"), "held 200.00/200.00; 110000 placed 200.00")
	f.Want(f.Pays(shanghai, aunt, "200.00"), "held 100.00/200.00; 110000 placed 100.00 annual_quota")
	wantQuotaUsed(f, 300_00, 600_00)
	f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: id})
	wantReserve(f, id, 0, 80000)
	wantQuotaUsed(f, 280_00, 600_00)
}

// TestReserveNeverLoses: whatever is granted, drawn, captured, released, refunded and ended, in any order: the
// reserve's hold and the legs' are all that the Book holds, and the account has what was not captured.
func TestReserveNeverLoses(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		f, id := ledgertest.WithReserve(t)
		var open []*ledger.PaymentRecord
		ids := []string{id}
		for range rapid.IntRange(1, 25).Draw(rt, "acts") {
			amount := money.Amount(rapid.Int64Range(1, 15000).Draw(rt, "amount"))
			switch rapid.SampledFrom([]string{"pay", "pay", "capture", "cancel", "end", "grant", "suspend", "back", "day"}).
				Draw(rt, "act") {
			case "pay":
				if p := f.Pays(shanghai, f.Mother, amount.String()); p.Held > 0 {
					open = append(open, p)
				}
			case "capture":
				if len(open) > 0 {
					p := f.Payment(open[0].ID)
					f.Confirms(p, min(amount, p.Held).String())
					open = open[1:]
				}
			case "cancel":
				if len(open) > 0 {
					f.Cancels(open[0])
					open = open[1:]
				}
			case "end":
				f.Apply(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: ids[len(ids)-1]})
			case "grant":
				terms := f.Terms(beijing)
				ledgertest.Virtual(amount)(&terms)
				if out := f.Apply(beijing, f.GrantCommand(f.Son, f.Mother, terms)); out.Code == "" {
					ids = append(ids, out.ID)
				}
			case "suspend":
				f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusSuspended)
			case "back":
				f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusNormal)
			case "day":
				f.Flow()
				f.Pass(time.Minute)
			}
			f.Flow()
			sumsUp(f, rt, ids)
		}
	})
}

// sumsUp checks the son's account against his holds and reserves.
func sumsUp(f *ledgertest.Federation, t *rapid.T, ids []string) {
	v := f.View(beijing)
	no := f.Number(beijing, f.Son)
	account, _, err := v.Account(no)
	if err != nil {
		t.Fatal(err)
	}
	var held, captured, quota money.Amount
	for _, id := range ids {
		g := f.Grant(id)
		held += g.Reserve.Left
		quota += g.Reserve.Left
		if g.Reserve.Left > g.Terms.Limit || g.Status.Final() && g.Reserve.Left > 0 {
			t.Fatalf("%s of %s are left of a grant that is %s", g.Reserve.Left, g.Terms.Limit, g.Status)
		}
	}
	err = v.Holds(func(h *ledger.HoldRecord) bool {
		if !h.State.Final() {
			held += h.Amount
		}
		captured += h.Captured
		quota += h.UsedAmount()
		return true
	})
	used, failed := v.UsedYear(no, date.YearOf(f.Now))
	if err != nil || failed != nil || account.Held != held || account.Balance != 100000-captured || used != quota {
		t.Fatalf("the Book has %s with %s held; %s captured and %s held are known, %s of %s count (%v, %v)",
			account.Balance, account.Held, captured, held, used, quota, err, failed)
	}
}
