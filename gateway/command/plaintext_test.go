//go:build !race

package command_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

// TestAdminCallIsNotSentInPlaintextToTLS: a mistyped scheme exposes neither the session nor the request. A
// listener whose operators have chosen plaintext still works.
func TestAdminCallIsNotSentInPlaintextToTLS(t *testing.T) {
	t.Parallel()
	var hasTLS, exposed atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		exposed.CompareAndSwap(false, q.Header.Get("Authorization") != "")
		if hasTLS.Load() {
			http.Error(w, "Client sent an HTTP request to an HTTPS server.", http.StatusBadRequest)
			return
		}
		_, _ = w.Write([]byte("{}"))
	}))
	defer server.Close()
	r := &trial{t: t, dir: t.TempDir()}
	r.write("session", "token")
	// This address leads to the same server, but it is not a loopback address.
	line := "status -o raw --session @session --allow-plaintext --admin " +
		strings.Replace(server.URL, "127.0.0.1", "0.0.0.0", 1)
	hasTLS.Store(true)
	if r.mustRefuse(line, "nothing was sent.*https://"); exposed.Load() {
		t.Error("the session was sent in plaintext")
	}
	hasTLS.Store(false)
	if r.must(line); !exposed.Load() {
		t.Error("the request was not sent")
	}
}
