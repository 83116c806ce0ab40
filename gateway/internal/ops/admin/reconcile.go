package admin

// This file has the operators' calls about business days. None of them names a person.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/settlement/reconcile"
)

const (
	daysListedMax = 31
	coreFileMax   = 256 << 20 // bytes: the two million rows that a table may have
)

func refuseDay(err error) error {
	why, ok := errors.AsType[reconcile.Error](err)
	if !ok {
		return err
	}
	en, zh := why.Words()
	codes := map[reconcile.Error]code.Code{ //nolint:exhaustive // the others are about the day's state
		reconcile.ErrSilent: code.RegionUnreachable, reconcile.ErrOldPeer: code.NotSupported,
		reconcile.ErrIDs: code.InvalidRequest,
	}
	return refuseWith(cmp.Or(codes[why], code.WrongState), en, zh)
}

func (s *Server) findDayPeer(name string, orCore bool) (federation.Region, error) {
	r := s.Exchange.Reconciler()
	peers, err := r.ListAllPeers()
	if err != nil {
		return "", err
	}
	for _, peer := range peers {
		if r.NamePeer(peer) == name && (orCore || peer != r.Self) {
			return peer, nil
		}
	}
	if name == admin.CorePeer && orCore {
		return "", refuseDay(reconcile.ErrNoCore)
	}
	return "", refuseWith(code.NotFound, "Specify one of the regions that gateway links list shows.",
		"请指定 gateway links list 所列的统筹区。")
}

// parseBusinessDay knows today and yesterday, since the caller's clock and zone need not be the region's.
func (s *Server) parseBusinessDay(text string) (date.Date, error) {
	today := date.Of(s.Now())
	if day, ok := map[string]date.Date{"today": today, "yesterday": today - 1}[text]; ok {
		return day, nil
	}
	day, err := date.Parse(text)
	if err != nil || day > today {
		return 0, refuseInvalid(
			"The date must be YYYY-MM-DD, today or yesterday, and must not be in the future.",
			"日期应为 YYYY-MM-DD、today 或 yesterday，且不晚于今日。")
	}
	return day, nil
}

// listPairDays lists one day with every peer. Without ?day= it lists the last month, and older days that are overdue.
// With many peers and without ?peer=, it leaves out idle inbox peers, and closed days before yesterday.
func (s *Server) listPairDays(_ http.ResponseWriter, q *http.Request) (any, error) {
	r, in, out := s.Exchange.Reconciler(), s.Ledger.InForce(), admin.Days{Days: []admin.Day{}}
	asked := q.URL.Query().Get("day")
	last, err := s.parseBusinessDay(cmp.Or(asked, "today"))
	peers, unlisted := s.selectDayPeers(q.URL.Query().Get("peer"))
	if err = cmp.Or(err, unlisted); err != nil {
		return nil, err
	}
	many := len(peers) > 1 && len(in.Peers()) > admin.FewPeersMax
	oldest, first := last.AddDays(-reconcile.DaysMax), last.AddDays(-daysListedMax)
	switch {
	case asked != "":
		oldest, first = last, last
	case many:
		first = last - 1
	}
	err = s.readState(q.Context(), func(v ledger.View) error {
		older, all := groupOpenDays(v, r.Self, oldest, first-1)
		for _, peer := range peers {
			days, failed := v.PairDays(peer, first, last)
			days, all = append(older[peer], days...), errors.Join(all, failed)
			if len(days) == 0 && (peer == r.Self || in.IsPeer(peer)) && !many {
				days = []ledger.PairDay{{Peer: peer, Day: last}}
			}
			for _, d := range days {
				shown, unread := describePairDay(r, v, &d)
				out.Days, all = append(out.Days, shown), errors.Join(all, unread)
			}
		}
		return all
	})
	return out, err
}

func groupOpenDays(
	v ledger.View, self federation.Region, first, last date.Date,
) (map[federation.Region][]ledger.PairDay, error) {
	days, err := v.ListOpenDays(self, last)
	byPeer := map[federation.Region][]ledger.PairDay{}
	for _, d := range days {
		if d.Day >= first {
			byPeer[d.Peer] = append(byPeer[d.Peer], d)
		}
	}
	return byPeer, err
}

// selectDayPeers returns the named peer, or all peers if the name is empty.
func (s *Server) selectDayPeers(name string) ([]federation.Region, error) {
	if name == "" {
		return s.Exchange.Reconciler().ListAllPeers()
	}
	peer, err := s.findDayPeer(s.resolveRegion(name), true)
	return []federation.Region{peer}, err
}

