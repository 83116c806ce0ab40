package api

// This file decides which signed requests are kept as evidence: none whose texts might hold personal data.

import (
	"log/slog"
	"net/http"

	"gongji/gateway/internal/fsm/access"
)

// Bounds of what is kept, in bytes.
const (
	keptTargetMax = 512
	keptTimeMax   = 40
)

// evidenceOf returns what is kept of a request, or nil if its target or nonce might hold personal data: platforms
// choose these texts, and evidence has no persons in the clear. Such a request is carried out all the same.
func evidenceOf(r *http.Request, body [32]byte, signature []byte) *access.SignedRequest {
	s := &access.SignedRequest{
		Method: r.Method, Target: requestTarget(r), Time: r.Header.Get(headerTime), Nonce: r.Header.Get(headerNonce),
		Body:      body,
		Signature: signature,
	}
	if len(s.Target) > keptTargetMax || len(s.Time) > keptTimeMax || !isPlainTarget(s.Target) ||
		namesNumber(s.Target) || namesNumber(s.Nonce) {
		return nil
	}
	return s
}

// isPlainTarget reports whether a target has only the characters of the API's own paths and queries. No Chinese name
// can be written with them, not even percent-encoded.
func isPlainTarget(s string) bool {
	return isAlphanumericOr(s, "/?=&._-")
}

// auditMissingEvidence audits a signed write whose request cannot be kept as evidence.
func (s *Server) auditMissingEvidence(op *operation, c Caller) {
	if op.Write && c.Signed != nil && c.Signed.Request == nil && s.Audit != nil {
		s.Audit("request_not_kept", slog.String("reason", "form"), slog.String("operation", op.ID),
			slog.String("key", c.Signed.Key))
	}
}
