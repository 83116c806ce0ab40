//go:build integration

package postgres_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
)

// payBill makes the calls of one payment, as the gateway does. If wallet is not empty, it replaces that hold first.
func payBill(t *testing.T, core adapters.Core, ref, wallet string) {
	t.Helper()
	ctx, _ := adapters.WithUnreturned(adapters.WithAccountExpected(adapters.WithOwner(t.Context(), anna)))
	ctx, notAfter := adapters.WithNote(ctx, adapters.Note{Grant: "g", Digest: "d"}), time.Now().Add(time.Hour)
	for _, p := range []adapters.Person{celia, anna} {
		_, err := core.Person(ctx, p)
		must(t, err)
	}
	if wallet != "" {
		_, err := core.Hold(ctx, adapters.Call{Ref: ref + "/w"}, anna, 900, 0)
		must(t, err)
		must(t, core.Release(ctx, adapters.Call{Ref: wallet + "/r"}, wallet))
	}
	_, err := core.Hold(ctx, adapters.Call{Ref: ref, NotAfter: notAfter}, anna, 100, 0)
	must(t, err)
	must(t, core.Capture(ctx, adapters.Call{Ref: ref + "/c", NotAfter: notAfter}, ref, 100))
}

// openWithWallet returns a core with one connection, a generation and the hold "wallet".
func (r *region) openWithWallet(t *testing.T) adapters.Core {
	t.Helper()
	s, year := namedStatements(), strconv.Itoa(adapters.YearOf(t.Context(), time.Now()))
	s.Account = strings.Replace(s.Account, "SELECT", "SELECT "+year+" AS year, 5000 AS opening,", 1)
	r.options.Connections = 1
	core := r.openCore(t, s)
	core.ActAs(func() uint64 { return 0 })
	must(t, core.RaiseGeneration(t.Context(), adapters.Generation{History: "history"}))
	must(t, holdFen(t.Context(), core, "wallet", 1000))
	return core
}

// TestRoundTripsOfAPayment counts the requests on the wire, with and without a pooler. docs/capacity.md has the counts.
func TestRoundTripsOfAPayment(t *testing.T) {
	t.Parallel()
	folder := newFolder(t)
	pooler, err := server.StartPooler(t.Context(), folder)
	must(t, err)
	t.Cleanup(func() { _ = pooler.Stop() })
	for _, pooled := range []bool{false, true} {
		r := newRegion(t)
		line := newAddress(t, r, r.conn.Config().Host)
		if pooled {
			line.target.Store(&folder)
		}
		core := r.openWithWallet(t)
		for wallet, want := range map[string][2]int64{"": {12, 51}, "wallet": {22, 98}} {
			line.requests.Store(0)
			line.statements.Store(0)
			payBill(t, core, "bill"+wallet, wallet)
			if got := [2]int64{line.requests.Load(), line.statements.Load()}; got != want {
				t.Errorf("a payment with the wallet %q took %d round trips and statements, want %d", wallet, got, want)
			}
		}
		r.wantBalance(t, 3900)
	}
}

// TestFailedWriteHasNoEffect makes a delayed statement fail, so that the server skips the rest of its batch. The same
// connection works again afterward.
func TestFailedWriteHasNoEffect(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	core, call := r.openWithWallet(t), adapters.Call{Ref: "c"}
	for _, table := range []string{"flow", "gongji.movement", "gongji.account", "gongji.hold", "gongji.act"} {
		execSQL(t, r.conn, "alter table "+table+" add constraint never check (false) not valid")
		wantError(t, core.Capture(t.Context(), call, "wallet", 100), adapters.ErrUnavailable, "constraint never")
		r.wantBalance(t, 4000)
		execSQL(t, r.conn, "alter table "+table+" drop constraint never")
	}
	must(t, core.Capture(t.Context(), call, "wallet", 100))
	r.wantBalance(t, 4900)
}

func TestStatementsArePreparedAgainAfterAColumnChanges(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]string{
		"result": "alter table insured alter psn_name type varchar(80)",
		"parameter": `alter table flow drop constraint flow_psn_no_fkey, alter psn_no type text;
			alter table insured alter psn_no type text`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRegion(t)
			core := r.openWithWallet(t)
			payBill(t, core, "before", "")
			execSQL(t, r.conn, change)
			payBill(t, core, "after", "wallet")
			execSQL(t, r.conn, "alter table insured alter psn_no type bigint using psn_no::bigint") // for wantBalance
			r.wantBalance(t, 3900)
		})
	}
}

// TestLockWaitIsNotSilence waits for a lock in the round trip that begins the transaction. The wait must end with the
// server's timeout, and not with the shorter limit for a silent connection.
func TestLockWaitIsNotSilence(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	r.options.Timeout = 3 * time.Second
	core := r.openCore(t, testStatements())
	execSQL(t, r.conn, "begin; lock table gongji.hold")
	wantError(t, holdFen(t.Context(), core, "h", 100), adapters.ErrUnavailable, "timed out")
	execSQL(t, r.conn, "commit")
	must(t, holdFen(t.Context(), core, "h", 100))
}

func TestStoredProcedureConforms(t *testing.T) {
	t.Parallel()
	r, s := newRegion(t), testStatements()
	execSQL(t, r.conn, `create procedure move(who bigint, fen bigint, inout balance bigint) language plpgsql as 'begin
		raise warning ''moving''; insert into flow values (who, ''move'', gen_random_uuid(), fen / 100.0);
		update insured set balc = balc + fen / 100.0 where psn_no = who returning balc * 100 into balance; end'`)
	s.Take, s.Give = "CALL move($1, -$2::bigint, NULL); -- debit", "CALL move($1, $2, NULL)"
	checkConformity(t, r.openCore(t, s))
	r.wantBalance(t, 5000)
}
