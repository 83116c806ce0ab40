//go:build integration

package service_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// randomFamily is a random family: payers of random regions with random accounts, limits and histories.
type randomFamily struct {
	w      *testFederation
	rng    *rand.Rand
	child  regiontest.Person
	grants []string
}

func (w *testFederation) newRandomFamily(seed uint64) *randomFamily {
	c := &randomFamily{w: w, rng: rand.New(rand.NewPCG(seed, 1))}
	codes := []string{string(beijing), string(shanghai), string(fuzhou)}
	base := int(seed) * 10
	c.child = regiontest.NewResident(codes[c.rng.IntN(3)], "吴小天", base)
	if c.rng.IntN(3) == 0 {
		c.child = regiontest.NewEmployee(c.child.Region, "吴小天", base, money.Amount(c.rng.IntN(3000)))
	}
	w.openAccounts(c.child)
	for i := range 1 + c.rng.IntN(5) {
		code := codes[c.rng.IntN(3)]
		balance := money.Amount(c.rng.IntN(80_000))
		if code == string(fuzhou) && c.rng.IntN(3) > 0 {
			balance += 200_000
		}
		if c.rng.IntN(4) == 0 {
			balance += 150_000
		}
		p := regiontest.NewEmployee(code, "吴长辈", base+i+1, balance)
		p.Facts.Opening += money.Amount(c.rng.IntN(2) * c.rng.IntN(200_000)) // some was spent this year
		w.openAccounts(p)
		id, err := w.regionByCode(code).MakeGrant(w.t.Context(), p, c.child, c.randomLimits)
		if err != nil {
			w.t.Fatal(err)
		}
		if c.rng.IntN(6) == 0 {
			_, _, err = w.regionByCode(code).Service.PatchGrant(w.t.Context(), w.nextKey(), id,
				client.GrantPatch{Status: "suspended"})
		}
		if err != nil {
			w.t.Fatal(err)
		}
		c.grants = append(c.grants, id)
	}
	letPass(2 * time.Second)
	return c
}

func (c *randomFamily) randomLimits(f *client.GrantRequest) {
	if c.rng.IntN(3) == 0 {
		f.PerPaymentLimit = money.Amount(1 + c.rng.IntN(20_000)).String()
	}
	if c.rng.IntN(3) == 0 {
		f.AnnualLimit = money.Amount(1 + c.rng.IntN(30_000)).String()
	}
	if c.rng.IntN(8) == 0 {
		f.ValidFrom = date.Of(time.Now()).AddDays(3).String()
	}
}

// randomRequest is a random payment of the child's at a region.
func (c *randomFamily) randomRequest(r *regiontest.Region, visit string) client.PaymentRequest {
	asked := money.Amount(1 + c.rng.IntN(100_000))
	f := r.PaymentRequest(c.child, visit, asked.String())
	f.Bill.SelfBorne, f.Bill.Total = (asked + 3000).String(), (asked + 3000).String()
	f.Bill.OwnAccountPaid = "30.00"
	*f.AllowPartial = c.rng.IntN(3) > 0
	purposes := []string{"outpatient", "inpatient", "checkup", "emergency"}
	f.Purpose = purposes[c.rng.IntN(len(purposes))]
	if c.rng.IntN(4) == 0 {
		f.Grants = []string{"g-310000-unknown"}
		for _, i := range c.rng.Perm(len(c.grants)) {
			f.Grants = append(f.Grants, c.grants[i])
		}
	}
	return f
}

// commonFigures are what a quote and a payment have in common.
func commonFigures(p client.Payment) string {
	s := fmt.Sprintf("%s %s held %s cash %s", p.Status, p.Amount, p.Held, p.CashDue)
	for _, l := range p.Legs {
		s += fmt.Sprintf(" | %s %s %s %s %s by %q", l.GrantID, l.Region, l.Payer, l.Status, l.Amount, l.LimitedBy)
	}
	for _, d := range p.Declines {
		s += fmt.Sprintf(" | %s %s %s", d.GrantID, d.Region, d.Code)
	}
	return s
}

