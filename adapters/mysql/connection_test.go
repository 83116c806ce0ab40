//go:build integration

package mysql_test

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"gongji/adapters"
	"gongji/adapters/mysql"
)

// TestMisplacedPasswordIsNotQuoted: these connections are well-formed, so the server quotes them.
func TestMisplacedPasswordIsNotQuoted(t *testing.T) {
	t.Parallel()
	const secret = "Example2027"
	onEachServer(t, func(t *testing.T, r *region) {
		t.Helper()
		valid := r.options.Connection
		for _, connection := range []string{secret + valid, valid + ";password=" + secret, valid + "?pwd=1%20" + secret} {
			var log strings.Builder
			o := r.options
			o.Connection, o.AwaitLogin, o.Logger = connection, true, slog.New(slog.NewTextHandler(&log, nil))
			core, err := mysql.Open(t.Context(), o, testStatements())
			must(t, err)
			probed := core.Probe(t.Context())
			must(t, core.Close())
			_, _, migrated := mysql.Migrate(t.Context(), mysql.Migration{Connection: connection, Schema: o.Schema})
			if said := fmt.Sprint(probed, migrated, &log); probed == nil || migrated == nil || strings.Contains(said, secret) {
				t.Errorf("%s: %s", connection, said)
			}
		}
	})
}

// TestAwaitConnection: the core of a restored node opens, names the fix, and works after it without a restart.
func TestAwaitConnection(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		t.Helper()
		valid := r.options.Connection
		var text atomic.Value
		r.options.Connection, r.options.AwaitConnection = "gateway@tcp(db.invalid)/region", true
		text.Store(r.options.Connection)
		r.options.ReadConnection = func() (string, error) { return fmt.Sprint(text.Load()), nil }
		core := r.openCore(t, testStatements())
		wantError(t, holdFen(t.Context(), core, "h", 100), adapters.ErrUnavailable, "tls=true")
		text.Store(valid)
		must(t, holdFen(t.Context(), core, "h", 100))
		r.wantBalance(t, 4900)
	})
}
