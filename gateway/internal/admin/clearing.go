package admin

// This file has the operators' calls about the monthly clearing. None of them names a person.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/clearing"
	"gongji/gateway/internal/money"
	"gongji/gateway/internal/policy"
)

func (s *Server) listClearingRoutes() []route {
	const path = "/admin/v1/clearing"
	return []route{
		{pattern: "GET " + path, needs: dutyObserve, handler: s.showClearing},
		{pattern: "GET " + path + "/movements", needs: dutyAudit, handler: s.exportClearing},
		{pattern: "POST " + path + "/run", needs: dutyOperate, handler: s.runClearing},
		{pattern: "POST " + path + "/confirm", needs: dutyOperate, change: s.confirmTransfer},
	}
}

func refuseClearing(err error) error {
	why, ok := errors.AsType[clearing.Error](err)
	if !ok {
		return err
	}
	en, zh := why.Words()
	if why == clearing.ErrTransfer || why == clearing.ErrReference {
		return refuseWith(policy.CodeInvalidRequest, en, zh)
	}
	return refuseWith(policy.CodeWrongState, en, zh)
}

func (s *Server) readClearing(q *http.Request, detail bool) (*admin.Clearing, error) {
	c := s.Exchange.Clearer()
	month := c.FindLastMonth()
	if text := q.URL.Query().Get("month"); text != "" {
		var err error
		if month, err = policy.ParseDate(text + "-01"); err != nil {
			return nil, refuseWith(policy.CodeInvalidRequest, "Write the month as YYYY-MM.", "月份应为 YYYY-MM。")
		}
	}
	out, err := c.MakeStatement(q.Context(), month, detail)
	return out, refuseClearing(err)
}

func (s *Server) showClearing(_ http.ResponseWriter, q *http.Request) (any, error) {
	return s.readClearing(q, q.URL.Query().Has("detail"))
}

func (s *Server) runClearing(_ http.ResponseWriter, q *http.Request) (any, error) {
	absent, err := s.Exchange.Clearer().ClearNow(q.Context())
	if err != nil {
		return nil, refuseClearing(err)
	}
	out, err := s.readClearing(q, false)
	if err != nil {
		return nil, err
	}
	out.LeftOut = map[string]admin.Words{}
	for region, failed := range absent {
		why, _ := errors.AsType[clearing.Error](failed)
		en, zh := cmp.Or(why, clearing.ErrSilent).Words()
		out.LeftOut[string(region)] = admin.Words{EN: en, ZH: zh}
	}
	return out, nil
}

func (s *Server) exportClearing(w http.ResponseWriter, q *http.Request) (any, error) {
	statement, err := s.readClearing(q, true)
	peer, begun := q.URL.Query().Get("peer"), false
	if err == nil && peer != "" {
		_, err = s.findDayPeer(peer, false)
	}
	if err != nil {
		return nil, err
	}
	err = s.exportView(w, q, exportTimeout, func(ctx context.Context, r consensus.Reader) error {
		w.Header().Set("Content-Type", "text/csv; charset=utf-8")
		w.Header().Set("Trailer", exportSummary)
		rows, net, failed := clearing.WriteMovements(ctx, w, s.Ledger.View(r), statement, peer)
		if begun = true; failed == nil {
			w.Header().Set(exportSummary, fmt.Sprintf("rows %d, sum %s", rows, net))
		}
		return failed
	})
	if !begun {
		return nil, err
	}
	if err != nil {
		s.Logger.WarnContext(q.Context(), "an export of the clearing was cut off", slog.String("error", err.Error()))
	}
	return ownAnswer{}, nil
}

func (s *Server) confirmTransfer(w http.ResponseWriter, q *http.Request) (*change, error) {
	var in admin.ClearingConfirmation
	if err := readJSON(w, q, &in); err != nil {
		return nil, err
	}
	amount, err := money.Parse(in.Amount)
	if err != nil {
		return nil, refuseClearing(clearing.ErrTransfer)
	}
	peer := federation.Region(in.Peer)
	c, err := s.Exchange.Clearer().PlanConfirmation(q.Context(), in.Round, peer, amount, in.Reference)
	if err != nil {
		return nil, refuseClearing(err)
	}
	event := "transfer_paid"
	if c.Marks[0].Received {
		event = "transfer_received"
	}
	return &change{event: event, object: in.Round + "/" + in.Peer, command: c, request: in}, nil
}
