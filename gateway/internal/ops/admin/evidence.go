package admin

// This file has the operators' calls for evidence, traces and archives.

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strconv"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/service"
)

// sendEvidence returns the bundle of evidence of a payment, hold, grant or mandate that this region knows, also as the
// payer's home region.
func (s *Server) sendEvidence(w http.ResponseWriter, r *http.Request) (any, error) {
	q := r.URL.Query()
	subject := cmp.Or(q.Get("payment"), q.Get("grant"), q.Get("mandate"))
	if h := q.Get("hold"); h != "" {
		subject, _ = payment.OfHold(h)
	}
	if subject == "" {
		return nil, refuseInvalid("Specify a payment, hold, grant or mandate.",
			"需要 payment、hold、grant 或 mandate 之一。")
	}
	if asked := q.Get("clearing"); asked != "" && asked != "true" && asked != "false" {
		return nil, refuseInvalid("The parameter clearing must be true or false.",
			"参数 clearing 应为 true 或 false。")
	}
	s.Audit(r.Context(), "evidence_read", slog.String("operator", callerOf(r.Context()).name),
		slog.String("object", subject), slog.String("opening", q.Get("opening")))
	parts := service.EvidenceParts{Opening: q.Get("opening") == "true", Clearing: q.Get("clearing") == "true"}
	bundle, err := s.Service.EvidenceOf(r.Context(), subject, parts,
		func(v ledger.View) (bool, error) {
			return v.KnowsSubject(subject)
		})
	if err != nil {
		return nil, s.refuseEvidence(r.Context(), err)
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(append(bundle, '\n')) //nolint:gosec // JSON of this node's own making, served as nothing else
	return ownAnswer{}, nil
}

// showTrace returns the trace of a payment, also in the payer's home region.
func (s *Server) showTrace(_ http.ResponseWriter, r *http.Request) (any, error) {
	id := r.URL.Query().Get("payment")
	if h := r.URL.Query().Get("hold"); h != "" {
		id, _ = payment.OfHold(h)
	}
	trace, err := s.Service.TraceAnywhere(r.Context(), id)
	if err != nil {
		return nil, s.refuseEvidence(r.Context(), err)
	}
	return trace, nil
}

// refuseEvidence is the refusal for an error of package service.
func (s *Server) refuseEvidence(ctx context.Context, err error) error {
	if refused, ok := errors.AsType[*api.Error](err); ok {
		return refuse(refused.Code)
	}
	if ledger.IsArchiveError(err) {
		return err
	}
	s.Logger.ErrorContext(ctx, "failed to read evidence", slog.String("error", err.Error()))
	return refuse(code.NoLeader)
}

// archivesMax bounds one answer of listArchives; ?from= asks for the next one.
const archivesMax = 1000

// listArchives lists the archives, and for each node the newest archive that it has confirmed to be on its disk.
func (s *Server) listArchives(_ http.ResponseWriter, r *http.Request) (any, error) {
	from, err := strconv.ParseUint(cmp.Or(r.URL.Query().Get("from"), "0"), 10, 64)
	if err != nil {
		return nil, refuseInvalid("The parameter from must be an archive number.", "from 应为档案编号。")
	}
	out := admin.Archives{Archives: []admin.Archive{}}
	err = s.readState(r.Context(), func(v ledger.View) error {
		var failed error
		if out.Nodes, failed = v.ArchiveNodes(); failed != nil {
			return failed
		}
		return v.Archives(from, func(a *ledger.ArchiveRecord) bool {
			if len(out.Archives) == archivesMax {
				out.Next = a.No
				return false
			}
			out.Archives = append(out.Archives, admin.Archive{
				No: a.No, Since: a.Since, Cut: a.Cut, Sealed: a.IsSealed(), Entries: a.Entries,
				Digest: hex.EncodeToString(a.Digest[:]), InState: !a.Gone && !a.Dropping,
			})
			return true
		})
	})
	if err != nil {
		return nil, s.refuseEvidence(r.Context(), err)
	}
	for i := range out.Archives {
		_, missing := os.Stat(filepath.Join(s.Archives, archive.EvidenceName(out.Archives[i].No)))
		out.Archives[i].Here = missing == nil
	}
	return out, nil
}
