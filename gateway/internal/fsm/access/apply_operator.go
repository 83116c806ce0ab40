package access

// This file keeps the operators and their sessions, and checks who may do what alone or with a second operator.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

// Names of lines of the audit log that the state machine writes itself.
const (
	eventOperatorPut    = "operator_put"
	eventOperatorState  = "operator_state"
	eventLogin          = "login"
	eventLoginRefused   = "login_refused"
	eventLockedOut      = "operator_locked_out"
	eventLogout         = "logout"
	eventSessionExpired = "session_expired"
)

// AuditLine makes a line of the audit log.
func AuditLine(event, who, object, result string, attrs ...auditlog.Attr) auditlog.Line {
	return auditlog.Line{Event: event, Operator: who, Object: object, Result: result, Attrs: attrs}
}

// Attr makes an attribute of a line.
func Attr(name, value string) auditlog.Attr { return auditlog.Attr{Name: name, Value: value} }

// visitOperators visits all operators as they were before the command. What the command, or a deadline that fired
// before it, has changed is written only when the command ends.
func (x *Office) visitOperators(visit func(*OperatorRecord) bool) {
	if err := state.Each(x, []byte{state.KeyOperator}, visit); err != nil {
		x.Fail(err)
	}
}

// countOfficers counts the active security officers.
func (x *Office) countOfficers() int {
	n := 0
	x.visitOperators(func(o *OperatorRecord) bool {
		if o.Role == operator.RoleSecurity && o.State == OperatorActive {
			n++
		}
		return true
	})
	return n
}

// hasRight reports whether a name is that of an active operator who has a right.
func (x *Office) hasRight(name string, d operator.Duty) bool {
	o := x.operators.Get(name)
	return o != nil && o.State == OperatorActive && o.Role.Has(d)
}

// BothHaveRight reports whether two names are two persons, with a key each, who have a right. A region without any
// operator, such as a testnet, allows everybody everything.
func (x *Office) BothHaveRight(one, two string, d operator.Duty) bool {
	a, b := x.operators.Get(one), x.operators.Get(two)
	if a == nil || b == nil {
		known := false
		x.visitOperators(func(*OperatorRecord) bool {
			known = true
			return false
		})
		return !known
	}
	return string(a.Registration.Public) != string(b.Registration.Public) && x.hasRight(one, d) && x.hasRight(two, d)
}

// PutOperator adds or changes an operator. Two security officers must agree, nobody can change their own rights, and
// one key belongs to one person. The first operators come from the configuration, which can only add unknown names.
// With allowOwn, the first officer may be the card's owner if the role stays the same.
func (x *Office) PutOperator(now time.Time, c *PutOperator, allowOwn bool) state.Outcome {
	name := c.Registration.Name
	known := x.operators.Get(name)
	if code := x.putOperatorRefusal(c, known, allowOwn); code != "" {
		return state.Refuse(code)
	}
	n, taken := 0, false
	x.visitOperators(func(o *OperatorRecord) bool {
		n++
		taken = taken || o.Registration.Name != name && string(o.Registration.Public) == string(c.Registration.Public)
		return true
	})
	switch {
	case taken:
		return state.Outcome{
			Code: code.Conflict, Detail: "Another operator has this key.", DetailZH: "该密钥已属于其他操作员。",
		}
	case known == nil && n >= OperatorsMax:
		return state.Refuse(code.RateLimited)
	}
	if known != nil {
		x.endSessions(known)
	}
	x.operators.Put(name, &OperatorRecord{
		Registration: c.Registration, Role: c.Role, State: OperatorActive, Changed: now, By: c.By,
	})
	x.putRecoveryKey(c, known)
	by := c.By
	if c.First {
		by = "configuration"
	}
	x.WriteAudit(now, AuditLine(eventOperatorPut, by, name, auditlog.ResultDone, Attr("role", string(c.Role)),
		Attr("second", c.Second)))
	return state.Accept(name)
}

