package load_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/load"
)

// mockGateway serves the payment API for a fake federation. It is called without a socket, so that the tests can run in
// virtual time.
type mockGateway struct {
	*federation

	// respond may replace the response to a call. attempt counts the requests with the same ID, from 1.
	respond func(w http.ResponseWriter, kind string, attempt int) bool

	guard    sync.Mutex
	attempts map[string]int
}

func (g *mockGateway) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	g.ServeHTTP(w, r)
	return w.Result(), r.Context().Err()
}

func (g *mockGateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Gongji-Call", r.Header.Get("Gongji-Call"))
	if r.Method == http.MethodGet { // opens a connection
		writeJSON(w, client.Commitment{Version: "1"})
		return
	}
	var request client.PaymentRequest
	_ = json.NewDecoder(r.Body).Decode(&request) // Only the fields that all calls share are needed.
	id, kind, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/v1/payments/"), "/")
	if id == "" {
		kind = r.URL.Hostname() // the platform of a new payment
	}
	g.guard.Lock()
	g.attempts[request.RequestID]++
	attempt := g.attempts[request.RequestID]
	g.guard.Unlock()
	if g.respond(w, kind, attempt) {
		return
	}
	var response any
	switch kind { // The fake fails only when the request has ended.
	case "confirm":
		response, _ = g.Payment(r.Context(), id)
	case "cancel":
		g.mu.Lock()
		g.payments[id].State = client.PaymentReleased
		g.mu.Unlock()
		response = client.Payment{PaymentID: id, Status: client.PaymentReleased}
	case "refunds":
		response = client.Refund{PaymentID: id, Status: client.RefundDone}
	default:
		response, _ = g.CreatePayment(r.Context(), request)
	}
	writeJSON(w, response)
}

func writeJSON(w http.ResponseWriter, v any) {
	if err := json.NewEncoder(w).Encode(v); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

func writeProblem(w http.ResponseWriter, status int, code, retryAfter string) bool {
	if retryAfter != "" {
		w.Header().Set("Retry-After", retryAfter)
	}
	w.WriteHeader(status)
	writeJSON(w, client.Problem{Status: status, Code: code, Outcome: client.OutcomeNone, Retryable: true})
	return true
}

// The times of a test's flood, from its start. It follows the capacity's load and 1 s of the quiet platform.
const (
	floodBegins = 2300 * time.Millisecond
	floodEnds   = floodBegins + 5*time.Second
)

// runFlood floods a mock that can make 50 payments a second with 100, for 4 s. It must run in virtual time.
func runFlood(
	t *testing.T, f *federation, respond func(http.ResponseWriter, string, int) bool,
) (load.FloodReport, error) {
	t.Helper()
	g := &mockGateway{federation: f, respond: respond, attempts: map[string]int{}}
	o := testOptions(t, f)
	o.Quiet = map[string]load.API{}
	for host, regions := range map[string]map[string]load.API{"loud": o.Regions, "quiet": o.Quiet} {
		c, err := client.New(client.Options{
			Nodes: []string{"http://" + host}, HTTP: &http.Client{Transport: load.Witness{RoundTripper: g}},
			AllowPlaintext: true,
			Connections:    load.InFlightMax,
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, code := range []string{"110000", "310000", "350100"} {
			regions[code] = c
		}
	}
	return load.RunFlood(t.Context(), o, load.Flood{
		Capacity: load.Load{Clients: 4, Window: 2 * time.Second}, Factor: 2, Window: 4 * time.Second,
		RecoveryMax: 20 * time.Second,
	})
}

func TestFloodOnAFederationThatCopes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, err := runFlood(t, new(federation), func(http.ResponseWriter, string, int) bool { return false })
		flood := r.Flood
		if err != nil || r.Capacity != 50 || r.Offered != 100 || r.Unsent != 0 || r.Paid < 96 || r.Paid > 100 ||
			flood.Succeeded != 400 || r.Quiet.Succeeded != 40 || !r.Recovered || r.Recovery != 0 || r.PeakRSS != 1 ||
			flood.Cancellations.Calls != 8 || flood.Refunds.Calls != 8 || flood.Confirmations.Calls != 392 {
			t.Errorf("%+v: %v", r, err)
		}
	})
}

