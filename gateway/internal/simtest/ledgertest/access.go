package ledgertest

// This file makes operators and the keys of platforms.

import (
	"testing"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

// Registration returns an operator's registration with a made-up key.
func Registration(name string) operator.Registration {
	return operator.Registration{Name: name, Public: []byte("key of " + name), Salt: []byte("s"), Hash: []byte("h")}
}

// Staff is a region with two security officers, two operators and an auditor.
func Staff(t testing.TB) *Federation {
	t.Helper()
	f := New(t, Beijing)
	for _, name := range []string{"officer.one", "officer.two"} {
		f.Must(Beijing, &access.PutOperator{Registration: Registration(name), Role: operator.RoleSecurity, First: true})
	}
	for name, role := range map[string]operator.Role{
		"li": operator.RoleOperator, "wang": operator.RoleOperator, "audrey": operator.RoleAuditor,
	} {
		f.Must(Beijing, Put(name, role))
	}
	return f
}

// Put returns the command by which two officers add an operator.
func Put(name string, role operator.Role) *access.PutOperator {
	return &access.PutOperator{Registration: Registration(name), Role: role, By: "officer.one", Second: "officer.two"}
}

// Operator returns an operator of Beijing.
func (f *Federation) Operator(name string) *access.OperatorRecord {
	f.T.Helper()
	o, err := f.View(Beijing).Operator(name)
	if err != nil || o == nil {
		f.T.Fatalf("%s: %v, %v", name, o, err)
	}
	return o
}

// Events are the audit log's, the oldest first.
func (f *Federation) Events() []string {
	f.T.Helper()
	var out []string
	if err := f.View(Beijing).AuditLines(1, func(e *auditlog.Entry) bool {
		out = append(out, e.Line.Event)
		return true
	}); err != nil {
		f.T.Fatal(err)
	}
	return out
}

// PlatformKey returns a key of Shanghai's platform with all roles.
func PlatformKey(id string) access.PlatformKey {
	return access.PlatformKey{
		ID: id, Platform: "platform", Region: string(Shanghai), Public: []byte("public of " + id), Roles: []string{"all"},
	}
}

// Registers registers a platform's key in Shanghai.
func (f *Federation) Registers(k access.PlatformKey) {
	f.T.Helper()
	f.Must(Shanghai, &access.RegisterPlatform{Platform: k})
}

// Code applies a command and returns its code.
func (f *Federation) Code(c state.Command) code.Code {
	f.T.Helper()
	return f.Apply(Shanghai, c).Code
}
