package access

// This file carries out acts of two persons: what an operator asks for is stored as a command, and applied once when
// another operator has approved exactly that request.

import (
	"strconv"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

const (
	eventActProposed = "act_proposed"
	eventActApproved = "act_approved"
	eventActRejected = "act_rejected"
	eventActExpired  = "act_expired"
	eventActEnded    = "act_ended"
)

func (a *ActRecord) auditLine(event, who, result string) auditlog.Line {
	return AuditLine(event, who, a.Act.Method+" "+a.Act.Target, result, Attr("act", a.ID), Attr("first", a.By),
		Attr("second", a.Second))
}

// ProposeChange stores an act until another operator decides on it.
func (x *Office) ProposeChange(now time.Time, c *ProposeChange) state.Outcome {
	return x.addAct(now, &c.Act, &c.Change)
}

// ProposeAct stores an act as older versions propose it, without its command.
func (x *Office) ProposeAct(now time.Time, c *ProposeAct) state.Outcome { return x.addAct(now, c, nil) }

func (x *Office) addAct(now time.Time, c *ProposeAct, change *ActChange) state.Outcome {
	if a := x.acts.Get(c.ID); a != nil {
		return state.Outcome{ID: a.ID, Replay: true}
	}
	if !x.hasRight(c.By, c.Needs) {
		return state.Refuse(code.Forbidden)
	}
	pending, all := 0, 0
	if err := state.Each(x, []byte{state.KeyAct}, func(a *ActRecord) bool {
		all++
		if a.State == ActPending {
			pending++
		}
		return true
	}); err != nil {
		x.Fail(err)
	}
	if pending >= ActsMax || all >= actsStoredMax {
		return state.Refuse(code.RateLimited)
	}
	a := &ActRecord{
		ID: c.ID, Act: c.Act, Digest: c.Digest, Needs: c.Needs, State: ActPending, By: c.By, Proposed: now, Change: change,
	}
	x.keepAct(a, now.Add(ActTimeout))
	x.WriteAudit(now, a.auditLine(eventActProposed, c.By, auditlog.ResultIntended))
	return state.Accept(a.ID)
}

// jointCommand is a command that needs a second operator, who is known only when the act is approved.
type jointCommand interface{ SetSecond(name string) }

// ApproveAct carries an act out when another operator approves it. Approval and result are one entry: no act is
// approved without its result.
func (x *Office) ApproveAct(now time.Time, c *ApproveAct) state.Outcome {
	a := x.acts.Get(c.ID)
	if code := x.decisionRefusal(now, a, &DecideAct{Digest: c.Digest, By: c.By, Approve: true}); code != "" {
		return state.Refuse(code)
	}
	if a.Change == nil {
		a.Change = c.Change
	}
	if a.Change == nil {
		return state.Refuse(code.InvalidRequest)
	}
	a.Second, a.Decided, a.State = c.By, now, ActDone
	x.WriteAudit(now, a.auditLine(eventActApproved, c.By, auditlog.ResultDone))
	a.Change.Outcome = x.applyFor(now, a.Change.Line, a.Change.Command, c.By)
	x.keepAct(a, now.Add(actRetention))
	x.writeResult(now, a.auditLine(eventActEnded, c.By, ""), a.Change.Outcome)
	return state.Accept(a.ID)
}

// decisionRefusal returns why an operator cannot decide on an act; empty: they can.
func (x *Office) decisionRefusal(now time.Time, a *ActRecord, c *DecideAct) code.Code {
	switch {
	case a == nil:
		return code.NotFound
	case a.State == ActExpired || a.State == ActPending && !now.Before(a.Due):
		return code.Expired
	case a.State != ActPending:
		return code.WrongState
	case a.Digest != c.Digest:
		return code.Conflict
	case !x.hasRight(c.By, a.Needs) || c.Approve && !x.BothHaveRight(a.By, c.By, a.Needs):
		return code.Forbidden
	}
	return ""
}

// DecideAct rejects an act. In logs of older versions it also approves one, and later records the result: there, the
// node whose approval succeeded made the call.
func (x *Office) DecideAct(now time.Time, c *DecideAct) state.Outcome {
	a := x.acts.Get(c.ID)
	if a != nil && c.Status != 0 {
		return x.endAct(now, a, c)
	}
	if code := x.decisionRefusal(now, a, c); code != "" {
		return state.Refuse(code)
	}
	a.Second, a.Decided, a.State = c.By, now, ActRejected
	event := eventActRejected
	if c.Approve {
		a.State, event = ActApproved, eventActApproved
	}
	x.keepAct(a, now.Add(actRetention))
	x.WriteAudit(now, a.auditLine(event, c.By, auditlog.ResultDone))
	return state.Accept(a.ID)
}

func (x *Office) endAct(now time.Time, a *ActRecord, c *DecideAct) state.Outcome {
	if a.State != ActApproved || a.Digest != c.Digest {
		return state.Refuse(code.WrongState)
	}
	a.State, a.Status, a.Result = ActDone, c.Status, c.Result[:min(len(c.Result), resultMax)]
	x.acts.Put(a.ID, a)
	result := auditlog.ResultDone
	if c.Status >= 400 { //nolint:mnd // HTTP's own border between done and refused
		result = auditlog.ResultRefused
	}
	l := a.auditLine(eventActEnded, a.Second, result)
	l.Attrs = append(l.Attrs, Attr("status", strconv.Itoa(c.Status)))
	x.WriteAudit(now, l)
	return state.Accept(a.ID)
}

func (x *Office) keepAct(a *ActRecord, due time.Time) {
	x.SetDeadline(state.DueOperator, dueAct+a.ID, &a.Due, due)
	x.acts.Put(a.ID, a)
}

// expireAct expires an act that nobody approved, or deletes one that has been over for actRetention. It reports whether
// the deadline was still the act's own.
func (x *Office) expireAct(now, at time.Time, id string) bool {
	a := x.acts.Get(id)
	if a == nil || !a.Due.Equal(at) {
		return false
	}
	if a.State != ActPending {
		x.SetDeadline(state.DueOperator, dueAct+id, &a.Due, time.Time{})
		x.acts.Put(id, nil)
		return true
	}
	a.State = ActExpired
	x.keepAct(a, now.Add(actRetention))
	x.WriteAudit(now, a.auditLine(eventActExpired, "", auditlog.ResultRefused))
	return true
}
