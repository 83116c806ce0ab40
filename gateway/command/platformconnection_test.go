package command_test

import (
	"encoding/pem"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"gongji/gateway/client"
	"gongji/gateway/command"
)

// TestCommandsRejectPlaintext: no command calls another machine without TLS, unless the user allows it. The
// test's own server stands for that machine, because only the spelling "localhost" counts as loopback.
func TestCommandsRejectPlaintext(t *testing.T) {
	t.Parallel()
	r := &trial{t: t, dir: t.TempDir()}
	r.must("platforms request hospital --out @h")
	var calls atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		calls.Add(1)
		w.Header().Set("Gongji-Call", q.Header.Get("Gongji-Call"))
		_, _ = io.WriteString(w, `{"region":"310000"}`)
	}))
	defer node.Close()
	address := strings.Replace(node.URL, "127.0.0.1", "LOCALHOST", 1)
	lines := []string{
		"platforms call GET /v1/info --key @h --url ", "platforms check --key @h --url ",
		"platforms list --session @none --admin ", "platforms reconcile @books.csv --key @h --url ",
	}
	for _, line := range lines {
		if _, err := r.want(line+address, "--allow-plaintext"); !errors.Is(err, command.ErrUsage) || calls.Load() > 0 {
			t.Errorf("%s: %v after %d calls", line, err, calls.Load())
		}
	}
	for _, line := range lines[:3] {
		calls.Store(0)
		if out, err := r.want(line + address + " --allow-plaintext"); calls.Load() == 0 {
			t.Errorf("%s: %s %v", line, out, err)
		}
	}
}

// TestPlatformCallKnowsWhatWasSent: the outcome is not unknown if no node has passed the TLS handshake. One node
// that fails it does not end the call.
func TestPlatformCallKnowsWhatWasSent(t *testing.T) {
	t.Parallel()
	r := &trial{t: t, dir: t.TempDir()}
	r.must("platforms request hospital --out @h")
	respond := http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Gongji-Call", q.Header.Get("Gongji-Call"))
		_, _ = io.WriteString(w, `{"region":"310000"}`)
	})
	node, plain := httptest.NewUnstartedServer(respond), httptest.NewServer(respond)
	node.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	node.StartTLS()
	defer node.Close()
	defer plain.Close()
	const line = "platforms call GET /v1/info --key @h --url "
	wrongPort := strings.Replace(plain.URL, "http:", "https:", 1)
	for address, why := range map[string]string{node.URL: "unknown authority", wrongPort: "TLS handshake"} {
		out, err := r.want(line+address, "nothing was sent", why, "ca.crt")
		if err == nil || strings.Contains(out, "outcome") || strings.Contains(out, "retrying") {
			t.Errorf("%s: %s %v", address, out, err)
		}
	}
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: node.Certificate().Raw})
	r.check(os.WriteFile(r.path("h/ca.crt"), authority, 0o600))
	_, err := r.want(line+wrongPort+","+node.URL, "310000")
	r.check(err)
}

// TestPlatformCheckConvertsKey: the check fails for a key file that the clients reject, and its fix works.
func TestPlatformCheckConvertsKey(t *testing.T) {
	t.Parallel()
	r := &trial{t: t, dir: t.TempDir()}
	r.must("platforms request hospital --out @h")
	key := r.readText("h/hospital.pem")
	const parameters = "-----BEGIN SM2 PARAMETERS-----\nBggqgRzPVQGCLQ==\n-----END SM2 PARAMETERS-----\n"
	r.check(os.WriteFile(r.path("key.pem"), append([]byte(parameters), key...), 0o600))
	if _, err := r.want("platforms check --key @key.pem", "--convert"); err == nil {
		t.Error("the check passes")
	}
	r.must("platforms check --key @key.pem --convert @new.pem")
	if _, err := client.LoadKey("hospital", r.path("new.pem")); err != nil || string(r.readText("new.pem")) != string(key) {
		t.Errorf("the copy is another key: %v", err)
	}
	if _, err := r.want("platforms check --key @key.pem --convert @h/hospital.key", "exists"); err == nil {
		t.Error("a file was replaced")
	}
}