// A new payment is sent once, so every kind of error is counted although a retry would succeed.
func TestFloodCountsFirstResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		began, turn := time.Now(), 0
		r, err := runFlood(t, new(federation), func(w http.ResponseWriter, kind string, attempt int) bool {
			if kind != "loud" || attempt > 1 || time.Since(began) <= floodBegins {
				return false
			}
			mu.Lock()
			turn++
			n := turn % 5
			mu.Unlock()
			switch n {
			case 0:
				time.Sleep(512 * time.Millisecond)
				return writeProblem(w, http.StatusTooManyRequests, "rate_limited", "1")
			case 1:
				return writeProblem(w, http.StatusTooManyRequests, "rate_limited", "")
			case 2:
				return writeProblem(w, http.StatusBadGateway, "region_unreachable", "")
			case 3:
				writeJSON(w, client.Payment{
					PaymentID: "p", Status: client.PaymentDeclined, Declines: []client.Decline{{Code: "region_unreachable"}},
				})
			}
			return n == 3
		})
		c := r.Flood
		if err != nil || c.Sent != 400 || c.Rejected != 160 || c.WithoutRetryAfter != 80 || c.Failed != 160 ||
			c.Succeeded != 80 || c.RejectionMax != 512 || c.RejectionP95 < 500 || r.Quiet.Succeeded != 40 ||
			fmt.Sprint(c.Failures) != "map[502 region_unreachable:80 declined region_unreachable:80]" {
			t.Errorf("%+v: %v", r, err)
		}
	})
}

// The client's retry hides a 429 from the caller, but not from the report.
func TestFloodCountsShedCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, err := runFlood(t, new(federation), func(w http.ResponseWriter, kind string, attempt int) bool {
			return kind != "loud" && kind != "quiet" && attempt == 1 &&
				writeProblem(w, http.StatusTooManyRequests, "rate_limited", "")
		})
		for _, c := range []load.FollowUps{r.Flood.Confirmations, r.Flood.Cancellations, r.Flood.Refunds} {
			if err != nil || c.Calls == 0 || c.Shed != c.Calls || r.Flood.Succeeded != r.Flood.Sent {
				t.Errorf("%+v: %v", r, err)
			}
		}
	})
}

func TestClosedLoopRetriesRejectedPayments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, err := runFlood(t, new(federation), func(w http.ResponseWriter, kind string, attempt int) bool {
			return kind == "loud" && attempt == 1 && writeProblem(w, http.StatusTooManyRequests, "rate_limited", "1")
		})
		if err != nil || r.Capacity == 0 || r.Paid != 0 || r.Flood.Rejected != r.Flood.Sent {
			t.Errorf("%+v: %v", r, err)
		}
	})
}

func TestFloodWaitsForTheRecovery(t *testing.T) {
	for name, c := range map[string]struct {
		lasting   time.Duration
		slow      bool
		recovered bool
		seconds   float64
	}{
		"errors":  {lasting: 7 * time.Second, recovered: true, seconds: 7},
		"latency": {lasting: 7 * time.Second, slow: true, recovered: true, seconds: 7},
		"never":   {lasting: time.Hour, seconds: 20},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			r, err := runFlood(t, new(federation), func(w http.ResponseWriter, kind string, _ int) bool {
				if at := time.Since(began); kind != "quiet" || at < floodEnds-time.Second || at > floodEnds+c.lasting {
					return false
				}
				if c.slow {
					time.Sleep(time.Second)
				}
				return !c.slow && writeProblem(w, http.StatusServiceUnavailable, "no_leader", "")
			})
			if err != nil || r.Recovered != c.recovered || r.Recovery < c.seconds-0.5 || r.Recovery > c.seconds+0.5 ||
				!c.slow && r.Quiet.Failed == 0 {
				t.Errorf("%s: %+v: %v", name, r, err)
			}
		})
	}
}

func TestFloodFailsIfTheRecordsDiffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := new(federation)
		f.forgets = 20 // The fake forgets any payments, and only 8 are cancelled.
		r, err := runFlood(t, f, func(http.ResponseWriter, string, int) bool { return false })
		if !errors.Is(err, load.ErrFailed) || r.CapturedInBooks >= r.CountedByClients {
			t.Errorf("a lost payment: %+v: %v", r, err)
		}
		f = new(federation)
		_, err = runFlood(t, f, func(_ http.ResponseWriter, kind string, _ int) bool {
			if kind == "cancel" {
				captureAll(f)
			}
			return false
		})
		if !errors.Is(err, load.ErrFailed) {
			t.Errorf("a capture without a confirmation: %v", err)
		}
	})
}

func captureAll(f *federation) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range f.payments {
		p.State = client.PaymentCaptured
	}
}
