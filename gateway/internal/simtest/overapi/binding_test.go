package overapi_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

// bindAs creates a grant in Beijing. It returns the grant's ID, or else the error's code, field and detail.
func (w *world) bindAs(payer, beneficiary regiontest.Person, relation, funding string) string {
	id, err := w.Regions[regiontest.Beijing].MakeGrant(w.t.Context(), payer, beneficiary, func(q *client.GrantRequest) {
		if q.Relation, q.Funding = relation, funding; funding == policy.FundingVirtualLimit {
			q.Limit = "100.00"
		}
	})
	if e, ok := errors.AsType[*api.Error](err); ok {
		return fmt.Sprint(e.Code, " ", e.Field, " ", e.Detail)
	} else if err != nil {
		return err.Error()
	}
	return id
}

// TestBindingChecks: of concurrent bindings, only as many pass as the rules allow. A revoked grant does not count.
func TestBindingChecks(t *testing.T) {
	t.Parallel()
	c := regiontest.Config{Codes: []federation.Region{regiontest.Beijing}, Rules: func(_ federation.Region, r *policy.Rules) {
		r.BindingChecks = policy.BindingChecks{OneSpouse: true, Ages: true, BeneficiariesMax: 3}
	}}
	withFederation(t, c, func(w *world) {
		payer := regiontest.NewEmployee("110000", "张一", 1, 900_000)
		w.openAccounts(payer)
		var relatives []regiontest.Person // all of the payer's age
		for n := range 6 {
			relatives = append(relatives, regiontest.NewResident("110000", "张二", 2+n))
		}
		w.openAccounts(relatives...)
		if got := w.bindAs(payer, relatives[0], "parent", ""); !strings.Contains(got, "binding_not_allowed /relation The check ages") {
			w.t.Errorf("a parent of the same age: %s", got)
		}
		race := func(relation, check string) []string {
			results := make([]string, len(relatives))
			var all sync.WaitGroup
			for n, p := range relatives {
				all.Go(func() { results[n] = w.bindAs(payer, p, relation, "") })
			}
			all.Wait()
			return slices.DeleteFunc(results, func(got string) bool {
				return strings.Contains(got, "The check "+check) || strings.HasPrefix(got, "duplicate_grant")
			})
		}
		spouses, siblings := race("spouse", "one_spouse"), race("sibling", "beneficiaries_max")
		if len(spouses) != 1 || len(siblings) != 2 {
			w.t.Fatalf("spouses %q, siblings %q", spouses, siblings)
		}
		_, _, err := w.Regions[regiontest.Beijing].Service.RevokeGrant(w.t.Context(), regiontest.RequestKey("end"), spouses[0])
		if spouses = race("spouse", "one_spouse"); err != nil || len(spouses) != 1 || !strings.HasPrefix(spouses[0], "g-") {
			w.t.Errorf("after a revocation: %q, %v", spouses, err)
		}
	})
}

// TestFundingByScope: the beneficiary's home decides the scope of a binding, and the place that of a payment.
func TestFundingByScope(t *testing.T) {
	t.Parallel()
	c := regiontest.Config{Rules: func(_ federation.Region, r *policy.Rules) {
		r.ScopeFundings = []policy.ScopeFundings{
			{Scope: policy.ScopeCrossProvince, Fundings: []string{policy.FundingVirtualLimit}},
		}
	}}
	withFederation(t, c, func(w *world) {
		payer := regiontest.NewEmployee("110000", "张一", 1, 900_000)
		near, far := regiontest.NewResident("110000", "张二", 2), regiontest.NewResident("310000", "张三", 3)
		w.openAccounts(payer, near, far)
		got := w.bindAs(payer, far, "parent", policy.FundingBalance)
		if !strings.HasPrefix(got, "funding_not_allowed /funding") || !strings.HasSuffix(got, "funding virtual_limit.") {
			w.t.Errorf("direct debit across provinces: %s", got)
		}
		w.bindAs(payer, far, "parent", policy.FundingVirtualLimit)
		w.bindAs(payer, near, "parent", policy.FundingBalance)
		passTime(time.Second)
		for _, c := range []struct {
			who  regiontest.Person
			at   federation.Region
			want string
		}{
			{far, regiontest.Fuzhou, "held 1.00"},
			{near, regiontest.Beijing, "held 1.00"},
			{near, regiontest.Fuzhou, "-110000 funding_not_allowed"},
		} {
			for _, path := range []string{"/v1/quotes", "/v1/payments"} {
				_, p, refusal := postJSON[client.Payment](w, c.at, path, w.paymentBody(c.at, c.who, "1.00"))
				if !strings.Contains(paymentLine(p), c.want) {
					w.t.Errorf("%s in %s: %s%s, want %s", path, c.at, paymentLine(p), refusal, c.want)
				}
			}
		}
	})
}
