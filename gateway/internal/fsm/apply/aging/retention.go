package aging

// This file orders deletions and records their progress. An order deletes the beginning of each series of
// archives. The state keeps their digests, and each node removes its own files when it has applied the order.

import (
	"slices"
	"strconv"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func keepDeletion(x *journal.Tx, d *ledger.Deletion) { x.Store(state.KeyMeta, ledger.MetaDeletion, d) }

// OrderDeletion records the order of two operators to delete archives, or repeats an order after a restore.
func OrderDeletion(x *journal.Tx, now time.Time, c *ledger.OrderDeletion) state.Outcome {
	event, ordered := "deletion_repeated", c.Ordered
	if ordered.IsZero() {
		event, ordered = "deletion_ordered", now
		if !x.BothHaveRight(c.Operator, c.Second, operator.Secure) {
			return state.Refuse(code.Forbidden)
		}
		if x.History.InRecovery() {
			return state.Refuse(code.RegionRecovering)
		}
	}
	if ordered.After(now) || c.Before.After(ordered.AddDate(-ledger.RetentionYearsMin, 0, 0)) {
		return state.Refuse(code.InvalidRequest)
	}
	d, err := x.View().ExtendDeletion(c)
	x.Fail(err)
	if !ordered.After(d.Ordered) {
		return state.Outcome{Replay: true}
	}
	if c.Before.After(d.Before) {
		d.Before = c.Before
	}
	d.Ordered, d.Operator, d.Second, d.KeyID, d.Signature = ordered, c.Operator, c.Second, "", nil
	d.After, d.Persons, d.Grants, d.Finished = nil, 0, 0, time.Time{}
	keepDeletion(x, &d)
	x.Remove(state.KeyMeta, ledger.MetaDeletionReports)
	x.BeginLastUsed()
	auditDeletion(x, &d, event, auditlog.ResultDone,
		access.Attr("evidence", strconv.FormatUint(d.Through.Evidence, 10)),
		access.Attr("audit", strconv.FormatUint(d.Through.Audit, 10)),
		access.Attr("payments", strconv.FormatUint(d.Through.Payments, 10)))
	return state.Outcome{}
}

func auditDeletion(x *journal.Tx, d *ledger.Deletion, event, result string, attrs ...auditlog.Attr) {
	attrs = append(attrs, access.Attr("second", d.Second))
	x.WriteAudit(x.Now, access.AuditLine(event, d.Operator, d.Before.UTC().Format(time.RFC3339), result, attrs...))
}

// SignDeletion stores the region's signature of the current order.
func SignDeletion(x *journal.Tx, _ time.Time, c *ledger.SignDeletion) state.Outcome {
	d := x.Deletion()
	if d.Ordered.IsZero() || !d.Ordered.Equal(c.Ordered) || d.KeyID != "" || c.KeyID == "" {
		return state.Refuse(code.WrongState)
	}
	d.Signed, d.KeyID, d.Signature = c.Signed, c.KeyID, c.Signature
	keepDeletion(x, &d)
	return state.Outcome{}
}

// ReportDeletion replaces the report of a place. Only a change in the expired files is audited.
func ReportDeletion(x *journal.Tx, _ time.Time, c *ledger.DeletionReport) state.Outcome {
	d := x.Deletion()
	if d.KeyID == "" || !d.Ordered.Equal(c.Ordered) {
		return state.Refuse(code.WrongState)
	}
	all, err := x.View().DeletionReports()
	x.Fail(err)
	at := slices.IndexFunc(all, func(r ledger.DeletionReport) bool { return r.Place == c.Place })
	if c.Place == "" || len(c.Files) > ledger.ReportedFilesMax || at < 0 && len(all) >= ledger.NodesMax {
		return state.Refuse(code.InvalidRequest)
	}
	if at < 0 || all[at].Left != c.Left || all[at].IsDone() != c.IsDone() {
		result := auditlog.ResultDone
		if !c.IsDone() {
			result = auditlog.ResultRefused
		}
		auditDeletion(x, &d, "archives_deleted", result, access.Attr("place", c.Place),
			access.Attr("left", strconv.Itoa(c.Left)))
	}
	if at < 0 {
		all = append(all, *c)
	} else {
		all[at] = *c
	}
	x.Store(state.KeyMeta, ledger.MetaDeletionReports, &ledger.DeletionReports{List: all})
	return state.Outcome{}
}

// OffloadArchives records up to which archive the files have been offloaded.
func OffloadArchives(x *journal.Tx, now time.Time, c *ledger.OffloadArchives) state.Outcome {
	d := x.Deletion()
	if c.Through <= d.Offloaded {
		return state.Outcome{Replay: true}
	}
	d.Offloaded = c.Through
	keepDeletion(x, &d)
	x.WriteAudit(now, access.AuditLine("archives_offloaded", "", strconv.FormatUint(c.Through, 10), auditlog.ResultDone))
	return state.Outcome{}
}
