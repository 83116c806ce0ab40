package overapi_test

import (
	"testing"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/simtest/regiontest"
)

// publishAliases publishes a directory with these aliases, and no others.
func (w *world) publishAliases(aliases map[federation.Region][]string) {
	w.t.Helper()
	for i, m := range w.Data.Members {
		w.Data.Members[i].Aliases = aliases[m.Code]
	}
	if err := w.UpdateDirectory(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
}

// TestAliasesNeverPayTwice: a district code resolves to its member. A retry finds the first payment or is
// a conflict, whichever code it uses and however the directory has changed.
func TestAliasesNeverPayTwice(t *testing.T) {
	t.Parallel()
	withFederation(t, regiontest.Config{}, func(w *world) {
		payer, patient := regiontest.NewEmployee("110000", "张一", 1, 900_000), regiontest.NewResident("310000", "张二", 2)
		w.openAccounts(payer, patient)
		w.makeGrant(payer, patient)
		send := func(body object, region string) (string, string) {
			patient.Region = region
			body["beneficiary"] = personBody(patient)
			_, p, refusal := postJSON[client.Payment](w, regiontest.Fuzhou, "/v1/payments", body)
			return p.PaymentID, refusal
		}
		want := func(body object, region, id, refusal string) {
			w.t.Helper()
			if gotID, got := send(body, region); gotID != id || got != refusal {
				w.t.Errorf("%s with %s: %q %q, want %q %q", body["request_id"], region, gotID, got, id, refusal)
			}
		}
		byAlias, byCode := w.paymentBody(regiontest.Fuzhou, patient, "1.00"), w.paymentBody(regiontest.Fuzhou, patient, "2.00")
		want(byAlias, "310115", "", "invalid_region")
		second, _ := send(byCode, "310000")

		w.publishAliases(map[federation.Region][]string{"310000": {"310115", "3102**", "Shanghai"}})
		first, _ := send(byAlias, "310115")
		if first == "" || second == "" {
			w.t.Fatalf("the payments are %q and %q", first, second)
		}
		for _, region := range []string{"310115", "310000", "310230", " 310115 "} {
			want(byAlias, region, first, "")
			want(byCode, region, second, "")
		}
		want(byAlias, "110000", "", "conflict")
		for _, noCode := range []string{"Shanghai", "3102**", "310116"} {
			want(w.paymentBody(regiontest.Fuzhou, patient, "1.00"), noCode, "", "invalid_region")
		}

		for _, later := range []map[federation.Region][]string{{"110000": {"310115"}}, nil} {
			w.publishAliases(later)
			want(byAlias, "310115", first, "")
			want(byAlias, "310000", first, "")
			want(byCode, "310000", second, "")
			want(byCode, "310115", "", "conflict")
		}
	})
}

// TestAliasesInGrantsAndQueries: a region's own alias names the home region, and responses have members' codes.
func TestAliasesInGrantsAndQueries(t *testing.T) {
	t.Parallel()
	withFederation(t, regiontest.Config{}, func(w *world) {
		payer, patient := regiontest.NewEmployee("110000", "张一", 1, 900_000), regiontest.NewResident("310000", "张二", 2)
		w.openAccounts(payer, patient)
		w.publishAliases(map[federation.Region][]string{"110000": {"11****"}, "310000": {"310115"}})
		payer.Region, patient.Region = "110105", "310115"
		request, err := w.Regions[regiontest.Beijing].GrantRequest(w.t.Context(), payer, patient)
		request.RequestID = "grant"
		_, g, refusal := postJSON[client.Grant](w, regiontest.Beijing, "/v1/grants", request)
		if err != nil || g.Payer.Region != "110000" || g.Beneficiary.Region != "310000" {
			w.t.Fatalf("%+v %s: %v", g, refusal, err)
		}
		request.Payer.Region = "110000"
		if _, again, _ := postJSON[client.Grant](w, regiontest.Beijing, "/v1/grants", request); again.GrantID != g.GrantID {
			w.t.Errorf("the retry returned %+v", again)
		}
		for at, want := range map[federation.Region]string{regiontest.Beijing: "", regiontest.Fuzhou: "not_home_region"} {
			if _, _, got := postJSON[client.Quota](w, at, "/v1/quotas", object{"person": personBody(payer)}); got != want {
				w.t.Errorf("the quota in %s: %q", at, got)
			}
		}
	})
}
