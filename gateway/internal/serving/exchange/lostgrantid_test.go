//go:build integration

package exchange_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

// callAPI sends a request to Beijing's HTTP API, checks the status, and returns the response's grant ID and body.
func (w *lostRegion) callAPI(status int, method, target string, body any) (string, string) {
	w.t.Helper()
	r, registry := w.Regions[beijing], prometheus.NewRegistry()
	server, err := api.New(api.Deps{
		Region: string(beijing), Service: r.Service.Service, Log: r.Log, Hasher: emm.New(), UnsignedAllowed: true,
		Clock: time.Now, Logger: r.Logger(), Metrics: registry, Gatherer: registry,
	})
	w.must(err)
	var raw []byte
	if body != nil {
		raw, err = json.Marshal(body)
		w.must(err)
	}
	request, response := httptest.NewRequestWithContext(w.t.Context(), method, target, bytes.NewReader(raw)),
		httptest.NewRecorder()
	request.Header.Set("Content-Type", "application/json")
	if server.ServeHTTP(response, request); response.Code != status {
		w.t.Fatalf("%s %s: %d %s", method, target, response.Code, response.Body)
	}
	var g struct {
		ID string `json:"grant_id"`
	}
	w.must(json.Unmarshal(response.Body.Bytes(), &g))
	if id, ok := strings.CutPrefix(request.URL.Path, "/v1/grants/"); ok && !strings.HasPrefix(id, g.ID) {
		w.t.Errorf("%s %s returns %s, which the client libraries reject", method, target, g.ID)
	}
	return g.ID, response.Body.String()
}

// TestLostGrantIDNamesTheRemadeGrant: a wallet is created, used and revoked in the lost interval. The platform
// sends its requests again, with the ID that it knows.
func TestLostGrantIDNamesTheRemadeGrant(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, kind string) {
		ctx, home := w.t.Context(), w.Regions[beijing]
		w.callAPI(http.StatusOK, http.MethodDelete, "/v1/grants/"+w.toSon+"?request_id=make-room", nil)
		form, err := home.GrantRequest(ctx, w.father, w.son)
		w.must(err)
		withLimit("1000.00")(&form)
		form.RequestID, form.Proofs = "bind", append([]client.Proof{}, form.Proofs...)
		w.takeBackup()
		lost, _ := w.callAPI(http.StatusCreated, http.MethodPost, "/v1/grants", form)
		path, topUp := "/v1/grants/"+lost, client.TopUpRequest{RequestID: "more", Amount: "50.00"}
		revoke := path + "?request_id=revoke"
		pay := func(id string) client.Payment {
			f := home.PaymentRequest(w.son, "visit-"+id, "300.00")
			f.Confirm, f.Grants = client.ConfirmAuto, []string{lost}
			p, _, failed := home.Service.CreatePayment(ctx, regiontest.RequestKey(id), f)
			w.must(failed)
			return p
		}
		paid := pay("lost")
		w.callAPI(http.StatusOK, http.MethodDelete, revoke, nil)
		w.recoverFully()

		if _, body := w.callAPI(http.StatusNotFound, http.MethodDelete, revoke, nil); !strings.Contains(body, "restore") {
			w.t.Errorf("no advice: %s", body)
		}
		again, _ := w.callAPI(http.StatusCreated, http.MethodPost, "/v1/grants", form)
		w.callAPI(http.StatusOK, http.MethodGet, path, nil)
		if kind != inBook { // which has lost the hold too
			w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid.PaymentID), GrantID: lost})
		}
		if p := pay("lost"); p.Status != client.PaymentCaptured || p.Legs[0].GrantID != again {
			w.t.Errorf("%+v", p)
		}
		w.callAPI(http.StatusCreated, http.MethodPost, path+"/top-ups", topUp)
		w.callAPI(http.StatusOK, http.MethodPost, path+"/top-ups", topUp)
		w.wantLeft(again, "750.00")
		w.callAPI(http.StatusOK, http.MethodGet, path+"/top-ups", nil)
		w.callAPI(http.StatusOK, http.MethodGet, path+"/mandates", nil)
		order, _, err := home.Service.Service.SetOrder(ctx, regiontest.RequestKey("order"), w.son.Identity(), []string{lost})
		if err != nil || !slices.Equal(order.Grants, []string{again}) {
			w.t.Errorf("%+v, %v", order, err)
		}

		w.callAPI(http.StatusOK, http.MethodDelete, revoke, nil)
		w.callAPI(http.StatusOK, http.MethodDelete, revoke, nil)
		if p := pay("next"); p.Status != client.PaymentDeclined {
			w.t.Errorf("a revoked wallet has paid: %+v", p)
		}
		passTime(5 * time.Second)
		w.wantSpent(beijing, 300_00, 0)
	}, inBook, inPlainCore, inCoreWithNotes)
}

// TestRequestWithALostGrantIDIsValidEvidence: the platform has signed a URL with the lost ID. Bundles and
// archives store that request under the new ID, and one rejected request makes the whole file invalid.
func TestRequestWithALostGrantIDIsValidEvidence(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		ctx := w.t.Context()
		platform, err := w.Regions[beijing].RegisterPlatform(ctx, "app")
		w.must(err)
		_, bind := w.prepareGrant(withLimit("1000.00"))
		w.takeBackup()
		lost := bind()
		w.recoverFully()
		again, home := bind(), w.Regions[beijing]
		key, err := platform.SignRequest(http.MethodDelete, "/v1/grants/"+lost+"?request_id=app-1", nil)
		w.must(err)
		current, err := home.Service.CurrentGrantID(ctx, lost)
		w.must(err)
		_, _, err = home.Service.RevokeGrant(ctx, key, current)
		w.must(err)

		var kept []*ledger.SignedRequestRecord
		w.must(home.ReadState(func(v ledger.View) error {
			kept, err = v.SignedRequests(again)
			return err
		}))
		if len(kept) != 1 || again == lost {
			w.t.Fatalf("setup: %s, %s, %+v", lost, again, kept)
		}
		request := evidence.RequestOf(kept[0])
		w.must(request.CheckSignature(home.Sealer))
		for _, other := range []string{w.toSon, "g-310000" + again[8:], "p" + again[1:]} {
			if request.Subject = other; request.CheckSignature(home.Sealer) == nil {
				w.t.Errorf("the request for %s passes as one for %s", lost, other)
			}
		}
	})
}
