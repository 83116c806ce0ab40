package admin

// This file has the calls about the index of this region's beneficiaries, which is rebuilt after a restore.

import (
	"log/slog"
	"net/http"
)

// rebuildIndex starts to rebuild the index of this region's beneficiaries by asking all regions.
func (s *Server) rebuildIndex(_ http.ResponseWriter, r *http.Request) (any, error) {
	err := s.Service.RebuildIndex(r.Context())
	s.Audit(r.Context(), "index_rebuild", slog.String("operator", callerOf(r.Context()).name),
		slog.Bool("asked", err == nil))
	return bareStatus(http.StatusAccepted), err
}

// showIndex returns the progress of the rebuild.
func (s *Server) showIndex(_ http.ResponseWriter, r *http.Request) (any, error) {
	list, err := s.Service.IndexRebuilds(r.Context())
	return map[string]any{"rebuilds": list}, err
}
