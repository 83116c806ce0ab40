//go:build integration

package overapi_test

// This file adds bindings, top-ups and premiums to the random requests of TestRequests.

import (
	"fmt"
	"net/http"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/simtest/refmodel"
	"gongji/gateway/internal/simtest/regiontest"
)

// relativesBorn are birth dates on both sides of each limit of the age check, for a payer who was born on 1970-01-01.
var relativesBorn = []string{
	"1960-01-01", "1960-01-02", "1979-12-31", "1980-01-01", "1984-01-01", "1984-01-02", "1950-01-01", "1950-01-02",
	"1909-01-01", "1909-01-02",
}

// fillWalletRules writes the model's rules for wallets, bindings and premiums into the gateway's rules.
func fillWalletRules(f *refmodel.Region, r *policy.Rules) {
	r.AcceptsKinCode, r.WalletFirst = f.KinCode, f.WalletFirst
	r.TopUps = policy.TopUpLimits{AmountMax: money.Amount(f.TopUpMax), PerDayMax: f.TopUpsPerDay}
	r.BindingChecks = policy.BindingChecks{OneSpouse: f.OneSpouse, Ages: f.CheckAges, BeneficiariesMax: f.BeneficiariesMax}
	for scope, list := range f.ScopeFundings {
		r.ScopeFundings = append(r.ScopeFundings, policy.ScopeFundings{Scope: policy.Scope(scope), Fundings: list})
	}
	if from, err := time.Parse("01-02", f.SeasonFrom); err == nil {
		r.Premiums = []policy.Premium{{
			Purpose: policy.PurposeResidentPremium, Amount: money.Amount(f.Premium),
			SeasonFrom: 100*int(from.Month()) + from.Day(), SeasonTo: 131,
		}}
	}
}

// numberBornOn makes a synthetic identity number with a birth date.
func numberBornOn(region, born string, n int) string {
	body := fmt.Sprintf("%s%s%s%s%03d", region, born[:4], born[5:7], born[8:], n)
	sum := 0
	for _, digit := range body {
		sum = 2 * (sum + int(digit-'0')) % 11
	}
	return body + string("10X98765432"[sum])
}

// addRelatives adds the payers who bind and unbind during the test, and relatives of all ages.
func (b *worldPair) addRelatives() {
	b.addPerson("binder", "350100", 9_000_00, func(*refmodel.Person) {})
	b.addPerson("purse", "110000", 6_000_00, func(*refmodel.Person) {})
	for _, born := range relativesBorn {
		b.addPerson("born"+born, "310000", 0, func(p *refmodel.Person) { p.Scheme, p.Born = 390, born })
	}
}

// compareWalletStep binds a relative, tops up a wallet or revokes a grant, and compares the response with the model.
func (b *worldPair) compareWalletStep() {
	b.t.Helper()
	var own []*refmodel.Grant
	for _, g := range b.second.Grants {
		if (g.Payer == "binder" || g.Payer == "purse") && (!b.second.IsOver(g) || b.drawRare()) {
			own = append(own, g)
		}
	}
	switch roll := b.rng.IntN(16); {
	case roll < 6 || len(own) == 0:
		b.compareBinding()
	case roll < 10:
		b.compareTopUp(own[b.rng.IntN(len(own))])
	case roll < 11:
		g := own[b.rng.IntN(len(own))]
		home := b.Regions[federation.Region(b.people[g.Payer].Region)]
		if b.second.IsOver(g) {
			return
		}
		if _, _, err := home.Service.RevokeGrant(b.t.Context(), regiontest.RequestKey(b.nextID("v")), g.ID); err != nil {
			b.t.Fatal(err)
		}
		b.second.EndGrant(g, "revoked")
	}
	passTime(10 * time.Millisecond)
}

