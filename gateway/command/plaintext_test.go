//go:build !race

package command_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

// TestAdminCallNeedsConsentToPlaintext: a mistyped scheme exposes neither the session nor the request.
func TestAdminCallNeedsConsentToPlaintext(t *testing.T) {
	t.Parallel()
	var called atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		called.Store(true)
		_, _ = w.Write([]byte("{}"))
	}))
	defer server.Close()
	r := &trial{t: t, dir: t.TempDir()}
	r.write("session", "token")
	// This address leads to the same server, but it is not a loopback address.
	line := "status -o raw --session @session --admin " + strings.Replace(server.URL, "127.0.0.1", "0.0.0.0", 1)
	if r.mustRefuse(line, "--allow-plaintext"); called.Load() {
		t.Error("the request was sent in plaintext")
	}
	if r.must(line + " --allow-plaintext"); !called.Load() {
		t.Error("the request was not sent")
	}
}
