package ledger_test

import (
	"slices"
	"testing"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func registration(name string) operator.Registration {
	return operator.Registration{Name: name, Public: []byte("key of " + name), Salt: []byte("s"), Hash: []byte("h")}
}

// staff is a region with two security officers, two operators and an auditor.
func staff(t *testing.T) *fed {
	t.Helper()
	f := federationOf(t, beijing)
	for _, name := range []string{"officer.one", "officer.two"} {
		f.must(beijing, &access.PutOperator{Registration: registration(name), Role: operator.RoleSecurity, First: true})
	}
	for name, role := range map[string]operator.Role{
		"li": operator.RoleOperator, "wang": operator.RoleOperator, "audrey": operator.RoleAuditor,
	} {
		f.must(beijing, put(name, role))
	}
	return f
}

func put(name string, role operator.Role) *access.PutOperator {
	return &access.PutOperator{Registration: registration(name), Role: role, By: "officer.one", Second: "officer.two"}
}

func (f *fed) operator(name string) *access.OperatorRecord {
	f.t.Helper()
	o, err := f.view(beijing).Operator(name)
	if err != nil || o == nil {
		f.t.Fatalf("%s: %v, %v", name, o, err)
	}
	return o
}

func (f *fed) login(name string, good bool, token byte) *access.Login {
	f.t.Helper()
	return &access.Login{Name: name, Good: good, Changed: f.operator(name).Changed, Session: [32]byte{token}}
}

// events are the audit log's, the oldest first.
func (f *fed) events() []string {
	f.t.Helper()
	var out []string
	if err := f.view(beijing).AuditLines(1, func(e *auditlog.Entry) bool {
		out = append(out, e.Line.Event)
		return true
	}); err != nil {
		f.t.Fatal(err)
	}
	return out
}

// TestEscalation: nobody gives himself or anybody else a role alone, no operator or auditor gives any, one key is one
// person, and the configuration's way in is shut once there are two officers.
func TestEscalation(t *testing.T) {
	t.Parallel()
	f := staff(t)
	stolen := put("mallory", operator.RoleSecurity)
	stolen.Registration.Public = registration("li").Public
	for _, c := range [][4]string{
		{"alone", "mallory", "officer.one", ""},
		{"twice the same", "mallory", "officer.one", "officer.one"},
		{"himself", "officer.one", "officer.one", "officer.two"},
		{"himself as second", "officer.two", "officer.one", "officer.two"},
		{"operators", "mallory", "li", "wang"},
		{"an auditor", "mallory", "officer.one", "audrey"},
	} {
		t.Log(c[0])
		f.refuses(beijing, &access.PutOperator{
			Registration: registration(c[1]), Role: operator.RoleSecurity, By: c[2], Second: c[3],
		}, code.Forbidden)
	}
	f.refuses(beijing, stolen, code.Conflict)
	f.refuses(beijing, put("li", "root"), code.InvalidRequest)
	f.refuses(beijing, &access.PutOperator{
		Registration: registration("mallory"), Role: operator.RoleSecurity, First: true,
	}, code.WrongState)
	f.refuses(beijing, &access.SetOperatorState{
		Name: "officer.two", State: access.OperatorLocked, By: "li",
	}, code.Forbidden)
	f.refuses(beijing, &access.SetOperatorState{
		Name: "officer.two", State: access.OperatorLocked, By: "officer.two",
	}, code.Forbidden)
	f.must(beijing, &access.SetOperatorState{Name: "li", State: access.OperatorLocked, By: "officer.one"})
	f.refuses(beijing, &access.SetOperatorState{
		Name: "li", State: access.OperatorActive, By: "officer.one",
	}, code.Forbidden)
	f.must(beijing, &access.SetOperatorState{
		Name: "li", State: access.OperatorActive, By: "officer.one", Second: "officer.two",
	})
	f.must(beijing, &access.SetOperatorState{Name: "li", State: access.OperatorRemoved, By: "officer.one"})
	f.refuses(beijing, put("li", operator.RoleOperator), code.WrongState)
}

// TestLockOut: five wrong passphrases lock the operator out for half an hour, the right one does not help meanwhile,
// and nobody else is locked out.
func TestLockOut(t *testing.T) {
	t.Parallel()
	f := staff(t)
	for range access.FailuresMax - 1 {
		f.apply(beijing, f.login("li", false, 1))
	}
	f.must(beijing, f.login("li", true, 1)) // the count begins anew
	for range access.FailuresMax {
		if o := f.apply(beijing, f.login("li", false, 2)); o.Code != code.Unauthenticated {
			t.Errorf("%+v", o)
		}
	}
	f.refuses(beijing, f.login("li", true, 3), code.Forbidden)
	f.must(beijing, f.login("wang", true, 4))
	f.now = f.now.Add(access.LockDuration - time.Second)
	f.refuses(beijing, f.login("li", true, 5), code.Forbidden)
	f.now = f.now.Add(2 * time.Second)
	f.must(beijing, f.login("li", true, 6))
	if !slices.Contains(f.events(), "operator_locked_out") {
		t.Error("it is not in the audit log")
	}
}

// TestSessions: a session ends by itself when it is not used, after eight hours, at a log-out, and at once with every
// change of its operator; one too many ends the oldest.
func TestSessions(t *testing.T) {
	t.Parallel()
	f := staff(t)
	use := func(token byte) *access.UseSession { return &access.UseSession{Session: [32]byte{token}} }
	f.must(beijing, f.login("li", true, 1))
	for range 33 {
		f.now = f.now.Add(access.SessionIdle - time.Second)
		if o := f.apply(beijing, use(1)); o.Code != "" {
			break
		}
	}
	if begun := begins.Add(access.SessionLifetime - access.SessionIdle); f.now.Before(begun) {
		t.Errorf("it ended at %s", f.now)
	}
	f.refuses(beijing, use(1), code.Unauthenticated)
	f.must(beijing, f.login("li", true, 2))
	f.now = f.now.Add(access.SessionIdle)
	f.refuses(beijing, use(2), code.Unauthenticated)
	f.must(beijing, f.login("li", true, 3))
	f.must(beijing, &access.UseSession{Session: [32]byte{3}, End: true})
	f.refuses(beijing, use(3), code.Unauthenticated)
	for token := range byte(access.SessionsMax + 1) {
		f.must(beijing, f.login("li", true, 10+token))
	}
	f.refuses(beijing, use(10), code.Unauthenticated)
	f.must(beijing, use(11))
	old := f.login("li", true, 20)
	f.must(beijing, put("li", operator.RoleOperator))
	f.refuses(beijing, use(11), code.Unauthenticated)
	f.refuses(beijing, old, code.Unauthenticated) // its factors were held against the old registration
	f.must(beijing, f.login("li", true, 21))
	f.must(beijing, &access.SetOperatorState{Name: "li", State: access.OperatorLocked, By: "officer.one"})
	f.refuses(beijing, use(21), code.Unauthenticated)
	f.refuses(beijing, f.login("li", true, 22), code.Unauthenticated)
}

func proposal(id string) *access.ProposeAct {
	return &access.ProposeAct{
		ID: id, Act: operator.Act{Method: "POST", Target: "/x"}, Digest: [32]byte{7}, Needs: operator.Operate, By: "li",
	}
}

// TestTwoPersons: an act is carried out once, at the word of another operator with the duty, for exactly what was
// proposed, within a day.
func TestTwoPersons(t *testing.T) {
	t.Parallel()
	f := staff(t)
	decide := func(id, by string, digest byte) *access.DecideAct {
		return &access.DecideAct{ID: id, Digest: [32]byte{digest}, Approve: true, By: by}
	}
	byAuditor := proposal("a-0")
	byAuditor.By = "audrey"
	f.refuses(beijing, byAuditor, code.Forbidden)
	f.must(beijing, proposal("a-1"))
	f.refuses(beijing, decide("a-1", "li", 7), code.Forbidden)
	f.refuses(beijing, decide("a-1", "audrey", 7), code.Forbidden)
	f.refuses(beijing, decide("a-1", "officer.one", 7), code.Forbidden)
	f.refuses(beijing, decide("a-1", "wang", 8), code.Conflict)
	f.refuses(beijing, decide("a-2", "wang", 7), code.NotFound)
	f.must(beijing, decide("a-1", "wang", 7))
	f.refuses(beijing, decide("a-1", "wang", 7), code.WrongState)
	f.must(beijing, &access.DecideAct{ID: "a-1", Digest: [32]byte{7}, Status: 204})
	f.refuses(beijing, &access.DecideAct{ID: "a-1", Digest: [32]byte{7}, Status: 204}, code.WrongState)

	f.must(beijing, proposal("a-3"))
	f.now = f.now.Add(access.ActTimeout)
	f.refuses(beijing, decide("a-3", "wang", 7), code.Expired)
	if a, err := f.view(beijing).Act("a-3"); err != nil || a.State != access.ActExpired {
		t.Errorf("%+v, %v", a, err)
	}
	f.must(beijing, proposal("a-4"))
	f.must(beijing, &access.SetOperatorState{Name: "li", State: access.OperatorLocked, By: "officer.one"})
	f.refuses(beijing, decide("a-4", "wang", 7), code.Forbidden) // the first one may no longer
	if events := f.events(); !slices.Contains(events, "act_proposed") || !slices.Contains(events, "act_approved") ||
		!slices.Contains(events, "act_ended") || !slices.Contains(events, "act_expired") {
		t.Error(events)
	}
}

// TestApprovedWithResult: the approval of an act applies its command in the same entry, in the name of both, and stores
// what became of it. An act that an older version stored without its command gets it with the approval.
func TestApprovedWithResult(t *testing.T) {
	t.Parallel()
	f := staff(t)
	unlock := access.ActChange{Command: ledger.EncodeCommand(&access.SetOperatorState{
		Name: "li", State: access.OperatorActive, By: "officer.one",
	})}
	lock := &access.SetOperatorState{Name: "li", State: access.OperatorLocked, By: "officer.one"}
	byOfficer := func(id string) access.ProposeAct {
		p := proposal(id)
		p.Needs, p.By = operator.Secure, "officer.one"
		return *p
	}
	approve := func(id, by string) *access.ApproveAct {
		return &access.ApproveAct{ID: id, Digest: [32]byte{7}, By: by}
	}
	f.must(beijing, lock)
	f.must(beijing, &access.ProposeChange{Act: byOfficer("a-1"), Change: unlock})
	f.refuses(beijing, approve("a-1", "officer.one"), code.Forbidden)
	f.refuses(beijing, approve("a-1", "wang"), code.Forbidden)
	if f.operator("li").State != access.OperatorLocked {
		t.Error("one officer has unlocked an operator")
	}
	f.must(beijing, approve("a-1", "officer.two"))
	a, err := f.view(beijing).Act("a-1")
	if err != nil || a.State != access.ActDone || a.Second != "officer.two" || a.Change.Outcome.ID != "li" ||
		f.operator("li").State != access.OperatorActive {
		t.Errorf("%+v, %v", a, err)
	}
	f.refuses(beijing, approve("a-1", "officer.two"), code.WrongState)

	f.must(beijing, lock)
	old := byOfficer("a-2")
	f.must(beijing, &old)
	f.refuses(beijing, approve("a-2", "officer.two"), code.InvalidRequest)
	withChange := approve("a-2", "officer.two")
	withChange.Change = &unlock
	f.must(beijing, withChange)
	if f.operator("li").State != access.OperatorActive {
		t.Error("an act of an older version was approved and had no effect")
	}
	if events := f.events(); !slices.Contains(events, "act_ended") {
		t.Error(events)
	}
}

// TestActsBounded: acts that wait are bounded, and old ones are forgotten.
func TestActsBounded(t *testing.T) {
	t.Parallel()
	f := staff(t)
	for i := range access.ActsMax {
		f.must(beijing, proposal(string(rune('A'+i))))
	}
	f.refuses(beijing, proposal("one-more"), code.RateLimited)
	f.now = f.now.Add(access.ActTimeout)
	f.must(beijing, &ledger.Tick{})
	f.must(beijing, proposal("one-more"))
	f.now = f.now.Add(200 * 24 * time.Hour)
	f.must(beijing, &ledger.Tick{})
	n := 0
	if err := f.view(beijing).Acts(func(a *access.ActRecord) bool {
		n++
		return a.ID == "one-more"
	}); err != nil || n != 1 {
		t.Errorf("%d acts, %v", n, err)
	}
}

// TestDoneBy: the line of the audit log stands in the entry that does or refuses the command.
func TestDoneBy(t *testing.T) {
	t.Parallel()
	f := staff(t)
	before := f.auditHead().Number
	wrapped := func(c state.Command) *access.OperatorCommand {
		return &access.OperatorCommand{
			Line:    auditlog.Line{Event: "rules_withdrawn", Operator: "li"},
			Command: ledger.EncodeCommand(c),
		}
	}
	if o := f.apply(beijing, wrapped(&ledger.WithdrawRules{From: 1})); o.Code != code.NotFound {
		t.Errorf("%+v", o)
	}
	var last auditlog.Line
	if err := f.view(beijing).AuditLines(before+1, func(e *auditlog.Entry) bool {
		last = e.Line
		return true
	}); err != nil || last.Operator != "li" || last.Result != auditlog.ResultRefused ||
		last.Attrs[0].Value != string(code.NotFound) {
		t.Errorf("%+v, %v", last, err)
	}
	f.refuses(beijing, wrapped(wrapped(&ledger.Tick{})), code.InvalidRequest)
}

// TestPlatformByTwo: a platform's key comes in, or may do more, at the word of two security officers, or of the
// configuration, which names nobody.
func TestPlatformByTwo(t *testing.T) {
	t.Parallel()
	f := staff(t)
	key := platformKey("k-1")
	key.Region = string(beijing)
	for _, c := range [][2]string{
		{"officer.one", ""},
		{"", "officer.two"},
		{"officer.one", "officer.one"},
		{"li", "wang"},
		{"officer.one", "audrey"},
	} {
		f.refuses(beijing, &access.RegisterPlatform{Platform: key, Operator: c[0], Second: c[1]}, code.Forbidden)
	}
	f.must(beijing, &access.RegisterPlatform{Platform: key, Operator: "officer.one", Second: "officer.two"})
	key.Roles = []string{"all", "refunds"}
	f.refuses(beijing, &access.RegisterPlatform{Platform: key, Operator: "officer.one"}, code.Forbidden)
	f.must(beijing, &access.RevokePlatform{KeyID: "k-1", Reason: "lost"})
}
