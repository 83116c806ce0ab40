package admin

// This file serves the traffic report.

import (
	"cmp"
	"errors"
	"net/http"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/ops/overview"
)

// showTraffic checks its caller as the event stream does, because a page that refreshes must not keep a session alive.
func (s *Server) showTraffic(w http.ResponseWriter, q *http.Request) (any, error) {
	if who, errCode := s.checkViewer(q.Context(), q.Header); errCode != "" {
		s.refuseOperator(w, q, who, errCode, dutyObserve)
		return ownAnswer{}, nil
	}
	report, err := s.Overview.DescribeTraffic(q.Context(), cmp.Or(q.URL.Query().Get("span"), admin.SpanHour))
	if errors.Is(err, overview.ErrSpan) {
		return nil, refuseInvalid("span must be hour, day or week.", "span 须为 hour、day 或 week。")
	}
	return report, err
}
