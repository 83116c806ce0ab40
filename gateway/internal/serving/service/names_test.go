package service_test

import (
	"testing"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestNamesStoredInAnotherForm: accounts that were opened before names were folded have the separator, or a blank, as
// it was typed then. Whoever writes the name in the one form finds them, for every act that compares names.
func TestNamesStoredInAnotherForm(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		stored := []regiontest.Person{
			regiontest.NewEmployee(string(shanghai), "买买提•吐尔逊", 41, 100_000),
			regiontest.NewResident(string(shanghai), "阿依　古丽", 42),
			regiontest.NewResident(string(fuzhou), "吐尔逊．买买提", 43),
		}
		w.openAccounts(stored...)
		asked := append([]regiontest.Person{}, stored...)
		asked[0].Name, asked[1].Name, asked[2].Name = "买买提·吐尔逊", "阿依古丽", "吐尔逊·买买提"
		payer, near, far := asked[0], asked[1], asked[2]
		w.makeGrant(payer, near)
		id := w.makeGrant(payer, far)
		if _, _, err := w.fz.Service.SetOrder(t.Context(), w.nextKey(), client.OrderRequest{
			Beneficiary: far.Person, Grants: []string{id},
		}); err != nil {
			t.Errorf("an order: %v", err)
		}
		if q, err := w.sh.Service.Quota(t.Context(), client.QuotaRequest{Person: payer.Person, Limit: 10}); err != nil {
			t.Errorf("a quota: %+v, %v", q, err)
		}
		if p := w.makePayment(w.bj, far, "300.00"); len(p.Declines) > 0 || len(p.Legs) != 1 {
			t.Errorf("a payment: %+v", p)
		}
		other := payer
		other.Name = "买买提·买买提"
		f, err := w.sh.GrantRequest(t.Context(), other, far)
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = w.sh.Service.CreateGrant(t.Context(), w.nextKey(), f)
		wantRefusal(t, err, code.IdentityMismatch)
	})
}
