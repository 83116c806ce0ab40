package overapi_test

// This file has two regions that work for years. Their clock jumps from one day to the next.

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/simtest/regiontest"
)

const openingFen = 1_000_000_00

// years is one run. Shanghai is the visit region, and Beijing is the payer's home.
type years struct {
	*world

	visit, home    *regiontest.Region
	payer, patient regiontest.Person
	first          date.Date
	ahead          atomic.Int64 // of the bubble's time
	paid           map[int]oldPayment
	spent          money.Amount // by the responses to the platform
}

// oldPayment is the first payment of a day.
type oldPayment struct {
	client.Payment

	request object
}

func (y *years) now() time.Time { return time.Now().Add(time.Duration(y.ahead.Load())) }

func (y *years) dateOf(day int) date.Date { return y.first.AddDays(day - 1) }

func (y *years) must(err error) {
	y.t.Helper()
	if err != nil {
		y.t.Fatalf("%s: %v", date.Of(y.now()), err)
	}
}

func startYears(t *testing.T) *years {
	t.Helper()
	y := &years{paid: map[int]oldPayment{}, first: date.Of(time.Now())}
	config := regiontest.Config{
		Codes: []federation.Region{regiontest.Beijing, regiontest.Shanghai}, Clock: y.now, Timing: exchange.DefaultTiming(),
		Archives: t.TempDir(), ArchiveMessages: 50_000,
		Directory: func(d *federation.DirectoryData) {
			d.Expires = d.Expires.AddDate(1, 0, 0)
			for _, m := range d.Members {
				for i := range m.Keys {
					m.Keys[i].NotAfter = d.Expires
				}
			}
		},
	}
	f, err := regiontest.New(config)
	y.world = &world{Federation: f, t: t, servers: map[federation.Region]*api.Server{}}
	y.must(err)
	f.Start(t)
	for code, r := range f.Regions {
		y.servers[code], err = api.New(api.Deps{
			Region: string(code), Service: r.Service.Service, Log: r.Log, Hasher: emm.New(), UnsignedAllowed: true,
			Clock: y.now, Logger: r.Logger(), Metrics: r.Registry, Gatherer: r.Registry,
		})
		y.must(err)
	}
	y.visit, y.home = f.Regions[regiontest.Shanghai], f.Regions[regiontest.Beijing]
	y.payer = regiontest.NewEmployee(string(y.home.Code), "赵大", 1, openingFen)
	y.patient = regiontest.NewResident(string(y.visit.Code), "赵二", 2)
	passTime(regiontest.Joining)
	y.openAccounts(y.payer, y.patient)
	y.makeGrant(y.payer, y.patient)
	return y
}

// beginDay moves the clock to the morning, closes the day before, and clears a month that has ended.
func (y *years) beginDay(day int) {
	y.ahead.Add(int64(y.dateOf(day).Start().Add(10 * time.Hour).Sub(y.now())))
	passTime(archive.DefaultInterval)
	if day == 1 {
		return
	}
	differences, err := y.visit.Exchange.Reconciler().CloseDay(y.t.Context(), y.home.Code, y.dateOf(day-1))
	if y.must(err); len(differences) > 0 {
		y.t.Fatalf("day %d has differences: %+v", day-1, differences)
	}
	if strings.HasSuffix(y.dateOf(day).String(), "-02") {
		y.clearMonth()
	}
}

func (y *years) clearMonth() {
	absent, err := y.home.Exchange.Clearer().ClearNow(y.t.Context())
	if y.must(err); len(absent) > 0 {
		y.t.Fatalf("the clearing leaves out %v", absent)
	}
}

// call sends a request to a region's API.
func (y *years) call(at *regiontest.Region, method, path string, body any) *httptest.ResponseRecorder {
	var raw []byte
	if body != nil {
		var err error
		raw, err = json.Marshal(body)
		y.must(err)
	}
	r := httptest.NewRequestWithContext(y.t.Context(), method, path, bytes.NewReader(raw))
	r.Header.Set("Content-Type", "application/json")
	rec := httptest.NewRecorder()
	y.servers[at.Code].ServeHTTP(rec, r)
	return rec
}

// wantResponse checks the class of the status, and that the body contains some texts.
func (y *years) wantResponse(rec *httptest.ResponseRecorder, status int, texts ...string) []byte {
	y.t.Helper()
	body := rec.Body.String()
	if rec.Code != status && (status != http.StatusOK || rec.Code != http.StatusCreated) ||
		slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(body, text) }) {
		y.t.Fatalf("%s: got %d %s, want %d with %q", date.Of(y.now()), rec.Code, body, status, texts)
	}
	return rec.Body.Bytes()
}

func (y *years) pay() oldPayment {
	p := oldPayment{request: y.paymentBody(y.visit.Code, y.patient, "10.00")}
	p.request["visit_date"], p.request["confirm"] = date.Of(y.now()).String(), "auto"
	body := y.wantResponse(y.call(y.visit, http.MethodPost, "/v1/payments", p.request), http.StatusOK)
	y.must(json.Unmarshal(body, &p.Payment))
	passTime(time.Millisecond)
	y.wantResponse(y.getPayment(p.PaymentID, ""), http.StatusOK, `"captured":"10.00"`)
	y.spent += 10_00
	return p
}

func (y *years) getPayment(id, more string) *httptest.ResponseRecorder {
	return y.call(y.visit, http.MethodGet, "/v1/payments/"+id+more, nil)
}

func (y *years) refund(day int, requestID, amount string) *httptest.ResponseRecorder {
	return y.call(y.visit, http.MethodPost, "/v1/payments/"+y.paid[day].PaymentID+"/refunds",
		object{"request_id": requestID, "amount": amount, "reason": "returned medicine"})
}

func (y *years) wantArchived(day int) {
	y.t.Helper()
	for _, r := range y.Regions {
		y.must(r.ReadState(func(v ledger.View) error {
			p, err := v.Payment(y.paid[day].PaymentID)
			holds, _ := v.HoldsOf(y.paid[day].PaymentID)
			if p != nil || len(holds) > 0 {
				y.t.Errorf("the payment of day %d is still in the state of %s", day, r.Code)
			}
			return err
		}))
	}
}

// findArchive returns the file that has a key.
func (y *years) findArchive(r *regiontest.Region, key string) string {
	var proof *ledger.BundleProof
	y.must(r.Log.ReadStale(func(s consensus.Reader) error {
		var err error
		proof, err = r.Ledger.FindArchivedBundle(s, []byte(key))
		return err
	}))
	if proof == nil {
		y.t.Fatalf("no archive has %s", key)
	}
	return filepath.Join(r.Payments.Dir, archive.PaymentsName(proof.Archive))
}
