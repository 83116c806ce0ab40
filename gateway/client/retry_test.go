package client_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"gongji/gateway/client"
)

// TestRefusalAfterLostAnswer: a key that is refused at the repeat does not mean that nothing was paid.
func TestRefusalAfterLostAnswer(t *testing.T) {
	t.Parallel()
	for status, unknown := range map[int]bool{401: true, 403: true, 422: false} {
		var tries atomic.Int32
		server := httptest.NewServer(echoing(func(w http.ResponseWriter, _ *http.Request) {
			if tries.Add(1) == 1 {
				panic(http.ErrAbortHandler)
			}
			w.WriteHeader(status)
			_, _ = io.WriteString(w, `{"code":"refused","outcome":"none"}`)
		}))
		t.Cleanup(server.Close)
		c, err := client.New(client.Options{Nodes: []string{server.URL}, HTTP: server.Client()})
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []bool{unknown, false} { // the second call has lost no answer
			_, err = c.Cancel(t.Context(), "p-1", "r-1")
			p, ok := errors.AsType[*client.ProblemError](err)
			if !ok || errors.Is(err, client.ErrUnanswered) != want || (p.Problem.Outcome == client.OutcomeUnknown) != want {
				t.Errorf("%d: %v", status, err)
			}
		}
	}
}

// TestProxyErrorIsNoRefusal: a proxy times out after it has forwarded a payment, and responds with its own JSON.
func TestProxyErrorIsNoRefusal(t *testing.T) {
	t.Parallel()
	for _, text := range []string{`{"code":"GatewayTimeout"}`, `{"code":"GatewayTimeout","outcome":"failed"}`} {
		var tries atomic.Int32
		n := newNode(t, func(w http.ResponseWriter, _ *http.Request) {
			if tries.Add(1) == 1 {
				w.WriteHeader(http.StatusGatewayTimeout)
				_, _ = io.WriteString(w, text)
				return
			}
			w.WriteHeader(http.StatusUnauthorized)
			_, _ = io.WriteString(w, `{"code":"unauthenticated","outcome":"none"}`)
		})
		_, err := newClient(t, client.Options{Nodes: []string{n.URL}}).Cancel(t.Context(), "p-1", "r-1")
		if tries.Load() != 2 || !errors.Is(err, client.ErrUnanswered) {
			t.Errorf("%s: after %d tries: %v", text, tries.Load(), err)
		}
	}
}
