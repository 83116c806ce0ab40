package access

// This file keeps the change of the region's members: one at a time.

import (
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

// How a change ends.
const (
	MembersDone      = "done"
	MembersRefused   = "refused"
	MembersCancelled = "cancelled"
)

// Why a second change is refused.
const (
	MembersBusy = "Another change of the members is under way. Wait for it (gateway members list --wait), " +
		"or end it (gateway members cancel)."
	MembersBusyZH = "另一项成员变更正在进行。请等待（gateway members list --wait）或取消（gateway members cancel）。"
)

const (
	metaMembers       = "members" // under state.KeyMeta
	eventMembersEnded = "members_ended"
)

// IsOpen says whether the change is under way.
func (r *MembersRecord) IsOpen() bool { return r.Number > 0 && r.Result == "" }

// Describe names the change. Apply writes these words into the audit log, so they never change.
func (c *OrderMembers) Describe() string {
	switch {
	case c.From != "":
		return "move " + c.ID + " to " + c.Peer
	case c.ID == "":
		return "remove " + c.Leaves
	case c.Leaves == "":
		return "add " + c.ID + " at " + c.Peer
	}
	return "replace " + c.Leaves + " by " + c.ID + " at " + c.Peer
}

// OrderMembers begins a change, unless another one is under way.
func (x *Office) OrderMembers(now time.Time, c *OrderMembers) state.Outcome {
	next := MembersRecord{Number: 1, Order: *c, Ordered: now}
	if last := state.Load[MembersRecord](x.Tx, state.KeyMeta, metaMembers); last != nil {
		switch {
		case last.IsOpen() && last.Order == *c:
			return state.Outcome{Replay: true}
		case last.IsOpen():
			return state.Outcome{Code: code.WrongState, Detail: MembersBusy, DetailZH: MembersBusyZH}
		}
		next.Number = last.Number + 1
	}
	x.Store(state.KeyMeta, metaMembers, &next)
	return state.Outcome{}
}

// EndMembers ends a change, once.
func (x *Office) EndMembers(now time.Time, c *EndMembers) state.Outcome {
	r := state.Load[MembersRecord](x.Tx, state.KeyMeta, metaMembers)
	if r == nil || !r.IsOpen() || r.Number != c.Number {
		return state.Outcome{
			Code:   code.WrongState,
			Detail: "No such change is under way; see gateway members list.", DetailZH: "该变更不在进行中，请查看 gateway members list。",
		}
	}
	r.Result, r.Why, r.WhyZH = c.Result, c.Why, c.WhyZH
	x.Store(state.KeyMeta, metaMembers, r)
	result := auditlog.ResultRefused
	if c.Result == MembersDone {
		result = auditlog.ResultDone
	}
	x.WriteAudit(now, AuditLine(eventMembersEnded, "", r.Order.Describe(), result, Attr("end", c.Result)))
	return state.Outcome{}
}

// MembersChange is the newest change of the members.
func (v View) MembersChange() (MembersRecord, error) {
	return state.Value[MembersRecord](v.State, state.KeyMeta, metaMembers)
}
