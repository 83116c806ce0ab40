package machine_test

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
	"gongji/gateway/internal/simtest/ledgertest"
)

func login(f *ledgertest.Federation, name string, good bool, token byte) *access.Login {
	f.T.Helper()
	return &access.Login{Name: name, Good: good, Changed: f.Operator(name).Changed, Session: [32]byte{token}}
}

// TestEscalation: nobody gives himself or anybody else a role alone, no operator or auditor gives any, one key is one
// person, and the configuration's way in is shut once there are two officers.
func TestEscalation(t *testing.T) {
	t.Parallel()
	f := ledgertest.Staff(t)
	stolen := ledgertest.Put("mallory", operator.RoleSecurity)
	stolen.Registration.Public = ledgertest.Registration("li").Public
	for _, c := range [][4]string{
		{"alone", "mallory", "officer.one", ""},
		{"twice the same", "mallory", "officer.one", "officer.one"},
		{"his own card alone", "officer.one", "officer.one", "officer.one"},
		{"himself as second", "officer.two", "officer.one", "officer.two"},
		{"operators", "mallory", "li", "wang"},
		{"an auditor", "mallory", "officer.one", "audrey"},
	} {
		t.Log(c[0])
		f.Refuses(beijing, &access.PutOperator{
			Registration: ledgertest.Registration(c[1]), Role: operator.RoleSecurity, By: c[2], Second: c[3],
		}, code.Forbidden)
	}
	f.Refuses(beijing, ledgertest.Put("officer.one", operator.RoleOperator), code.Forbidden) // his own role
	f.Refuses(beijing, stolen, code.Conflict)
	f.Refuses(beijing, ledgertest.Put("li", "root"), code.InvalidRequest)
	f.Refuses(beijing, &access.PutOperator{
		Registration: ledgertest.Registration("mallory"), Role: operator.RoleSecurity, First: true,
	}, code.WrongState)
	f.Refuses(beijing, &access.SetOperatorState{
		Name: "officer.two", State: access.OperatorLocked, By: "li",
	}, code.Forbidden)
	f.Refuses(beijing, &access.SetOperatorState{
		Name: "officer.two", State: access.OperatorLocked, By: "officer.two",
	}, code.Forbidden)
	f.Must(beijing, &access.SetOperatorState{Name: "li", State: access.OperatorLocked, By: "officer.one"})
	f.Refuses(beijing, &access.SetOperatorState{
		Name: "li", State: access.OperatorActive, By: "officer.one",
	}, code.Forbidden)
	f.Must(beijing, &access.SetOperatorState{
		Name: "li", State: access.OperatorActive, By: "officer.one", Second: "officer.two",
	})
	f.Must(beijing, &access.SetOperatorState{Name: "li", State: access.OperatorRemoved, By: "officer.one"})
	f.Refuses(beijing, ledgertest.Put("li", operator.RoleOperator), code.WrongState)
}

// TestOwnCard: after the upgrade, an officer may propose their own card with the same role.
func TestOwnCard(t *testing.T) {
	t.Parallel()
	f := ledgertest.Staff(ledgertest.AtFormat(t, ledger.FormatUpkeep))
	own := ledgertest.Put("officer.one", operator.RoleSecurity)
	own.Registration.Public = []byte("a new key")
	f.Refuses(beijing, own, code.Forbidden)
	f.Upgrade()
	f.Refuses(beijing, ledgertest.Put("officer.one", operator.RoleAuditor), code.Forbidden)
	f.Refuses(beijing, ledgertest.Put("officer.two", operator.RoleSecurity), code.Forbidden)
	for _, second := range []string{"", "officer.one", "li"} {
		alone := *own
		alone.Second = second
		f.Refuses(beijing, &alone, code.Forbidden)
	}
	other := ledgertest.Put("li", operator.RoleOperator)
	other.By = "li"
	f.Refuses(beijing, other, code.Forbidden)
	f.Must(beijing, own)
	if key := f.Operator("officer.one").Registration.Public; string(key) != "a new key" {
		t.Errorf("the key is %q", key)
	}
}

// TestLockOut: five wrong passphrases lock the operator out for half an hour, the right one does not help meanwhile,
// and nobody else is locked out.
func TestLockOut(t *testing.T) {
	t.Parallel()
	f := ledgertest.Staff(t)
	for range access.FailuresMax - 1 {
		f.Apply(beijing, login(f, "li", false, 1))
	}
	f.Must(beijing, login(f, "li", true, 1)) // the count begins anew
	for range access.FailuresMax {
		if o := f.Apply(beijing, login(f, "li", false, 2)); o.Code != code.Unauthenticated {
			t.Errorf("%+v", o)
		}
	}
	f.Refuses(beijing, login(f, "li", true, 3), code.Forbidden)
	f.Must(beijing, login(f, "wang", true, 4))
	f.Now = f.Now.Add(access.LockDuration - time.Second)
	f.Refuses(beijing, login(f, "li", true, 5), code.Forbidden)
	f.Now = f.Now.Add(2 * time.Second)
	f.Must(beijing, login(f, "li", true, 6))
	if !slices.Contains(f.Events(), "operator_locked_out") {
		t.Error("it is not in the audit log")
	}
}

