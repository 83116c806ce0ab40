package api_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/gateway/client"
	"gongji/gateway/internal/serving/api"
)

// certificateLog records what the server passes on.
type certificateLog []string

func (l *certificateLog) NoteUse(key string, _ *x509.Certificate) { *l = append(*l, "used "+key) }
func (*certificateLog) IsNoted(*x509.Certificate) bool            { return false }

func (l *certificateLog) Renew(key string, _ []*x509.Certificate) (client.PlatformCertificate, error) {
	*l = append(*l, "renewed "+key)
	return client.PlatformCertificate{}, nil
}

// catchingUpLog records each read, by which a follower catches up with the leader.
type catchingUpLog struct {
	consensus.Log

	calls *certificateLog
}

func (l catchingUpLog) Read(context.Context, func(consensus.Reader) error) error {
	*l.calls = append(*l.calls, "caught up")
	return nil
}

// TestCertificateNeedsASignatureAndADirectConnection.
func TestCertificateNeedsASignatureAndADirectConnection(t *testing.T) {
	t.Parallel()
	k, forger := newKey(t, "k-one"), newKey(t, "k-one")
	var log certificateLog
	e := newEnv(t, func(d *api.Deps) {
		d.Keys, d.Certificates = keysOf(k.platform(t, "desk", api.RoleStatements)), &log
		d.Log = catchingUpLog{d.Log, &log}
	})
	front, follower := e.server.FrontServer([]string{api.KeyDigest(nil)}).Handler, e.follower.Config.Handler
	for i, c := range []struct {
		name      string
		signer    *key
		to        http.Handler
		days      int // 0: no certificate
		status    int
		passedOn  []string
		hasHeader bool
	}{
		{"follower", &k, follower, 61, 200, []string{"used k-one", "caught up", "renewed k-one"}, false},
		{"forged", &forger, follower, 60, 401, nil, true},
		{"unsigned", nil, follower, 61, 403, nil, false},
		{"no certificate", &k, follower, 0, 403, nil, false},
		{"front", &k, front, 1, 403, nil, false},
	} {
		r, w := httptest.NewRequestWithContext(t.Context(), "GET", "/v1/certificate", http.NoBody), httptest.NewRecorder()
		if c.signer != nil {
			for h := range slices.Chunk(c.signer.headers(t, "GET /v1/certificate", "", noon(), nonce(i)), 2) {
				r.Header.Set(h[0], h[1])
			}
		}
		if c.name == "front" {
			r.Header.Set("Gongji-Client-Subject", "CN=desk")
		}
		if chain := []*x509.Certificate{{NotAfter: noon().AddDate(0, 0, c.days)}}; c.days > 0 {
			r.TLS = &tls.ConnectionState{PeerCertificates: chain, VerifiedChains: [][]*x509.Certificate{chain}}
		}
		log = nil
		c.to.ServeHTTP(w, r)
		if w.Code != c.status || !slices.Equal(log, c.passedOn) ||
			(w.Header().Get("Gongji-Certificate-Expires") != "") != c.hasHeader {
			t.Errorf("%s: %d %s, %q, %v", c.name, w.Code, w.Body, log, w.Header())
		}
	}
}

func TestEnvelopeNamesTheKeyOfItsCertificate(t *testing.T) {
	t.Parallel()
	var log certificateLog
	a := newApp(t, api.RoleAll)
	deps := a.deps
	deps.Log, deps.Certificates, deps.Metrics = a.leaderLog, &log, prometheus.NewRegistry()
	server, err := api.New(deps)
	if err != nil {
		t.Fatal(err)
	}
	a.leader.Config.Handler = server.HTTPServer().Handler
	status := a.postWithCertificate("getRules", a.sealRequest("getRules", document{}, nil), "app")
	if !slices.Equal(log, []string{"used " + appID}) {
		t.Errorf("%d, %q", status, log)
	}
}
