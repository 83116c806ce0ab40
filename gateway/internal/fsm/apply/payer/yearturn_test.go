package payer_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/embedded"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/ledgertest"
)

// newYear is midnight in Beijing: the first instant of 2027.
var newYear = time.Date(2026, 12, 31, 16, 0, 0, 0, time.UTC)

// at sets the clock so that the next command is stamped with t.
func at(f *ledgertest.Federation, t time.Time) { f.Now = t.Add(-time.Microsecond) }

// visits asks amount for a visit in Shanghai and lets the messages flow.
func visits(f *ledgertest.Federation, who ledgertest.Someone, amount, visit string) *ledger.PaymentRecord {
	f.T.Helper()
	c := f.Bill(shanghai, who, amount)
	c.VisitID = visit
	p := f.Payment(f.Must(shanghai, c).ID)
	f.Flow()
	return p
}

// limitCase is a payer of Beijing or Shanghai with one limit that bites at 100.00, and whether the year sets it back.
type limitCase struct {
	code   code.Code
	yearly bool
	home   federation.Region
	facts  ledger.Facts
	rules  func(r *policy.Rules)
	terms  func(t *grant.Terms)
	fresh  string // what the new year allows at most, where it is yearly
}

func everyLimit() []limitCase {
	none, same := func(*policy.Rules) {}, func(*grant.Terms) {}
	return []limitCase{
		{code.BalanceInsufficient, false, beijing, ledgertest.Employee(100_00, 1_000_00), func(r *policy.Rules) {
			r.AnnualShare = money.Whole
		}, same, ""},
		{code.AnnualQuota, true, beijing, ledgertest.Employee(1_000_00, 166_67), none, same, "600.00"},
		{code.RetainedFloor, false, beijing, ledgertest.Employee(1_000_00, 2_000_00), func(r *policy.Rules) {
			r.RetainedFloor = 900_00
		}, same, ""},
		{code.VisitLimit, false, beijing, ledgertest.Employee(1_000_00, 2_000_00), func(r *policy.Rules) {
			r.VisitLimits = []policy.VisitLimit{{Purpose: policy.PurposeOutpatient, Limit: 100_00}}
		}, same, ""},
		{code.PaymentLimit, false, beijing, ledgertest.Employee(1_000_00, 2_000_00), none, func(t *grant.Terms) {
			t.PerPaymentLimit = 100_00
		}, ""},
		{code.GrantAnnualLimit, true, beijing, ledgertest.Employee(1_000_00, 2_000_00), none, func(t *grant.Terms) {
			t.AnnualLimit = 100_00
		}, "100.00"},
	}
}

// begin makes the limit's federation, an hour before the year ends.
func (l limitCase) begin(t *testing.T) (*ledgertest.Federation, ledgertest.Someone, ledgertest.Someone) {
	t.Helper()
	f := ledgertest.New(t, beijing, shanghai, fuzhou)
	at(f, newYear.Add(-time.Hour))
	rules, err := rulebook.LoadBuiltIn(string(l.home))
	if err != nil {
		t.Fatal(err)
	}
	rules.EffectiveFrom = date.Of(f.Now)
	l.rules(&rules)
	f.Rules(rules)
	payer, mother := f.Live("Payer", l.home, l.facts), f.Live("Mother", fuzhou, ledgertest.Resident())
	f.GrantsWith(payer, mother, l.terms)
	return f, payer, mother
}

// tries is one payment of 500.00 and what it must hold.
func tries(f *ledgertest.Federation, who ledgertest.Someone, visit, held string, code code.Code) *ledger.PaymentRecord {
	f.T.Helper()
	p := visits(f, who, "500.00", visit)
	want := fmt.Sprintf("held %s/500.00; 110000 placed %s %s", held, held, code)
	switch held {
	case "0.00":
		want = fmt.Sprintf("declined 0.00/500.00; 110000 declined 0.00; -110000 %s", code)
	case "500.00":
		want = "held 500.00/500.00; 110000 placed 500.00"
	}
	f.Want(p, want)
	return p
}