// TestSessions: a session ends by itself when it is not used, after eight hours, at a log-out, and at once with every
// change of its operator; one too many ends the oldest.
func TestSessions(t *testing.T) {
	t.Parallel()
	f := ledgertest.Staff(t)
	use := func(token byte) *access.UseSession { return &access.UseSession{Session: [32]byte{token}} }
	f.Must(beijing, login(f, "li", true, 1))
	for range 33 {
		f.Now = f.Now.Add(access.SessionIdle - time.Second)
		if o := f.Apply(beijing, use(1)); o.Code != "" {
			break
		}
	}
	if begun := ledgertest.Begins.Add(access.SessionLifetime - access.SessionIdle); f.Now.Before(begun) {
		t.Errorf("it ended at %s", f.Now)
	}
	f.Refuses(beijing, use(1), code.Unauthenticated)
	f.Must(beijing, login(f, "li", true, 2))
	f.Now = f.Now.Add(access.SessionIdle)
	f.Refuses(beijing, use(2), code.Unauthenticated)
	f.Must(beijing, login(f, "li", true, 3))
	f.Must(beijing, &access.UseSession{Session: [32]byte{3}, End: true})
	f.Refuses(beijing, use(3), code.Unauthenticated)
	for token := range byte(access.SessionsMax + 1) {
		f.Must(beijing, login(f, "li", true, 10+token))
	}
	f.Refuses(beijing, use(10), code.Unauthenticated)
	f.Must(beijing, use(11))
	old := login(f, "li", true, 20)
	f.Must(beijing, ledgertest.Put("li", operator.RoleOperator))
	f.Refuses(beijing, use(11), code.Unauthenticated)
	f.Refuses(beijing, old, code.Unauthenticated) // its factors were held against the old registration
	f.Must(beijing, login(f, "li", true, 21))
	f.Must(beijing, &access.SetOperatorState{Name: "li", State: access.OperatorLocked, By: "officer.one"})
	f.Refuses(beijing, use(21), code.Unauthenticated)
	f.Refuses(beijing, login(f, "li", true, 22), code.Unauthenticated)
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
	f := ledgertest.Staff(t)
	decide := func(id, by string, digest byte) *access.DecideAct {
		return &access.DecideAct{ID: id, Digest: [32]byte{digest}, Approve: true, By: by}
	}
	byAuditor := proposal("a-0")
	byAuditor.By = "audrey"
	f.Refuses(beijing, byAuditor, code.Forbidden)
	f.Must(beijing, proposal("a-1"))
	f.Refuses(beijing, decide("a-1", "li", 7), code.Forbidden)
	f.Refuses(beijing, decide("a-1", "audrey", 7), code.Forbidden)
	f.Refuses(beijing, decide("a-1", "officer.one", 7), code.Forbidden)
	f.Refuses(beijing, decide("a-1", "wang", 8), code.Conflict)
	f.Refuses(beijing, decide("a-2", "wang", 7), code.NotFound)
	f.Must(beijing, decide("a-1", "wang", 7))
	f.Refuses(beijing, decide("a-1", "wang", 7), code.WrongState)
	f.Must(beijing, &access.DecideAct{ID: "a-1", Digest: [32]byte{7}, Status: 204})
	f.Refuses(beijing, &access.DecideAct{ID: "a-1", Digest: [32]byte{7}, Status: 204}, code.WrongState)

	f.Must(beijing, proposal("a-3"))
	f.Now = f.Now.Add(access.ActTimeout)
	f.Refuses(beijing, decide("a-3", "wang", 7), code.Expired)
	if a, err := f.View(beijing).Act("a-3"); err != nil || a.State != access.ActExpired {
		t.Errorf("%+v, %v", a, err)
	}
	f.Must(beijing, proposal("a-4"))
	f.Must(beijing, &access.SetOperatorState{Name: "li", State: access.OperatorLocked, By: "officer.one"})
	f.Refuses(beijing, decide("a-4", "wang", 7), code.Forbidden) // the first one may no longer
	if events := f.Events(); !slices.Contains(events, "act_proposed") || !slices.Contains(events, "act_approved") ||
		!slices.Contains(events, "act_ended") || !slices.Contains(events, "act_expired") {
		t.Error(events)
	}
}

