package ledger_test

// This file tests what platforms are told and shown: notices, lists by day, and the upgrade that begins both.

import (
	"fmt"
	"math"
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
)

// upgrade brings every region to the newest format.
func (f *fed) upgrade() {
	f.t.Helper()
	for _, code := range f.order {
		for done := false; !done; {
			done = f.must(code, &ledger.Upgrade{Format: ledger.FormatNewest}).Replay
		}
	}
}

func (f *fed) readNotices(at federation.Region) []*ledger.PlatformNotice {
	f.t.Helper()
	list, err := f.view(at).Notices("platform", 0, math.MaxInt)
	if err != nil {
		f.t.Fatal(err)
	}
	return list
}

func (f *fed) wantNotices(at federation.Region, want ...string) {
	f.t.Helper()
	var got []string
	for _, n := range f.readNotices(at) {
		got = append(got, strings.TrimSpace(fmt.Sprintf("%d %s %s %s %s", n.Number, n.Kind, n.Status, n.Amount, n.Code)))
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("\n got %q\nwant %q", got, want)
	}
}

// sumList adds up a list from one day to another.
func (f *fed) sumList(at federation.Region, list ledger.DayList, from, to date.Date) (int, [2]money.Amount) {
	f.t.Helper()
	count, sums := 0, [2]money.Amount{}
	for q := (ledger.DayQuery{List: list, Platform: "platform", Day: from}); q.Day <= to; q.Day++ {
		if err := f.view(at).DayEntries(q, func(e *ledger.DayEntry) bool {
			count, sums = count+1, [2]money.Amount{sums[0] + e.Captured, sums[1] + e.Refunded}
			return true
		}); err != nil {
			f.t.Fatal(err)
		}
	}
	return count, sums
}

// listsAgree: when all has ended, lists and bills have the sums of the payments, and each one's last notice its status.
func (f *fed) listsAgree() {
	f.t.Helper()
	f.upgrade()
	for _, code := range f.order {
		told := map[string]string{}
		for _, n := range f.readNotices(code) {
			told[n.ID] = n.Status
		}
		made, want := 0, [2]money.Amount{}
		err := f.view(code).Payments(func(p *ledger.PaymentRecord) bool {
			made, want = made+1, [2]money.Amount{want[0] + p.CapturedSum(), want[1] + p.RefundedSum()}
			if status, ok := told[p.ID]; ok && status != p.Status().String() {
				f.t.Errorf("%s is %s, and was last told as %s", p.ID, p.Status(), status)
			}
			return true
		})
		from, to := date.Of(begins), date.Of(f.now)
		listed, payments := f.sumList(code, ledger.ListPayments, from, to)
		_, refunds := f.sumList(code, ledger.ListRefunds, from, to)
		_, bills := f.sumList(code, ledger.ListBill, from, to)
		if err != nil || listed != made || payments != want || bills != want || refunds[1] != want[1] {
			f.t.Errorf("%s: %d payments of %v; listed %d of %v, refunds %v, bills %v; %v", code, made, want, listed, payments,
				refunds, bills, err)
		}
	}
}

// TestNoticesOfPayments: one notice for each status, however often messages are repeated.
func TestNoticesOfPayments(t *testing.T) {
	t.Parallel()
	f, _ := pairOf(t)
	f.upgrade()
	p := f.pays(shanghai, f.mother, "100.00")
	f.cut(shanghai, beijing)
	f.confirms(p, "80.00")
	f.pass(time.Minute)
	f.heal()
	f.flow()
	f.refunds(p, "30.00")
	short := f.bill(shanghai, f.mother, "1900.00")
	short.AllowPartial = false
	f.must(shanghai, short)
	f.flow()
	f.wantNotices(shanghai, "1 payment requested 0.00", "2 payment held 100.00", "3 payment capturing 0.00",
		"4 payment captured 80.00", "5 refund requested 0.00", "6 refund done 30.00", "7 payment requested 0.00",
		"8 payment declined 0.00")
}

// TestNoticesOfGrants: the platform of a grant, also of one from before the upgrade, is told of its mandates and
// premiums, and of its end by the calendar.
func TestNoticesOfGrants(t *testing.T) {
	t.Parallel()
	f, g := pairOf(t)
	f.upgrade()
	f.says(fuzhou, beijing, mandateResult(f.makeMandate(beijing, g), ledger.PremiumPaid, 2027, 400_00))
	f.must(beijing, ledger.NewChangeGrant(f.request(), g, grant.Patch{ValidUntil: new(date.Of(f.now))}))
	f.pass(24 * time.Hour)
	page, err := f.view(beijing).SweepPage(ledger.SweepRecord{Side: ledger.SweepPayers}, f.now)
	if err != nil || len(page.Items) != 1 || !page.Items[0].Lapsed {
		t.Fatalf("%+v, %v", page, err)
	}
	f.must(beijing, &ledger.SweepGrants{Day: date.Of(f.now), Side: ledger.SweepPayers, Last: true, Over: []string{g}})
	f.wantNotices(beijing, "1 mandate active 0.00", "2 premium paid 400.00", "3 grant active 0.00",
		"4 grant ended 0.00 validity_over", "5 mandate ended 0.00")
}