func describePairDay(r *reconcile.Reconciler, v ledger.View, d *ledger.PairDay) (admin.Day, error) {
	out := admin.Day{
		Peer: r.NamePeer(d.Peer), Day: d.Day.String(), State: d.State(), Overdue: r.IsOverdue(d), Compared: d.Compared,
		Found: d.Differences,
	}
	if d.IsDone(r.Self) {
		out.State = ledger.DayClosed
	}
	unread := v.Irregulars(out.Day, func(i *ledger.Irregular) bool {
		if i.Peer == d.Peer {
			out.Irregular = append(out.Irregular, clearing.DescribeIrregular(i))
		}
		return len(out.Irregular) < clearing.IrregularMax
	})
	if d.Peer == r.Self || unread != nil {
		return out, unread
	}
	var sum ledger.DaySum
	var err error
	if c := d.Closed; c != nil {
		sum, out.Text = c.Sum, c.Text()
		for _, region := range []federation.Region{c.A, c.B} {
			by := c.SignatureOf(region)
			out.Signatures = append(out.Signatures,
				admin.DaySignature{Region: string(region), KeyID: by.KeyID, At: by.At, Signature: by.Value})
		}
	} else {
		sum, err = v.SumDay(d.Peer, d.Day, "")
	}
	pay, get := sum.AToB, sum.BToA
	if d.Peer < r.Self {
		pay, get = get, pay
	}
	out.Payable, out.Receivable = describeDayTotals(pay), describeDayTotals(get)
	out.Net = (get.Owed() - pay.Owed()).String()
	return out, err
}

func describeDayTotals(t ledger.DayTotals) admin.DayTotals {
	return admin.DayTotals{
		Movements: t.Count, Captured: t.Captured.String(), Refunded: t.Refunded.String(),
		Corrections: t.Corrections.String(), Owed: t.Owed().String(),
	}
}

func describeDaySide(m ledger.PairMovement, state string) admin.DaySide {
	out := admin.DaySide{State: state, Amount: m.Amount.String(), Day: m.Day.String()}
	if m.Of != m.Day {
		out.Corrects = m.Of.String()
	}
	return out
}

func describeDayDifference(d *ledger.DayDifference) admin.DayDifference {
	return admin.DayDifference{
		Kind: d.Kind, ID: d.Here.Movement.ID, PaymentID: d.Here.Movement.PaymentID(),
		Here: describeDaySide(d.Here.Movement, d.Here.State), There: describeDaySide(d.There.Movement, d.There.State),
	}
}

type dayWork func(q *http.Request, peer federation.Region, day date.Date) ([]ledger.DayDifference, error)

// workOnDay is a call that does some work, if any, and shows the day.
func (s *Server) workOnDay(work dayWork) handler {
	return func(w http.ResponseWriter, q *http.Request) (any, error) {
		if q.ContentLength != 0 { // without a connection nobody can stop sending
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(reconcile.CoreRunMax))
		}
		peer, err := s.findDayPeer(q.PathValue("peer"), true)
		day, wrong := s.parseBusinessDay(q.PathValue("day"))
		var found []ledger.DayDifference
		if err = cmp.Or(err, wrong); err == nil && work != nil {
			found, err = work(q, peer, day)
		}
		if err != nil {
			return nil, refuseDay(err)
		}
		return s.showPairDay(q.Context(), peer, day, found)
	}
}

func (s *Server) showPairDay(
	ctx context.Context, peer federation.Region, day date.Date, found []ledger.DayDifference,
) (admin.Day, error) {
	var out admin.Day
	err := s.readState(ctx, func(v ledger.View) error {
		d, failed := v.PairDay(peer, day)
		report, unread := v.DayReport(peer, day)
		if failed = errors.Join(failed, unread); failed == nil {
			out, failed = describePairDay(s.Exchange.Reconciler(), v, &d)
		}
		if len(found) == 0 {
			found = report.Differences
		}
		return failed
	})
	for i := range found {
		out.Differences = append(out.Differences, describeDayDifference(&found[i]))
	}
	return out, err
}

