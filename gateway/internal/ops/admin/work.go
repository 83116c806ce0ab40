package admin

// This file has the calls about open work: its list, the acts that move it on, and pauses.

import (
	"net/http"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/approval"
	"gongji/gateway/internal/serving/search"
)

const (
	eventPaused   = "paused"
	eventReopened = "reopened"
)

func (s *Server) newJudge() search.Judge { return search.Judge{Self: s.Config.Region, Now: s.Now()} }

func (s *Server) listWork(_ http.ResponseWriter, q *http.Request) (any, error) {
	var out admin.Work
	at, stale, err := s.Service.ReadAnyState(q.Context(), func(v ledger.View) error {
		var failed error
		out, failed = s.newJudge().ListWork(v, q.URL.Query().Get("overdue") == "true",
			func(a *access.ActRecord) (admin.Words, *admin.ActSummary) {
				summary := approval.Shorten(s.summarizeAct(v, a, false))
				return describeAct(a, summary), summary
			})
		return failed
	})
	out.AsOf, out.Stale = at, stale
	return out, err
}

func (s *Server) listPauses(_ http.ResponseWriter, q *http.Request) (any, error) {
	out := admin.Pauses{Pauses: []admin.Pause{}}
	_, _, err := s.Service.ReadAnyState(q.Context(), func(v ledger.View) error {
		all, failed := v.Pauses()
		for _, p := range all {
			out.Pauses = append(out.Pauses, admin.Pause{
				Region: string(p.Region), Whole: string(p.Region) == s.Config.Region, Since: p.Since, By: p.By, Reason: p.Reason,
			})
		}
		return failed
	})
	return out, err
}

func readPathID(q *http.Request, name string) string {
	return truncateID(maskNumbers(q.PathValue(name)))
}

// pauseRegion needs one operator, as locking a colleague does: a brake must not wait. To trust again takes two.
func (s *Server) pauseRegion(_ http.ResponseWriter, q *http.Request) (any, error) {
	who, region := callerOf(q.Context()), readPathID(q, "region")
	c := &ledger.Pause{Region: federation.Region(region), By: who.name, Reason: who.reason}
	return s.applyChange(q.Context(), &change{eventPaused, region, c, nil})
}

func (s *Server) reopenRegion(_ http.ResponseWriter, q *http.Request) (*change, error) {
	all, err := readView(q.Context(), s, ledger.View.Pauses)
	if err != nil {
		return nil, err
	}
	for _, p := range all {
		if region := q.PathValue("region"); string(p.Region) == region {
			return &change{event: eventReopened, object: region, command: &ledger.Reopen{Region: p.Region, Since: p.Since}}, nil
		}
	}
	return nil, refuseWith(code.WrongState,
		"This region's operators have not paused payments with that region. See gateway pause list.",
		"本统筹区未暂停该地，请用 gateway pause list 查看。")
}

func (s *Server) askAgain(_ http.ResponseWriter, q *http.Request) (any, error) {
	id := readPathID(q, "id")
	return s.applyChange(q.Context(), &change{search.EventAskedAgain, id, &ledger.AskAgain{HoldID: id}, nil})
}

func (s *Server) retryRefund(_ http.ResponseWriter, q *http.Request) (any, error) {
	id := readPathID(q, "id")
	return s.applyChange(q.Context(), &change{search.EventRefundRetried, id, &ledger.RetryRefund{RefundID: id}, nil})
}
