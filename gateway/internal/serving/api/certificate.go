package api

// This file warns a platform before its client certificate expires, and renews it. Only the node that ends the TLS
// connection has the certificate, so that node does both, after the leader has authenticated the request.

import (
	"context"
	"crypto/x509"
	"log/slog"
	"net/http"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/national"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/support/threshold"
)

const (
	certificateID = "getCertificate"
	headerExpires = "Gongji-Certificate-Expires"
)

// Certificates remembers and renews the client certificates of platforms. NoteUse and IsNoted must be fast.
type Certificates interface {
	// NoteUse gets the certificate of each authenticated request.
	NoteUse(keyID string, leaf *x509.Certificate)
	// IsNoted reports whether NoteUse has had a certificate recently.
	IsNoted(leaf *x509.Certificate) bool
	// Renew gets the verified chain of an authenticated request, which begins with the leaf.
	Renew(keyID string, chain []*x509.Certificate) (client.PlatformCertificate, error)
}

func errNoCertificate() *Error {
	return &Error{
		Code:     code.Forbidden,
		Detail:   "This call needs a signature, and a client certificate on a direct TLS connection to a node.",
		DetailZH: "此调用须带签名，并通过带客户端证书的 TLS 连接直接发往节点。",
	}
}

// approveCertificate is the leader's part of the call. See answerCertificate for the rest.
func approveCertificate(_ context.Context, c *call) (answer, error) {
	if c.caller.Unsigned {
		return answer{}, errNoCertificate()
	}
	return answerWith(struct{}{}, c.checkNoBody())
}

// warnOfExpiry also closes a connection that has outlived its certificate, because TLS checks it only once.
func (s *Server) warnOfExpiry(w http.ResponseWriter, leaf *x509.Certificate) {
	left := leaf.NotAfter.Sub(s.Clock())
	if left <= threshold.Expiry {
		w.Header().Set(headerExpires, client.FormatTime(leaf.NotAfter))
	}
	if left < 0 {
		w.Header().Set("Connection", "close")
	}
}

// directCertificate returns nil behind a front, where the certificate of the connection is not the platform's.
func (s *Server) directCertificate(r *http.Request) *x509.Certificate {
	if s.Certificates == nil || r.Context().Value(frontKey{}) != nil {
		return nil
	}
	return clientCertificate(r.TLS)
}

// noteCertificate relies on answer.logged, which the leader sets only for a caller that it has identified.
func (s *Server) noteCertificate(r *http.Request, body []byte, a answer) {
	leaf, key := s.directCertificate(r), r.Header.Get(headerKey)
	if leaf == nil || !a.logged {
		return
	}
	if isNational(r) {
		if s.Certificates.IsNoted(leaf) { // which saves parsing the envelope again
			return
		}
		envelope, _ := national.ReadEnvelope(body) // The leader has read it.
		key = envelope.AppID
	}
	if key != "" {
		s.Certificates.NoteUse(key, leaf)
	}
}

// answerCertificate responds to a request that the leader has approved.
func (s *Server) answerCertificate(ctx context.Context, r *http.Request) answer {
	if s.directCertificate(r) == nil {
		return s.refusalAnswer(errNoCertificate())
	}
	// A follower renews from its own state, which must have the key that the leader has approved, and the newest CA.
	if err := leader.CatchUp(ctx, s.Log); err != nil {
		return s.refusalAnswer(apiError(err, false))
	}
	a, err := answerWith(s.Certificates.Renew(r.Header.Get(headerKey), r.TLS.PeerCertificates))
	if err == nil {
		return a
	}
	refused := apiError(err, false)
	if refused.Code == codeInternal {
		s.Logger.ErrorContext(ctx, "failed to renew the certificate of a platform", slog.Any("error", err))
	}
	return s.refusalAnswer(refused)
}
