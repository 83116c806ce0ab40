package admin

// This file has the calls that plan, order and show the deletion of expired data.

import (
	"errors"
	"io/fs"
	"net/http"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/cluster/retention"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/approval"
)

func (s *Server) planDeletion(q *http.Request) (*ledger.OrderDeletion, error) {
	switch {
	case s.Config.Retention.Years == 0:
		return nil, refuseWith(code.WrongState,
			"Nothing expires, because retention.years is not set. Set it on all nodes, and restart them one at a time.",
			"未设置 retention.years，数据不会过期。请在所有节点上设置后逐个重启。")
	case s.Ledger.InForce().History.InRecovery():
		return nil, refuse(code.RegionRecovering)
	}
	ctx := q.Context()
	c, err := readView(ctx, s, func(v ledger.View) (*ledger.OrderDeletion, error) {
		return retention.Plan(ctx, v, s.Ledger.InForce(), s.Config, s.Now())
	})
	_, unreadable := errors.AsType[*fs.PathError](err)
	if _, corrupted := errors.AsType[*archive.FormatError](err); unreadable || corrupted {
		return nil, refuseWith(code.WrongState, "This node cannot read its audit archives. Use another node: "+err.Error(),
			"本节点无法读取审计归档，请改用其他节点："+err.Error())
	}
	return c, err
}

func convertMarks(m ledger.ArchiveMarks) admin.ArchiveMarks {
	return admin.ArchiveMarks{Payments: m.Payments, Evidence: m.Evidence, Audit: m.Audit}
}

func (s *Server) showDeletionPlan(_ http.ResponseWriter, q *http.Request) (any, error) {
	c, err := s.planDeletion(q)
	if err != nil {
		return nil, err
	}
	summary, err := approval.Reader{}.Summarize(c)
	return admin.DeletionPlan{
		Before: c.Before, From: convertMarks(c.From), Through: convertMarks(c.Through), Persons: c.Expected.Expired,
		Checked: c.Expected.Checked, Partial: c.Expected.Partial, Summary: summary,
	}, err
}

func (s *Server) orderDeletion(_ http.ResponseWriter, q *http.Request) (*change, error) {
	c, err := s.planDeletion(q)
	if err != nil {
		return nil, err
	}
	c.Operator = callerOf(q.Context()).name
	return &change{command: c}, nil
}

func (s *Server) showRetention(_ http.ResponseWriter, q *http.Request) (any, error) {
	out := admin.Retention{Years: s.Config.Retention.Years}
	err := s.readState(q.Context(), func(v ledger.View) error {
		d, err := v.Deletion()
		reports, unread := v.DeletionReports()
		if out.Offloaded = d.Offloaded; !d.Ordered.IsZero() {
			out.Deletion = s.describeDeletion(&d, reports)
		}
		return errors.Join(err, unread)
	})
	return out, err
}

func (s *Server) describeDeletion(d *ledger.Deletion, reports []ledger.DeletionReport) *admin.Deletion {
	out := &admin.Deletion{
		Ordered: d.Ordered, Before: d.Before, Officers: []string{d.Operator, d.Second}, Through: convertMarks(d.Through),
		Persons: d.Persons, Grants: d.Grants, Done: !d.Finished.IsZero(),
	}
	if out.Done {
		out.Finished = &d.Finished
	}
	addPlace := func(name string, store bool) {
		p := admin.DeletionPlace{Name: name, Store: store, State: admin.DeletionWaiting}
		if at := slices.IndexFunc(reports, func(r ledger.DeletionReport) bool { return r.Place == name }); at >= 0 {
			r := &reports[at]
			if p.State = admin.DeletionFailed; r.IsDone() {
				p.State = admin.DeletionDone
			}
			p.Left, p.Files, p.Backups, p.Problem = r.Left, r.Files, r.Backups, r.Problem
		}
		out.Places, out.Done = append(out.Places, p), out.Done && p.State == admin.DeletionDone
	}
	for _, node := range s.Log.Status().Peers {
		addPlace(node, false)
	}
	for _, store := range []string{s.Config.Backup.Target, s.Config.Backup.SecondTarget} {
		if store != "" {
			addPlace(store, true)
		}
	}
	return out
}
