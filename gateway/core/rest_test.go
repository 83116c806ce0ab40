package core_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/gateway/config"
	"gongji/gateway/core"
)

func writeFile(t *testing.T, text string, perm os.FileMode) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), perm); err != nil {
		t.Fatal(err)
	}
	return path
}

func newDeps(registry *prometheus.Registry) core.Deps {
	return core.Deps{Logger: slog.New(slog.DiscardHandler), Registerer: registry}
}

// TestOpenREST: the configuration makes a core system that is called with the region's secret, as its file is now.
func TestOpenREST(t *testing.T) {
	t.Parallel()
	var keys []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		keys = append(keys, r.Header.Get("apikey")+r.URL.Path)
		_, _ = io.WriteString(w, `{"result":"done","ref":"h-1","state":"none"}`)
	}))
	t.Cleanup(server.Close)
	c := config.Default()
	c.Adapter.Kind, c.Adapter.REST.URL = config.AdapterREST, server.URL+"/v1"
	c.Adapter.REST.Sign = config.Sign{Dialect: config.SignKey, SecretFile: writeFile(t, "one\n", 0o600)}
	registry := prometheus.NewRegistry()
	opened, closer, err := core.Open(t.Context(), c, newDeps(registry))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = closer.Close() })
	can := adapters.Capabilities{NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true}
	if opened.Capabilities() != can {
		t.Errorf("it can do %+v", opened.Capabilities())
	}
	for _, key := range []string{"one", "two", ""} { // an empty file leaves the previous secret in use
		if err = os.WriteFile(c.Adapter.REST.Sign.SecretFile, []byte(key), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err = opened.Status(t.Context(), "h-1"); err != nil {
			t.Error(err)
		}
	}
	if strings.Join(keys, ",") != "one/v1/status,two/v1/status,two/v1/status" {
		t.Errorf("called with %q", keys)
	}
	if metrics, err := registry.Gather(); err != nil || len(metrics) != 1 ||
		strings.Count(metrics[0].String(), "sample_count:3") != 1 {
		t.Errorf("metrics: %v, %v", metrics, err)
	}
}

// TestOpenRESTOverTLS: the files of the configuration make mutual TLS.
func TestOpenRESTOverTLS(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(r.TLS.PeerCertificates) != 1 {
			t.Error("no certificate was shown")
		}
		_, _ = io.WriteString(w, `{"result":"done","ref":"h-1","state":"none"}`)
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert, MinVersion: tls.VersionTLS12}
	server.StartTLS()
	t.Cleanup(server.Close)
	own := server.TLS.Certificates[0] // the gateway shows the server's own: any will do
	key, err := x509.MarshalPKCS8PrivateKey(own.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	cert := writeFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate[0]})), 0o600)
	c := config.Default()
	c.Adapter.Kind, c.Adapter.REST.URL = config.AdapterREST, server.URL
	c.Adapter.REST.CAFile, c.Adapter.REST.CertFile, c.Adapter.REST.ServerName = cert, cert, "example.com"
	c.Adapter.REST.KeyFile = writeFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})), 0o600)
	opened, closer, err := core.Open(t.Context(), c, newDeps(prometheus.NewRegistry()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = closer.Close() })
	if err = os.WriteFile(cert, []byte("half a file"), 0o600); err != nil { // the previous contents stay in use
		t.Fatal(err)
	}
	if _, err = opened.Status(t.Context(), "h-1"); err != nil {
		t.Error(err)
	}
}

// TestOpenRESTRefuses: what is wrong with a file is said at the start, with the field that names it.
func TestOpenRESTRefuses(t *testing.T) {
	t.Parallel()
	for field, spoil := range map[string]func(c *config.REST){
		"adapter.rest.ca_file":   func(c *config.REST) { c.CAFile = writeFile(t, "no certificate", 0o600) },
		"adapter.rest.cert_file": func(c *config.REST) { c.CertFile, c.KeyFile = "missing", "missing" },
		"adapter.rest.sign.secret_file": func(c *config.REST) {
			c.Sign = config.Sign{Dialect: config.SignKey, SecretFile: writeFile(t, "all can read", 0o644)}
		},
	} {
		c := config.Default()
		c.Adapter.Kind, c.Adapter.REST.URL = config.AdapterREST, "https://core.example"
		spoil(&c.Adapter.REST)
		_, _, err := core.Open(t.Context(), c, newDeps(prometheus.NewRegistry()))
		if err == nil || !strings.Contains(err.Error(), field) {
			t.Errorf("%v, want it to name %s", err, field)
		}
	}
}
