package core_test

import (
	"crypto/tls"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/gateway/config"
	"gongji/gateway/core"
	"gongji/internal/servercert"
)

// mysqlGreeting is the first packet of a server that offers TLS.
const mysqlGreeting = "\x31\x00\x00\x00" + "\x0a8.0\x00" + "\x01\x00\x00\x00" + "12345678\x00" + "\x00\x8a" +
	"\x2d\x02\x00\x00\x00\x15" + "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" + "123456789012\x00"

// serveHandshakes writes greeting, reads the client's request for TLS, writes consent, and hangs up after a handshake.
func serveHandshakes(t *testing.T, secure *tls.Config, greeting string, request int64, consent string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for c, failed := l.Accept(); failed == nil; c, failed = l.Accept() {
			_, _ = io.WriteString(c, greeting)
			_, _ = io.CopyN(io.Discard, c, request)
			_, _ = io.WriteString(c, consent)
			_, _ = tls.Server(c, secure).Handshake(), c.Close()
		}
	}()
	return l.Addr().String()
}

// TestServerCertificateIsTracked: every adapter reports when the certificate of its server expires.
func TestServerCertificateIsTracked(t *testing.T) {
	web := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(web.Close)
	ca := writeFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})), 0o600)
	t.Setenv("SSL_CERT_FILE", ca)
	secure := &tls.Config{Certificates: web.TLS.Certificates}
	postgres, mysql := serveHandshakes(t, secure, "", 8, "S"), serveHandshakes(t, secure, mysqlGreeting, 36, "")
	for _, server := range []struct{ kind, address, connection string }{
		{config.AdapterREST, web.URL, ""},
		{config.AdapterPostgres, postgres, "postgres://u@" + postgres + "/d?sslmode=verify-full&sslrootcert=" + ca},
		{config.AdapterPostgres, postgres, "postgres://u@" + postgres + "/d?sslmode=verify-ca&sslrootcert=" + ca},
		{config.AdapterMySQL, mysql, "u@tcp(" + mysql + ")/d?tls=true"},
	} {
		c, d := config.Default(), newDeps(prometheus.NewRegistry())
		a, file := &c.Adapter, writeFile(t, server.connection, 0o600)
		a.Kind, a.REST.URL, a.REST.CAFile, d.Certificates = server.kind, web.URL, ca, new(servercert.List)
		a.Postgres.ConnectionFile = file
		if server.kind == config.AdapterMySQL {
			a.MySQL.ConnectionFile, a.MySQL.Account = file, "SELECT $1"
			move := config.Statements{"UPDATE insured SET balc = $2 WHERE psn_no = $1", "SELECT $1"}
			a.MySQL.Take, a.MySQL.Give = move, move
		}
		opened, closer, err := core.Open(t.Context(), c, d)
		if err != nil {
			t.Fatal(err)
		}
		_, err = opened.Status(t.Context(), "h-1") // It fails after the handshake.
		_ = closer.Close()
		var names []string
		d.Certificates.Each(func(name string, expires time.Time) {
			if expires.Equal(web.Certificate().NotAfter) {
				names = append(names, name)
			}
		})
		if strings.Join(names, ", ") != "core system "+server.address {
			t.Errorf("%s %s: the tracked servers are %q; the call returned %v", server.kind, server.connection, names, err)
		}
	}
}
