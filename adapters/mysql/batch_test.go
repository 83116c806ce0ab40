//go:build integration

package mysql_test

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

// TestRoundTripsOfAPayment counts the requests on the wire. docs/capacity.md has the counts.
func TestRoundTripsOfAPayment(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		line := newProxy(t, r)
		core := r.openWithWallet(t)
		for wallet, most := range map[string]int64{"": 22, "wallet": 38} {
			line.requests.Store(0)
			payBill(t, core, "bill"+wallet, wallet)
			if got := line.requests.Load(); got == 0 || got > most {
				t.Errorf("a payment with the wallet %q took %d round trips, want at most %d", wallet, got, most)
			}
		}
		r.wantBalance(t, 3900)
	})
}

// TestFailedWriteHasNoEffect makes a delayed statement fail, so that the server skips the rest of its batch.
func TestFailedWriteHasNoEffect(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		newProxy(t, r) // It sees the rollbacks.
		core, call, own := r.openWithWallet(t), adapters.Call{Ref: "c"}, r.options.Schema
		for table, event := range map[string]string{"movement": "insert", "hold": "update", "act": "insert"} {
			r.execSQL(t, "create trigger "+own+".reject before "+event+" on "+own+"."+table+
				" for each row signal sqlstate '45000'")
			wantError(t, core.Capture(t.Context(), call, "wallet", 100), adapters.ErrUnavailable, "45000")
			r.wantBalance(t, 4000)
			r.execSQL(t, "drop trigger "+own+".reject")
		}
		must(t, core.Capture(t.Context(), call, "wallet", 100))
		r.wantBalance(t, 4900)
	})
}
