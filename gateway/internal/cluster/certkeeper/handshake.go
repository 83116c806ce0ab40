package certkeeper

// This file reports the TLS handshakes that fail on a listener. Package http only logs them, without the certificate.

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"

	"gongji/gateway/internal/support/telemetry"
)

// Anybody who reaches a listener can cause a report, and chooses its subject.
const (
	reportsPerMinute = 10
	subjectMax       = 128
)

// The listeners.
const (
	ListenerAPI   = "api"
	ListenerFront = "front"
	ListenerAdmin = "admin"
)

func (k *Keeper) registerRejections(set *telemetry.MetricSet) {
	k.rejected = set.CounterVec("gongji_tls_rejected_total",
		"Failed TLS handshakes on the listeners api, front and admin. The reason is expired, not_yet_valid, unknown_ca, "+
			"invalid, no_certificate, by_client (the client rejected the node) or other.", "listener", "reason")
	for _, listener := range []string{ListenerAPI, ListenerFront, ListenerAdmin} {
		telemetry.Declare(k.rejected,
			[]string{"expired", "not_yet_valid", "unknown_ca", "invalid", "no_certificate", "by_client", "other"}, listener)
	}
}

// WatchHandshakes makes a server report its failed handshakes. It keeps the server's ConnState.
func (k *Keeper) WatchHandshakes(ctx context.Context, listener string, s *http.Server) {
	next := s.ConnState
	s.ConnState = func(c net.Conn, state http.ConnState) {
		if next != nil {
			next(c, state)
		}
		if secured, ok := c.(*tls.Conn); ok && state == http.StateClosed {
			// A second call returns the result of the server's own.
			k.reportHandshake(listener, c.RemoteAddr(), secured.HandshakeContext(context.WithoutCancel(ctx)))
		}
	}
}

func (k *Keeper) reportHandshake(listener string, from net.Addr, err error) {
	reason, leaf := k.explainHandshake(err)
	if reason == "" {
		return
	}
	k.rejected.WithLabelValues(listener, reason).Inc()
	if leaf != nil && k.reports.take(subjectOf(leaf), k.Now()) { // The audit writer also logs the event.
		host, _, _ := net.SplitHostPort(from.String())
		k.Audit("tls_rejected", slog.String("subject", subjectOf(leaf)), slog.String("reason", reason),
			slog.Time("not_after", leaf.NotAfter), slog.String("listener", listener), slog.String("from", host))
	}
}

// explainHandshake returns no reason for a client that only hangs up, as the probes of a load balancer do.
func (k *Keeper) explainHandshake(err error) (string, *x509.Certificate) {
	bad, isBad := errors.AsType[*tls.CertificateVerificationError](err)
	op, isNetwork := errors.AsType[*net.OpError](err)
	switch {
	case isBad && len(bad.UnverifiedCertificates) > 0:
		leaf := bad.UnverifiedCertificates[0]
		switch now := k.Now(); {
		case now.After(leaf.NotAfter):
			return "expired", leaf
		case now.Before(leaf.NotBefore):
			return "not_yet_valid", leaf
		case errors.As(err, new(x509.UnknownAuthorityError)):
			return "unknown_ca", leaf
		}
		return "invalid", leaf
	case isNetwork && op.Op == "remote error":
		return "by_client", nil
	case err == nil, errors.Is(err, io.EOF), isNetwork && op.Op != "local error":
		return "", nil
	case strings.Contains(err.Error(), "didn't provide a certificate"): // crypto/tls has no type for it
		return "no_certificate", nil
	}
	return "other", nil
}

func subjectOf(leaf *x509.Certificate) string {
	subject := leaf.Subject.String()
	return strings.ToValidUTF8(subject[:min(len(subject), subjectMax)], "")
}
