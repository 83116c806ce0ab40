//go:build integration

package postgres_test

// This file logs in to a real server that checks passwords and has a certificate.

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/postgres/pgtest"
	"gongji/internal/freeport"
)

// guardedServer listens on a TCP port. Its rules are a file that a test can replace.
type guardedServer struct {
	*region

	data, port string
}

// writeFile creates a file that the server accepts as its own.
func (s *guardedServer) writeFile(t *testing.T, name string, text []byte) {
	t.Helper()
	folder, err := os.Stat(s.data)
	must(t, err)
	owner, _ := folder.Sys().(*syscall.Stat_t)
	path := filepath.Join(s.data, name)
	must(t, os.WriteFile(path, text, 0o600))
	must(t, os.Chown(path, int(owner.Uid), -1))
}

// writeCertificate writes a certificate for localhost. It never changes, because Go reads SSL_CERT_FILE only once.
func (s *guardedServer) writeCertificate(t *testing.T) {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), DNSNames: []string{"localhost"}, NotAfter: time.Date(2999, 1, 1, 0, 0, 0, 0, time.UTC),
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	s.writeFile(t, "server.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}))
	s.writeFile(t, "server.key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
}

// setMethod sets how the server checks logins over TCP, and waits until it has read the change.
func (s *guardedServer) setMethod(t *testing.T, method string) {
	t.Helper()
	const loadedAt = "select (extract(epoch from pg_conf_load_time()) * 1e6)::bigint"
	before := s.queryNumber(t, loadedAt)
	rules := fmt.Sprintf("local all %[1]s trust\nhost all %[1]s 127.0.0.1/32 %s\n", pgtest.User, method)
	s.writeFile(t, "pg_hba.conf", []byte(rules))
	execSQL(t, s.conn, "select pg_reload_conf()")
	waitUntil(t, "the reload", func() bool { return s.queryNumber(t, loadedAt) > before })
}

// setConnection makes later cores connect over TCP.
func (s *guardedServer) setConnection(words string) {
	s.options.Connection = fmt.Sprintf("port=%s dbname=%s user=%s %s", s.port, s.name, pgtest.User, words)
}

func newGuardedServer(t *testing.T) *guardedServer {
	t.Helper()
	_, port, err := net.SplitHostPort(freeport.Addr(t))
	must(t, err)
	t.Setenv("PGPORT", port) // It is also a part of the socket's name.
	dir := newFolder(t)
	started, err := pgtest.Start(t.Context(), dir, "listen_addresses=127.0.0.1", "password_encryption=scram-sha-256")
	must(t, err)
	t.Cleanup(func() { _ = started.Stop() })
	s := &guardedServer{region: newRegionOn(t, started, ""), data: filepath.Join(dir, "data"), port: port}
	s.options.AwaitLogin = true
	s.writeCertificate(t)
	execSQL(t, s.conn, "alter system set ssl = on")
	return s
}

// TestLoginsAtARealServer changes the environment, so it runs before the parallel tests.
func TestLoginsAtARealServer(t *testing.T) {
	s := newGuardedServer(t)
	t.Setenv("SSL_CERT_FILE", filepath.Join(s.data, "server.crt"))
	t.Run("password with a full-width mark", s.checkWidePassword)
	t.Run("certificate for another name", s.checkOtherName)
	t.Run("pause", s.checkPause)
}

func (s *guardedServer) checkWidePassword(t *testing.T) {
	execSQL(t, s.conn, "alter role "+pgtest.User+" password 'Yibao#2027！'")
	s.setMethod(t, "scram-sha-256")
	s.setConnection("host=127.0.0.1 sslmode=disable password=Yibao#2027！")
	must(t, s.openCore(t, testStatements()).Probe(t.Context()))
}

// checkOtherName: without sslrootcert, anybody can get a trusted certificate, so only its name proves something.
func (s *guardedServer) checkOtherName(t *testing.T) {
	s.setMethod(t, "trust")
	s.setConnection("host=localhost sslmode=verify-ca")
	must(t, s.openCore(t, testStatements()).Probe(t.Context()))
	s.setConnection("host=127.0.0.1 sslmode=verify-ca")
	wantError(t, s.openCore(t, testStatements()).Probe(t.Context()), adapters.ErrUnavailable, "x509")
}

// checkPause: both rejections have the same code, but only LDAP can lock an account. No LDAP server runs here, which
// PostgreSQL reports as it does a wrong password.
func (s *guardedServer) checkPause(t *testing.T) {
	s.setConnection("host=127.0.0.1 sslmode=disable password=old")
	_, unused, err := net.SplitHostPort(freeport.Addr(t))
	must(t, err)
	for _, c := range []struct {
		method, message string
		pauses          bool
	}{
		{"reject", "pg_hba.conf rejects connection", false},
		{`ldap ldapserver=127.0.0.1 ldapprefix="cn=" ldapport=` + unused, "LDAP authentication failed", true},
	} {
		s.setMethod(t, c.method)
		core := s.openCore(t, testStatements())
		wantError(t, core.TryLogin(t.Context()), adapters.ErrUnavailable, c.message)
		s.setMethod(t, "trust")
		err = core.TryLogin(t.Context())
		if isPaused := strings.Contains(fmt.Sprint(err), c.message); isPaused != c.pauses {
			t.Errorf("after %q: %v", c.message, err)
		}
	}
}
