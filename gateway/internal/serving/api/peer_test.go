package api_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	smcert "gongji/crypto/cert"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/serving/api"
)

// authority makes certificates.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	next int64
}

func newAuthority(t testing.TB) *authority {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "ca"}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &authority{cert, key, 1}
}

func (a *authority) issueCertificate(t testing.TB, name string) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	a.next++
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		SerialNumber: big.NewInt(a.next), Subject: pkix.Name{CommonName: name, Organization: []string{"Hospital"}},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), DNSNames: []string{"localhost"},
		KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{
			x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth,
		},
	}, a.cert, key.Public(), a.key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

func (a *authority) certPool() *x509.CertPool {
	p := x509.NewCertPool()
	p.AddCert(a.cert)
	return p
}

func digestOf(c tls.Certificate) string { return api.KeyDigest(c.Leaf.RawSubjectPublicKeyInfo) }

// serveTLS serves over mutual TLS 1.3.
func (a *authority) serveTLS(t testing.TB, s *http.Server) *httptest.Server {
	t.Helper()
	server := httptest.NewUnstartedServer(nil)
	server.Config = s
	server.TLS = &tls.Config{
		Certificates: []tls.Certificate{a.issueCertificate(t, "gateway")}, ClientCAs: a.certPool(),
		ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS13,
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server
}

// askRules reads the rules with a client certificate and returns the status.
func (a *authority) askRules(t *testing.T, s *httptest.Server, cert tls.Certificate, header ...string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+"/v1/rules", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Add(header[i], header[i+1])
	}
	c := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{
			Certificates: []tls.Certificate{cert}, RootCAs: a.certPool(), ServerName: "localhost", MinVersion: tls.VersionTLS13,
		},
		DisableKeepAlives: true,
	}}
	resp, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	if err = resp.Body.Close(); err != nil {
		t.Fatal(err)
	}
	return resp.Status[:3]
}

// peerEnv is a region whose leader and follower have both listeners, and a key for each way of binding.
type peerEnv struct {
	*authority
	*env

	mine, other, front, rogue      tls.Certificate
	byDigest, bySubject, unbound   key
	direct, fronted, farFront, far *httptest.Server
	nonces                         int
}

func newPeerEnv(t *testing.T, certificateHeader string) *peerEnv {
	t.Helper()
	p := &peerEnv{
		authority: newAuthority(t), byDigest: newKey(t, "k-digest"), bySubject: newKey(t, "k-subject"),
		unbound: newKey(t, "k-unbound"),
	}
	p.mine, p.other = p.issueCertificate(t, "mine"), p.issueCertificate(t, "other")
	p.front, p.rogue = p.issueCertificate(t, "front"), p.issueCertificate(t, "front") // the same name, not the same key
	var faces []*api.Server
	p.env = newEnv(t, func(d *api.Deps) {
		digest, subject := p.byDigest.platform(t, "a", api.RoleAll), p.bySubject.platform(t, "b", api.RoleAll)
		digest.CertDigest, subject.CertSubject = digestOf(p.mine), p.mine.Leaf.Subject.String()
		d.Keys = keysOf(digest, subject, p.unbound.platform(t, "c", api.RoleAll))
	})
	d := p.deps
	d.Forwarded = api.CertificateHeader{Name: certificateHeader, Read: smcert.ReadForwarded}
	for _, log := range []*fakeLog{p.leaderLog, p.followerLog} {
		d.Log = log
		registry := prometheus.NewRegistry()
		d.Metrics, d.Gatherer = registry, registry
		f, err := api.New(d)
		if err != nil {
			t.Fatal(err)
		}
		faces = append(faces, f)
	}
	p.server = faces[0]
	pins := []string{digestOf(p.front)}
	p.direct, p.fronted = p.serveTLS(t, faces[0].HTTPServer()), p.serveTLS(t, faces[0].FrontServer(pins))
	p.far, p.farFront = p.serveTLS(t, faces[1].HTTPServer()), p.serveTLS(t, faces[1].FrontServer(pins))
	return p
}

func (p *peerEnv) signHeaders(t *testing.T, k key) []string {
	t.Helper()
	p.nonces++
	return k.headers(t, "GET /v1/rules", "", noon(), nonce(p.nonces))
}

