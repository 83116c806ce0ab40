package admin

// This file has the calls that list, show and resolve money alarms.

import (
	"net/http"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const eventAlarmResolved = "alarm_resolved"

func (s *Server) listAlarms(_ http.ResponseWriter, q *http.Request) (any, error) {
	var out admin.Work
	at, stale, err := s.Service.ReadAnyState(q.Context(), func(v ledger.View) error {
		var failed error
		out, failed = s.newJudge().ListAlarms(v)
		return failed
	})
	out.AsOf, out.Stale = at, stale
	return out, err
}

// findAlarm returns the alarm that the path names, or an error.
func (s *Server) findAlarm(q *http.Request) (*ledger.AlarmRecord, error) {
	var a *ledger.AlarmRecord
	_, stale, err := s.Service.ReadAnyState(q.Context(), func(v ledger.View) error {
		var failed error
		a, failed = v.Alarm(q.PathValue("what"), q.PathValue("id"))
		return failed
	})
	switch {
	case err != nil || a != nil:
		return a, err
	case stale:
		return nil, refuse(code.NoLeader)
	}
	return nil, refuseWith(code.NotFound,
		"This region has no such alarm event. Run gateway alarms list to see the alarm events.",
		"本统筹区没有该告警，请用 gateway alarms list 核对。")
}

func (s *Server) showAlarm(_ http.ResponseWriter, q *http.Request) (any, error) {
	a, err := s.findAlarm(q)
	if err != nil {
		return nil, err
	}
	return leader.ReadOwnState(s.Log, s.Ledger, func(v ledger.View) (admin.Alarm, error) {
		return s.newJudge().ExplainAlarm(v, a)
	})
}

// resolveAlarm needs one operator, because it moves no money. It looks the alarm up first, so that nothing which the
// caller mistyped is written to the log.
func (s *Server) resolveAlarm(_ http.ResponseWriter, q *http.Request) (any, error) {
	a, err := s.findAlarm(q)
	if err != nil {
		return nil, err
	}
	who := callerOf(q.Context())
	c := &ledger.ResolveAlarm{What: a.What, ID: a.ID, Reason: who.reason, By: who.name}
	return s.applyChange(q.Context(), &change{eventAlarmResolved, a.What + " " + a.ID, c, nil})
}
