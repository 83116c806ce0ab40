package api

// This file finds the client certificate of a request. Behind a trusted front, which ends the client's TLS itself, it
// stands in a header.

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"net/url"
	"slices"
	"strings"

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

func newPeer(subjectPublicKeyInfo []byte, subject string) peer {
	if len(subject) > subjectMax {
		subject = "" // no key can be bound to it
	}
	return peer{KeyDigest(subjectPublicKeyInfo), subject}
}

// CertificateHeader is the header in which fronts forward a client's whole certificate.
type CertificateHeader struct {
	Name string
	// Read returns the SubjectPublicKeyInfo and the subject of a certificate in DER, which may have an SM2 key.
	Read func(der []byte) ([]byte, string, error)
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
	if len(r.Header.Values(headerFrontDigest)) > 0 || len(r.Header.Values(headerFrontSubject)) > 0 ||
		len(r.Header.Values(s.Forwarded.Name)) > 0 {
		s.refuseConnection(w, "front_header_refused", "no_front")
		return
	}
	var p peer
	if cert := clientCertificate(r.TLS); cert != nil {
		s.warnOfExpiry(w, cert)
		p = newPeer(cert.RawSubjectPublicKeyInfo, cert.Subject.String())
	}
	s.ServeHTTP(w, withPeer(r, p))
}

// refuseConnection rejects a request because of the way by which it has come, and audits that.
func (s *Server) refuseConnection(w http.ResponseWriter, event, reason string) {
	s.auditRefusal(event, reason)
	s.sendAnswer(w, s.refusalAnswer(&Error{Code: code.Unauthenticated}))
}

// Bounds of what a front may say.
const subjectMax = 1 << 10

// frontHandler serves the requests that a trusted front forwards: the connection's certificate must be one of the
// pinned ones, and the client's identity is what the front says.
func (s *Server) frontHandler(pins []string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		cert := clientCertificate(r.TLS)
		if cert == nil || !slices.Contains(pins, KeyDigest(cert.RawSubjectPublicKeyInfo)) {
			s.refuseConnection(w, "front_refused", "not_pinned")
			return
		}
		p, ok := s.readFrontPeer(r.Header)
		if !ok {
			s.refuseConnection(w, "front_refused", "no_client")
			return
		}
		s.ServeHTTP(w, withPeer(r.WithContext(context.WithValue(r.Context(), frontKey{}, true)), p))
	}
}

// readFrontPeer returns the client that a front reports. A front that forwards certificates may not know the other two
// headers, so a client could have written them.
func (s *Server) readFrontPeer(h http.Header) (peer, bool) {
	digests, subjects := h.Values(headerFrontDigest), h.Values(headerFrontSubject)
	if s.Forwarded.Name == "" {
		p := peer{h.Get(headerFrontDigest), h.Get(headerFrontSubject)}
		return p, len(digests) <= 1 && len(subjects) <= 1 && p != peer{} && len(p.subject) <= subjectMax &&
			(p.digest == "" || ValidDigest(p.digest))
	}
	values := h.Values(s.Forwarded.Name)
	if len(values) != 1 || len(digests)+len(subjects) > 0 {
		return peer{}, false
	}
	info, subject, err := s.Forwarded.Read(decodeCertificate(values[0]))
	return newPeer(info, subject), err == nil
}

// decodeCertificate returns the DER in a header, or nil. It does not use package pem, which skips surrounding text. A
// front that appends its value to the client's would then let the client choose the certificate.
func decodeCertificate(value string) []byte {
	text, err := url.PathUnescape(value) // it keeps the plus signs of Base64
	if err != nil {
		return nil
	}
	text = strings.Join(strings.Fields(text), "")
	for _, label := range []string{"CERTIFICATE-----", "+CERTIFICATE-----"} { // some encoders write + for a space
		body, begins := strings.CutPrefix(text, "-----BEGIN"+label)
		if inner, ends := strings.CutSuffix(body, "-----END"+label); begins && ends {
			text = inner
		}
	}
	der, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil
	}
	return der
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
