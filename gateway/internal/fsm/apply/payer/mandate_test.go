package payer_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// mandates is what the payer's home keeps of a grant's mandates, in words.
func mandates(f *ledgertest.Federation, home federation.Region, grantID string) string {
	f.T.Helper()
	rec, err := f.View(home).Mandates(grantID)
	if err != nil {
		f.T.Fatal(err)
	}
	out := ""
	for _, m := range rec.List {
		out += m.Status
		for _, r := range m.Results {
			out += fmt.Sprintf(" %d %s %s %s", r.Year, r.Status, r.Amount, r.Code)
		}
		out += ";"
	}
	return out
}

// duePremium is the premium of a person that waits for the leader; nil if there is none.
func duePremium(f *ledgertest.Federation, home federation.Region) *ledger.PremiumRecord {
	f.T.Helper()
	due := f.View(home).DuePremiums()
	if len(due) == 0 {
		return nil
	}
	rec, err := f.View(home).Premium(due[0])
	if err != nil {
		f.T.Fatal(err)
	}
	return rec
}

// collects lets a region's leader go through its persons once.
func collects(f *ledgertest.Federation, home federation.Region) {
	f.T.Helper()
	f.Must(home, &ledger.CollectPremiums{Purpose: ledgertest.Premium})
}

// TestMandateEnds: one active mandate of a grant and purpose; it ends by the payer's word, and with its grant.
func TestMandateEnds(t *testing.T) {
	t.Parallel()
	f, g := ledgertest.PairOf(t)
	home := f.Son.Home
	first := f.MandateCommand(home, g)
	id := f.Must(home, first).ID
	if out := f.Must(home, first); !out.Replay || out.ID != id {
		t.Errorf("a repeat answers %+v", out)
	}
	f.Refuses(home, f.MandateCommand(home, g), code.Conflict)
	f.Refuses(home, f.MandateCommand(home, "g-nobody"), code.NotFound)
	f.Refuses(home, &ledger.EndMandates{Request: f.Request(), GrantID: g, MandateID: "m-x"}, code.NotFound)
	f.Must(home, &ledger.EndMandates{Request: f.Request(), GrantID: g, MandateID: id})
	f.Refuses(home, &ledger.EndMandates{Request: f.Request(), GrantID: g, MandateID: id}, code.WrongState)
	f.MakeMandate(home, g)
	if got := mandates(f, home, g); got != "ended;active;" {
		t.Errorf("the grant has %q", got)
	}
	f.Must(home, &ledger.RevokeGrant{Request: f.Request(), GrantID: g})
	f.Flow()
	if got := mandates(f, home, g); got != "ended;ended;" {
		t.Errorf("the revoked grant has %q", got)
	}
	f.Refuses(home, f.MandateCommand(home, g), code.GrantNotActive)
	collects(f, f.Mother.Home)
	if rec := duePremium(f, f.Mother.Home); rec != nil {
		t.Errorf("a premium is begun under a mandate that has ended: %+v", rec)
	}
}

// TestMandatesAreBounded: whoever makes and ends mandates all day fills nothing.
func TestMandatesAreBounded(t *testing.T) {
	t.Parallel()
	f, g := ledgertest.PairOf(t)
	home := f.Son.Home
	for range 40 {
		id := f.MakeMandate(home, g)
		f.Must(home, &ledger.EndMandates{Request: f.Request(), GrantID: g, MandateID: id})
		f.Flow()
	}
	last := f.MakeMandate(home, g)
	rec, err := f.View(home).Mandates(g)
	if err != nil || len(rec.List) != 32 || rec.List[31].ID != last || f.View(home).GrantOfMandate(last) != g {
		t.Errorf("%d mandates are kept, %v", len(rec.List), err)
	}
}

// TestResultsOfOthers: only the beneficiary's home tells a result, only a possible one counts, and paid is
// its last word.
func TestResultsOfOthers(t *testing.T) {
	t.Parallel()
	f, g := ledgertest.PairOf(t)
	home, right := f.Son.Home, f.Mother.Home
	id := f.MakeMandate(home, g)
	f.Says(shanghai, home, ledgertest.MandateResult(id, "paid", 2027, 400_00))
	for _, b := range []*wirepb.Body{
		ledgertest.MandateResult(id, "stolen", 2027, 400_00), ledgertest.MandateResult(id, "paid", 2035, 400_00),
		ledgertest.MandateResult(id, "paid", 2027, -1), ledgertest.MandateResult("m-unknown", "paid", 2027, 1),
		{Kind: &wirepb.Body_MandateResult{MandateResult: &wirepb.MandateResult{
			MandateId: id, Year: 2027, Status: "paid", PaymentId: "p-" + string(home) + "-1",
		}}},
		{Kind: &wirepb.Body_MandateResult{MandateResult: &wirepb.MandateResult{
			MandateId: id, Year: 2027, Status: "failed", Code: "王秀英",
		}}},
	} {
		f.Says(right, home, b)
	}
	if got := mandates(f, home, g); got != "active;" {
		t.Errorf("after impossible results the grant has %q", got)
	}
	f.Says(right, home, ledgertest.MandateResult(id, "paid", 2027, 400_00))
	f.Says(right, home, ledgertest.MandateResult(id, "failed", 2027, 400_00))
	if got := mandates(f, home, g); got != "active 2027 paid 400.00 ;" {
		t.Errorf("the grant has %q", got)
	}
}

