package overapi_test

// This file tests a platform's lists by day, and its daily bill.

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

func (w *world) get(at federation.Region, target string) *httptest.ResponseRecorder {
	answer := httptest.NewRecorder()
	w.servers[at].ServeHTTP(answer, httptest.NewRequestWithContext(w.t.Context(), http.MethodGet, target, http.NoBody))
	return answer
}

func getJSON[T any](w *world, at federation.Region, target string) T {
	w.t.Helper()
	var out T
	if a := w.get(at, target); a.Code != http.StatusOK || json.Unmarshal(a.Body.Bytes(), &out) != nil {
		w.t.Fatalf("%s: %d %s", target, a.Code, a.Body)
	}
	return out
}

func mustPost[T any](w *world, at federation.Region, path string, body object) T {
	w.t.Helper()
	body["request_id"] = w.nextID("request")
	_, out, code := postJSON[T](w, at, path, body)
	if code != "" {
		w.t.Fatalf("%s: %s", path, code)
	}
	return out
}

func (w *world) allowAddress(at federation.Region, url string) {
	w.t.Helper()
	c := &ledger.AllowAddress{Platform: api.UnsignedPlatform, URL: url}
	if _, err := w.Regions[at].Put(w.t.Context(), c); err != nil {
		w.t.Fatal(err)
	}
}

func parseCSV(t *testing.T, text string) [][]string {
	t.Helper()
	rows, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(text, "\ufeff"))).ReadAll()
	if err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return rows
}

// openFamily gives a patient in Beijing a payer there, and returns how a bill of theirs is paid.
func (w *world) openFamily() func(amount string, more object) client.Payment {
	payer, patient := regiontest.NewEmployee("110000", "张一", 1, 50_000_00), regiontest.NewResident("110000", "张二", 2)
	w.openAccounts(payer, patient)
	w.makeGrant(payer, patient)
	return func(amount string, more object) client.Payment {
		body := w.paymentBody(beijing, patient, amount)
		maps.Copy(body, more)
		return mustPost[client.Payment](w, beijing, "/v1/payments", body)
	}
}

func onlyBeijing() regiontest.Config { return regiontest.Config{Codes: []federation.Region{beijing}} }

// TestDayInPages: the pages of a day have each payment once and in order, and so has a bill of several pages.
func TestDayInPages(t *testing.T) {
	t.Parallel()
	withFederation(t, onlyBeijing(), func(w *world) {
		pay := w.openFamily()
		var made, listed, billed []string
		for range 1001 {
			made = append(made, pay("1.01", object{"confirm": "auto"}).PaymentID)
		}
		pay("7.00", object{"institution": object{"code": " P11000000001  ", "kind": "pharmacy"}, "purpose": "drug "})
		for query, want := range map[string]string{
			"2000-01-01": "{1002 1018.01 1011.01 0.00}", "2000-01-01&status=held": "{1 7.00 0.00 0.00}",
			"2000-01-01&institution=P11000000001": "{1 7.00 0.00 0.00}", "1999-12-31": "{0 0.00 0.00 0.00}",
			"2000-01-01&institution=P11000000001&status=captured": "{0 0.00 0.00 0.00}",
		} {
			if got := *getJSON[client.PaymentList](w, beijing, "/v1/payments?day="+query).Totals; fmt.Sprint(got) != want {
				w.t.Errorf("%s: %v, want %s", query, got, want)
			}
		}
		for cursor := ""; cursor != "&cursor="; {
			page := getJSON[client.PaymentList](w, beijing, "/v1/payments?day=2000-01-01&status=captured&limit=143"+cursor)
			for _, p := range page.Payments {
				listed = append(listed, p.PaymentID)
			}
			cursor = "&cursor=" + page.NextCursor
		}
		rows := parseCSV(w.t, w.get(beijing, "/v1/daily-bills/2000-01-01").Body.String())
		for _, row := range rows[1 : len(rows)-1] {
			billed = append(billed, row[4])
		}
		if total := rows[len(rows)-1][2]; !slices.Equal(listed, made) || !slices.Equal(billed, made) || total != "1011.01" {
			w.t.Errorf("%d made, %d listed, %d billed for %s", len(made), len(listed), len(billed), total)
		}
	})
}