// TestEachLimitAcrossMidnight: what was placed at 23:59:59.999999 counts for the limits of its own year; those
// that no year sets back count it at 00:00:00 as before. What is taken or given back afterwards counts where it was
// placed.
func TestEachLimitAcrossMidnight(t *testing.T) {
	t.Parallel()
	for _, l := range everyLimit() {
		for _, act := range []string{"capture", "part", "release", "expire", "refund", "refund later"} {
			t.Run(string(l.code)+" "+act, func(t *testing.T) {
				t.Parallel()
				l.across(t, act)
			})
		}
	}
}

func (l limitCase) across(t *testing.T, act string) {
	t.Helper()
	f, payer, mother := l.begin(t)
	at(f, newYear.Add(-time.Millisecond))
	old := tries(f, mother, "visit", "100.00", l.code)
	if l.code != code.PaymentLimit {
		tries(f, mother, "visit", "0.00", l.code)
	}
	if h := f.Hold(&f.Payment(old.ID).Legs[0]); h.Year != 2026 {
		t.Fatalf("the hold counts for %d", h.Year)
	}

	if act == "refund later" {
		f.Confirms(old, "100.00")
		f.Flow()
	}

	// On the other side: a fresh year for what the year sets back, and nothing new for the rest.
	at(f, newYear)
	fresh := "0.00"
	if l.yearly {
		fresh = l.fresh
		if fresh == "600.00" {
			fresh = "500.00"
		}
	}
	if l.code == code.PaymentLimit {
		fresh = "100.00"
	}
	next := tries(f, mother, "visit", fresh, l.code)
	if f.Payment(next.ID).Held > 0 {
		if h := f.Hold(&f.Payment(next.ID).Legs[0]); h.Year != 2027 {
			t.Fatalf("the new hold counts for %d", h.Year)
		}
		f.Cancels(next)
		f.Flow()
	}

	left := map[string]string{
		"capture": "100.00", "part": "30.00", "release": "0.00", "expire": "0.00", "refund": "60.00", "refund later": "60.00",
	}[act]
	switch act {
	case "capture", "part":
		f.Confirms(old, left)
	case "refund":
		f.Confirms(old, "100.00")
		f.Flow()
		givesBack(f, old, "40.00")
	case "refund later":
		givesBack(f, old, "40.00")
	case "release":
		f.Cancels(old)
	case "expire":
		f.Pass(15 * time.Minute)
	}
	f.Flow()
	f.Pass(time.Second)
	f.Flow()
	if h := f.Hold(&f.Payment(old.ID).Legs[0]); h.Year != 2026 || !h.State.Final() ||
		h.Counted != ledgertest.Yuan(t, left) {
		t.Fatalf("%+v", h)
	}
	if balance, held := f.Account(payer); balance != l.facts.Balance-ledgertest.Yuan(t, left) || held != 0 {
		t.Fatalf("%s and %s held", balance, held)
	}
	l.after(f, mother, act, ledgertest.Yuan(t, left))
}

// after: what the new year gives once the old hold has ended, with what of it was taken.
func (l limitCase) after(f *ledgertest.Federation, mother ledgertest.Someone, act string, taken money.Amount) {
	f.T.Helper()
	want := money.Amount(100_00) - taken
	errCode := l.code
	switch l.code {
	case code.BalanceInsufficient:
		if act == "refund later" { // the year began with an empty account, of which nothing can be shared
			want, errCode = 0, code.AnnualQuota
		}
	case code.AnnualQuota: // of the balance with which the year began, whatever was given back of the old year
		want = 500_00
	case code.GrantAnnualLimit, code.PaymentLimit:
		want = 100_00
	}
	tries(f, mother, "visit", want.String(), errCode)
}

// TestCheckedAfterMidnight: the year of a hold is that of its check at the home, not of the payment's entry.
func TestCheckedAfterMidnight(t *testing.T) {
	t.Parallel()
	f, _, mother := couple(t, "110000", ledgertest.Employee(1_000_00, 100_00), nil)
	at(f, newYear.Add(-time.Microsecond))
	c := f.Bill(shanghai, mother, "500.00")
	p := f.Payment(f.Must(shanghai, c).ID)
	at(f, newYear)
	f.Flow()
	f.Want(p, "held 500.00/500.00; 110000 placed 500.00") // 60.00 of the old year, 600.00 of the new one
	if h := f.Hold(&f.Payment(p.ID).Legs[0]); h.Year != 2027 || !h.CheckedAt.Equal(newYear) {
		t.Errorf("%+v", h)
	}
}

