package admin

// This file gives auditors the audit log. GET /admin/v1/audit, in export.go, is something else: the state for checking
// invariants.

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"gongji/consensus"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
)

// exportAuditLog exports the lines of the audit log that are in the state, from number ?from= on, as a file that can be
// verified by itself.
func (s *Server) exportAuditLog(w http.ResponseWriter, q *http.Request) (any, error) {
	from, err := strconv.ParseUint(cmp.Or(q.URL.Query().Get("from"), "1"), 10, 64)
	if err != nil || from == 0 {
		return nil, refuseInvalid("The parameter from must be a line number, starting at 1.",
			"from 为记录编号，从 1 开始。")
	}
	err = s.exportView(w, q, exportStall, func(_ context.Context, r consensus.Reader, out io.Writer) error {
		v := s.Ledger.View(r)
		head, failed := v.AuditHead()
		if failed != nil {
			return failed
		}
		first := max(from, head.Forgotten+1)
		w.Header().Set("Content-Type", "application/x-ndjson")
		w.Header().Set("Trailer", exportSummary)
		if failed = archive.WriteAudit(out, s.Config.Region, v, first, head.Number); failed == nil {
			w.Header().Set(exportSummary, fmt.Sprintf("lines %d to %d", first, head.Number))
		}
		return failed
	})
	return s.endExport(q, err)
}

// showCheckpoint returns the newest checkpoint. An auditor who keeps it outside the region can later prove that lines
// before it are missing.
func (s *Server) showCheckpoint(w http.ResponseWriter, q *http.Request) (any, error) {
	var newest *auditlog.Checkpoint
	err := s.readState(q.Context(), func(v ledger.View) error {
		head, failed := v.AuditHead()
		if failed != nil {
			return failed
		}
		return v.AuditCheckpoints(head.Checkpointed, func(p *auditlog.Checkpoint) bool {
			newest = p
			return true
		})
	})
	switch {
	case err != nil:
		return nil, refuse(code.NoLeader)
	case newest == nil:
		return nil, refuse(code.NotFound)
	default:
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(archive.EncodeCheckpoint(newest))
		return ownAnswer{}, nil
	}
}
