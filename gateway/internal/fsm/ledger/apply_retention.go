package ledger

// This file orders deletions and records their progress. An order deletes the beginning of each series of
// archives. The state keeps their digests, and each node removes its own files when it has applied the order.

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

// RetentionYearsMin is the shortest retention period. It is far above RequestDays, so a request or a bill whose
// records are deleted is rejected for its age.
const RetentionYearsMin = 3

// ReportedFilesMax is how many files a DeletionReport names.
const ReportedFilesMax = 100

// Names under state.KeyMeta.
const (
	metaDeletion        = "deletion"
	metaDeletionReports = "deletion/reports"
	metaLastUsedSince   = "deletion/since" // since when partLastUsed is written
)

// Deletion returns the newest order. It is the zero value if nothing was ever deleted or offloaded.
func (v View) Deletion() (Deletion, error) {
	return state.Value[Deletion](v.State, state.KeyMeta, metaDeletion)
}

// DeletionReports returns what nodes and stores have reported about the newest order.
func (v View) DeletionReports() ([]DeletionReport, error) {
	all, err := state.Value[deletionReports](v.State, state.KeyMeta, metaDeletionReports)
	return all.List, err
}

func (x *tx) deletion() Deletion {
	d, err := x.view().Deletion()
	x.Fail(err)
	return d
}

func (x *tx) keepDeletion(d *Deletion) { x.Store(state.KeyMeta, metaDeletion, d) }

// ExtendDeletion returns the newest order with the marks and digests that another order would give it. It adds only
// archives that are expired and have left the state.
func (v View) ExtendDeletion(c *OrderDeletion) (Deletion, error) {
	d, err := v.Deletion()
	unread := v.Archives(d.Through.Evidence+1, func(a *ArchiveRecord) bool {
		expired := a.No <= c.Through.Evidence && a.Gone && a.Cut.Before(c.Before)
		if expired {
			d.Through.Evidence, d.EvidenceDigest = a.No, a.Digest
		}
		return expired
	})
	err = errors.Join(err, unread, v.extendPaymentDeletion(&d, c))
	head, unread := v.AuditHead()
	line, digest := c.Through.Audit, c.AuditDigest
	if line > head.Forgotten { // the state is from an older backup
		line, digest = head.Forgotten, head.Before
	}
	if line > d.Through.Audit {
		d.Through.Audit, d.AuditDigest = line, digest
	}
	return d, errors.Join(err, unread)
}

func (v View) extendPaymentDeletion(d *Deletion, c *OrderDeletion) error {
	return v.PaymentArchives(d.Through.Payments+1, func(a *PaymentArchive) bool {
		expired := a.No <= c.Through.Payments && a.Gone && a.Last.Before(c.Before)
		if expired {
			d.Through.Payments, d.PaymentsDigest = a.No, a.Digest
		}
		return expired
	})
}

func (x *tx) orderDeletion(now time.Time, c *OrderDeletion) state.Outcome {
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
	if ordered.After(now) || c.Before.After(ordered.AddDate(-RetentionYearsMin, 0, 0)) {
		return state.Refuse(code.InvalidRequest)
	}
	d, err := x.view().ExtendDeletion(c)
	if x.Fail(err); !ordered.After(d.Ordered) {
		return state.Outcome{Replay: true}
	}
	if c.Before.After(d.Before) {
		d.Before = c.Before
	}
	d.Ordered, d.Operator, d.Second, d.KeyID, d.Signature = ordered, c.Operator, c.Second, "", nil
	d.After, d.Persons, d.Grants, d.Finished = nil, 0, 0, time.Time{}
	x.keepDeletion(&d)
	x.Delete(state.Key(state.KeyMeta, metaDeletionReports))
	x.beginLastUsed()
	x.auditDeletion(&d, event, auditlog.ResultDone,
		access.Attr("evidence", strconv.FormatUint(d.Through.Evidence, 10)),
		access.Attr("audit", strconv.FormatUint(d.Through.Audit, 10)),
		access.Attr("payments", strconv.FormatUint(d.Through.Payments, 10)))
	return state.Outcome{}
}

func (x *tx) auditDeletion(d *Deletion, event, result string, attrs ...auditlog.Attr) {
	attrs = append(attrs, access.Attr("second", d.Second))
	x.WriteAudit(x.Now, access.AuditLine(event, d.Operator, d.Before.UTC().Format(time.RFC3339), result, attrs...))
}

func (x *tx) signDeletion(_ time.Time, c *SignDeletion) state.Outcome {
	d := x.deletion()
	if d.Ordered.IsZero() || !d.Ordered.Equal(c.Ordered) || d.KeyID != "" || c.KeyID == "" {
		return state.Refuse(code.WrongState)
	}
	d.Signed, d.KeyID, d.Signature = c.Signed, c.KeyID, c.Signature
	x.keepDeletion(&d)
	return state.Outcome{}
}

// reportDeletion replaces the report of a place. Only a change in the expired files is audited.
func (x *tx) reportDeletion(_ time.Time, c *DeletionReport) state.Outcome {
	d := x.deletion()
	if d.KeyID == "" || !d.Ordered.Equal(c.Ordered) {
		return state.Refuse(code.WrongState)
	}
	all, err := x.view().DeletionReports()
	x.Fail(err)
	at := slices.IndexFunc(all, func(r DeletionReport) bool { return r.Place == c.Place })
	if c.Place == "" || len(c.Files) > ReportedFilesMax || at < 0 && len(all) >= nodesMax {
		return state.Refuse(code.InvalidRequest)
	}
	if at < 0 || all[at].Left != c.Left || all[at].IsDone() != c.IsDone() {
		result := auditlog.ResultDone
		if !c.IsDone() {
			result = auditlog.ResultRefused
		}
		x.auditDeletion(&d, "archives_deleted", result, access.Attr("place", c.Place),
			access.Attr("left", strconv.Itoa(c.Left)))
	}
	if at < 0 {
		all = append(all, *c)
	} else {
		all[at] = *c
	}
	x.Store(state.KeyMeta, metaDeletionReports, &deletionReports{all})
	return state.Outcome{}
}

// IsDone reports whether the place has no expired archive.
func (r *DeletionReport) IsDone() bool { return r.Left == 0 && r.Problem == "" }

func (x *tx) offloadArchives(now time.Time, c *OffloadArchives) state.Outcome {
	d := x.deletion()
	if c.Through <= d.Offloaded {
		return state.Outcome{Replay: true}
	}
	d.Offloaded = c.Through
	x.keepDeletion(&d)
	x.WriteAudit(now, access.AuditLine("archives_offloaded", "", strconv.FormatUint(c.Through, 10), auditlog.ResultDone))
	return state.Outcome{}
}
