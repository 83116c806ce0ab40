package admin

// This file has the calls by which operators see holds in doubt, and release them.

import (
	"net/http"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
)

const (
	forceBodyMax = 2 << 10 // bytes of a forced release
	inDoubtMax   = 1000    // holds of one list
)

// listInDoubt lists the holds that wait for the origin's decision, or for two operators.
func (s *Server) listInDoubt(_ http.ResponseWriter, q *http.Request) (any, error) {
	out := admin.HoldsInDoubt{Holds: []admin.HoldInDoubt{}}
	err := s.readState(q.Context(), func(v ledger.View) error {
		return v.VisitOpen(ledger.OpenVisitors{Holds: func(h *ledger.HoldRecord) bool {
			out.More = h.State == hold.InDoubt && len(out.Holds) == inDoubtMax
			if h.State == hold.InDoubt && !out.More {
				out.Holds = append(out.Holds, admin.HoldInDoubt{
					HoldID: h.ID, PaymentID: h.PaymentID, Origin: h.Origin, Payer: h.PayerName, Amount: h.Amount.String(),
					Placed: h.Placed, DecideBy: h.DecideBy, Forced: h.Forced,
				})
			}
			return !out.More
		}})
	})
	return out, err
}

// forceRelease releases a hold in doubt when two operators have decided so. It has an effect only if the hold is
// still in doubt when the entry is applied. The origin is told, and every signed message about the hold is kept.
func (s *Server) forceRelease(w http.ResponseWriter, q *http.Request) (*change, error) {
	in := admin.Reason{Reason: callerOf(q.Context()).reason}
	if q.ContentLength != 0 {
		if err := readBody(w, q, forceBodyMax, &in); err != nil {
			return nil, err
		}
	}
	in.Reason = maskReason(in.Reason)
	who := callerOf(q.Context()).name
	switch {
	case in.Reason == "" || len([]rune(in.Reason)) > admin.ReasonMax:
		return nil, refuseInvalid("Give a reason of 1 to 200 characters.", "须填写 1 至 200 字的理由。")
	case who == "":
		return nil, refuseWith(code.Forbidden, "A forced release requires two operators.", "强制解冻须由两名操作员共同完成。")
	}
	id := q.PathValue("id")
	c := &ledger.ForceRelease{HoldID: id, Operator: who, Reason: in.Reason}
	return &change{search.EventForceRelease, id, c, in}, nil
}