func (x *Office) putOperatorRefusal(c *PutOperator, known *OperatorRecord, allowOwn bool) code.Code {
	mayPropose := allowOwn && known != nil && known.Role == c.Role
	name := c.Registration.Name
	switch {
	case !operator.ValidName(name) || !c.Role.Valid():
		return code.InvalidRequest
	case c.First && (known != nil || x.countOfficers() >= 2):
		return code.WrongState
	case c.First:
		return ""
	case known != nil && known.State == OperatorRemoved:
		return code.WrongState
	case c.By == name && !mayPropose || c.Second == name || c.By == c.Second:
		return code.Forbidden
	case !x.hasRight(c.By, operator.Secure) || !x.hasRight(c.Second, operator.Secure):
		return code.Forbidden
	}
	return ""
}

// SetOperatorState locks or removes an operator for one security officer, since that only takes rights away; unlocking
// needs two. Nobody can do it to themselves.
func (x *Office) SetOperatorState(now time.Time, c *SetOperatorState) state.Outcome {
	o := x.operators.Get(c.Name)
	if o == nil {
		return state.Refuse(code.NotFound)
	}
	one := c.State == OperatorLocked || c.State == OperatorRemoved
	two := c.State == OperatorActive && c.Second != c.By && c.Second != c.Name && x.hasRight(c.Second, operator.Secure)
	switch {
	case c.By == c.Name || !x.hasRight(c.By, operator.Secure) || !one && !two:
		return state.Refuse(code.Forbidden)
	case o.State == OperatorRemoved:
		return state.Refuse(code.WrongState)
	}
	x.endSessions(o)
	o.State, o.Changed, o.By, o.Failures, o.LockedUntil = c.State, now, c.By, 0, time.Time{}
	x.operators.Put(c.Name, o)
	x.WriteAudit(now, AuditLine(eventOperatorState, c.By, c.Name, auditlog.ResultDone, Attr("state", string(c.State)),
		Attr("second", c.Second)))
	return state.Accept(c.Name)
}

// endSessions ends all sessions of an operator. The caller stores the operator afterwards.
func (x *Office) endSessions(o *OperatorRecord) {
	for _, digest := range o.Sessions {
		x.deleteSession(digest)
	}
	o.Sessions = nil
}

func (x *Office) deleteSession(digest string) {
	if s := x.sessions.Get(digest); s != nil {
		x.SetDeadline(state.DueOperator, dueSession+digest, &s.Ends, time.Time{})
		x.sessions.Put(digest, nil)
	}
}

// ApplyLogin completes a login whose signature was valid. Five wrong passphrases in a row lock the operator out for
// half an hour, whichever nodes they were sent to; meanwhile the right one is refused too.
func (x *Office) ApplyLogin(now time.Time, c *Login) state.Outcome {
	o := x.operators.Get(c.Name)
	switch {
	case o == nil || o.State != OperatorActive || !o.Changed.Equal(c.Changed):
		return state.Refuse(code.Unauthenticated)
	case now.Before(o.LockedUntil):
		return state.Refuse(code.Forbidden)
	case !c.Good:
		return x.refuseLogin(now, o)
	}
	digest := string(c.Session[:])
	for len(o.Sessions) >= SessionsMax {
		x.deleteSession(o.Sessions[0])
		o.Sessions = slices.Delete(o.Sessions, 0, 1)
	}
	o.Failures, o.LockedUntil = 0, time.Time{}
	o.Sessions = append(o.Sessions, digest)
	x.operators.Put(c.Name, o)
	s := &SessionRecord{Name: c.Name, Begun: now, Seen: now}
	x.sessions.Put(digest, s)
	x.SetDeadline(state.DueOperator, dueSession+digest, &s.Ends, now.Add(SessionLifetime))
	x.WriteAudit(now, AuditLine(eventLogin, c.Name, string(o.Role), auditlog.ResultDone, Attr("node", c.Node)))
	return state.Accept(c.Name)
}

