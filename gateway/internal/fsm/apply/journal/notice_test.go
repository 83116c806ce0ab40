package journal_test

// This file tests what platforms are told and shown: notices, lists by day, and the upgrade that begins both.

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

func wantNotices(f *ledgertest.Federation, at federation.Region, want ...string) {
	f.T.Helper()
	var got []string
	for _, n := range f.ReadNotices(at) {
		got = append(got, strings.TrimSpace(fmt.Sprintf("%d %s %s %s %s", n.Number, n.Kind, n.Status, n.Amount, n.Code)))
	}
	if !slices.Equal(got, want) {
		f.T.Errorf("\n got %q\nwant %q", got, want)
	}
}

// TestNoticesOfPayments: one notice for each status, however often messages are repeated.
func TestNoticesOfPayments(t *testing.T) {
	t.Parallel()
	f, _ := ledgertest.PairOf(t)
	p := f.Pays(shanghai, f.Mother, "100.00")
	f.Cut(shanghai, beijing)
	f.Confirms(p, "80.00")
	f.Pass(time.Minute)
	f.Heal()
	f.Flow()
	f.Refunds(p, "30.00")
	short := f.Bill(shanghai, f.Mother, "1900.00")
	short.AllowPartial = false
	f.Must(shanghai, short)
	f.Flow()
	wantNotices(f, shanghai, "1 payment requested 0.00", "2 payment held 100.00", "3 payment capturing 0.00",
		"4 payment captured 80.00", "5 refund requested 0.00", "6 refund done 30.00", "7 payment requested 0.00",
		"8 payment declined 0.00")
}

// TestNoticesOfGrants: the platform of a grant, also of one from before the upgrade, is told of its mandates and
// premiums, and of its end by the calendar.
func TestNoticesOfGrants(t *testing.T) {
	t.Parallel()
	f, g := ledgertest.PairOf(ledgertest.AtFormat(t, ledger.FormatFirst))
	f.Upgrade()
	f.Says(fuzhou, beijing, ledgertest.MandateResult(f.MakeMandate(beijing, g), ledger.PremiumPaid, 2027, 400_00))
	f.Must(beijing, ledger.NewChangeGrant(f.Request(), g, grant.Patch{ValidUntil: new(date.Of(f.Now))}))
	f.Pass(24 * time.Hour)
	page, err := f.View(beijing).SweepPage(ledger.SweepRecord{Side: ledger.SweepPayers}, f.Now)
	if err != nil || len(page.Items) != 1 || !page.Items[0].Lapsed {
		t.Fatalf("%+v, %v", page, err)
	}
	f.Must(beijing, &ledger.SweepGrants{Day: date.Of(f.Now), Side: ledger.SweepPayers, Last: true, Over: []string{g}})
	wantNotices(f, beijing, "1 mandate active 0.00", "2 premium paid 400.00", "3 grant active 0.00",
		"4 grant ended 0.00 validity_over", "5 mandate ended 0.00")
}

// TestUpgradeBesidePayments: commands before an upgrade write nothing of the new format. A payment that changes between
// two of its pages stands in the bill once, on the day of its capture.
func TestUpgradeBesidePayments(t *testing.T) {
	t.Parallel()
	f, _ := ledgertest.PairOf(ledgertest.AtFormat(t, ledger.FormatFirst))
	var all []*ledger.PaymentRecord
	for i := range ledger.PageMax {
		all = append(all, f.Pays(beijing, f.Mother, "2.00"))
		f.Confirms(all[i], "2.00")
	}
	day := date.Of(f.Now)
	if n, _ := f.SumList(beijing, ledger.ListPayments, day, day); n+len(f.ReadNotices(beijing)) > 0 {
		t.Error("the new format is written before its command")
	}
	f.Pass(24 * time.Hour)
	if f.Must(beijing, &ledger.Upgrade{Format: ledger.FormatNewest}).Replay {
		t.Fatal("one page has converted everything")
	}
	for _, p := range all {
		f.Refunds(p, "1.00")
	}
	f.ListsAgree()
	if n, sums := f.SumList(beijing, ledger.ListBill, day, day); n != len(all) || sums != [2]money.Amount{512_00, 0} {
		t.Errorf("the first day's bill has %d rows of %v", n, sums)
	}
}

