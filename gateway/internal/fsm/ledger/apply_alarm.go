package ledger

// This file keeps money alarms in the state until an operator resolves them, and reads them.

import (
	"encoding/binary"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/alarmkind"
	"gongji/gateway/internal/fsm/state"
)

// The keys under state.KeyAlarm.
const (
	alarmRecords = "a" // what, id → AlarmRecord
	alarmsOpen   = "o" // time when it was raised, what, id → nothing
	alarmsByPeer = "p" // peer, what, id → nothing, for the open alarms of raiseReportedAlarm
)

// reportedAlarmsMax limits the open alarms of one kind that rest only on one peer's reports.
const reportedAlarmsMax = 100

func alarmKey(what, id string) string { return alarmRecords + state.JoinKey(what, id) }

func (a *AlarmRecord) openKey() []byte {
	raised := binary.BigEndian.AppendUint64(nil, uint64(a.Raised.UnixMicro())) //nolint:gosec // stamps are after 1970
	return state.Key(state.KeyAlarm, alarmsOpen+state.JoinKey(string(raised), a.What, a.ID))
}

func (x *tx) raiseAlarm(what, id string) { x.raiseMoneyAlarm(what, id, "", 0) }

// raiseMoneyAlarm raises an alarm about an amount, which is the total for that what and id so far. A resolved alarm
// opens again only for a new event: the amount has grown, or a limit that was covered again is uncovered once more.
func (x *tx) raiseMoneyAlarm(what, id string, peer federation.Region, amount money.Amount) {
	x.effects.Alarms = appendOnce(x.effects.Alarms, Alarm{what, id})
	if x.Format < FormatAlarms || !alarmkind.Find(what).Money {
		return
	}
	a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(what, id))
	switch {
	case a == nil, !a.IsOpen() && (amount > a.Amount || what == AlarmLimitUncovered || what == AlarmGrantsEnding):
		x.openAlarm(&AlarmRecord{What: what, ID: id, Peer: peer, Amount: amount})
	case amount > a.Amount:
		a.Amount = amount
		x.Store(state.KeyAlarm, alarmKey(what, id), a)
	}
}

// raiseReportedAlarm raises an alarm about a payment that this region cannot verify. Beyond reportedAlarmsMax, one
// alarm with the peer's code as its id stands for the rest, so that a peer cannot bury other alarms.
func (x *tx) raiseReportedAlarm(what, paymentID string) {
	peer := regionOfID(paymentID)
	if x.Format < FormatRoutine || peer == x.Self {
		x.raiseAlarm(what, paymentID)
		return
	}
	x.effects.Alarms = appendOnce(x.effects.Alarms, Alarm{what, paymentID})
	if _, known := x.Get(state.Key(state.KeyAlarm, alarmKey(what, paymentID))); known {
		return
	}
	if len(state.Keys(x.Txn, reportedAlarmKey(string(peer), what), "", reportedAlarmsMax)) < reportedAlarmsMax {
		x.Set(reportedAlarmKey(string(peer), what, paymentID), nil)
		x.openAlarm(&AlarmRecord{What: what, ID: paymentID, Peer: peer})
	} else {
		x.raiseAlarmForRest(what, peer)
	}
}

// raiseAlarmForRest opens the alarm that stands for a peer's reports beyond a limit.
func (x *tx) raiseAlarmForRest(what string, peer federation.Region) {
	if a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(what, string(peer))); a == nil || !a.IsOpen() {
		x.openAlarm(&AlarmRecord{What: what, ID: string(peer), Peer: peer})
	}
}

func reportedAlarmKey(parts ...string) []byte {
	return state.Key(state.KeyAlarm, alarmsByPeer+state.JoinKey(parts...))
}

func (x *tx) openAlarm(a *AlarmRecord) {
	if a.Raised = x.Now; a.Peer == x.Self {
		a.Peer = ""
	}
	x.Store(state.KeyAlarm, alarmKey(a.What, a.ID), a)
	x.Set(a.openKey(), nil)
}

