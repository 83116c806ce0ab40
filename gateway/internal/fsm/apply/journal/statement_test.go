package journal_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// statement is a payer's statement in short, in pages of a size.
func statement(f *ledgertest.Federation, s ledgertest.Someone, limit int) string {
	f.T.Helper()
	v := f.View(s.Home)
	no, err := f.FindNumber(v, f.Person(s.Home, s))
	if err != nil {
		f.T.Fatal(err)
	}
	day := date.Of(f.Now)
	q := ledger.StatementQuery{Account: no, From: day.AddDays(-30), To: day, Limit: limit}
	var out []string
	for range 100 {
		lines, next, err := v.Statement(q)
		if err != nil || len(lines) > limit {
			f.T.Fatal(len(lines), err)
		}
		for _, l := range lines {
			if !ledger.ValidMovementKey(l.Key) {
				f.T.Fatal(l.Key)
			}
			out = append(out, fmt.Sprintf("%s %s", l.Kind, l.Amount))
		}
		if q.After = next; next == "" {
			break
		}
	}
	return strings.Join(out, ", ")
}

func wantStatement(f *ledgertest.Federation, s ledgertest.Someone, want string) {
	f.T.Helper()
	for _, limit := range []int{1, 2, 3, 100} {
		if got := statement(f, s, limit); got != want {
			f.T.Fatalf("%s in pages of %d: %s, want %s", s.Name, limit, got, want)
		}
	}
}

// TestStatementIndex: each movement once, in the order of time, also on a replica that began anew; what came to
// nothing is taken out again.
func TestStatementIndex(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	wantStatement(f, f.Son, "")
	p := f.Pays(shanghai, f.Mother, "250.00") // the son's 120.00 are all that his share allows
	wantStatement(f, f.Son, "hold 120.00")
	wantStatement(f, f.Daughter, "hold 130.00")
	f.Confirms(p, "200.00")
	f.Flow()
	wantStatement(f, f.Son, "hold 120.00, capture 120.00")
	wantStatement(f, f.Daughter, "hold 130.00, capture 80.00, release 50.00")
	f.Refunds(p, "100.00")
	f.Flow()
	wantStatement(f, f.Son, "hold 120.00, capture 120.00, refund 20.00")
	wantStatement(f, f.Daughter, "hold 130.00, capture 80.00, release 50.00, refund 80.00")

	c := f.Bill(shanghai, f.Mother, "9999.00")
	c.AllowPartial = false
	id := f.Must(shanghai, c).ID
	f.Flow()
	if p := f.Payment(id); p.State != payment.Declined || p.Legs[0].Amount == 0 {
		t.Fatalf("%+v", p)
	}
	wantStatement(f, f.Son, "hold 120.00, capture 120.00, refund 20.00")
	f.Cancels(f.Pays(beijing, f.Mother, "1.00"))
	f.Flow()
	f.Pass(24 * time.Hour)
	wantStatement(f, f.Son, "hold 120.00, capture 120.00, refund 20.00, hold 1.00, release 1.00")
}

// TestHiddenUnlessTaken: a release that says that nothing came of the payment hides the hold at once, in every
// order of what comes, and the repeat changes nothing.
func TestHiddenUnlessTaken(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := f.Pays(shanghai, f.Mother, "10.00")
	l := &p.Legs[0]
	wantStatement(f, f.Son, "hold 10.00")
	release := &wirepb.Body{Kind: &wirepb.Body_Release{Release: &wirepb.Release{
		HoldId: l.HoldID, PaymentId: p.ID, ActId: l.HoldID + "/0", Declined: true,
	}}}
	f.Say(shanghai, beijing, release, nil)
	wantStatement(f, f.Son, "")
	f.Say(shanghai, beijing, release, nil)
	wantStatement(f, f.Son, "")
	if used := statement(f, f.Daughter, 1); used != "" {
		t.Error(used)
	}
	if h := f.Hold(l); !h.Void || h.UsedAmount() != money.Amount(0) {
		t.Errorf("%+v", h)
	}
}

// TestMovementKeys: a cursor is read with care: it comes from outside.
func TestMovementKeys(t *testing.T) {
	t.Parallel()
	for _, bad := range []string{
		"", ".", strings.Repeat("0", 16), "000000000000000g.h.1.0", "0000000000000001h.1.0", "0000000000000001.h.0.0",
		"0000000000000001.h.5.0", "0000000000000001.h.1.-1", "0000000000000001.h.1.x", "0000000000000001..1.0",
		"0000000000000001.h.1", "0000000000000001.1.0", "ffffffffffffffff.h.1.0",
	} {
		if ledger.ValidMovementKey(bad) {
			t.Errorf("%q is a key", bad)
		}
	}
	for _, good := range []string{"0000000000000001.h.1.0", "00000000000fffff.h-310000-a.b-1.4.12"} {
		if !ledger.ValidMovementKey(good) {
			t.Errorf("%q is no key", good)
		}
	}
}