func (b *worldPair) compareBinding() {
	b.t.Helper()
	g := &refmodel.Grant{
		Payer: b.pickWord("binder", "binder", "purse"), Beneficiary: b.pickWord("poor", "saver", "strict"),
		Relation: "parent", Status: "active", From: "2000-01-01", PerPayment: refmodel.None, Annual: refmodel.None,
		Wallet: b.rng.IntN(4) > 0, Monthly: b.rng.IntN(2) * 150_00,
	}
	if g.Payer == "binder" && b.rng.IntN(4) > 0 {
		g.Beneficiary = "born" + b.pickWord(relativesBorn...)
		g.Relation = b.pickWord("parent", "child", "spouse", "spouse", "sibling", "paternal_grandparent")
	}
	home := b.Regions[federation.Region(b.people[g.Payer].Region)]
	form, err := home.GrantRequest(b.t.Context(), b.people[g.Payer], b.people[g.Beneficiary])
	if err != nil {
		b.t.Fatal(err)
	}
	first := 0
	if form.RequestID, form.Relation = b.nextID("g"), g.Relation; g.Wallet {
		form.Funding, first = "virtual_limit", b.rng.IntN(2)*b.rng.IntN(500_00)
	}
	if first > 0 {
		form.Limit = refmodel.FormatYuan(first)
	}
	if g.Monthly > 0 {
		form.MonthlyLimit = refmodel.FormatYuan(g.Monthly)
	}
	status, made, code := postJSON[client.Grant](b.world, home.Code, "/v1/grants", form)
	g.ID = made.GrantID
	if want := b.second.MakeGrant(g, first); code != want {
		b.t.Fatalf("\n%s%+v with %d fen: answered %q, the model says %q", b.second, g, first, code, want)
	}
	if b.codeCounts[code]++; status == http.StatusCreated {
		b.grants = append(b.grants, g.ID)
	}
}

func (b *worldPair) compareTopUp(g *refmodel.Grant) {
	b.t.Helper()
	home, amount := federation.Region(b.people[g.Payer].Region), 1+b.rng.IntN(500_00)
	_, made, code := postJSON[client.TopUp](b.world, home, "/v1/grants/"+g.ID+"/top-ups",
		client.TopUpRequest{RequestID: b.nextID("t"), Amount: refmodel.FormatYuan(amount)})
	if want := b.second.TopUp(g, amount); code != want || code == "" && made.Status != client.TopUpDone {
		b.t.Fatalf("\n%sa top-up of %d fen for %s: answered %q %+v, the model says %q", b.second, amount, g.ID, code, made,
			want)
	}
	b.codeCounts[code]++
	shown, err := b.Regions[home].Service.Grant(b.t.Context(), g.ID)
	agrees := parseFen(shown.Limit) == b.second.WalletLimit(g) && parseFen(shown.LimitLeft) == g.Left()
	if err != nil || g.Wallet && !agrees {
		b.t.Fatalf("\n%s%s has %s of %s left: %v", b.second, g.ID, shown.LimitLeft, shown.Limit, err)
	}
}

// askForPremium turns a request into one of a tax office, for any year and often for less than the whole premium.
func (b *worldPair) askForPremium(r *refmodel.Request) {
	r.Purpose, r.Institution, r.Bill = "resident_premium", "T"+r.VisitRegion+"00001", r.ID
	r.Amount = []int{400_00, 400_01, 120_00, 1}[b.rng.IntN(4)]
	r.Total, r.FundPaid, r.SelfBorne, r.OwnPaid = r.Amount, 0, r.Amount, 0
	r.InsuredYear = []int{0, 0, 1998, 1999, 2000, 2001, 2002}[b.rng.IntN(7)]
}

// countWalletRules counts the payments that were made only because of a rule for wallets or premiums.
func (b *worldPair) countWalletRules(r refmodel.Request, p client.Payment) {
	for what, happened := range map[string]bool{
		"kin code accepted": r.Credential == "kin_account",
		"wallet paid first": r.Beneficiary == "saver" && r.OwnPaid < min(300_00, r.SelfBorne) && parseFen(p.Held) > 0,
		"reduced premium":   r.Purpose == "resident_premium" && r.Amount < 400_00 && parseFen(p.Held) > 0,
	} {
		if happened {
			b.codeCounts[what]++
		}
	}
}