// TestBillAtMidnight: a payment is listed on the day on which it was made, and billed on that of its capture.
func TestBillAtMidnight(t *testing.T) {
	t.Parallel()
	f, _ := ledgertest.PairOf(t)
	day := date.Of(f.Now)
	f.Now = day.AddDays(1).Start().Add(-time.Second)
	p := f.Pays(beijing, f.Mother, "2.00")
	f.Pass(2 * time.Second)
	f.Confirms(p, "2.00")
	listed, _ := f.SumList(beijing, ledger.ListPayments, day, day)
	before, _ := f.SumList(beijing, ledger.ListBill, day, day)
	after, _ := f.SumList(beijing, ledger.ListBill, day+1, day+1)
	if listed != 1 || before != 0 || after != 1 || !f.Payment(p.ID).Decided().Equal(f.Now) {
		t.Errorf("listed %d, billed %d and %d, decided %s", listed, before, after, f.Payment(p.ID).Decided())
	}
}

// TestOldNoticesAreDeleted: after their days they go, page by page, and a receiver counts those that it has missed.
func TestOldNoticesAreDeleted(t *testing.T) {
	t.Parallel()
	f, g := ledgertest.PairOf(t)
	const url = "https://a.example/n"
	f.Must(beijing, &ledger.AllowAddress{Platform: "platform", URL: url})
	f.Must(beijing, &ledger.SetAddresses{Request: f.Request(), URLs: []string{url}})
	begun := f.Now
	for range 100 {
		f.Confirms(f.Pays(beijing, f.Mother, "1.00"), "1.00")
	}
	f.Pass(ledger.NoticeLife - time.Hour)
	f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: g})
	if n := len(f.ReadNotices(beijing)); n != 402 { // four of each payment, and two of the grant
		t.Errorf("%d notices before their time is over", n)
	}
	f.Pass(2 * time.Hour)
	f.Pass(time.Second)
	wantNotices(f, beijing, "402 grant revoked 0.00 payer_revoked")
	f.Refuses(beijing, &ledger.RetryNotices{Platform: "platform", From: 401}, code.NotFound)
	taken := &ledger.Delivery{Platform: "platform", URL: url, Begun: begun, First: 402, Last: 402}
	f.Must(beijing, taken)
	f.Must(beijing, &ledger.RetryNotices{Platform: "platform", From: 402})
	f.Refuses(beijing, taken, code.WrongState) // a late report does not undo the operator's retry
	s, err := f.View(beijing).Subscription("platform")
	if err != nil || s.Receivers[0].Missed != 400 || s.Receivers[0].Taken != 401 {
		t.Errorf("%+v, %v", s, err)
	}
}

// TestAllowedAddresses: a platform registers only what lies at or below an address that is allowed for it.
func TestAllowedAddresses(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing)
	f.Must(beijing, &ledger.AllowAddress{Platform: "platform", URL: "https://a.example"})
	f.Must(beijing, &ledger.AllowAddress{Platform: "platform", URL: "https://b.example/n/"})
	f.Must(beijing, &ledger.AllowAddress{Platform: "other", URL: "https://c.example"})
	for _, host := range []string{"a.example.test", "a.example:1/", "b.example", "b.example/nn", "c.example"} {
		c := &ledger.SetAddresses{Request: f.Request(), URLs: []string{"https://" + host}}
		f.Refuses(beijing, c, code.Forbidden)
	}
	both := []string{"https://a.example/x", "https://b.example/n"}
	f.Must(beijing, &ledger.SetAddresses{Request: f.Request(), URLs: both})
	f.Must(beijing, &ledger.AllowAddress{Platform: "platform", URL: "https://a.example", Withdraw: true})
	s, err := f.View(beijing).Subscription("platform")
	if err != nil || len(s.Receivers) != 1 || s.Receivers[0].URL != both[1] {
		t.Errorf("%+v, %v", s, err)
	}
}

// TestSkippedNumbersAreNotCountedAsNotices: a recovery's jump shows up neither as waiting nor as missed.
func TestSkippedNumbersAreNotCountedAsNotices(t *testing.T) {
	t.Parallel()
	f := ledger.NoticeFeed{Last: 30}
	f.SkipTo(1000)
	f.Last += 5
	f.SkipTo(1000)
	f.SkipTo(2000)
	f.Last += 2
	for _, c := range []struct{ after, last, want uint64 }{
		{0, f.Last, 37}, {25, 1000, 5}, {37, 1003, 3}, {1005, 2000, 0}, {1004, f.Last, 3}, {f.Last, 0, 0},
	} {
		if got := f.Count(c.after, c.last); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}