// TestUpgradeBesidePayments: commands before an upgrade write nothing of the new format. A payment that changes between
// two of its pages stands in the bill once, on the day of its capture.
func TestUpgradeBesidePayments(t *testing.T) {
	t.Parallel()
	f, _ := pairOf(t)
	var all []*ledger.PaymentRecord
	for i := range ledger.PageMax {
		all = append(all, f.pays(beijing, f.mother, "2.00"))
		f.confirms(all[i], "2.00")
	}
	day := date.Of(f.now)
	if n, _ := f.sumList(beijing, ledger.ListPayments, day, day); n+len(f.readNotices(beijing)) > 0 {
		t.Error("the new format is written before its command")
	}
	f.pass(24 * time.Hour)
	if f.must(beijing, &ledger.Upgrade{Format: ledger.FormatNewest}).Replay {
		t.Fatal("one page has converted everything")
	}
	for _, p := range all {
		f.refunds(p, "1.00")
	}
	f.listsAgree()
	if n, sums := f.sumList(beijing, ledger.ListBill, day, day); n != len(all) || sums != [2]money.Amount{512_00, 0} {
		t.Errorf("the first day's bill has %d rows of %v", n, sums)
	}
}

// TestBillAtMidnight: a payment is listed on the day on which it was made, and billed on that of its capture.
func TestBillAtMidnight(t *testing.T) {
	t.Parallel()
	f, _ := pairOf(t)
	f.upgrade()
	day := date.Of(f.now)
	f.now = day.AddDays(1).Start().Add(-time.Second)
	p := f.pays(beijing, f.mother, "2.00")
	f.pass(2 * time.Second)
	f.confirms(p, "2.00")
	listed, _ := f.sumList(beijing, ledger.ListPayments, day, day)
	before, _ := f.sumList(beijing, ledger.ListBill, day, day)
	after, _ := f.sumList(beijing, ledger.ListBill, day+1, day+1)
	if listed != 1 || before != 0 || after != 1 || !f.payment(p.ID).Decided().Equal(f.now) {
		t.Errorf("listed %d, billed %d and %d, decided %s", listed, before, after, f.payment(p.ID).Decided())
	}
}

// TestOldNoticesAreDeleted: after their days they go, page by page, and a receiver counts those that it has missed.
func TestOldNoticesAreDeleted(t *testing.T) {
	t.Parallel()
	f, g := pairOf(t)
	f.upgrade()
	const url = "https://a.example/n"
	f.must(beijing, &ledger.AllowAddress{Platform: "platform", URL: url})
	f.must(beijing, &ledger.SetAddresses{Request: f.request(), URLs: []string{url}})
	begun := f.now
	for range 100 {
		f.confirms(f.pays(beijing, f.mother, "1.00"), "1.00")
	}
	f.pass(ledger.NoticeLife - time.Hour)
	f.must(beijing, &ledger.RevokeGrant{Request: f.request(), GrantID: g})
	if n := len(f.readNotices(beijing)); n != 401 {
		t.Errorf("%d notices before their time is over", n)
	}
	f.pass(2 * time.Hour)
	f.pass(time.Second)
	f.wantNotices(beijing, "401 grant revoked 0.00 payer_revoked")
	f.refuses(beijing, &ledger.RetryNotices{Platform: "platform", From: 400}, code.NotFound)
	taken := &ledger.Delivery{Platform: "platform", URL: url, Begun: begun, First: 401, Last: 401}
	f.must(beijing, taken)
	f.must(beijing, &ledger.RetryNotices{Platform: "platform", From: 401})
	f.refuses(beijing, taken, code.WrongState) // a late report does not undo the operator's retry
	s, err := f.view(beijing).Subscription("platform")
	if err != nil || s.Receivers[0].Missed != 400 || s.Receivers[0].Taken != 400 {
		t.Errorf("%+v, %v", s, err)
	}
}

// TestAllowedAddresses: a platform registers only what lies at or below an address that is allowed for it.
func TestAllowedAddresses(t *testing.T) {
	t.Parallel()
	f := federationOf(t, beijing)
	f.must(beijing, &ledger.AllowAddress{Platform: "platform", URL: "https://a.example"})
	f.must(beijing, &ledger.AllowAddress{Platform: "platform", URL: "https://b.example/n/"})
	f.must(beijing, &ledger.AllowAddress{Platform: "other", URL: "https://c.example"})
	for _, host := range []string{"a.example.test", "a.example:1/", "b.example", "b.example/nn", "c.example"} {
		c := &ledger.SetAddresses{Request: f.request(), URLs: []string{"https://" + host}}
		f.refuses(beijing, c, code.Forbidden)
	}
	both := []string{"https://a.example/x", "https://b.example/n"}
	f.must(beijing, &ledger.SetAddresses{Request: f.request(), URLs: both})
	f.must(beijing, &ledger.AllowAddress{Platform: "platform", URL: "https://a.example", Withdraw: true})
	s, err := f.view(beijing).Subscription("platform")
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