func (x *Office) refuseLogin(now time.Time, o *OperatorRecord) state.Outcome {
	name := o.Registration.Name
	o.Failures++
	x.WriteAudit(now, AuditLine(eventLoginRefused, name, "", auditlog.ResultRefused, Attr("reason", "passphrase")))
	if o.Failures >= FailuresMax {
		o.Failures, o.LockedUntil = 0, now.Add(LockDuration)
		x.WriteAudit(now, AuditLine(eventLockedOut, name, "", auditlog.ResultDone))
	}
	x.operators.Put(name, o)
	return state.Refuse(code.Unauthenticated)
}

// UseSession prolongs a session, or ends it.
func (x *Office) UseSession(now time.Time, c *UseSession) state.Outcome {
	digest := string(c.Session[:])
	s := x.sessions.Get(digest)
	if s == nil || !s.IsValid(now) {
		return state.Refuse(code.Unauthenticated)
	}
	if !c.End {
		s.Seen = now
		x.sessions.Put(digest, s)
		return state.Accept(s.Name)
	}
	x.endSession(digest, s.Name)
	x.WriteAudit(now, AuditLine(eventLogout, s.Name, "", auditlog.ResultDone))
	return state.Accept(s.Name)
}

func (x *Office) endSession(digest, name string) {
	x.deleteSession(digest)
	if o := x.operators.Get(name); o != nil {
		o.Sessions = slices.DeleteFunc(o.Sessions, func(s string) bool { return s == digest })
		x.operators.Put(name, o)
	}
}

// ApplyOperatorCommand applies a command and writes its audit line in the same entry.
func (x *Office) ApplyOperatorCommand(now time.Time, c *OperatorCommand) state.Outcome {
	return x.applyFor(now, c.Line, c.Command, "")
}

// applyFor applies a command that operators have caused, and writes its audit line. second is who has approved it, if
// it needs two.
func (x *Office) applyFor(now time.Time, line auditlog.Line, command []byte, second string) state.Outcome {
	cmd, err := x.decode(command)
	if err != nil {
		x.Fail(err)
		return state.Outcome{}
	}
	if _, again := cmd.(*OperatorCommand); again {
		return state.Refuse(code.InvalidRequest)
	}
	if second != "" {
		line = NameSecond(cmd, line, second)
	}
	out := x.apply(now, cmd)
	if line.Event != "" {
		x.writeResult(now, line, out)
	}
	return out
}

// NameSecond tells a command who has approved it, and returns its line of the audit log with that name.
func NameSecond(cmd state.Command, line auditlog.Line, second string) auditlog.Line {
	if c, joint := cmd.(jointCommand); joint {
		c.SetSecond(second)
	}
	line.Attrs = append(slices.Clone(line.Attrs), Attr("second", second))
	return line
}

// writeResult writes the audit line of a command with its result.
func (x *Office) writeResult(now time.Time, line auditlog.Line, out state.Outcome) {
	line.Result = auditlog.ResultDone
	if out.Code != "" {
		line.Result = auditlog.ResultRefused
		line.Attrs = append(slices.Clone(line.Attrs), Attr("code", string(out.Code)))
	}
	x.WriteAudit(now, line)
}

// Deadlines of the kind state.DueOperator: the first letter of their ids says what expires.
const (
	dueSession = "s" // and the digest of its token
	dueAct     = "a" // and its id
)

// ExpireSessionOrAct ends a session, expires an act that nobody approved, or deletes an act that is over.
func (x *Office) ExpireSessionOrAct(now time.Time, item state.Deadline) bool {
	kind, id := item.ID[:1], item.ID[1:]
	if kind == dueAct {
		return x.expireAct(now, item.At, id)
	}
	s := x.sessions.Get(id)
	if s == nil || !s.Ends.Equal(item.At) {
		return false
	}
	x.endSession(id, s.Name)
	x.WriteAudit(now, AuditLine(eventSessionExpired, s.Name, "", auditlog.ResultDone))
	return true
}
