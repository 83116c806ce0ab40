package simtest_test

import (
	"testing"

	"gongji/gateway/client"
)

// TestReturnsOfAnOverdrawnWallet tests the limits of checkReturns for a wallet that lists a top-up of 200.00.
func TestReturnsOfAnOverdrawnWallet(t *testing.T) {
	t.Parallel()
	f := &family{grants: []*familyGrant{{grantFacts: grantFacts{id: "g"}, isWallet: true}}}
	done := []client.TopUp{{GrantID: "g", Amount: "200.00"}}
	for name, c := range map[string]struct{ captured, refunded, most int64 }{
		"no overdraft": {170_00, 0, 30_00}, "overdraft": {250_00, 0, 0}, "refunded overdraft": {250_00, 80_00, 30_00},
	} {
		books := &regionAudit{holds: map[string]*client.AuditHold{
			"1": {GrantID: "g", Captured: c.captured, CoreCaptured: c.captured, CoreRefunded: c.refunded},
		}}
		if err := f.checkReturns(map[string]int64{"g": c.most}, done, books); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if f.checkReturns(map[string]int64{"g": c.most + 1}, done, books) == nil {
			t.Errorf("%s: a return of more than %d fen is accepted", name, c.most)
		}
	}
}