// TestQuoteEqualsPayment: whatever the family, the limits and what was used before, a quote says what a payment then
// does, and does nothing itself.
func TestQuoteEqualsPayment(t *testing.T) {
	t.Parallel()
	met := map[string]int{}
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		for seed := range uint64(60) {
			c := w.newRandomFamily(seed)
			for i := range 5 {
				c.compareQuote(t, fmt.Sprintf("%d-%d", seed, i), met)
			}
		}
	})
	for _, code := range []string{
		"held", "declined", "grant_not_active", "not_found", "balance_insufficient", "annual_quota", "retained_floor",
		"visit_limit", "payment_limit", "grant_annual_limit", "purpose_not_open",
	} {
		if met[code] == 0 {
			t.Errorf("no case met %s: %v", code, met)
		}
	}
}

func (c *randomFamily) compareQuote(t *testing.T, visit string, met map[string]int) {
	t.Helper()
	regions := []*regiontest.Region{c.w.bj, c.w.sh, c.w.fz}
	r := regions[c.rng.IntN(3)]
	f := c.randomRequest(r, visit)
	before := countRecords(t, regions)
	quoted, err := r.Service.Quote(t.Context(), f)
	if err != nil {
		t.Fatalf("%s: %v", visit, err)
	}
	if quoted.PaymentID != "" || quoted.DecideBy != "" || len(quoted.Legs) > 0 && quoted.Legs[0].HoldID != "" {
		t.Errorf("%s: a quote with ids: %+v", visit, quoted)
	}
	if after := countRecords(t, regions); after != before {
		t.Errorf("%s: the quote did something: %s, then %s", visit, before, after)
	}
	p, _, err := r.Service.CreatePayment(t.Context(), c.w.nextKey(), f)
	if err != nil {
		t.Fatalf("%s: %v", visit, err)
	}
	if q, p := commonFigures(quoted), commonFigures(p); q != p {
		t.Errorf("%s: quoted\n%s\npaid\n%s", visit, q, p)
	}
	met[p.Status]++
	for _, l := range p.Legs {
		met[l.LimitedBy]++
	}
	for _, d := range p.Declines {
		met[d.Code]++
	}
	if p.Status == "held" && c.rng.IntN(3) > 0 {
		_, _, err = r.Service.Confirm(t.Context(), c.w.nextKey(), p.PaymentID, nil, 5*time.Second)
	}
	if err != nil {
		t.Error(err)
	}
	letPass(time.Second)
}

// countRecords is what the states of all regions have of payments and holds.
func countRecords(t *testing.T, regions []*regiontest.Region) string {
	t.Helper()
	out := ""
	for _, r := range regions {
		payments, holds := 0, 0
		err := r.ReadState(func(v ledger.View) error {
			if err := v.Payments(func(*ledger.PaymentRecord) bool { payments++; return true }); err != nil {
				return err
			}
			return v.Holds(func(*ledger.HoldRecord) bool { holds++; return true })
		})
		if err != nil {
			t.Fatal(err)
		}
		out += fmt.Sprintf(" %s:%d/%d", r.Code, payments, holds)
	}
	return out
}

// TestQuoteUnreachable: a payer's home that does not answer is declined in a quote too, and the next is asked.
func TestQuoteUnreachable(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		w.makeGrant(payers[0], grandson)
		w.makeGrant(payers[2], grandson)
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		letPass(6 * time.Second)
		quoted, err := w.sh.Service.Quote(t.Context(), w.sh.PaymentRequest(grandson, "v", "50.00"))
		if err != nil || declineCodes(quoted) != "held region_unreachable" {
			t.Errorf("%s, %v", declineCodes(quoted), err)
		}
		if p := w.makePayment(w.sh, grandson, "50.00"); commonFigures(p) != commonFigures(quoted) {
			t.Errorf("quoted %s\npaid %s", commonFigures(quoted), commonFigures(p))
		}
	})
}
