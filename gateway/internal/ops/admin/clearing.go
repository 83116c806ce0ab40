package admin

// This file has the operators' calls about the monthly clearing. None of them names a person.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/ops/bookentry"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/settlement/center"
	"gongji/gateway/internal/settlement/clearing"
)

// wordedError is an error of package clearing, center or bank.
type wordedError interface {
	error
	Words() (string, string)
}

func refuseClearing(err error) error {
	why, ok := errors.AsType[wordedError](err)
	if !ok {
		return err
	}
	en, zh := why.Words()
	if e, isBank := errors.AsType[*bank.Error](err); isBank && !e.State || slices.Contains([]error{
		clearing.ErrTransfer, clearing.ErrReference, clearing.ErrNotStopped, clearing.ErrCloseOut, clearing.ErrItem,
		clearing.ErrEnd, center.ErrNotDisputed, center.ErrCorrection,
	}, error(why)) {
		return refuseInvalid(en, zh)
	}
	return refuseWith(code.WrongState, en, zh)
}

func (s *Server) readClearing(q *http.Request, detail bool) (*admin.Clearing, error) {
	month, err := s.parseClearingMonth(q)
	if err != nil {
		return nil, err
	}
	out, err := s.Exchange.Clearer().MakeStatement(q.Context(), month, detail)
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
		en, zh := clearing.ErrSilent.Words()
		if why, ok := errors.AsType[wordedError](failed); ok {
			en, zh = why.Words()
		}
		out.LeftOut[string(region)] = admin.Words{EN: en, ZH: zh}
	}
	return out, nil
}

func (s *Server) exportClearing(w http.ResponseWriter, q *http.Request) (any, error) {
	statement, err := s.readClearing(q, true)
	peer := s.resolveRegion(q.URL.Query().Get("peer"))
	if err == nil && peer != "" {
		_, err = s.findDayPeer(peer, false)
	}
	if err != nil {
		return nil, err
	}
	err = s.exportWithArchives(w, q, func(ctx context.Context, v ledger.View, out io.Writer) error {
		w.Header().Set("Content-Type", "text/csv; charset=utf-8")
		w.Header().Set("Trailer", exportSummary)
		rows, net, failed := clearing.WriteMovements(ctx, out, v, statement, peer)
		if failed = cmp.Or(v.TakeArchiveError(), failed); failed == nil {
			w.Header().Set(exportSummary, fmt.Sprintf("rows %d, sum %s", rows, net))
		}
		return failed
	})
	return s.endExport(q, err)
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
	in.Peer = s.resolveRegion(in.Peer)
	peer := federation.Region(in.Peer)
	c, err := s.Exchange.Clearer().PlanConfirmation(q.Context(), in.Round, peer, amount, in.Reference)
	if err != nil {
		return nil, refuseClearing(err)
	}
	event := "transfer_paid"
	if isReceipt(c) {
		event = "transfer_received"
	}
	return &change{event: event, object: in.Round + "/" + in.Peer, command: c, request: in}, nil
}

// isReceipt reports whether a confirmation is the payee's. One that only assigns a part of the money has no mark.
func isReceipt(command state.Command) bool {
	switch c := command.(type) {
	case *ledger.BookBank:
		return len(c.Marks) > 0 && c.Marks[0].Received || len(c.Entries) > 0 && c.Entries[0].Incoming
	case *ledger.MarkTransfers:
		return c.Marks[0].Received
	}
	return false
}

// judgeRound is the call by which two operators give a round a verdict.
func (s *Server) judgeRound(event, why string) func(http.ResponseWriter, *http.Request) (*change, error) {
	return func(w http.ResponseWriter, q *http.Request) (*change, error) {
		var in admin.ClearingChoice
		var c *ledger.JudgeRound
		err := readJSON(w, q, &in)
		switch {
		case err != nil:
		case why == ledger.RoundAccepted && (ledger.IsSettlementID(in.Round) || strings.Contains(in.Round, "/")):
			return s.acceptAtCenter(q.Context(), in)
		case why == ledger.RoundRejected && ledger.IsSettlementID(in.Round):
			err = refuseInvalid("A settlement cannot be rejected, because the other regions pay it. If "+
				"it is pending, wait. If it is disputed, send the file of gateway clearing export to the federation "+
				"authority, and then run gateway clearing accept if you agree to pay.",
				"结算单不能作废，因为其他统筹区将按其付款。如尚待确认，请等待；如有争议，请将 gateway clearing export 导出的文件"+
					"提交联盟办公室，同意付款后再执行 gateway clearing accept。")
		case why == ledger.RoundAlone:
			c, err = s.Exchange.Clearer().PlanCloseOut(q.Context(), federation.Region(s.resolveRegion(in.Peer)))
		default:
			c, err = s.Exchange.Clearer().PlanVerdict(q.Context(), in.Round, why)
		}
		if err != nil {
			return nil, refuseClearing(err)
		}
		c.Operator = callerOf(q.Context()).name
		return &change{event: event, object: c.Round.ID, command: c, request: in}, nil
	}
}

// acceptAtCenter accepts a disputed settlement, or the correction of a day that is named as PEER/DAY.
func (s *Server) acceptAtCenter(ctx context.Context, in admin.ClearingChoice) (*change, error) {
	member, operator := s.Exchange.Clearer().Center(), callerOf(ctx).name
	peer, when, isDay := strings.Cut(in.Round, "/")
	if !isDay {
		c, err := member.PlanAcceptance(ctx, in.Round)
		if err != nil {
			return nil, refuseClearing(err)
		}
		c.Operator = operator
		return &change{event: "round_accepted", object: in.Round, command: c, request: in}, nil
	}
	day, err := date.Parse(when)
	if err != nil {
		return nil, refuseClearing(center.ErrCorrection)
	}
	c, err := member.PlanCorrection(ctx, federation.Region(s.resolveRegion(peer)), day)
	if err != nil {
		return nil, refuseClearing(err)
	}
	c.Operator = cmp.Or(operator, ledger.ByGateway)
	return &change{event: "day_corrected", object: in.Round, command: c, request: in}, nil
}

func (s *Server) settleIrregular(w http.ResponseWriter, q *http.Request) (*change, error) {
	var in admin.Settlement
	if err := readJSON(w, q, &in); err != nil {
		return nil, err
	}
	if bookentry.HoldsIdentity(in.Reference) {
		return nil, refuseInvalid("The reference contains an identity number. Remove it.",
			"凭证号中含有身份证号，请删去。")
	}
	c, err := s.Exchange.Clearer().PlanSettlement(q.Context(), in.ID, in.As, in.Reference)
	if err != nil {
		return nil, refuseClearing(err)
	}
	c.Operator = callerOf(q.Context()).name
	event := "irregular_paid"
	switch in.As {
	case ledger.EndWrittenOff:
		event = "irregular_written_off"
	case ledger.EndReturned:
		event = "suspense_returned"
	}
	return &change{event: event, object: in.ID, command: c, request: in}, nil
}
