package client_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"gongji/gateway/client"
)

// TestForeignContentIsNotReturned has the cases that the three clients share: responses with the right
// Gongji-Call and another request's body.
func TestForeignContentIsNotReturned(t *testing.T) {
	t.Parallel()
	var cases []struct {
		Method, Path       string
		Body, Own, Foreign json.RawMessage
	}
	data, err := os.ReadFile("testdata/responses.json")
	if err = errors.Join(err, json.Unmarshal(data, &cases)); err != nil || len(cases) == 0 {
		t.Fatal(err)
	}
	for _, c := range cases {
		cut := answerJSON(string(c.Own[:len(c.Own)-1]))
		n := newNode(t, answerJSON(string(c.Foreign)), cut, answerJSON(string(c.Own)))
		a, failed := newClient(t, client.Options{Nodes: []string{n.URL}}).Do(t.Context(),
			client.Request{Method: c.Method, Path: c.Path, Body: c.Body})
		if failed != nil || string(a.Body) != string(c.Own) {
			t.Errorf("%s %s: %s, %v", c.Method, c.Path, a.Body, failed)
		}
	}
}

// TestResponseToAnotherCallCountsAsLost: neither its result nor its refusal is believed.
func TestResponseToAnotherCallCountsAsLost(t *testing.T) {
	t.Parallel()
	for _, foreign := range []http.HandlerFunc{
		answerJSON(`{"status":"held"}`), answerProblem("conflict", 409, false, "none"),
	} {
		synctest.Test(t, func(t *testing.T) {
			p, err := newClientInProcess(t, func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Gongji-Call", "another")
				foreign(w, r)
			}, "http://node").Cancel(t.Context(), "p-1", "cancel-1")
			_, refused := errors.AsType[*client.ProblemError](err)
			if p.Status != "" || refused || !errors.Is(err, client.ErrUnanswered) ||
				!strings.Contains(err.Error(), "another request") {
				t.Errorf("%v, %v", p, err)
			}
		})
	}
}

// TestOnlyThePlatformAPIMustEcho: the admin API does not return Gongji-Call.
func TestOnlyThePlatformAPIMustEcho(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newClientInProcess(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Del("Gongji-Call")
			answerJSON(`{"status":"held"}`)(w, r)
		}, "http://node")
		p, err := c.Cancel(t.Context(), "p-1", "cancel-1")
		if p.Status != "" || !errors.Is(err, client.ErrUnanswered) || !strings.Contains(err.Error(), "Gongji-Call") {
			t.Errorf("%v, %v", p, err)
		}
		if _, err = c.Do(t.Context(), client.Request{Method: http.MethodGet, Path: "/admin/v1/status"}); err != nil {
			t.Error(err)
		}
	})
}

func TestDocumentWithoutItsListIsNotAnEmptyList(t *testing.T) {
	t.Parallel()
	c := newClientInProcess(t, inProcess(answerJSON(`{"refunds":[]}`)), "http://node")
	if _, err := c.PaymentsOfDay(t.Context(), client.DayQuery{Day: "2026-11-20"}); !errors.Is(err, client.ErrAnswer) {
		t.Error(err)
	}
}

func TestGoroutinesGetTheirOwnResponses(t *testing.T) {
	t.Parallel()
	n := newNode(t, func(w http.ResponseWriter, r *http.Request) {
		answerJSON(`{"payment_id":"`+path.Base(r.URL.Path)+`"}`, "Gongji-Leader", "http://"+r.Host)(w, r)
	})
	c := newClient(t, client.Options{Nodes: []string{newNode(t, dropAnswer).URL, n.URL}})
	var group sync.WaitGroup
	for i := range 32 {
		group.Go(func() {
			id := fmt.Sprint("p-", i)
			if p, err := c.Payment(t.Context(), id); err != nil || p.PaymentID != id {
				t.Errorf("%s: %v, %v", id, p, err)
			}
		})
	}
	group.Wait()
}
