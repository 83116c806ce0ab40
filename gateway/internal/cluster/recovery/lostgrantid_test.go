//go:build integration

package recovery_test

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
	"gongji/gateway/internal/simtest/restoretest"
)

// callAPI sends a request to Beijing's HTTP API, checks the status, and returns the response's grant ID and body.
func callAPI(w *restoretest.LostRegion, status int, method, target string, body any) (string, string) {
	w.T.Helper()
	r, registry := w.Regions[beijing], prometheus.NewRegistry()
	server, err := api.New(api.Deps{
		Region: string(beijing), Service: r.Service.Service, Log: r.Log, Hasher: emm.New(), UnsignedAllowed: true,
		Clock: time.Now, Logger: r.Logger(), Metrics: registry, Gatherer: registry,
	})
	w.Must(err)
	var raw []byte
	if body != nil {
		raw, err = json.Marshal(body)
		w.Must(err)
	}
	request, response := httptest.NewRequestWithContext(w.T.Context(), method, target, bytes.NewReader(raw)),
		httptest.NewRecorder()
	request.Header.Set("Content-Type", "application/json")
	if server.ServeHTTP(response, request); response.Code != status {
		w.T.Fatalf("%s %s: %d %s", method, target, response.Code, response.Body)
	}
	var g struct {
		ID string `json:"grant_id"`
	}
	w.Must(json.Unmarshal(response.Body.Bytes(), &g))
	if id, ok := strings.CutPrefix(request.URL.Path, "/v1/grants/"); ok && !strings.HasPrefix(id, g.ID) {
		w.T.Errorf("%s %s returns %s, which the client libraries reject", method, target, g.ID)
	}
	return g.ID, response.Body.String()
}

// TestLostGrantIDNamesTheRemadeGrant: a wallet is created, used and revoked in the lost interval. The platform
// sends its requests again, with the ID that it knows.
func TestLostGrantIDNamesTheRemadeGrant(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, kind string) {
		ctx, home := w.T.Context(), w.Regions[beijing]
		callAPI(w, http.StatusOK, http.MethodDelete, "/v1/grants/"+w.ToSon+"?request_id=make-room", nil)
		form, err := home.GrantRequest(ctx, w.Father, w.Son)
		w.Must(err)
		regiontest.WithLimit("1000.00")(&form)
		form.RequestID, form.Proofs = "bind", append([]client.Proof{}, form.Proofs...)
		w.TakeBackup()
		lost, _ := callAPI(w, http.StatusCreated, http.MethodPost, "/v1/grants", form)
		path, topUp := "/v1/grants/"+lost, client.TopUpRequest{RequestID: "more", Amount: "50.00"}
		revoke := path + "?request_id=revoke"
		pay := func(id string) client.Payment {
			f := home.PaymentRequest(w.Son, "visit-"+id, "300.00")
			f.Confirm, f.Grants = client.ConfirmAuto, []string{lost}
			p, _, failed := home.Service.CreatePayment(ctx, regiontest.RequestKey(id), f)
			w.Must(failed)
			return p
		}
		paid := pay("lost")
		callAPI(w, http.StatusOK, http.MethodDelete, revoke, nil)
		w.RecoverFully()

		if _, body := callAPI(w, http.StatusNotFound, http.MethodDelete, revoke, nil); !strings.Contains(body, "restore") {
			w.T.Errorf("no advice: %s", body)
		}
		again, _ := callAPI(w, http.StatusCreated, http.MethodPost, "/v1/grants", form)
		callAPI(w, http.StatusOK, http.MethodGet, path, nil)
		if kind != restoretest.InBook { // which has lost the hold too
			w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid.PaymentID), GrantID: lost})
		}
		if p := pay("lost"); p.Status != client.PaymentCaptured || p.Legs[0].GrantID != again {
			w.T.Errorf("%+v", p)
		}
		callAPI(w, http.StatusCreated, http.MethodPost, path+"/top-ups", topUp)
		callAPI(w, http.StatusOK, http.MethodPost, path+"/top-ups", topUp)
		wantLeft(w, again, "750.00")
		callAPI(w, http.StatusOK, http.MethodGet, path+"/top-ups", nil)
		callAPI(w, http.StatusOK, http.MethodGet, path+"/mandates", nil)
		order, _, err := home.Service.Service.SetOrder(ctx, regiontest.RequestKey("order"), w.Son.Identity(), []string{lost})
		if err != nil || !slices.Equal(order.Grants, []string{again}) {
			w.T.Errorf("%+v, %v", order, err)
		}

		callAPI(w, http.StatusOK, http.MethodDelete, revoke, nil)
		callAPI(w, http.StatusOK, http.MethodDelete, revoke, nil)
		if p := pay("next"); p.Status != client.PaymentDeclined {
			w.T.Errorf("a revoked wallet has paid: %+v", p)
		}
		passTime(5 * time.Second)
		w.WantSpent(beijing, 300_00, 0)
	}, restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestRequestWithALostGrantIDIsValidEvidence: the platform has signed a URL with the lost ID. Bundles and
// archives store that request under the new ID, and one rejected request makes the whole file invalid.
func TestRequestWithALostGrantIDIsValidEvidence(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		platform, err := w.Regions[beijing].RegisterPlatform(ctx, "app")
		w.Must(err)
		_, bind := prepareGrant(w, regiontest.WithLimit("1000.00"))
		w.TakeBackup()
		lost := bind()
		w.RecoverFully()
		again, home := bind(), w.Regions[beijing]
		key, err := platform.SignRequest(http.MethodDelete, "/v1/grants/"+lost+"?request_id=app-1", nil)
		w.Must(err)
		current, err := home.Service.CurrentGrantID(ctx, lost)
		w.Must(err)
		_, _, err = home.Service.RevokeGrant(ctx, key, current)
		w.Must(err)

		var kept []*ledger.SignedRequestRecord
		w.Must(home.ReadState(func(v ledger.View) error {
			kept, err = v.SignedRequests(again)
			return err
		}))
		if len(kept) != 1 || again == lost {
			w.T.Fatalf("setup: %s, %s, %+v", lost, again, kept)
		}
		request := evidence.RequestOf(kept[0])
		w.Must(request.CheckSignature(home.Sealer))
		for _, other := range []string{w.ToSon, "g-310000" + again[8:], "p" + again[1:]} {
			if request.Subject = other; request.CheckSignature(home.Sealer) == nil {
				w.T.Errorf("the request for %s passes as one for %s", lost, other)
			}
		}
	})
}
