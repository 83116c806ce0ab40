package service_test

import (
	"testing"

	"gongji/gateway/client"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestDocuments: a family with a permit, a passport and a residence permit is served as any other, across regions. A
// residence permit is one person, whichever kind the clerk has chosen for it.
func TestDocuments(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		payer := regiontest.NewEmployee(string(shanghai), "陈大文", 41, 100_000)
		payer.IDType, payer.IDNumber = client.IDTypeHongKong, regiontest.IdentityNumber("810000", 41)
		spouse := regiontest.NewResident(string(fuzhou), "MARIA SILVA", 42)
		spouse.IDType, spouse.IDNumber = client.IDTypePassport, "FX123456"
		w.openAccounts(payer, spouse)
		w.makeGrant(payer, spouse)
		if p := w.makePayment(w.bj, spouse, "300.00"); len(p.Declines) > 0 || len(p.Legs) != 1 {
			t.Errorf("a payment: %+v", p)
		}
		payer.IDType = client.IDTypeResident
		if _, err := w.sh.Service.Quota(t.Context(), client.QuotaRequest{Person: payer.Person, Limit: 10}); err != nil {
			t.Errorf("the same number as an identity card: %v", err)
		}
	})
}
