package admin

// This file has the call that repairs a core system.

import (
	"context"
	"net/http"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/settlement/reconcile"
)

// repairCore compares the core system with the log, and returns the repair for the second operator.
func (s *Server) repairCore(w http.ResponseWriter, q *http.Request) (*change, error) {
	var in admin.CoreRepair
	if err := readJSON(w, q, &in); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(q.Context(), reconcile.CoreRunMax)
	defer cancel()
	c, err := s.Exchange.Repairer().Compare(ctx, in.Since)
	if err != nil {
		return nil, explainRefusal(err)
	}
	return &change{event: "core_repair_begun", object: c.Since.Format(time.RFC3339), command: c, request: in}, nil
}