// TestBillKeepsText: no text of a platform becomes a formula or a number in a spreadsheet.
func TestBillKeepsText(t *testing.T) {
	t.Parallel()
	withFederation(t, onlyBeijing(), func(w *world) {
		pay := w.openFamily()
		for text, want := range map[string]string{
			"=1+1": "'=1+1", "+1": "'+1", "-1": "'-1", "@A1": "'@A1", `a,"b"`: `a,"b"`, "00123": "00123\t",
		} {
			p := pay("5.00", object{"confirm": "auto", "visit_id": text})
			mustPost[client.Refund](w, beijing, "/v1/payments/"+p.PaymentID+"/refunds", object{"amount": "1.00", "reason": text})
			file := w.get(beijing, "/v1/daily-bills/2000-01-01?headings=zh").Body.String()
			rows := parseCSV(w.t, file)
			if r := rows[len(rows)-2]; !strings.HasPrefix(file, "\ufeff类型,") || r[0] != "退费" || r[8] != want || r[14] != want {
				w.t.Errorf("%q stands as %q", text, r)
			}
		}
	})
}

func TestWrongQueries(t *testing.T) {
	t.Parallel()
	withFederation(t, onlyBeijing(), func(w *world) {
		const day = "/v1/payments?day=2000-01-01"
		for target, want := range map[string]string{
			"/v1/payments": "/day missing", "/v1/refunds?day=20000101": "/day YYYY-MM-DD", day + "&day=2000-01-02": "/day single",
			day + "&state=held": "/state status", day + "&status=done": "/status captured", day + "&limit=0": "/limit 1000",
			day + "&limit=e1": "/limit whole", day + "&cursor=1.p": "/cursor next_cursor", day + "&%zz": "/ Percent",
			"/v1/daily-bills/today": "/day YYYY-MM-DD", "/v1/daily-bills/2000-01-01?headings=cn": "/headings zh",
			"/v1/notices?after=-1": "/after from 0", "/v1/notices?after=9": "/after newest",
		} {
			var p client.Problem
			field, word, _ := strings.Cut(want, " ")
			err := json.Unmarshal(w.get(beijing, target).Body.Bytes(), &p)
			if err != nil || p.Field != field || !strings.Contains(p.Detail, word) {
				w.t.Errorf("%s: %+v, %v", target, p, err)
			}
		}
	})
}

// TestDeclinesInOrder: declines stand in the order of use, whichever region has found the reason, and a
// revoked grant that the request names is among them.
func TestDeclinesInOrder(t *testing.T) {
	t.Parallel()
	withFederation(t, regiontest.Config{}, func(w *world) {
		patient := regiontest.NewResident("110000", "张二", 9)
		w.openAccounts(patient)
		var ids []string
		for i, balance := range []money.Amount{10_00, 900_00, 0, 900_00} {
			payer := regiontest.NewEmployee("310000", "张一", i, balance)
			w.openAccounts(payer)
			ids = append(ids, w.makeGrant(payer, patient))
		}
		mustPost[client.Grant](w, shanghai, "/v1/grants/"+ids[1]+"/suspend", object{})
		mustPost[client.Grant](w, beijing, "/v1/grants/"+ids[3]+"/renounce", object{})
		for want, named := range map[string][]string{
			"annual_quota grant_not_active balance_insufficient":           nil,
			"annual_quota not_found balance_insufficient grant_not_active": {ids[0], "g-310000-none", ids[2], ids[3]},
		} {
			for _, path := range []string{"/v1/quotes", "/v1/payments"} {
				body := w.paymentBody(fuzhou, patient, "100.00")
				body["allow_partial"], body["grants"] = false, named
				var codes []string
				for _, d := range mustPost[client.Payment](w, fuzhou, path, body).Declines {
					codes = append(codes, d.Code)
				}
				if got := strings.Join(codes, " "); got != want {
					w.t.Errorf("%s: %s, want %s", path, got, want)
				}
			}
		}
	})
}
