//go:build integration

package postgres_test

import (
	"testing"

	"gongji/adapters/postgres"
)

// A hardened database hides pg_settings from application users. Only the optional warning needs that view.
func TestHiddenSettingsDoNotStopTheNode(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	execSQL(t, r.conn, `create role hardened login; grant usage on schema gongji to hardened;
		grant all on all tables in schema gongji, public to hardened; revoke select on pg_settings from public`)
	r.options.Connection, r.options.AwaitLogin = server.Connection("hardened", r.name), true
	core, err := postgres.Open(t.Context(), r.options, testStatements())
	must(t, err)
	t.Cleanup(func() { _ = core.Close() })
	must(t, core.Probe(t.Context()))
	must(t, holdFen(t.Context(), core, "h", 100))
}

// A procedure's parameter has a NOT NULL domain, so the trial is rejected outside the procedure and has no context.
func TestCallWithADomainIsNotExplained(t *testing.T) {
	t.Parallel()
	r, s := newRegion(t), testStatements()
	execSQL(t, r.conn, `create domain person_no as bigint not null;
		create procedure move(who person_no, fen bigint, inout balance bigint) language plpgsql as 'begin
		insert into flow values (who, ''move'', gen_random_uuid(), fen / 100.0);
		update insured set balc = balc + fen / 100.0 where psn_no = who returning balc * 100 into balance; end'`)
	s.Take, s.Give = "CALL move($1::bigint, -$2::bigint, NULL)", "CALL move($1::bigint, $2, NULL)"
	core := r.openCore(t, s)
	must(t, holdFen(t.Context(), core, "h", 100))
	must(t, core.Probe(t.Context()))
}
