package cores

// This file makes Beijing's database follow the testnet's clock, and does the agency's work at New Year. The reference
// server reads the clock file itself, and it begins each year automatically.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gongji/testnet/topology"
)

// carryOver sets the opening balances of a new year. The adapter adds the money that it had taken for open holds.
const carryOver = "UPDATE insured SET balc_year = %[1]d, year_balc = balc WHERE balc_year < %[1]d"

// The clock of a database server cannot be moved, so triggers shift the times that the gateway reads back. The
// arguments are a table and its column.
const (
	postgresShift = `CREATE OR REPLACE FUNCTION shift_%[1]s() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
	NEW.%[2]s := NEW.%[2]s + (SELECT ahead FROM public.testnet_clock) * interval '1 second'; RETURN NEW; END $$;
	CREATE OR REPLACE TRIGGER shift BEFORE INSERT ON gongji.%[1]s FOR EACH ROW EXECUTE FUNCTION shift_%[1]s()`
	mysqlShift = `CREATE TRIGGER IF NOT EXISTS gongji.shift_%[1]s BEFORE INSERT ON gongji.%[1]s FOR EACH ROW
	SET NEW.%[2]s = NEW.%[2]s + INTERVAL (SELECT ahead FROM region.testnet_clock) SECOND`
)

func yearOf(at time.Time) int { return at.In(topology.Beijing()).Year() }

// addColumns completes the region's table, which may be of an earlier release. balc_year is the year of the opening
// balance, and shared is what the gateway's statements have taken, less what they have given.
func addColumns(ctx context.Context, c topology.SessionCore) error {
	var statements []string
	if !hasColumn(ctx, c, "balc_year") {
		statements = append(statements,
			fmt.Sprintf("ALTER TABLE insured ADD balc_year integer NOT NULL DEFAULT %d", yearOf(time.Now())))
	}
	if !hasColumn(ctx, c, "shared") {
		statements = append(statements, "ALTER TABLE insured ADD shared numeric(16,2) NOT NULL DEFAULT 0",
			"UPDATE insured SET shared = opened - balc")
	}
	return execute(ctx, c, statements...)
}

func hasColumn(ctx context.Context, c topology.SessionCore, name string) bool {
	return execute(ctx, c, "SELECT "+name+" FROM insured LIMIT 0") == nil
}

// SetClock sets the time of the database, and carries the balances over if a new year has begun. Calls must not
// overlap.
func (s *Systems) SetClock(ctx context.Context, clock topology.Clock) error {
	var statements []string
	shift, table := postgresShift, "public.testnet_clock"
	if s.tables.MySQL != "" {
		shift, table = mysqlShift, "region.testnet_clock"
	}
	if clock.Ahead > 0 && !s.shifted {
		statements = []string{
			"CREATE TABLE IF NOT EXISTS " + table + " AS SELECT CAST(0 AS decimal(12)) AS ahead",
			fmt.Sprintf(shift, "movement", "at"), fmt.Sprintf(shift, "hold", "placed"),
		}
	}
	if clock.Ahead > 0 {
		statements = append(statements, fmt.Sprintf("UPDATE %s SET ahead = %d", table, clock.Ahead/time.Second))
	}
	year := yearOf(clock.Now())
	if year != s.year {
		statements = append(statements, fmt.Sprintf(carryOver, year))
	}
	if err := execute(ctx, s.tables, statements...); err != nil {
		return fmt.Errorf("cores: set the date of Beijing's database: %w", err)
	}
	s.shifted, s.year = clock.Ahead > 0, year
	return nil
}

// execute runs each statement in its own transaction.
func execute(ctx context.Context, c topology.SessionCore, statements ...string) error {
	db, err := OpenDatabase(c)
	if err != nil {
		return err
	}
	for i := 0; i < len(statements) && err == nil; i++ {
		_, err = db.ExecContext(ctx, statements[i])
	}
	return errors.Join(err, db.Close())
}
