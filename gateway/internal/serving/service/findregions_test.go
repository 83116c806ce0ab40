package service_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/simtest/regiontest"
)

// countQueries returns how many queries a region has sent to its peers.
func countQueries(t *testing.T, r *regiontest.Region) uint64 {
	t.Helper()
	families, err := r.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var n uint64
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "gongji_peer_duration_seconds" && m.GetLabel()[1].GetValue() == "query" {
				n += m.GetHistogram().GetSampleCount()
			}
		}
	}
	return n
}

// TestFindAmongManyPeers: a search queries only the regions that can know the payment, and says when the
// caller must name one. A query to any other peer would also appear as a gap, because those peers do not run.
func TestFindAmongManyPeers(t *testing.T) {
	t.Parallel()
	c := regiontest.Config{Codes: []federation.Region{beijing, shanghai, fuzhou}}
	for i := range admin.FewPeersMax - 1 {
		c.Absent = append(c.Absent, federation.Region(fmt.Sprintf("44%02d00", i+1)))
	}
	runFederation(t, c, func(t *testing.T, w *testFederation) {
		child, payers := w.newFamily()
		w.makeGrant(payers[0], child) // The payer is in Beijing, the patient in Fuzhou, and the hospital in Shanghai.
		p := w.makePayment(w.sh, child, "1.00")
		byDay := &wirepb.Search{Institution: p.Institution.Code, Day: date.Of(time.Now()).String()}
		stranger := regiontest.NewResident(string(fuzhou), "周小贝", 44)
		w.openAccounts(stranger)
		for _, c := range []struct {
			name, where string
			at          *regiontest.Region
			ask         *wirepb.Search
			want        string
		}{
			{"payment", "", w.bj, byID(p.PaymentID), "1 found, 2 queries"},
			{"payer", "", w.bj, byWord(payers[0].IDNumber), "1 found, 2 queries"},
			{"patient", "", w.fz, byWord(child.IDNumber), "1 found, 2 queries"},
			{"own bill", "", w.sh, byWord(p.BillID), "1 found, 2 queries, region_needed"},
			{"visit of a hold", "", w.bj, byWord(p.VisitID), "1 found, 2 queries, region_needed"},
			{"institution", "", w.fz, byDay, "1 found, 2 queries, region_needed"},
			{"bill", "", w.fz, byWord(p.BillID), "0 found, 0 queries, region_needed"},
			{"bill in a region", "310000", w.fz, byWord(p.BillID), "1 found, 2 queries"},
			{"bill in a province", "31", w.fz, byWord(p.BillID), "1 found, 2 queries"},
			{"bill in another region", "110000", w.fz, byWord(p.BillID), "0 found, 1 queries"},
			{"patient without payers", "", w.fz, byWord(stranger.IDNumber), "0 found, 0 queries, region_needed"},
			{"patient in a region", "310000", w.fz, byWord(stranger.IDNumber), "0 found, 1 queries"},
		} {
			before := countQueries(t, c.at)
			found, err := c.at.Service.FindPayments(t.Context(), c.ask, c.where)
			got := []string{fmt.Sprintf("%d found, %d queries", len(found.Payments), countQueries(t, c.at)-before)}
			for _, g := range found.Missing {
				got = append(got, g.Region+g.Code)
			}
			broken := slices.ContainsFunc(found.Missing, func(g admin.Gap) bool { return strings.Contains(g.Why.EN, "%!") })
			if err != nil || broken || strings.Join(got, ", ") != c.want {
				t.Errorf("%s: got %q, %v, %v, want %s", c.name, got, found.Missing, err, c.want)
			}
		}
	})
}
