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

	"gongji/internal/loginpace"
)

// TestRejectedPasswordIsPaced counts the logins at a server that rejects each one as PostgreSQL does.
func TestRejectedPasswordIsPaced(t *testing.T) {
	t.Parallel()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	defer func() { _ = listener.Close() }()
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
			backend.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "28P01", Message: "password authentication failed"})
			_, _ = backend.Flush(), conn.Close()
		}
	}()
	r, began := newRegion(t), time.Now()
	r.options.Connection, r.options.AwaitLogin = "postgres://a:b@"+listener.Addr().String()+"/c?sslmode=disable", true
	core := r.openCore(t, testStatements())
	running.Store(true)
	var burst sync.WaitGroup
	for range 20 {
		burst.Go(func() { _ = core.TryLogin(t.Context()) })
	}
	burst.Wait()
	slow := int64(time.Since(began) / loginpace.TurnMax)
	for range 10 {
		for _, failed := range []error{core.TryLogin(t.Context()), holdFen(t.Context(), core, "h", 100)} {
			if !strings.Contains(fmt.Sprint(failed), "password authentication failed") {
				t.Fatal(failed)
			}
		}
	}
	if n := logins.Load(); n > 1+slow+int64(time.Since(began)/loginpace.PauseMin) {
		t.Errorf("%d logins", n)
	}
}
