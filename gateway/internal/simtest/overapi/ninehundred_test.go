//go:build integration

package overapi_test

// This file lets two regions work for 900 days.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

const (
	lastDay       = 900
	visitsEachDay = 6
)

// TestNineHundredDays: at a steady rate the state stops growing, and a payment of the first day can still be
// found, listed, proved and refunded. A lost archive is reported, and affects only its own payments.
func TestNineHundredDays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		y := startYears(t)
		var halfway map[*regiontest.Region]map[string]int
		for day := 1; day <= lastDay; day++ {
			y.beginDay(day)
			y.playVisits(day)
			if day == lastDay/2 {
				halfway = y.measureStates()
			}
		}
		for r, sizes := range y.measureStates() {
			y.compareSizes(r, halfway[r], sizes)
		}
		y.checkLookups(1, "0.00")
		y.checkOffline()
		y.checkLateRefund()
		y.checkLostArchives()
		y.checkAcceptedRefund()
		y.checkMoney()
		y.checkDeleted()
	})
}

// playVisits makes a day's payments. Every third day, it also refunds a part of a payment that is a week old.
func (y *years) playVisits(day int) {
	y.paid[day] = y.pay()
	for range visitsEachDay - 1 {
		y.pay()
	}
	if old := day - 7; old > 0 && old%3 == 0 {
		y.wantResponse(y.refund(old, y.nextID("refund"), "4.00"), http.StatusOK, `"status":"done"`)
		y.spent -= 4_00
	}
}

// measureStates returns the bytes of each region's state by the first letter of the keys.
func (y *years) measureStates() map[*regiontest.Region]map[string]int {
	all := map[*regiontest.Region]map[string]int{y.visit: {}, y.home: {}}
	for r, sizes := range all {
		y.must(r.Log.ReadStale(func(s consensus.Reader) error {
			s.Scan(nil, nil, func(key, value []byte) bool {
				prefix := key[:1]
				if len(key) > 1 && strings.Contains("=$<BEH*", string(prefix)) { // these letters have parts
					prefix = key[:2]
				}
				sizes[string(prefix)] += len(key) + len(value)
				return true
			})
			return nil
		}))
	}
	return all
}

func (y *years) compareSizes(r *regiontest.Region, before, after map[string]int) {
	var was, is int
	var grown []string
	for _, size := range before {
		was += size
	}
	for _, prefix := range slices.Sorted(maps.Keys(after)) {
		if is += after[prefix]; after[prefix] > before[prefix]+before[prefix]/50 {
			grown = append(grown, fmt.Sprintf("%q %d to %d", prefix, before[prefix], after[prefix]))
		}
	}
	y.t.Logf("the state of %s has %d bytes on day %d and %d on day %d (%+.1f%%); grown: %s", r.Code, was, lastDay/2, is,
		lastDay, 100*float64(is-was)/float64(was), strings.Join(grown, ", "))
	if is*100 >= was*105 {
		y.t.Errorf("the state of %s has grown by 5%% or more", r.Code)
	}
}

func (y *years) statement(who regiontest.Person, role, view string, day int) *httptest.ResponseRecorder {
	when := y.dateOf(day).String()
	return y.call(y.Regions[federation.Region(who.Region)], http.MethodPost, "/v1/statements",
		object{"person": personBody(who), "role": role, "view": view, "from": when, "to": when})
}

// listReads sends every request that shows the first payment of a day in the visit region.
func (y *years) listReads(day int) []*httptest.ResponseRecorder {
	p, when := y.paid[day], y.dateOf(day).String()
	return []*httptest.ResponseRecorder{
		y.getPayment(p.PaymentID, ""), y.getPayment(p.PaymentID, "/evidence"),
		y.call(y.visit, http.MethodPost, "/v1/payments/search", object{"bill_id": p.request["visit_id"]}),
		y.call(y.visit, http.MethodPost, "/v1/payments/search", object{"visit_id": p.request["visit_id"]}),
		y.call(y.visit, http.MethodGet, "/v1/payments?day="+when, nil),
		y.call(y.visit, http.MethodGet, "/v1/daily-bills/"+when, nil),
	}
}

