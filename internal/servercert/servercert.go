// Package servercert learns from TLS handshakes when the certificates of outside servers expire.
package servercert

import (
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// remembered is how long a certificate counts after its last handshake. Nodes connect about once a minute.
	remembered = time.Hour
	// reconnectEvery is how often a Transport closes a connection.
	reconnectEvery = time.Minute
)

// List has one entry for each configured server. The zero value is ready, and it is safe for concurrent use.
type List struct {
	mu      sync.Mutex
	servers map[string]entry
}

type entry struct {
	expires, seen time.Time // of the certificate that is reported
	latest        time.Time // the latest expiry that the server has ever presented
}

// Watch changes config so that its handshakes are noted under a name. It does nothing if l or config is nil, or if
// config verifies no certificate, because an expiry then stops nothing.
func (l *List) Watch(name string, config *tls.Config) {
	if l == nil || config == nil || config.InsecureSkipVerify && config.VerifyPeerCertificate == nil {
		return
	}
	verify := config.VerifyConnection
	config.VerifyConnection = func(s tls.ConnectionState) error {
		l.note(name, FindExpiry(s))
		if verify != nil {
			return verify(s)
		}
		return nil
	}
}

// note takes a new and later expiry for a renewal. If the earlier one appears again, several instances share the name,
// and the earliest is reported for as long as it is remembered.
func (l *List) note(name string, expires time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.servers[name]
	isRenewed := expires.After(e.latest)
	if isRenewed {
		e.latest = expires
	}
	if isRenewed || !expires.After(e.expires) || time.Since(e.seen) > remembered {
		e.expires, e.seen = expires, time.Now()
	}
	if l.servers == nil {
		l.servers = map[string]entry{}
	}
	l.servers[name] = e
}

// Each calls do in the order of the names. It omits a server that was not reached during the last hour, because that
// server may have been removed. do must not use the list.
func (l *List) Each(do func(name string, expires time.Time)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(l.servers)) {
		if e := l.servers[name]; time.Since(e.seen) <= remembered {
			do(name, e.expires)
		}
	}
}

// FindExpiry returns when the last valid chain of a server ends, which can be at the expiry of a CA. Without a verified
// chain, only the server's own certificate counts.
func FindExpiry(s tls.ConnectionState) time.Time {
	if len(s.VerifiedChains) == 0 {
		return s.PeerCertificates[0].NotAfter
	}
	var last time.Time
	for _, chain := range s.VerifiedChains {
		first := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		if first.NotAfter.After(last) {
			last = first.NotAfter
		}
	}
	return last
}

// Transport closes one connection each minute. A busy client would otherwise never see a changed certificate.
type Transport struct {
	*http.Transport

	due atomic.Int64 // Unix time; 0 before the first request
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(q *http.Request) (*http.Response, error) {
	now, due := time.Now(), t.due.Load()
	if now.Unix() >= due && t.due.CompareAndSwap(due, now.Add(reconnectEvery).Unix()) && due != 0 {
		q = q.Clone(q.Context())
		q.Close = true
	}
	return t.Transport.RoundTrip(q)
}
