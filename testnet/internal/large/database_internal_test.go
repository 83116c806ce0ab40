//go:build integration && linux

package large

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"gongji/adapters/postgres/pgtest"
	"gongji/testnet/cores"
	"gongji/testnet/topology"
)

// agreeingTables has a payment of the built state, a premium, and a wallet that has paid one bill.
const agreeingTables = `DROP TABLE IF EXISTS insured, premium;
DROP SCHEMA IF EXISTS gongji CASCADE;` + createTables + `;
CREATE SCHEMA gongji;
CREATE TABLE gongji.hold (ref text, account text, state int, held bigint, captured bigint, placed timestamptz);
INSERT INTO insured (psn_no, balc, year_balc) VALUES (1, 599.90, 1000), (2, 700, 1000), (3, 1000, 1000);
INSERT INTO premium VALUES (9, 2052, 'resident_premium', 400, 'p');
INSERT INTO gongji.hold VALUES ('h-built', '1', 2, 10, 10, '2050-12-30'), ('h-p', '1', 2, 40000, 40000, '2051-01-02'),
	('h-1', '2', 2, 10, 10, '2051-01-01'), ('g-1/v2', '2', 1, 29990, 0, '2051-01-01');`

func TestComparisonFindsEachDifference(t *testing.T) {
	dir, err := os.MkdirTemp("", "gongji-large-") //nolint:usetesting // PostgreSQL's user must reach it.
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	server, err := pgtest.Start(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	db, err := cores.OpenDatabase(topology.SessionCore{Postgres: server.Connection(pgtest.User, "postgres")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	told := []response{{Hold: "h-1", Account: 2, Wallet: true, Captured: true}, {Hold: "h-unknown", Account: 3}}
	for _, c := range []struct{ damage, want string }{
		{"", ""},
		{"DELETE FROM gongji.hold WHERE ref = 'h-1'", "wrong capture h-1"},
		{"UPDATE gongji.hold SET account = '3' WHERE ref = 'h-1'", "wrong capture h-1"},
		{"INSERT INTO gongji.hold VALUES ('h-2', '3', 2, 10, 10, '2051-01-01')", "unconfirmed capture h-2"},
		{"DELETE FROM gongji.hold WHERE ref = 'h-built'", "built state"},
		{"UPDATE insured SET balc = 999.99 WHERE psn_no = 3", "balance of account 3"},
		{"UPDATE gongji.hold SET held = 30000 WHERE state = 1", "wallet of account 2"},
		{"DELETE FROM premium", "premiums"},
	} {
		if _, err = db.ExecContext(t.Context(), agreeingTables+c.damage); err != nil {
			t.Fatal(err)
		}
		err = compareTables(t.Context(), db, told, 1, 1)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("after %q: got %v, want %q", c.damage, err, c.want)
		}
	}
}

func TestDeclineFailsOnlyTheTreeOutsideTheRestore(t *testing.T) {
	for _, c := range []struct {
		side, phase string
		fails       bool
	}{{"tree", "export", true}, {"tree", restorePhase, false}, {"base", "export", false}} {
		s := side{Options: Options{Progress: io.Discard}, name: c.side, report: new(Report)}
		s.recordBills(c.phase, []response{{Captured: true}, {err: errors.New("declined")}})
		if (s.failed != nil) != c.fails {
			t.Errorf("%+v: %v", c, s.failed)
		}
	}
}