func (x *tx) raiseFoundAlarm(_ time.Time, c *RaiseAlarm) state.Outcome {
	if c.What == "" || c.ID == "" || len(c.What) > idMax || len(c.ID) > textMax {
		return state.Refuse(code.InvalidRequest)
	}
	switch a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(c.What, c.ID)); {
	case a != nil && x.Format >= FormatRoutine && a.WasCleared():
		x.Delete(state.Key(state.KeyAlarm, alarmKey(c.What, c.ID))) // so that it opens with any amount
	case a != nil && a.Amount >= c.Amount:
		return state.Outcome{ID: c.ID, Replay: true}
	}
	x.raiseMoneyAlarm(c.What, c.ID, c.Peer, c.Amount)
	return state.Outcome{ID: c.ID}
}

func (x *tx) resolveAlarm(now time.Time, c *ResolveAlarm) state.Outcome {
	if strings.TrimSpace(c.Reason) == "" {
		return state.Outcome{
			Code: code.InvalidRequest, Field: "reason", Detail: "Give a reason that describes what was done about the money.",
			DetailZH: "请填写原因，说明该笔资金是如何处理的。",
		}
	}
	a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(c.What, c.ID))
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
	x.markResolved(now, a, c.By, c.Reason)
	if a.What == AlarmGrantsEnding {
		x.approveWithheldEnds()
	}
	x.noteResolved(a)
	return state.Outcome{ID: a.ID}
}

func (x *tx) markResolved(now time.Time, a *AlarmRecord, by, reason string) {
	x.Delete(a.openKey())
	if x.Format >= FormatRoutine {
		x.Delete(reportedAlarmKey(string(a.Peer), a.What, a.ID))
	}
	a.Resolved, a.By, a.Reason = now, by, reason
	x.Store(state.KeyAlarm, alarmKey(a.What, a.ID), a)
}

// closeAlarm resolves an open alarm whose cause has gone. It approves nothing.
func (x *tx) closeAlarm(what, id, reason string) {
	if a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(what, id)); a != nil && a.IsOpen() {
		x.markResolved(x.Now, a, byGateway, reason)
	}
}

// Alarm finds a money alarm, open or resolved.
func (v View) Alarm(what, id string) (*AlarmRecord, error) {
	return state.Read[AlarmRecord](v.State, state.KeyAlarm, alarmKey(what, id))
}

// VisitAlarms visits all money alarms, open or resolved, until visit returns false.
func (v View) VisitAlarms(visit func(*AlarmRecord) bool) error {
	return state.Each(v.State, state.Key(state.KeyAlarm, alarmRecords), visit)
}

// VisitOpenAlarms visits the names of the open alarms, oldest first, until visit returns false. It reads no record.
func (v View) VisitOpenAlarms(visit func(Alarm) bool) {
	prefix := state.Key(state.KeyAlarm, alarmsOpen)
	v.State.Scan(prefix, state.PrefixEnd(prefix), func(key, _ []byte) bool {
		parts := state.SplitKey(key[len(prefix):])
		return visit(Alarm{What: parts[1], ID: parts[2]})
	})
}

// FindOpenIrregular returns the first open irregular item of a hold or a payment that match accepts, or nil.
func (v View) FindOpenIrregular(id string, match func(*Irregular) bool) (*Irregular, error) {
	prefix := id
	if strings.HasPrefix(id, "p-") {
		prefix = strings.TrimSuffix(payment.HoldID(id, 0), "0")
	}
	var found *Irregular
	err := state.Each(v.State, state.Key(state.KeyClearing, partUnsettled+prefix), func(i *Irregular) bool {
		if of, _ := payment.OfHold(i.ID); (i.ID == id || of == id) && match(i) {
			found = i
		}
		return found == nil
	})
	return found, err
}

// OpenAlarms lists at most limit open alarms, oldest first.
func (v View) OpenAlarms(limit int) ([]*AlarmRecord, error) {
	var names []Alarm
	v.VisitOpenAlarms(func(a Alarm) bool {
		names = append(names, a)
		return len(names) < limit
	})
	list := make([]*AlarmRecord, 0, len(names))
	for _, name := range names {
		a, err := v.Alarm(name.What, name.ID)
		if err != nil {
			return nil, err
		}
		if a != nil {
			list = append(list, a)
		}
	}
	return list, nil
}
