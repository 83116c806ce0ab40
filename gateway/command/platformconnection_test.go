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

// TestPlatformCallSuspectsTheAddress: a response that no gateway sends leads to the likely fix. It may also be
// a proxy's, so the outcome stays unknown.
func TestPlatformCallSuspectsTheAddress(t *testing.T) {
	t.Parallel()
	r := &trial{t: t, dir: t.TempDir()}
	for _, status := range []int{http.StatusBadRequest, http.StatusNotFound} {
		other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "3600") // ends the retries
			w.WriteHeader(status)
		}))
		t.Cleanup(other.Close)
		if _, err := r.want("platforms call GET /v1/info --url "+other.URL, "https:// .* listen.api",
			"outcome is unknown"); err == nil {
			t.Errorf("status %d is a success", status)
		}
	}
}

// TestStaffLearnHowToReachTLS: the errors of an http:// address and of a missing ca.crt name fixes that work.
func TestStaffLearnHowToReachTLS(t *testing.T) {
	t.Parallel()
	r := &trial{t: t, dir: t.TempDir()}
	node := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"region":"310000","node":"n"}`)
	}))
	node.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	node.StartTLS()
	defer node.Close()
	profiles := r.path("profiles.yaml")
	p := command.Program{Stdout: io.Discard, Stderr: io.Discard}
	p.LookupEnv = func(name string) (string, bool) {
		value, isSet := map[string]string{"GONGJI_PROFILE_FILE": profiles}[name]
		return value, isSet
	}
	wantAdvice := func(address, line, advice string) {
		t.Helper()
		profile := "default: li\nprofiles: {li: {admin: '" + address + "', name: li, key: li, session: li.session}}"
		r.check(os.WriteFile(profiles, []byte(profile), 0o600))
		if err := p.Run(t.Context(), strings.Fields(line)); err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("%s: no %q in: %v", line, advice, err)
		}
	}
	for _, line := range []string{"region approve", "status"} {
		wantAdvice(strings.Replace(node.URL, "https:", "http:", 1), line,
			"https://. Correct --admin, or the line admin of your profile in "+profiles)
	}
	wantAdvice(node.URL, "status", "ca.crt from a security officer. Put it next to your profile's key folder")
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: node.Certificate().Raw})
	r.check(os.WriteFile(r.path("ca.crt"), authority, 0o600))
	r.check(p.Run(t.Context(), []string{"whoami"}))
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
	_, unloaded := client.LoadKey("hospital", r.path("new.pem"))
	if unloaded != nil || string(r.readText("new.pem")) != string(key) {
		t.Errorf("the copy is another key: %v", unloaded)
	}
	if _, err := r.want("platforms check --key @key.pem --convert @h/hospital.key", "exists"); err == nil {
		t.Error("a file was replaced")
	}
}
