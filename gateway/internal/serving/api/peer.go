package api

// This file finds the client certificate of a request. Behind a trusted front, which ends the client's TLS itself, it
// stands in a header.

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"net/http"
	"slices"

	"gongji/gateway/internal/domain/code"
)

// The headers in which a trusted front (a terminator of TLCP) names the client certificate that it has checked. On
// every other listener a request with one of them is refused, since any client could have written it.
const (
	headerFrontDigest  = "Gongji-Client-Cert-Digest"
	headerFrontSubject = "Gongji-Client-Subject"
)

// peer is the client certificate of a connection, checked by this node or by a trusted front. Empty without one.
type peer struct {
	digest  string // lower-case hex SHA-256 of the certificate's SubjectPublicKeyInfo
	subject string // RFC 2253
}

type peerKey struct{}

// frontKey marks the context of a request that a front has forwarded.
type frontKey struct{}

func withPeer(r *http.Request, p peer) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), peerKey{}, p))
}

func peerOf(r *http.Request) peer {
	p, _ := r.Context().Value(peerKey{}).(peer)
	return p
}

// KeyDigest is what a key is bound to: the lower-case hex SHA-256 of a certificate's SubjectPublicKeyInfo.
func KeyDigest(subjectPublicKeyInfo []byte) string {
	sum := sha256.Sum256(subjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}

// clientCertificate is the certificate that the TLS layer has verified, nil without one.
func clientCertificate(state *tls.ConnectionState) *x509.Certificate {
	if state == nil || len(state.VerifiedChains) == 0 || len(state.PeerCertificates) == 0 {
		return nil
	}
	return state.PeerCertificates[0]
}

// serveDirect serves clients that connect directly: their certificate is that of the connection.
func (s *Server) serveDirect(w http.ResponseWriter, r *http.Request) {
	if len(r.Header.Values(headerFrontDigest)) > 0 || len(r.Header.Values(headerFrontSubject)) > 0 {
		s.auditRefusal("front_header_refused", "no_front")
		s.sendAnswer(w, s.refusalAnswer(&Error{Code: code.Unauthenticated}))
		return
	}
	var p peer
	if cert := clientCertificate(r.TLS); cert != nil {
		s.warnOfExpiry(w, cert)
		p = peer{KeyDigest(cert.RawSubjectPublicKeyInfo), cert.Subject.String()}
		if len(p.subject) > subjectMax {
			p.subject = "" // no key can be bound to it
		}
	}
	s.ServeHTTP(w, withPeer(r, p))
}

// Bounds of what a front may say.
const subjectMax = 1 << 10

// frontHandler serves the requests that a trusted front forwards: the connection's certificate must be one of the
// pinned ones, and the client's identity is what the front says.
func (s *Server) frontHandler(pins []string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		cert := clientCertificate(r.TLS)
		if cert == nil || !slices.Contains(pins, KeyDigest(cert.RawSubjectPublicKeyInfo)) {
			s.auditRefusal("front_refused", "not_pinned")
			s.sendAnswer(w, s.refusalAnswer(&Error{Code: code.Unauthenticated}))
			return
		}
		digests, subjects := r.Header.Values(headerFrontDigest), r.Header.Values(headerFrontSubject)
		p := peer{r.Header.Get(headerFrontDigest), r.Header.Get(headerFrontSubject)}
		if len(digests) > 1 || len(subjects) > 1 || p.digest+p.subject == "" || len(p.subject) > subjectMax ||
			p.digest != "" && !ValidDigest(p.digest) {
			s.auditRefusal("front_refused", "no_client")
			s.sendAnswer(w, s.refusalAnswer(&Error{Code: code.Unauthenticated}))
			return
		}
		s.ServeHTTP(w, withPeer(r.WithContext(context.WithValue(r.Context(), frontKey{}, true)), p))
	}
}

// ValidDigest reports whether s has the form of a KeyDigest.
func ValidDigest(s string) bool {
	b, err := hex.DecodeString(s)
	return err == nil && len(b) == sha256.Size && hex.EncodeToString(b) == s
}

// allowsPeer reports whether the connection is one that a key may be used on.
func (p *Platform) allowsPeer(at peer) bool {
	return (p.CertDigest == "" || p.CertDigest == at.digest) && (p.CertSubject == "" || p.CertSubject == at.subject)
}