// TestApprovedWithResult: the approval of an act applies its command in the same entry, in the name of both, and stores
// what became of it. An act that an older version stored without its command gets it with the approval.
func TestApprovedWithResult(t *testing.T) {
	t.Parallel()
	f := ledgertest.Staff(t)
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
	f.Must(beijing, lock)
	f.Must(beijing, &access.ProposeChange{Act: byOfficer("a-1"), Change: unlock})
	f.Refuses(beijing, approve("a-1", "officer.one"), code.Forbidden)
	f.Refuses(beijing, approve("a-1", "wang"), code.Forbidden)
	if f.Operator("li").State != access.OperatorLocked {
		t.Error("one officer has unlocked an operator")
	}
	f.Must(beijing, approve("a-1", "officer.two"))
	a, err := f.View(beijing).Act("a-1")
	if err != nil || a.State != access.ActDone || a.Second != "officer.two" || a.Change.Outcome.ID != "li" ||
		f.Operator("li").State != access.OperatorActive {
		t.Errorf("%+v, %v", a, err)
	}
	f.Refuses(beijing, approve("a-1", "officer.two"), code.WrongState)

	f.Must(beijing, lock)
	old := byOfficer("a-2")
	f.Must(beijing, &old)
	f.Refuses(beijing, approve("a-2", "officer.two"), code.InvalidRequest)
	withChange := approve("a-2", "officer.two")
	withChange.Change = &unlock
	f.Must(beijing, withChange)
	if f.Operator("li").State != access.OperatorActive {
		t.Error("an act of an older version was approved and had no effect")
	}
	if events := f.Events(); !slices.Contains(events, "act_ended") {
		t.Error(events)
	}
}

// TestActsBounded: acts that wait are bounded, and old ones are forgotten.
func TestActsBounded(t *testing.T) {
	t.Parallel()
	f := ledgertest.Staff(t)
	for i := range access.ActsMax {
		f.Must(beijing, proposal(string(rune('A'+i))))
	}
	f.Refuses(beijing, proposal("one-more"), code.RateLimited)
	f.Now = f.Now.Add(access.ActTimeout)
	f.Must(beijing, &ledger.Tick{})
	f.Must(beijing, proposal("one-more"))
	f.Now = f.Now.Add(200 * 24 * time.Hour)
	f.Must(beijing, &ledger.Tick{})
	n := 0
	if err := f.View(beijing).Acts(func(a *access.ActRecord) bool {
		n++
		return a.ID == "one-more"
	}); err != nil || n != 1 {
		t.Errorf("%d acts, %v", n, err)
	}
}

// TestDoneBy: the line of the audit log stands in the entry that does or refuses the command.
func TestDoneBy(t *testing.T) {
	t.Parallel()
	f := ledgertest.Staff(t)
	before := auditHead(f).Number
	wrapped := func(c state.Command) *access.OperatorCommand {
		return &access.OperatorCommand{
			Line:    auditlog.Line{Event: "rules_withdrawn", Operator: "li"},
			Command: ledger.EncodeCommand(c),
		}
	}
	if o := f.Apply(beijing, wrapped(&ledger.WithdrawRules{From: 1})); o.Code != code.NotFound {
		t.Errorf("%+v", o)
	}
	var last auditlog.Line
	if err := f.View(beijing).AuditLines(before+1, func(e *auditlog.Entry) bool {
		last = e.Line
		return true
	}); err != nil || last.Operator != "li" || last.Result != auditlog.ResultRefused ||
		last.Attrs[0].Value != string(code.NotFound) {
		t.Errorf("%+v, %v", last, err)
	}
	f.Refuses(beijing, wrapped(wrapped(&ledger.Tick{})), code.InvalidRequest)
}

// TestPlatformByTwo: a platform's key comes in, or may do more, at the word of two security officers, or of the
// configuration, which names nobody.
func TestPlatformByTwo(t *testing.T) {
	t.Parallel()
	f := ledgertest.Staff(t)
	key := ledgertest.PlatformKey("k-1")
	key.Region = string(beijing)
	for _, c := range [][2]string{
		{"officer.one", ""},
		{"", "officer.two"},
		{"officer.one", "officer.one"},
		{"li", "wang"},
		{"officer.one", "audrey"},
	} {
		f.Refuses(beijing, &access.RegisterPlatform{Platform: key, Operator: c[0], Second: c[1]}, code.Forbidden)
	}
	f.Must(beijing, &access.RegisterPlatform{Platform: key, Operator: "officer.one", Second: "officer.two"})
	key.Roles = []string{"all", "refunds"}
	f.Refuses(beijing, &access.RegisterPlatform{Platform: key, Operator: "officer.one"}, code.Forbidden)
	f.Must(beijing, &access.RevokePlatform{KeyID: "k-1", Reason: "lost"})
}