func (s *Server) compareDay(q *http.Request, peer federation.Region, day date.Date) ([]ledger.DayDifference, error) {
	r := s.Exchange.Reconciler()
	switch {
	case peer != r.Self:
		found, err := r.CompareDay(q.Context(), peer, day)
		return found, s.excuseClosed(q.Context(), peer, day, s.Ledger.InForce().HasLeft(peer), err)
	case q.URL.Query().Has("file"):
		return r.CompareCore(q.Context(), day, readCoreEntries(q.Body))
	}
	return r.CompareCore(q.Context(), day, nil)
}

func (s *Server) closeDay(q *http.Request, peer federation.Region, day date.Date) ([]ledger.DayDifference, error) {
	if peer == s.Exchange.Self && day < date.Of(s.Now()) {
		return s.compareDay(q, peer, day)
	}
	found, err := s.Exchange.Reconciler().CloseDay(q.Context(), peer, day)
	return found, s.excuseClosed(q.Context(), peer, day, false, err)
}

// excuseClosed drops the error that a closed region does not respond, so that the stored day is shown instead. It
// keeps the error of a day that is still open, unless evenIfOpen is set.
func (s *Server) excuseClosed(
	ctx context.Context, peer federation.Region, day date.Date, evenIfOpen bool, err error,
) error {
	silent := errors.Is(err, reconcile.ErrSilent) || errors.Is(err, reconcile.ErrRemoved)
	if !silent || !s.Ledger.InForce().IsClosed(peer) {
		return err
	}
	return s.readState(ctx, func(v ledger.View) error {
		d, unread := v.PairDay(peer, day)
		if unread == nil && d.IsOpen(s.Exchange.Self) && !evenIfOpen {
			return err
		}
		return unread
	})
}

func readCoreEntries(body io.Reader) reconcile.Entries {
	return func(take func([]adapters.Movement) error) error {
		var page []adapters.Movement
		for lines := json.NewDecoder(body); ; {
			var e admin.CoreEntry
			err := lines.Decode(&e)
			if errors.Is(err, io.EOF) {
				return take(page)
			}
			if err != nil || e.Ref == "" || e.Kind == "" {
				return refuseInvalid("Each line must be a JSON object with the fields ref, kind and fen.",
					"请逐行发送含 ref、kind 和 fen 的 JSON。")
			}
			page = append(page, adapters.Movement{Ref: e.Ref, Kind: adapters.Kind(e.Kind), Amount: e.Fen})
			if len(page) < adapters.EntriesMax {
				continue
			}
			if err = take(page); err != nil {
				return err
			}
			page = page[:0]
		}
	}
}

func (s *Server) explainMovement(_ http.ResponseWriter, q *http.Request) (any, error) {
	peer, err := s.findDayPeer(q.PathValue("peer"), false)
	if err != nil {
		return nil, err
	}
	named, proof, err := s.Exchange.Reconciler().ExplainMovements(q.Context(), peer, q.URL.Query().Get("id"))
	if err != nil {
		return nil, refuseDay(err)
	}
	out := admin.DayExplanation{DayDifference: describeDayDifference(&named[0]), Proof: proof}
	out.Advice, out.AdviceZH = reconcile.Advise(out.Kind)
	if out.Kind+out.Here.State+out.Here.Day+out.There.State+out.There.Day == "" {
		out.Advice, out.AdviceZH = "Neither region knows this ID. Check the ID and the peer.", "双方均无此记录，请核对编号和对方统筹区。"
	}
	if out.Here.State != "" {
		if out.Trace, err = s.Service.TraceAnywhere(q.Context(), out.PaymentID); err != nil {
			return nil, s.refuseEvidence(q.Context(), err)
		}
	}
	return out, nil
}

// acceptMovements shows the second person the amounts and days, not only the ids.
func (s *Server) acceptMovements(w http.ResponseWriter, q *http.Request) (*change, error) {
	var asked admin.DayAcceptance
	peer, err := s.findDayPeer(q.PathValue("peer"), false)
	if err = cmp.Or(err, readJSON(w, q, &asked)); err != nil {
		return nil, err
	}
	c, err := s.Exchange.Reconciler().PlanAcceptance(q.Context(), peer, asked.IDs...)
	if err != nil {
		return nil, refuseDay(err)
	}
	shown := map[string]map[string]admin.DaySide{}
	for _, a := range c.Amendments {
		shown[a.New.ID] = map[string]admin.DaySide{"from": describeDaySide(a.Old, ""), "to": describeDaySide(a.New, "")}
	}
	return &change{event: "movements_accepted", object: string(peer), command: c, request: shown}, nil
}