// TestQuoteAcrossMidnight: a look at the limits a microsecond before midnight and at midnight.
func TestQuoteAcrossMidnight(t *testing.T) {
	t.Parallel()
	f, _, mother := couple(t, "110000", ledgertest.Employee(1_000_00, 100_00), nil)
	at(f, newYear.Add(-time.Hour))
	tries(f, mother, "visit", "60.00", code.AnnualQuota)
	for at, want := range map[time.Time]string{newYear.Add(-time.Microsecond): "0.00", newYear: "600.00"} {
		q, err := f.View(beijing).Quote(at, ledger.QuoteRequest{
			Origin: shanghai, GrantID: f.IndexOf(mother)[0].Entry.ID, Amount: 900_00, Purpose: policy.PurposeOutpatient,
			VisitID: "v", Beneficiary: tokensOf(f.Person(beijing, mother)),
		}, nil, f.Regions[beijing].Nodes[0].Machine.InForce())
		if err != nil || q.Amount != ledgertest.Yuan(t, want) {
			t.Errorf("at %s: %+v, %v, want %s", at, q, err, want)
		}
	}
}

// givesBack asks for a refund that must begin.
func givesBack(f *ledgertest.Federation, p *ledger.PaymentRecord, amount string) {
	f.T.Helper()
	f.Must(ledgertest.RegionOf(p), &ledger.CreateRefund{
		Request: f.Request(), PaymentID: p.ID, Amount: ledgertest.Yuan(f.T, amount), Reason: "returned",
	})
	f.Flow()
}

// publish brings a year's opening into the Book, under the ledger: the core's own business.
func publish(f *ledgertest.Federation, s ledgertest.Someone, year int, opening money.Amount) {
	f.T.Helper()
	no := f.Number(s.Home, s)
	for _, n := range f.Regions[s.Home].Nodes {
		a := adapters.Account{
			Scheme: adapters.SchemeEmployee, Status: adapters.StatusNormal, Year: year, Opening: opening.Fen(),
		}
		if err := embedded.New(state.KeyBook).Open(n.Txn, f.Now, no, a); err != nil {
			f.T.Fatal(err)
		}
		if err := n.Machine.Reset(n.Txn); err != nil {
			f.T.Fatal(err)
		}
	}
}

// TestOpeningPublishedLate: until the opening of the new year is published, the balance at the first touch
// stands in for it; then the published one, with all that was placed meanwhile counted; and it does not change again.
func TestOpeningPublishedLate(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		opening     money.Amount
		first, next string // once published; once all but 100.00 was given back
	}{
		{2_000_00, "700.00", "1100.00"}, // 1200.00 of quota, 500.00 of it placed
		{1_000_00, "100.00", "500.00"},  // as the provisional one
		{833_33, "0.00", "399.99"},      // ⌊499.998⌋, below what was placed: nothing more, and nothing is taken back
		{0, "0.00", "0.00"},
	} {
		t.Run(c.opening.String(), func(t *testing.T) {
			t.Parallel()
			f, payer, mother := couple(t, "110000", ledgertest.Employee(1_000_00, 9_000_00), nil)
			at(f, newYear)
			held := tries(f, mother, "a", "500.00", "")
			v := f.View(beijing)
			a, _, err := v.Account(f.Number(beijing, payer))
			if err != nil || !a.Provisional || a.Year != 2027 || a.Opening != 1_000_00 {
				t.Fatalf("%+v, %v", a, err)
			}
			f.Now = newYear.AddDate(0, 0, 2)
			publish(f, payer, 2027, c.opening)
			f.Now = newYear.Add(time.Minute) // the payment's own time has not passed
			allows(f, payer, mother, c.first)
			f.Confirms(held, "100.00")
			f.Flow()
			allows(f, payer, mother, c.next)
			publish(f, payer, 2027, 7_777_00) // what is published once stays
			allows(f, payer, mother, c.next)
		})
	}
}