// checkLookups checks every way to find the first payment of a day.
func (y *years) checkLookups(day int, refunded string) {
	p := y.paid[day]
	for _, rec := range y.listReads(day) {
		y.wantResponse(rec, http.StatusOK, p.PaymentID)
	}
	y.wantResponse(y.getPayment(p.PaymentID, ""), http.StatusOK, `"refunded":"`+refunded+`"`)
	y.wantResponse(y.call(y.visit, http.MethodGet, "/v1/payments?day="+y.dateOf(day).String(), nil), http.StatusOK,
		fmt.Sprintf(`"count":%d,`, visitsEachDay))
	var trace client.Trace
	y.must(json.Unmarshal(y.wantResponse(y.getPayment(p.PaymentID, "/trace"), http.StatusOK, "hold h-"), &trace))
	if len(trace.Missing) > 0 {
		y.t.Errorf("the trace lacks %v", trace.Missing)
	}
	for _, view := range []string{client.ViewMovements, client.ViewRows} {
		y.wantResponse(y.statement(y.payer, "payer", view, day), http.StatusOK, p.PaymentID)
		y.wantResponse(y.statement(y.patient, "beneficiary", view, day), http.StatusOK, p.PaymentID)
	}
	when := y.dateOf(day).String()
	for _, r := range []*regiontest.Region{y.visit, y.home} {
		next := r.Vault.IDAt("p-"+string(r.Code), ledger.IDTime(p.PaymentID).Add(time.Millisecond))
		page, failed := r.Service.ListNewestPayments(y.t.Context(), "captured", next)
		if y.must(failed); !slices.ContainsFunc(page.Payments, func(c admin.Case) bool { return c.PaymentID == p.PaymentID }) {
			y.t.Errorf("the list in %s lacks %s: %+v", r.Code, p.PaymentID, page)
		}
		for _, ask := range []*wirepb.Search{
			{Payments: []string{p.PaymentID}}, {Word: p.VisitID}, {Word: y.patient.IDNumber, Day: when},
		} {
			found, err := r.Service.FindPayments(y.t.Context(), ask, "")
			y.must(err)
			if len(found.Payments) == 1 && !slices.ContainsFunc(found.Payments[0].Milestones, func(m admin.Milestone) bool {
				return m.Kind == "captured" && m.Amount == found.Payments[0].Taken
			}) {
				y.t.Errorf("the milestones in %s have no capture: %+v", r.Code, found.Payments[0])
			}
			text, err := json.Marshal(found.Payments)
			if y.must(err); !bytes.Contains(text, []byte(p.PaymentID)) || len(found.Missing) > 0 {
				y.t.Errorf("an operator of %s finds %s for %v; missing: %+v", r.Code, text, ask, found.Missing)
			}
		}
	}
}

// checkOffline verifies the evidence of the first payment, and the folders, with only the directory.
func (y *years) checkOffline() {
	y.wantArchived(1)
	y.wantResponse(y.getPayment(y.paid[3].PaymentID, "/refunds"), http.StatusOK, `"amount":"4.00"`)
	y.wantResponse(y.call(y.visit, http.MethodGet, "/v1/refunds?day="+y.dateOf(10).String(), nil), http.StatusOK,
		y.paid[3].PaymentID)
	dirs, err := evidence.NewDirectories(y.Directory)
	y.must(err)
	bundle := y.wantResponse(y.getPayment(y.paid[1].PaymentID, "/evidence"), http.StatusOK)
	report, err := (&evidence.Verifier{Sealer: y.Root, Directories: dirs}).Verify(bytes.TrimSpace(bundle))
	if y.must(err); report.Proofs == 0 || report.Receipts == 0 || len(report.Doubts) > 0 {
		y.t.Errorf("the evidence is incomplete: %+v", report)
	}
	for _, r := range y.Regions {
		root, err := os.OpenRoot(r.Payments.Dir)
		y.must(err)
		folder, err := (&archive.EvidenceVerifier{Sealer: y.Root, Directories: dirs}).VerifyPayments(root)
		y.must(root.Close())
		if y.must(err); folder.First != 1 || folder.Signatures != folder.Last || len(folder.Extra) > 0 {
			y.t.Errorf("the folder of %s: %+v", r.Code, folder)
		}
	}
}

// checkLateRefund refunds the first payment once, and then tries to get its money again.
func (y *years) checkLateRefund() {
	for range 2 {
		y.wantResponse(y.refund(1, "late", "10.00"), http.StatusOK, `"status":"done"`, `-1"`)
	}
	y.spent -= 10_00
	y.wantResponse(y.refund(1, "again", "0.01"), http.StatusUnprocessableEntity, "refund_exceeds_captured")
	y.wantResponse(y.refund(3, "too-much", "6.01"), http.StatusUnprocessableEntity, "refund_exceeds_captured")
	if rec := y.call(y.visit, http.MethodPost, "/v1/payments", y.paid[2].request); rec.Code < http.StatusBadRequest {
		y.wantResponse(rec, http.StatusOK, y.paid[2].PaymentID) // a replay must not be a second payment
	}
	y.checkLookups(1, "10.00")
	y.wantResponse(y.statement(y.payer, "payer", client.ViewMovements, lastDay), http.StatusOK, y.paid[1].PaymentID)
}

