package admin

// This file issues a platform's certificate. One officer is enough, because two have approved its TLS key.

import (
	"log/slog"
	"net/http"

	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
)

func (s *Server) issueCertificate(w http.ResponseWriter, r *http.Request) (any, error) {
	var body client.PlatformTLSKey
	if err := readJSON(w, r, &body); err != nil {
		return nil, err
	}
	// After this read, the node knows every registration and revocation that has been committed.
	if _, err := readView(r.Context(), s, ledger.View.Upkeep); err != nil {
		return nil, err
	}
	id := r.PathValue("key")
	issued, err := s.IssueCertificate(id, body.TLSPublic)
	if err != nil {
		return nil, explainRefusal(err)
	}
	s.Audit(r.Context(), "platform_certificate_issued", slog.String("operator", callerOf(r.Context()).name),
		slog.String("object", id), slog.String("not_after", issued.NotAfter))
	return issued, nil
}
