package ledgertest

// This file makes wallets, top-ups and mandates.

import (
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// Virtual makes the terms those of a virtual limit.
func Virtual(limit money.Amount) func(*grant.Terms) {
	return func(t *grant.Terms) { t.Funding, t.Limit = grant.FundingVirtualLimit, limit }
}

// WithReserve has a grant with a virtual limit of 300.00. The son has 1000.00, of which Beijing shares 600.00 in the
// year.
func WithReserve(t testing.TB) (*Federation, string) {
	t.Helper()
	f := New(t, Beijing, Shanghai, Fuzhou)
	f.Son = f.Live("Son", Beijing, Employee(100000, 100000))
	f.Mother = f.Live("Mother", Fuzhou, Resident())
	return f, f.GrantsWith(f.Son, f.Mother, Virtual(30000))
}

// TopUpCommand returns a new top-up of a grant in Beijing.
func (f *Federation) TopUpCommand(id string, amount money.Amount) *ledger.MakeTopUp {
	r := f.Request()
	return &ledger.MakeTopUp{Request: r, TopUpID: "t-110000-" + r.ID, GrantID: id, Amount: amount}
}

// Premium is the purpose of the mandates in these tests.
const Premium = policy.PurposeResidentPremium

// PairOf is a mother in Fuzhou with a son in Beijing, and the grant between them.
func PairOf(t testing.TB) (*Federation, string) {
	t.Helper()
	f := New(t, Beijing, Shanghai, Fuzhou)
	f.Son = f.Live("Son", Beijing, Employee(200000, 200000))
	f.Mother = f.Live("Mother", Fuzhou, Resident())
	return f, f.Grants(f.Son, f.Mother)
}

// Says has a region say something, and lets everybody answer.
func (f *Federation) Says(from, to federation.Region, body *wirepb.Body) {
	f.T.Helper()
	f.Say(from, to, body, nil)
	f.Flow()
}

// MandateCommand returns a new mandate under a grant.
func (f *Federation) MandateCommand(home federation.Region, grantID string) *ledger.MakeMandate {
	return &ledger.MakeMandate{Request: f.Request(), MandateID: f.ID("m", home), GrantID: grantID, Purpose: Premium}
}

// MakeMandate makes a mandate and lets the beneficiary's home know.
func (f *Federation) MakeMandate(home federation.Region, grantID string) string {
	f.T.Helper()
	id := f.Must(home, f.MandateCommand(home, grantID)).ID
	f.Flow()
	return id
}

// MandateResult returns the message that reports a premium's result.
func MandateResult(id, status string, year int32, amount int64) *wirepb.Body {
	return &wirepb.Body{Kind: &wirepb.Body_MandateResult{MandateResult: &wirepb.MandateResult{
		MandateId: id, Year: year, Status: status, Amount: amount, Time: Begins.UnixMicro(),
	}}}
}

// WantSuspense requires that a region's only open irregular item is a suspense item with an amount.
func (f *Federation) WantSuspense(at federation.Region, amount money.Amount) {
	f.T.Helper()
	var items []ledger.Irregular
	err := f.View(at).OpenIrregulars(func(i *ledger.Irregular) bool {
		items = append(items, *i)
		return true
	})
	if err != nil || len(items) != 1 || items[0].Kind != ledger.IrregularSuspense || items[0].Amount != amount {
		f.T.Errorf("%+v, %v", items, err)
	}
}