// checkLostArchives removes one file and corrupts another, and then repairs both.
func (y *years) checkLostArchives() {
	for day, spoil := range map[int]func(name string, data []byte) error{
		100: func(name string, _ []byte) error { return os.Remove(name) },
		200: func(name string, data []byte) error {
			return os.WriteFile(name, slices.Concat(data[:100], []byte{^data[100]}, data[101:]), 0o600)
		},
	} {
		name := y.findArchive(y.visit, "p"+y.paid[day].PaymentID)
		data, err := os.ReadFile(name)
		y.must(err)
		y.must(spoil(name, data))
		for _, rec := range append(y.listReads(day), y.refund(day, fmt.Sprint("lost-", day), "1.00")) {
			y.wantResponse(rec, http.StatusServiceUnavailable, "archive_unavailable", filepath.Base(name), "复制")
		}
		y.pay()
		for _, rec := range y.listReads(301) {
			y.wantResponse(rec, http.StatusOK, y.paid[301].PaymentID)
		}
		passTime(archive.DefaultInterval)
		if got := y.visit.Payments.ListUnavailable(); !slices.Equal(got, []string{filepath.Base(name)}) {
			y.t.Errorf("the node reports %v as unavailable", got)
		}
		y.must(os.WriteFile(name, data, 0o600))
		y.wantResponse(y.refund(day, fmt.Sprint("lost-", day), "1.00"), http.StatusOK, `"status":"done"`)
		y.spent -= 1_00
		if passTime(archive.DefaultInterval); len(y.visit.Payments.ListUnavailable()) > 0 {
			y.t.Errorf("after the repair, the node reports %v", y.visit.Payments.ListUnavailable())
		}
	}
	y.checkLostAtHome()
}

// checkLostAtHome shows that a missing archive in the payer's region delays only the refund that needs it.
func (y *years) checkLostAtHome() {
	const day = 400
	name := y.findArchive(y.home, "h"+y.paid[day].Legs[0].HoldID)
	y.must(os.Rename(name, name+".moved"))
	y.wantResponse(y.statement(y.payer, "payer", client.ViewMovements, day), http.StatusServiceUnavailable,
		"archive_unavailable")
	if rec := y.statement(y.patient, "beneficiary", client.ViewMovements, day); rec.Code == http.StatusOK {
		y.t.Errorf("the beneficiary's statement hides the missing archive: %s", rec.Body)
	}
	if body := y.wantResponse(y.refund(day, "waits", "2.00"), http.StatusOK); bytes.Contains(body, []byte(`"done"`)) {
		y.t.Errorf("the refund is done without its hold: %s", body)
	}
	y.pay()
	y.must(os.Rename(name+".moved", name))
	passTime(2 * time.Minute)
	y.wantResponse(y.refund(day, "waits", "2.00"), http.StatusOK, `"status":"done"`)
	y.spent -= 2_00
}

// checkMoney compares what the platform was told with the payer's balance and with all clearing rounds.
func (y *years) checkMoney() {
	y.beginDay(lastDay + 1)
	y.beginDay(lastDay + 32)
	y.clearMonth()
	y.wantResponse(y.call(y.home, http.MethodPost, "/v1/quotas", object{"person": personBody(y.payer)}), http.StatusOK,
		`"balance":"`+(openingFen-y.spent).String()+`"`)
	for _, r := range y.Regions {
		var cleared money.Amount
		for month := y.first.Start().In(date.Beijing()); date.Of(month) <= y.dateOf(lastDay); month = month.AddDate(0, 1, 0) {
			s, err := r.Exchange.Clearer().MakeStatement(y.t.Context(), date.Of(month), true)
			y.must(err)
			for _, round := range s.Rounds {
				amount, err := money.Parse(round.Amount)
				y.must(err)
				cleared += amount
			}
		}
		if cleared != y.spent {
			y.t.Errorf("%s has cleared %s, but the platform was told %s", r.Code, cleared, y.spent)
		}
		if text := r.Output.String(); strings.Contains(text, y.payer.IDNumber) {
			y.t.Errorf("the log of %s has an identity number", r.Code)
		}
	}
}

// checkDeleted deletes the first months after their retention period. Requests for them must say so.
func (y *years) checkDeleted() {
	y.ahead.Add(int64(400 * 24 * time.Hour))
	for _, r := range y.Regions {
		_, err := r.Put(y.t.Context(), &ledger.OrderDeletion{
			Before: y.dateOf(90).Start(), Through: ledger.ArchiveMarks{Payments: 100}, Operator: "first", Second: "second",
			Ordered: y.now().Add(-time.Hour).Truncate(time.Second),
		})
		y.must(err)
	}
	passTime(archive.DefaultInterval)
	p, when := y.paid[5].PaymentID, y.dateOf(5).String()
	for _, rec := range []*httptest.ResponseRecorder{
		y.getPayment(p, ""), y.getPayment(p, "/trace"), y.getPayment(p, "/refunds"), y.refund(5, "deleted", "1.00"),
		y.call(y.visit, http.MethodGet, "/v1/payments?day="+when, nil),
		y.call(y.visit, http.MethodGet, "/v1/daily-bills/"+when, nil),
		y.statement(y.payer, "payer", client.ViewRows, 5),
	} {
		y.wantResponse(rec, http.StatusGone, "payment_deleted")
	}
	y.wantResponse(y.getPayment(y.paid[301].PaymentID, ""), http.StatusOK)
	if _, err := os.Stat(filepath.Join(y.visit.Payments.Dir, "index-2000-01.gpi")); err == nil {
		y.t.Error("the index of a deleted month remains")
	}
}
