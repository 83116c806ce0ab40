//go:build integration

package postgres_test

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/adapters/postgres"
)

const premiumTable = `create table premium (psn_no bigint, insu_year integer check (insu_year <> 2030),
	purpose varchar(16), amt numeric(16,2), ref varchar(64), primary key (psn_no, insu_year, purpose))`

func premiumStatements() postgres.Statements {
	s := testStatements()
	s.PremiumPaid = "SELECT 1 FROM premium WHERE psn_no = $1 AND insu_year = $2 AND purpose = $3"
	s.PayPremium = "INSERT INTO premium VALUES ($1, $2, $3, $4::bigint / 100.0, $5)"
	return s
}

// TestPremiums: premiums are registered in the region's own table, which also has those that were paid in cash.
func TestPremiums(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	if r.openCore(t, testStatements()).Capabilities().Premiums {
		t.Error("premiums are offered without their statements")
	}
	_, err := postgres.Open(t.Context(), r.options, premiumStatements())
	wantError(t, err, postgres.ErrSetup, "pay_premium")
	execSQL(t, r.conn, premiumTable)
	core := r.openCore(t, premiumStatements())
	if report := adaptertest.RunCoreContract(t, core, adaptertest.ConformOptions{
		Person: anna, Unknown: nobody, Suspended: &boris, Resident: &celia, RefPrefix: "run-", Clock: time.Now,
		Attempts: 3, PremiumYear: 2100,
	}); !report.OK() || r.queryNumber(t, "select count(*) from premium where amt = 400") != 3 {
		t.Error(report)
	}
	pay := func(ref string, year int, want adapters.Reason) {
		t.Helper()
		got := core.PayPremium(t.Context(), adapters.Call{Ref: ref}, celia, adapters.PremiumResident, year, 400_01)
		if adapters.ReasonOf(got) != want || want == "" && got != nil {
			t.Errorf("%s: got %v, want %q", ref, got, want)
		}
	}
	execSQL(t, r.conn, "insert into premium values (3, 2027, 'resident_premium', 400, 'cash')")
	pay("paid in cash", 2027, adapters.ReasonPaid)
	execSQL(t, r.conn, "delete from premium")
	pay("after a refund", 2027, "")
	pay("rejected by the table", 2030, adapters.ReasonClosed)
	checkPremiumDue(t, r)
	blind := premiumStatements()
	blind.PremiumPaid += " AND amt = 0"
	core = r.openCore(t, blind)
	pay("not found afterwards", 2028, adapters.ReasonClosed)
	execSQL(t, r.conn, "update insured set psn_name = '改名' where psn_no = 3")
	pay("after a refund", 2027, "")
	if n := r.queryNumber(t, "select count(*) from premium where amt = 400.01"); n != 1 {
		t.Errorf("the region's table has %d premiums, want 1", n)
	}
}

// TestProbesCauseNoErrors counts the rows that the tables reject, because the server logs an error for each. A probe
// still finds a missing privilege.
func TestProbesCauseNoErrors(t *testing.T) {
	t.Parallel()
	r, s := newRegion(t), premiumStatements()
	execSQL(t, r.conn, "set search_path = public, gongji")
	execSQL(t, r.conn, premiumTable+`; create sequence attempts;
		alter table premium add attempt bigint default nextval('attempts');
		alter table flow add attempt bigint default nextval('attempts');
		create procedure give(who bigint, fen bigint, inout balance bigint) language plpgsql as
			'begin insert into flow values (who, ''give'', ''ref'', fen); end';
		create role quiet login; grant usage on schema gongji to quiet; grant usage on attempts to quiet;
		grant all on all tables in schema gongji, public to quiet`)
	s.Give, r.options.Connection = "CALL give($1, $2, NULL)", server.Connection("quiet", r.name)
	core := r.openCore(t, s)
	must(t, core.Probe(t.Context()))
	must(t, core.TryLogin(t.Context()))
	if n := r.queryNumber(t, "select last_value from attempts"); n != 2 {
		t.Errorf("the tables rejected %d rows, want one for each of two statements", n)
	}
	execSQL(t, r.conn, "revoke insert on premium from quiet")
	wantError(t, core.Probe(t.Context()), adapters.ErrUnavailable, "permission denied for table premium")
}

// checkPremiumDue runs the manual's statement for amounts, and some mistakes in it.
func checkPremiumDue(t *testing.T, r *region) {
	t.Helper()
	page, err := os.ReadFile("../../docs/core-sql.md")
	if err != nil {
		t.Fatal(err)
	}
	execSQL(t, r.conn, `create table assessment (psn_no bigint, insu_year integer,
		purpose varchar(16) default 'resident_premium', fen bigint);
		insert into assessment (psn_no, insu_year, fen) values (3, 2040, 75000), (3, 2041, 0), (3, 2042, -1)`)
	s, manual := premiumStatements(), string(regexp.MustCompile("SELECT EXISTS[^`]+").Find(page))
	s.PremiumPaid = manual
	core := r.openCore(t, s)
	expect := func(year int, want adapters.Premium, wantErr error) {
		t.Helper()
		got, failed := adapters.FindPremium(t.Context(), core, celia, adapters.PremiumResident, year)
		if got != want || !errors.Is(failed, wantErr) {
			t.Errorf("%d: got %+v, %v, want %+v, %v", year, got, failed, want, wantErr)
		}
	}
	expect(2040, adapters.Premium{HasDue: true, Due: 750_00}, nil)
	expect(2041, adapters.Premium{HasDue: true}, nil)
	expect(2042, adapters.Premium{}, adapters.ErrPremiumDue)
	expect(2043, adapters.Premium{}, nil)
	err = core.PayPremium(t.Context(), adapters.Call{Ref: "due"}, celia, adapters.PremiumResident, 2040, 750_00)
	if err != nil {
		t.Error(err)
	}
	expect(2040, adapters.Premium{Paid: true}, nil)
	for _, wrong := range []string{strings.Replace(manual, "AS paid", "AS other", 1), manual + " UNION ALL " + manual} {
		s.PremiumPaid = wrong
		core = r.openCore(t, s)
		expect(2043, adapters.Premium{}, adapters.ErrPremiumDue)
	}
	s.PremiumPaid = strings.Replace(manual, "SELECT fen", "SELECT fen / 100.0", 1)
	_, err = postgres.Open(t.Context(), r.options, s)
	wantError(t, err, postgres.ErrSetup, "due_fen")
}
