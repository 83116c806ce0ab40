package people_test

import (
	"slices"
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// destroy is the order of two officers.
func destroy(use, id string) *ledger.DestroyKey {
	return &ledger.DestroyKey{ID: id, Use: use, Operator: "officer.one", Second: "officer.two", Reason: "over"}
}

func destruction(f *ledgertest.Federation, id string) *ledger.KeyDestruction {
	f.T.Helper()
	all, err := f.View(beijing).Destructions()
	if err != nil {
		f.T.Fatal(err)
	}
	return all[id]
}

// TestKeyDestroyedByTwo: a key is ordered destroyed at the word of two security officers and of nobody else, once, and
// never comes into force again; each node's word counts once and stands in the audit log.
func TestKeyDestroyedByTwo(t *testing.T) {
	t.Parallel()
	f := ledgertest.Staff(t)
	twin := ledgertest.Put("officer.twin", operator.RoleSecurity)
	f.Must(beijing, twin)
	for _, c := range [][2]string{
		{"officer.one", ""},
		{"", ""},
		{"officer.one", "officer.one"},
		{"officer.one", "li"},
		{"li", "wang"},
		{"officer.one", "audrey"},
		{"mallory", "officer.one"},
	} {
		order := destroy("evidence", "evidence-0")
		order.Operator, order.Second = c[0], c[1]
		f.Refuses(beijing, order, code.Forbidden)
	}
	f.Must(beijing, &access.SetOperatorState{Name: "officer.twin", State: access.OperatorLocked, By: "officer.one"})
	locked := destroy("evidence", "evidence-0")
	locked.Second = "officer.twin"
	f.Refuses(beijing, locked, code.Forbidden)
	without := destroy("evidence", "evidence-0")
	without.Reason = ""
	f.Refuses(beijing, without, code.InvalidRequest)
	f.Refuses(beijing, &ledger.DestructionReport{ID: "evidence-0", Node: "a", Result: ledger.DestructionKeyAbsent},
		code.NotFound)

	f.Must(beijing, destroy("evidence", "evidence-0"))
	if o := f.Apply(beijing, destroy("evidence", "evidence-0")); !o.Replay {
		t.Errorf("a second order: %+v", o)
	}
	said := func(node string, end ledger.DestructionResult) *ledger.DestructionReport {
		return &ledger.DestructionReport{ID: "evidence-0", Node: node, Result: end}
	}
	f.Refuses(beijing, said("a", "eaten"), code.InvalidRequest)
	f.Must(beijing, said("a", ledger.DestructionDone))
	f.Must(beijing, said("b", ledger.DestructionNoRight))
	f.Must(beijing, said("b", ledger.DestructionDone))
	if o := f.Apply(beijing, said("b", ledger.DestructionDone)); !o.Replay {
		t.Errorf("the same word again: %+v", o)
	}
	d := destruction(f, "evidence-0")
	if d.ResultAt("a") != ledger.DestructionDone || d.ResultAt("b") != ledger.DestructionDone || len(d.Nodes) != 2 {
		t.Errorf("%+v", d)
	}
	var lines []string
	if err := f.View(beijing).AuditLines(1, func(e *auditlog.Entry) bool {
		if e.Line.Object == "evidence-0" {
			lines = append(lines, e.Line.Event+" "+e.Line.Node+" "+e.Line.Operator+" "+e.Line.Result)
		}
		return true
	}); err != nil {
		t.Fatal(err)
	}
	if want := []string{
		"key_destroyed a officer.one done", "key_destroyed b officer.one refused", "key_destroyed b officer.one done",
	}; !slices.Equal(lines, want) {
		t.Errorf("%q", lines)
	}
	f.Must(beijing, &ledger.NameKeys{Token: "token-1", Data: "data-1", Evidence: "evidence-0"})
	if k := keys(f); k.Evidence != "" {
		t.Error("a destroyed key was named")
	}
	f.Must(beijing, &ledger.NameKeys{Evidence: "evidence-1"})
	f.Refuses(beijing, &ledger.StartRotation{Use: ledger.KeyEvidence, New: "evidence-0"}, code.InvalidRequest)
}

func keys(f *ledgertest.Federation) ledger.KeysRecord {
	f.T.Helper()
	k, err := f.View(beijing).Keys()
	if err != nil {
		f.T.Fatal(err)
	}
	return k
}

// TestNeededKeyStays: what is in force, comes or goes with a rotation, may have sealed somebody, or is listed in the
// directory, is not destroyed; the reason is said.
func TestNeededKeyStays(t *testing.T) {
	t.Parallel()
	f := ledgertest.Staff(t)
	f.Must(beijing, &ledger.NameKeys{Token: "token-1", Data: "data-1", Evidence: "evidence-1"})
	stays := func(use, id, why string) {
		t.Helper()
		if o := f.Apply(beijing, destroy(use, id)); o.Code != ledger.CodeKeyNeeded || o.Field != why ||
			destruction(f, id) != nil {
			t.Errorf("%s: %+v", id, o)
		}
	}
	stays("token", "token-1", ledger.NeededInForce)
	stays("data", "data-1", ledger.NeededInForce)
	stays("evidence", "evidence-1", ledger.NeededInForce)
	stays("data", "data-0", ledger.NeededPersons)
	f.Must(beijing, &ledger.StartRotation{Use: ledger.KeyData, New: "data-2", Operator: "officer.one"})
	stays("data", "data-2", ledger.NeededRotation)
	f.Must(beijing, &ledger.ConfirmKey{Rotation: 1, Node: "a"})
	f.Must(beijing, &ledger.StageRotation{Rotation: 1, Nodes: []string{"a"}})
	stays("data", "data-1", ledger.NeededRotation)
	for step := ledger.StepPersons; step <= ledger.StepOutbox; step++ {
		f.Must(beijing, &ledger.RotatePage{Rotation: 1, Step: step, Last: true})
	}
	f.Must(beijing, destroy("data", "data-1"))

	listed := func(change func(k *federation.Key)) {
		t.Helper()
		f.Directory(func(d *federation.DirectoryData) {
			k := federation.Key{
				ID: "sign-1", Use: federation.UseSign, Public: []byte("public"), NotBefore: d.Issued, NotAfter: d.Expires,
			}
			change(&k)
			d.Members[0].Keys = []federation.Key{k}
		})
	}
	listed(func(*federation.Key) {})
	stays("sign", "sign-1", ledger.NeededListed)
	listed(func(k *federation.Key) { k.Revoked = true })
	f.Must(beijing, destroy("sign", "sign-1"))
	listed(func(k *federation.Key) { k.ID, k.NotAfter = "sign-2", f.Now })
	f.Must(beijing, destroy("sign", "sign-2"))
}
