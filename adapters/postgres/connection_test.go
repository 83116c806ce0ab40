//go:build integration

package postgres_test

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"gongji/adapters"
	"gongji/adapters/postgres"
)

// TestMisplacedPasswordIsNotQuoted: these connections are well-formed, so the library and the server quote them.
func TestMisplacedPasswordIsNotQuoted(t *testing.T) {
	t.Parallel()
	const secret = "Example2027"
	r := newRegion(t)
	valid := r.options.Connection
	for _, connection := range []string{
		valid + " user=" + secret, valid + " dbname=" + secret, valid + " password=first " + secret + "=last",
		valid + " timezone=" + secret, "host=" + newFolder(t) + " user=" + secret,
	} {
		var log strings.Builder
		o := r.options
		o.Connection, o.AwaitLogin, o.Logger = connection, true, slog.New(slog.NewTextHandler(&log, nil))
		core, err := postgres.Open(t.Context(), o, testStatements())
		must(t, err)
		probed := core.Probe(t.Context())
		must(t, core.Close())
		_, _, migrated := postgres.Migrate(t.Context(), postgres.Migration{Connection: connection, Schema: o.Schema})
		if said := fmt.Sprint(probed, migrated, &log); probed == nil || migrated == nil || strings.Contains(said, secret) {
			t.Errorf("%s: %s", connection, said)
		}
	}
}

// TestAwaitConnection: the core of a restored node opens, names the fix, and works after it without a restart.
func TestAwaitConnection(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	valid := r.options.Connection
	var text atomic.Value
	r.options.Connection, r.options.AwaitConnection = "host=db.invalid user=gateway", true
	text.Store(r.options.Connection)
	r.options.ReadConnection = func() (string, error) { return fmt.Sprint(text.Load()), nil }
	core := r.openCore(t, testStatements())
	wantError(t, holdFen(t.Context(), core, "h", 100), adapters.ErrUnavailable, "sslmode=verify-full")
	wantError(t, core.TryLogin(t.Context()), adapters.ErrUnavailable, "sslmode=verify-full")
	if warnings := core.ListWarnings(); len(warnings) > 0 {
		t.Errorf("an unchanged file is reported as changed: %q", warnings)
	}
	text.Store(valid)
	must(t, holdFen(t.Context(), core, "h", 100))
	r.wantBalance(t, 4900)
}
