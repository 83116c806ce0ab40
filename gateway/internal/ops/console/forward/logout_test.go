package forward_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"gongji/gateway/internal/ops/console/forward"
)

// TestLogoutWithOneHungNode is repeated, because the nodes have no order.
func TestLogoutWithOneHungNode(t *testing.T) {
	t.Parallel()
	hung := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) { <-q.Context().Done() }))
	defer hung.Close()
	well := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNoContent)
	}))
	defer well.Close()
	a, _ := url.Parse(hung.URL)
	b, _ := url.Parse(well.URL)
	f := &forward.Forwarder{Nodes: map[string]*url.URL{"a": a, "b": b}, Transport: well.Client().Transport, Token: "t"}
	for range 30 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		err := f.EndSession(ctx)
		if cancel(); err != nil {
			t.Fatal(err)
		}
	}
}
