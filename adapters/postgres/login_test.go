//go:build integration

package postgres_test

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"gongji/adapters"
	"gongji/adapters/postgres"
	"gongji/internal/loginpace"
)

// openRejected returns a core whose server rejects each login with one error, and the number of those logins.
func openRejected(t *testing.T, rejection pgproto3.ErrorResponse) (*postgres.Core, *atomic.Int64) {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	rejection.Severity = "FATAL"
	var logins atomic.Int64
	var running atomic.Bool
	go func() {
		for conn, failed := listener.Accept(); failed == nil; conn, failed = listener.Accept() {
			backend := pgproto3.NewBackend(conn, conn)
			_, _ = backend.ReceiveStartupMessage()
			if !running.Load() {
				_ = conn.Close()
				continue
			}
			logins.Add(1)
			backend.Send(&rejection)
			_, _ = backend.Flush(), conn.Close()
		}
	}()
	r := newRegion(t)
	r.options.Connection, r.options.AwaitLogin = "postgres://a:b@"+listener.Addr().String()+"/c?sslmode=disable", true
	core := r.openCore(t, testStatements())
	running.Store(true)
	return core, &logins
}

// TestRejectedPasswordIsPaced has the rejections of PostgreSQL itself, of its LDAP login and of PgBouncer.
func TestRejectedPasswordIsPaced(t *testing.T) {
	t.Parallel()
	for code, message := range map[string]string{
		"28P01": "password authentication failed", "28000": "LDAP authentication failed",
		"08P01": "SASL authentication failed",
	} {
		t.Run(code, func(t *testing.T) {
			t.Parallel()
			checkPacing(t, code, message)
		})
	}
}

// TestOtherRefusalsStartNoPause: a pause would stop payments for minutes after the server has returned.
func TestOtherRefusalsStartNoPause(t *testing.T) {
	t.Parallel()
	for _, refusal := range []pgproto3.ErrorResponse{
		{Code: "08P01", Message: "client_login_timeout (server down)"},
		{Code: "28000", Message: "no pg_hba.conf entry", Routine: "ClientAuthentication"},
	} {
		t.Run(refusal.Code, func(t *testing.T) {
			t.Parallel()
			core, logins := openRejected(t, refusal)
			for range 5 {
				before := logins.Load()
				if err := core.TryLogin(t.Context()); err == nil || logins.Load() == before {
					t.Fatalf("%v after %d logins", err, before)
				}
			}
		})
	}
}

func checkPacing(t *testing.T, code, message string) {
	t.Helper()
	began := time.Now()
	core, logins := openRejected(t, pgproto3.ErrorResponse{Code: code, Message: message, Routine: "auth_failed"})
	var burst sync.WaitGroup
	for range 20 {
		burst.Go(func() { _ = core.TryLogin(t.Context()) })
	}
	burst.Wait()
	wantError(t, core.TryLogin(t.Context()), adapters.ErrUnavailable, "check the user, the password and the database")
	slow := int64(time.Since(began) / loginpace.TurnMax)
	for range 10 {
		for _, failed := range []error{core.TryLogin(t.Context()), holdFen(t.Context(), core, "h", 100)} {
			if !strings.Contains(fmt.Sprint(failed), message) {
				t.Fatal(failed)
			}
		}
	}
	if n := logins.Load(); n > 1+slow+int64(time.Since(began)/loginpace.PauseMin) {
		t.Errorf("%d logins", n)
	}
}
