package visit

// This file limits the money alarms that the reports of one peer can open.

import (
	"gongji/federation"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// reportedAlarmsMax limits the open alarms of one kind that rest only on one peer's reports.
const reportedAlarmsMax = 100

// raiseReportedAlarm raises an alarm about a payment that this region cannot verify. Beyond reportedAlarmsMax, one
// alarm with the peer's code as its id stands for the rest, so that a peer cannot bury other alarms.
func raiseReportedAlarm(x *journal.Tx, what, paymentID string) {
	peer := ledger.RegionOfID(paymentID)
	if x.ReplaysBefore(ledger.FormatRoutine) || peer == x.Self {
		x.RaiseAlarm(what, paymentID)
		return
	}
	x.Effects.Alarms = ledger.AppendOnce(x.Effects.Alarms, ledger.Alarm{What: what, ID: paymentID})
	if _, known := x.Get(state.Key(state.KeyAlarm, ledger.AlarmKey(what, paymentID))); known {
		return
	}
	if len(x.ListKeys(payer.ReportedAlarmKey(string(peer), what), reportedAlarmsMax)) < reportedAlarmsMax {
		x.Set(payer.ReportedAlarmKey(string(peer), what, paymentID), nil)
		x.OpenAlarm(&ledger.AlarmRecord{What: what, ID: paymentID, Peer: peer})
	} else {
		raiseAlarmForRest(x, what, peer)
	}
}

// raiseAlarmForRest opens the alarm that stands for a peer's reports beyond a limit.
func raiseAlarmForRest(x *journal.Tx, what string, peer federation.Region) {
	if a := x.FindAlarm(what, string(peer)); a == nil ||
		!a.IsOpen() {
		x.OpenAlarm(&ledger.AlarmRecord{What: what, ID: string(peer), Peer: peer})
	}
}
