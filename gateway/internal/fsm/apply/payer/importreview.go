package payer

// This file keeps an alarm open for each approved correction that still needs someone's work.

import (
	"slices"
	"strconv"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func (r *importRun) isReviewed() bool { return r.order != nil && r.order.Correction != nil }

func refuseUnapproved() error {
	return code.RefuseWith(code.Forbidden, "",
		"The approval does not cover this change. Run the command again to request another approval.",
		"本次批准不包含该项变更。请再次执行命令，另行申请批准。")
}

// rejectUnapproved counts nothing of a new row. If the row has another fault, its result names that one.
func rejectUnapproved(row *ledger.ImportRow, fault error) state.Part {
	switch {
	case fault != nil:
		return rejectRow(fault)
	case row.IsPartial: // The leader has its result.
		return state.Part{}
	}
	return rejectRow(refuseUnapproved())
}

func pendingKey(id string) []byte { return state.Key(state.KeyImport, ledger.PartPendingRows+id) }

func forgetPending(x *journal.Tx, id string) {
	if !x.ReplaysBefore(ledger.FormatBills) {
		x.Delete(pendingKey(id))
	}
}

func beginCorrection(x *journal.Tx, c *ledger.ApproveImport) {
	if c.Correction.Absent+c.Correction.Rejected > 0 {
		x.RaiseAlarm(ledger.AlarmCorrectionIncomplete, c.ID)
	}
	if c.Correction.Rows > 0 {
		x.RaiseAlarm(ledger.AlarmCorrectionPending, c.ID)
	}
	x.Set(pendingKey(c.ID), []byte(strconv.Itoa(c.Correction.Rows)))
}

func advanceCorrection(x *journal.Tx, run *importRun, results []state.Part) {
	isRejected := func(p state.Part) bool {
		return p.Refused != "" && p.Refused != string(code.Timeout) && p.Refused != string(code.RegionRecovering)
	}
	if slices.ContainsFunc(results, isRejected) {
		x.RaiseAlarm(ledger.AlarmCorrectionIncomplete, run.id)
	}
	stored, _ := x.Get(pendingKey(run.id))
	pending, _ := strconv.Atoi(string(stored)) // beginCorrection has written it
	pending -= run.applied
	x.Set(pendingKey(run.id), []byte(strconv.Itoa(pending)))
	if pending <= 0 {
		closeAlarm(x, ledger.AlarmCorrectionPending, run.id, "all approved changes are applied")
	}
}