// TestMandatesOfOthers: only the home of a grant tells of its mandates.
func TestMandatesOfOthers(t *testing.T) {
	t.Parallel()
	f, g := ledgertest.PairOf(t)
	right := f.Mother.Home
	notice := func(mandate, grant string, purpose policy.Purpose) *wirepb.Body {
		return &wirepb.Body{Kind: &wirepb.Body_MandateNotice{MandateNotice: &wirepb.MandateNotice{
			MandateId: mandate, GrantId: grant, Revision: 9, Purpose: string(purpose), Status: "active",
		}}}
	}
	collects(f, right)
	for _, from := range []federation.Region{beijing, shanghai, fuzhou} {
		if from == right {
			continue
		}
		f.Says(from, right, notice("m-999999-1", g, ledgertest.Premium))
		f.Says(from, right, notice("m-"+string(from)+"-1", "g-"+string(from)+"-unknown", ledgertest.Premium))
		f.Says(from, right, notice("m-"+string(from)+"-1", g, policy.PurposeDrug))
		if from != f.Son.Home {
			f.Says(from, right, notice("m-"+string(from)+"-1", g, ledgertest.Premium))
		}
	}
	if rec := duePremium(f, right); rec != nil {
		t.Errorf("a premium is begun on somebody's word: %+v", rec)
	}
	f.MakeMandate(f.Son.Home, g)
	if rec := duePremium(f, right); rec == nil || rec.Year != 2027 || rec.Amount != ledgertest.Yuan(t, "400.00") {
		t.Errorf("the premium is %+v", rec)
	}
}

// TestStaleReports: a leader of yesterday changes nothing.
func TestStaleReports(t *testing.T) {
	t.Parallel()
	f, g := ledgertest.PairOf(t)
	home := f.Mother.Home
	collects(f, home)
	f.MakeMandate(f.Son.Home, g)
	rec := duePremium(f, home)
	report := func(attempt int, word ledger.PremiumFinding, code code.Code) {
		f.Must(home, &ledger.PremiumReport{Key: rec.Key(), Attempt: attempt, Finding: word, Code: code})
		f.Flow()
	}
	report(rec.Attempt+1, ledger.PremiumPaidBefore, "")
	report(rec.Attempt, ledger.PremiumRegistered, "")
	report(rec.Attempt, ledger.PremiumDenied, code.CoreUnavailable)
	if got := duePremium(f, home); got == nil || got.State != ledger.StateAsking {
		t.Fatalf("the premium is %+v", got)
	}
	report(rec.Attempt, ledger.PremiumBlocked, code.OwnAccountFirst)
	if got := mandates(f, f.Son.Home, g); got != "active 2027 waiting 400.00 own_account_first;" {
		t.Errorf("the grant has %q", got)
	}
	report(rec.Attempt, ledger.PremiumPaidBefore, "")
	collects(f, home)
	if duePremium(f, home) != nil {
		t.Error("the same day has another attempt")
	}
	f.Pass(24 * time.Hour)
	collects(f, home)
	if got := duePremium(f, home); got == nil || got.Attempt != rec.Attempt+1 {
		t.Errorf("the next day has %+v", got)
	}
	report(rec.Attempt, ledger.PremiumPaidBefore, "")
	report(rec.Attempt+1, ledger.PremiumPaidBefore, "")
	if got := mandates(f, f.Son.Home, g); got != "active 2027 skipped 0.00 ;" {
		t.Errorf("the grant has %q", got)
	}
}

// TestNeverBegun: a season in which nothing could be begun fails what was promised, and nothing else.
func TestNeverBegun(t *testing.T) {
	t.Parallel()
	f, g := ledgertest.PairOf(t)
	home := f.Mother.Home
	collects(f, home)
	f.Silent[federation.Lane{From: f.Son.Home, To: home}] = true
	f.Must(f.Son.Home, f.MandateCommand(f.Son.Home, g))
	f.Pass(time.Hour)
	f.Silent[federation.Lane{From: f.Son.Home, To: home}] = false
	rules, err := rulebook.LoadBuiltIn(string(home))
	if err != nil {
		t.Fatal(err)
	}
	rules.Premiums, rules.EffectiveFrom = nil, date.Of(f.Now)
	f.Rules(rules) // the season is over before the mandate arrives
	f.Flow()
	for range 3 {
		collects(f, home)
	}
	f.Flow()
	if got := mandates(f, f.Son.Home, g); got != "active 2027 failed 0.00 timeout;" {
		t.Errorf("the grant has %q", got)
	}
}
