package payer

// This file resolves money alarms. Resolving one can release the money or the grant ends that waited for it.

import (
	"strings"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

const alarmsByPeer = "p" // peer, what, id → nothing, for the open alarms of raiseReportedAlarm

// ReportedAlarmKey is the key of a row that counts or lists the alarms opened by a peer's reports.
func ReportedAlarmKey(parts ...string) []byte {
	return state.Key(state.KeyAlarm, alarmsByPeer+state.JoinKey(parts...))
}

// ResolveAlarm closes an open money alarm with the operator's reason.
func ResolveAlarm(x *journal.Tx, now time.Time, c *ledger.ResolveAlarm) state.Outcome {
	if strings.TrimSpace(c.Reason) == "" {
		return state.Outcome{
			Code: code.InvalidRequest, Field: "reason", Detail: "Give a reason that describes what was done about the money.",
			DetailZH: "请填写原因，说明该笔资金是如何处理的。",
		}
	}
	a := x.FindAlarm(c.What, c.ID)
	switch {
	case a == nil:
		return state.Outcome{
			Code: code.NotFound, Detail: "This region has no such alarm. See gateway alarms list.",
			DetailZH: "本统筹区没有该告警，请用 gateway alarms list 核对。",
		}
	case !a.IsOpen() && a.By == c.By && a.Reason == c.Reason:
		return state.Outcome{ID: a.ID, Replay: true}
	case !a.IsOpen():
		return state.Outcome{
			Code: code.WrongState, Detail: a.By + " has already resolved this alarm. See gateway alarms show.",
			DetailZH: "该告警已由 " + a.By + " 处理，请用 gateway alarms show 查看。",
		}
	}
	if a.What == ledger.AlarmCoreLacks && x.CoreLoss.IsRepairing() && !x.ReplaysBefore(ledger.FormatResults) {
		return refuseDuringRepair()
	}
	if a.What == ledger.AlarmCoreLacks && isStillLacking(x, a) {
		return journal.RefuseState(
			"The money is still missing. Run gateway core repair, or settle the item that gateway alarms show names.",
			"该款项仍然缺失。请执行 gateway core repair，或了结 gateway alarms show 所列的异常项。")
	}
	if id := findDebt(x, a); id != "" {
		return journal.RefuseState(
			"The money is still owed. Follow gateway alarms show, or have two operators run gateway clearing settle "+id+".",
			"该款项尚未结清。请按 gateway alarms show 的提示处理，或由两名操作员执行 gateway clearing settle "+id+"。")
	}
	markResolved(x, now, a, c.By, c.Reason)
	if a.What == ledger.AlarmGrantsEnding {
		approveWithheldEnds(x)
	}
	noteResolved(x, a)
	return state.Accept(a.ID)
}

func markResolved(x *journal.Tx, now time.Time, a *ledger.AlarmRecord, by, reason string) {
	x.Delete(a.OpenKey())
	if !x.ReplaysBefore(ledger.FormatRoutine) {
		x.Delete(ReportedAlarmKey(string(a.Peer), a.What, a.ID))
	}
	a.Resolved, a.By, a.Reason = now, by, reason
	x.Store(state.KeyAlarm, ledger.AlarmKey(a.What, a.ID), a)
}

// closeAlarm resolves an open alarm whose cause has gone. It approves nothing.
func closeAlarm(x *journal.Tx, what, id, reason string) {
	if a := x.FindAlarm(what, id); a != nil && a.IsOpen() {
		markResolved(x, x.Now, a, ledger.ByGateway, reason)
	}
}