// TestBoundKeys: a stolen signing key is worth nothing without the certificate that it is bound to, at the leader and
// at a node that hands on.
func TestBoundKeys(t *testing.T) {
	t.Parallel()
	p := newPeerEnv(t, "")
	for name, server := range map[string]*httptest.Server{"leader": p.direct, "follower": p.far} {
		for _, c := range []struct {
			key  key
			cert tls.Certificate
			want string
		}{
			{p.byDigest, p.mine, "200"},
			{p.byDigest, p.other, "401"},
			{p.bySubject, p.mine, "200"},
			{p.bySubject, p.other, "401"},
			{p.unbound, p.other, "200"},
		} {
			if got := p.askRules(t, server, c.cert, p.signHeaders(t, c.key)...); got != c.want {
				t.Errorf("%s: %s with the certificate of %s: %s", name, c.key.id, c.cert.Leaf.Subject.CommonName, got)
			}
		}
		// Who says of himself that he is somebody else is refused, even with a good signature.
		for _, header := range []string{"Gongji-Client-Cert-Digest", "Gongji-Client-Subject"} {
			h := append(p.signHeaders(t, p.byDigest), header, digestOf(p.mine))
			if got := p.askRules(t, server, p.other, h...); got != "401" {
				t.Errorf("%s: %s beside the front: %s", name, header, got)
			}
			if got := p.askRules(t, server, p.mine, append(h[:8:8], header, "")...); got != "401" {
				t.Errorf("%s: an empty %s beside the front: %s", name, header, got)
			}
		}
	}
	// Without TLS there is no certificate.
	r := p.sendRequest(t, p.leader, "GET", "/v1/rules", "", p.signHeaders(t, p.byDigest)...)
	if r.problem.Code != string(code.Unauthenticated) {
		t.Errorf("without TLS: %d %s", r.status, r.body)
	}
}

// TestTrustedFront: what a pinned front says of its client counts; nobody else's word does, and silence is no
// client.
func TestTrustedFront(t *testing.T) {
	t.Parallel()
	p := newPeerEnv(t, "")
	const digest, subject = "Gongji-Client-Cert-Digest", "Gongji-Client-Subject"
	mine, name := digestOf(p.mine), p.mine.Leaf.Subject.String()
	for at, server := range map[string]*httptest.Server{"leader": p.fronted, "follower": p.farFront} {
		for _, c := range []struct {
			what string
			key  key
			cert tls.Certificate
			says []string
			want string
		}{
			{"the right digest", p.byDigest, p.front, []string{digest, mine}, "200"},
			{"the right subject", p.bySubject, p.front, []string{subject, name}, "200"},
			{"another digest", p.byDigest, p.front, []string{digest, digestOf(p.other)}, "401"},
			{"another subject", p.bySubject, p.front, []string{subject, "CN=other"}, "401"},
			{"no client", p.unbound, p.front, nil, "401"},
			{"a client for an unbound key", p.unbound, p.front, []string{digest, digestOf(p.other)}, "200"},
			{"a front of the same name", p.byDigest, p.rogue, []string{digest, mine}, "401"},
			{"the platform itself", p.byDigest, p.mine, []string{digest, mine}, "401"},
			{"two digests", p.byDigest, p.front, []string{digest, mine, digest, mine}, "401"},
			{"no digest's form", p.byDigest, p.front, []string{digest, strings.ToUpper(mine)}, "401"},
			{"a long subject", p.bySubject, p.front, []string{subject, strings.Repeat("x", 2000)}, "401"},
		} {
			h := append(p.signHeaders(t, c.key), c.says...)
			if got := p.askRules(t, server, c.cert, h...); got != c.want {
				t.Errorf("%s, %s: %s", at, c.what, got)
			}
		}
	}
}

// TestForwardedCertificate: only exactly one certificate from a pinned front identifies a client.
func TestForwardedCertificate(t *testing.T) {
	t.Parallel()
	const name = "SSL_CLIENT_CERT"
	p := newPeerEnv(t, name)
	text := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.mine.Leaf.Raw}))
	escaped, plain := url.PathEscape(text), base64.StdEncoding.EncodeToString(p.mine.Leaf.Raw)
	expect := func(want string, server *httptest.Server, from tls.Certificate, k key, headers ...string) {
		t.Helper()
		if got := p.askRules(t, server, from, append(p.signHeaders(t, k), headers...)...); got != want {
			t.Errorf("%s with %q: %s", k.id, headers, got)
		}
	}
	for _, good := range []string{escaped, plain, url.QueryEscape(text), strings.ReplaceAll(text, "\n", " ")} {
		expect("200", p.fronted, p.front, p.byDigest, name, good)
		expect("200", p.farFront, p.front, p.bySubject, name, good)
	}
	for _, bad := range []string{
		"", "%", "(null)", plain[:200], plain + plain, plain + "," + plain, escaped + escaped, escaped + ", " + plain,
	} {
		expect("401", p.fronted, p.front, p.unbound, name, bad)
	}
	expect("401", p.fronted, p.front, p.unbound)
	expect("401", p.fronted, p.front, p.unbound, name, plain, name, plain)
	expect("401", p.fronted, p.front, p.byDigest, "Gongji-Client-Cert-Digest", digestOf(p.mine))
	expect("401", p.fronted, p.front, p.unbound, name, plain, "Gongji-Client-Subject", "CN=other")
	expect("401", p.farFront, p.front, p.byDigest, name, base64.StdEncoding.EncodeToString(p.other.Leaf.Raw))
	expect("401", p.fronted, p.rogue, p.byDigest, name, plain)
	expect("401", p.direct, p.mine, p.byDigest, name, plain)
	expect("200", p.direct, p.mine, p.byDigest)
}
