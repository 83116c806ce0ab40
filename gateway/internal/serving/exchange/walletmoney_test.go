package exchange_test

import (
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/policy"
)

// forEachStore runs a test with the payer's account in the embedded store, and again with it in a core system.
func forEachStore(t *testing.T, act func(w *walletFamily)) {
	t.Helper()
	for name, cores := range map[string][]federation.Region{"book": nil, "core": {beijing}} {
		t.Run(name, func(t *testing.T) { withWalletFamily(t, cores, act) })
	}
}

func (w *walletFamily) wantAccount(used, held string) {
	w.t.Helper()
	passTime(joining)
	q, err := w.Regions[beijing].Service.Service.Quota(w.t.Context(), w.son.Identity(), 10, "")
	if w.must(err); q.Used != used || q.Held != held {
		w.t.Fatalf("%s of the quota is used and %s is held, want %s and %s", q.Used, q.Held, used, held)
	}
}

// TestWalletPaysAfterNewYear: December's money neither needs nor uses January's quota.
func TestWalletPaysAfterNewYear(t *testing.T) {
	t.Parallel()
	forEachStore(t, func(w *walletFamily) {
		id, home := w.bind(w.mother, withLimit("2000.00")), w.Regions[beijing].Service
		w.skipDays(5)
		w.wantPaid(w.mother, "50.00")
		w.wantAccount("0.00", "1950.00")
		w.bind(w.father, withLimit("2900.00"))
		_, _, err := home.CreateTopUp(w.t.Context(), w.key(), id, 100_00)
		w.must(err)
		paid := w.spend(w.mother, "300.00")
		w.wantAccount("3000.00", "4650.00")
		w.giveBack(paid, 250_00)
		w.wantAccount("3000.00", "4900.00")
		_, _, err = home.RevokeGrant(w.t.Context(), w.key(), id)
		w.must(err)
		w.wantAccount("2950.00", "2900.00")
		w.giveBack(paid, 50_00)
		w.wantAccount("2900.00", "2900.00")
	})
}

// TestRefundReachesTheWalletOfASuspendedPayer: the payer is between two jobs when the hospital refunds.
func TestRefundReachesTheWalletOfASuspendedPayer(t *testing.T) {
	t.Parallel()
	forEachStore(t, func(w *walletFamily) {
		id := w.bind(w.mother, withLimit("1000.00"))
		paid := w.spend(w.mother, "400.00")
		w.setStatus(w.son, policy.StatusSuspended)
		w.giveBack(paid, 400_00)
		w.wantUnpaid(w.mother)
		w.setStatus(w.son, policy.StatusNormal)
		w.skipDays(1)
		if g := w.readGrant(id); g.LimitLeft != "1000.00" {
			w.t.Errorf("nothing of %s is spent, but %s is left", g.Limit, g.LimitLeft)
		}
		w.wantAccount("1000.00", "1000.00")
	})
}
