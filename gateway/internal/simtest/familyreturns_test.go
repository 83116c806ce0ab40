package simtest_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
)

// TestReturnsOfAnOverdrawnWallet tests the limits of checkReturns. The wallet lists a top-up of 200.00, and a restore
// has lost another one of 100.00.
func TestReturnsOfAnOverdrawnWallet(t *testing.T) {
	t.Parallel()
	backup := time.Date(2000, time.January, 31, 0, 0, 0, 0, time.UTC)
	before, lost, after := backup.Add(-time.Minute), backup.Add(time.Minute), backup.Add(time.Hour)
	hold := func(placed time.Time, amount, captured, refunded int64) *client.AuditHold {
		return &client.AuditHold{
			GrantID: "g", PlacedAt: placed, EndedAt: after, Amount: amount, Captured: captured, CoreCaptured: captured,
			CoreRefunded: refunded,
		}
	}
	g := &familyGrant{grantFacts: grantFacts{id: "g"}, isWallet: true, topUps: []*topUp{{
		form: client.TopUpRequest{RequestID: "lost", Amount: "100.00"}, responses: []topUpResponse{{at: lost}},
	}}}
	f := &family{home: &region{backupEnd: backup, restoredAt: after}, grants: []*familyGrant{g}}
	done := []client.TopUp{{GrantID: "g", RequestID: "kept", Amount: "200.00"}}
	for name, c := range map[string]struct {
		first, second *client.AuditHold
		most          int64
	}{
		"refund":                    {hold(lost, 270_00, 270_00, 0), hold(lost, 30_00, 30_00, 30_00), 30_00},
		"release":                   {hold(lost, 250_00, 250_00, 0), hold(lost, 40_00, 0, 0), 40_00},
		"release of an older hold":  {hold(lost, 250_00, 250_00, 0), hold(before, 40_00, 0, 0), 40_00},
		"more than the lost top-up": {hold(lost, 290_00, 290_00, 0), hold(lost, 40_00, 0, 0), 10_00},
		"no overdraft":              {hold(lost, 100_00, 100_00, 0), hold(lost, 40_00, 0, 0), 100_00},
		"no recovered hold":         {hold(before, 250_00, 250_00, 0), hold(before, 40_00, 0, 0), 0},
	} {
		books := &regionAudit{holds: map[string]*client.AuditHold{"1": c.first, "2": c.second}}
		if err := f.checkReturns(map[string]int64{"g": c.most}, done, books); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if f.checkReturns(map[string]int64{"g": c.most + 1}, done, books) == nil {
			t.Errorf("%s: a return of more than %d fen is accepted", name, c.most)
		}
	}
}