// allows: how much the year's quota allows, whatever the balance.
func allows(f *ledgertest.Federation, payer, mother ledgertest.Someone, want string) {
	f.T.Helper()
	v := f.View(payer.Home)
	facts, _, err := v.Account(f.Number(payer.Home, payer))
	if err != nil {
		f.T.Fatal(err)
	}
	facts.Balance, facts.Held = 9_000_00, 0
	q, err := v.Quote(f.Now, ledger.QuoteRequest{
		Origin: shanghai, GrantID: f.IndexOf(mother)[0].Entry.ID, Amount: 5_000_00, Purpose: policy.PurposeOutpatient,
		VisitID: "v", Beneficiary: tokensOf(f.Person(payer.Home, mother)),
	}, &facts, f.Regions[payer.Home].Nodes[0].Machine.InForce())
	if err != nil || q.Amount != ledgertest.Yuan(f.T, want) || q.Code == "" && q.LimitedBy != code.AnnualQuota {
		f.T.Fatalf("the quota allows %+v (%v), want %s", q, err, want)
	}
}

// TestValidityAtMidnight: a grant can be used to the last microsecond of valid_until and from the first one of
// valid_from; a hold that was placed before finishes; one that was asked for before and is checked after is declined.
func TestValidityAtMidnight(t *testing.T) {
	t.Parallel()
	day := func(s string) date.Date {
		d, err := date.Parse(s)
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	f, payer, mother := couple(t, "110000", ledgertest.Employee(9_000_00, 9_000_00), func(terms *grant.Terms) {
		terms.ValidUntil = day("2026-12-31")
	})
	later := f.Live("Later", shanghai, ledgertest.Employee(9_000_00, 9_000_00))
	f.GrantsWith(later, mother, func(terms *grant.Terms) { terms.ValidFrom = day("2027-01-01") })

	at(f, newYear.Add(-time.Millisecond))
	p := visits(f, mother, "10.00", "a")
	f.Want(p, "held 10.00/10.00; 110000 placed 10.00; -310000 grant_not_active")
	at(f, newYear.Add(-time.Microsecond))
	c := f.Bill(fuzhou, mother, "10.00")
	f.Must(fuzhou, c) // the look-up of the old year
	at(f, newYear)
	f.Flow()
	f.Want(f.Payment(c.PaymentID),
		"declined 0.00/10.00; 110000 declined 0.00; -310000 grant_not_active; -110000 grant_not_active")
	f.Want(visits(f, mother, "10.00", "c"), "held 10.00/10.00; 310000 placed 10.00")
	f.Confirms(p, "4.00")
	f.Flow()
	f.WantAccount(payer, "8996.00", "0.00")
}

// TestDecideByAcrossMidnight: the deadline is an instant, on whatever side of midnight: confirmed before it,
// expired from it on, and neither both.
func TestDecideByAcrossMidnight(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		placed, by, confirmed time.Duration // from midnight
		code                  code.Code
	}{
		{-10 * time.Second, 0, -time.Microsecond, ""},
		{-10 * time.Second, 0, 0, code.Expired},
		{-10 * time.Second, 5 * time.Second, 5*time.Second - time.Microsecond, ""},
		{-10 * time.Second, 5 * time.Second, 5 * time.Second, code.Expired},
		{-10 * time.Second, -time.Microsecond, 0, code.Expired},
	} {
		f, payer, mother := couple(t, "110000", ledgertest.Employee(9_000_00, 9_000_00), nil)
		at(f, newYear.Add(c.placed))
		create := f.Bill(shanghai, mother, "10.00")
		create.DecideWithin = c.by - c.placed
		p := f.Payment(f.Must(shanghai, create).ID)
		f.Flow()
		if !f.Payment(p.ID).DecideBy.Equal(newYear.Add(c.by)) {
			t.Fatalf("decide_by is %s", f.Payment(p.ID).DecideBy)
		}
		at(f, newYear.Add(c.confirmed))
		out := f.Apply(shanghai, &ledger.Confirm{Request: f.Request(), PaymentID: p.ID, All: true})
		if out.Code != c.code {
			t.Errorf("%+v: answered %q", c, out.Code)
		}
		f.Flow()
		f.Pass(time.Minute)
		f.Flow()
		left, state := "8990.00", "captured 10.00/10.00; 110000 captured 10.00 took 10.00"
		if c.code != "" {
			left, state = "9000.00", "expired 10.00/10.00; 110000 released 10.00"
		}
		f.Want(p, state)
		f.WantAccount(payer, left, "0.00")
	}
}
