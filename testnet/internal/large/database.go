package large

// This file runs the core system's database, sets its clock, and compares its tables with the platform's responses.

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"gongji/adapters/postgres/pgtest"
	"gongji/internal/bilingual"
	"gongji/testnet/cores"
	"gongji/testnet/internal/large/family"
	"gongji/testnet/topology"
)

// createTables creates the region's own tables. The keys of insured are added after its rows, which is faster.
const createTables = `
CREATE TABLE insured (
  psn_no bigint, certno varchar(50), psn_name varchar(100), insutype varchar(20), stas varchar(20),
  balc numeric(16,2), year_balc numeric(16,2)
);
CREATE TABLE premium (
  psn_no bigint, insu_year integer, purpose varchar(16), amt numeric(16,2) NOT NULL, ref varchar(64),
  PRIMARY KEY (psn_no, insu_year, purpose)
)`

// shiftClock hides the server's clock behind a function that comes first in the search path. The triggers of package
// cores would add statements to each payment.
const shiftClock = `CREATE OR REPLACE FUNCTION public.clock_timestamp() RETURNS timestamptz
	RETURN pg_catalog.clock_timestamp() + interval '%d seconds'`

// countReturned counts the wallets whose money has gone back since $1. Every fifth payer has a wallet that ends.
const countReturned = `SELECT count(*) FROM gongji.movement
	WHERE at >= $1 AND kind = 'release' AND ref LIKE 'g-%' AND account::bigint % 5 = 0`

func (s *side) databaseDir() string { return filepath.Join(s.stateDir(), "pg") }

// withDatabase starts the database, sets the clock to some time before New Year, and calls work.
func (s *side) withDatabase(ctx context.Context, lead time.Duration, work func(context.Context) error) error {
	server, err := pgtest.Start(ctx, s.databaseDir(), "fsync=on", "shared_buffers=512MB", "search_path=public,pg_catalog")
	if err != nil {
		return err
	}
	s.connection = server.Connection(pgtest.User, "postgres")
	if s.db, err = cores.OpenDatabase(topology.SessionCore{Postgres: s.connection}); err != nil {
		return errors.Join(err, server.Stop())
	}
	if err = errors.Join(s.connectTo(s.connection), s.setClock(ctx, family.NewYear().Add(-lead))); err == nil {
		err = work(ctx)
	}
	if err == nil {
		_, err = s.db.ExecContext(ctx, "CHECKPOINT") // Stop waits only a few seconds.
	}
	return errors.Join(err, s.db.Close(), server.Stop())
}

func (s *side) connectTo(connection string) error {
	return os.WriteFile(s.layout().CoreConnection(), []byte(connection), 0o600)
}

// setClock sets the time of the database, the platform and the nodes. No patient may be paying.
func (s *side) setClock(ctx context.Context, to time.Time) error {
	s.clock.Ahead = time.Until(to).Truncate(time.Second)
	_, err := s.db.ExecContext(ctx, fmt.Sprintf(shiftClock, s.clock.Ahead/time.Second))
	if err = errors.Join(err, s.clock.Write(s.layout().Dir)); err != nil || s.home == nil {
		return err
	}
	return errors.Join(s.home.send("clock"), s.peers.send("clock"))
}

// readCPUs returns the CPU seconds of the large node and of the database.
func (s *side) readCPUs() (float64, float64, error) {
	pid, err := os.ReadFile(filepath.Join(s.databaseDir(), "data", "postmaster.pid"))
	return readCPU(s.home.pid), readCPU(int(findNumber(pid, ""))), err
}

// findDifferences describes the first differences. The parameters are those of compareTables. In gongji.hold, state 1
// is open, and the reference of a wallet begins with g-. Payer 2 of every five has a wallet that continues.
const findDifferences = `
WITH told AS (SELECT * FROM json_to_recordset($1) AS t(hold text, account bigint, wallet bool, captured bool)),
holds AS (
  SELECT account::bigint, sum(CASE state WHEN 1 THEN held ELSE captured END) AS taken,
    coalesce(sum(held) FILTER (WHERE state = 1 AND ref LIKE 'g-%'), 0) AS wallet
  FROM gongji.hold WHERE account <> '' GROUP BY 1),
wallets AS (
  SELECT account, count(*) FILTER (WHERE captured) AS paid, count(*) AS tried FROM told WHERE wallet GROUP BY 1)
SELECT coalesce(string_agg(what, '; '), '') FROM (
  SELECT 'missing or wrong capture ' || t.hold AS what FROM told t LEFT JOIN gongji.hold h ON h.ref = t.hold
    WHERE t.captured AND (h.captured, h.account) IS DISTINCT FROM ($2::bigint, t.account::text)
  UNION ALL SELECT 'unconfirmed capture ' || ref FROM gongji.hold
    WHERE captured NOT IN (0, $3) AND placed >= $4 AND NOT EXISTS (SELECT FROM told WHERE hold = ref)
  UNION ALL SELECT 'captures of the built state' FROM gongji.hold
    WHERE placed < $4 HAVING coalesce(sum(captured), 0) <> $2 * $5
  UNION ALL SELECT 'balance of account ' || psn_no FROM insured LEFT JOIN holds ON account = psn_no
    WHERE (year_balc - balc) * 100 <> coalesce(taken, 0)
  UNION ALL SELECT 'wallet of account ' || account FROM holds LEFT JOIN wallets USING (account)
    WHERE account % 5 = 2 AND $6 - wallet NOT BETWEEN $2 * coalesce(paid, 0) AND $2 * coalesce(tried, 0)
  UNION ALL SELECT 'missing premiums'
    WHERE $7 > least((SELECT count(*) FROM premium), (SELECT count(*) FROM gongji.hold WHERE captured = $3))
  LIMIT 10) differences`

// compareTables returns an error unless the core system's tables agree with the responses, the number of payments in
// the built state, and the number of premiums that the gateway has reported as paid.
func compareTables(ctx context.Context, db *sql.DB, told []response, built, premiums int) error {
	raw, err := json.Marshal(told)
	if err != nil {
		return err
	}
	var found string
	began := family.NewYear().Add(-runLead - time.Minute)
	err = db.QueryRowContext(ctx, findDifferences, string(raw), family.Bill, family.Premium, began, built, family.Wallet,
		premiums).Scan(&found)
	if found != "" {
		problem := bilingual.Parenthesized.Errorf("the core system's tables differ from the responses",
			"核心系统的表与响应不一致")
		return fmt.Errorf("%w: %s", problem, found)
	}
	return err
}
