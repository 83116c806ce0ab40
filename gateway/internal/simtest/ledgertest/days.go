package ledgertest

// This file reads and checks what a region keeps by day: notices, lists and open days.

import (
	"math"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// ReadNotices returns all notices of a region's platform.
func (f *Federation) ReadNotices(at federation.Region) []*ledger.PlatformNotice {
	f.T.Helper()
	list, err := f.View(at).Notices("platform", 0, math.MaxInt)
	if err != nil {
		f.T.Fatal(err)
	}
	return list
}

// SumList adds up a list from one day to another.
func (f *Federation) SumList(at federation.Region, list ledger.DayList, from, to date.Date) (int, [2]money.Amount) {
	f.T.Helper()
	count, sums := 0, [2]money.Amount{}
	for q := (ledger.DayQuery{List: list, Platform: "platform", Day: from}); q.Day <= to; q.Day++ {
		if err := f.View(at).DayEntries(q, func(e *ledger.DayEntry) bool {
			count, sums = count+1, [2]money.Amount{sums[0] + e.Captured, sums[1] + e.Refunded}
			return true
		}); err != nil {
			f.T.Fatal(err)
		}
	}
	return count, sums
}

// ListsAgree checks that, when all has ended, lists and bills have the sums of the payments, and each one's last notice
// its status.
func (f *Federation) ListsAgree() {
	f.T.Helper()
	f.Upgrade()
	for _, code := range f.Order {
		told := map[string]string{}
		for _, n := range f.ReadNotices(code) {
			told[n.ID] = n.Status
		}
		made, want := 0, [2]money.Amount{}
		err := f.View(code).Payments(func(p *ledger.PaymentRecord) bool {
			made, want = made+1, [2]money.Amount{want[0] + p.CapturedSum(), want[1] + p.RefundedSum()}
			if status, ok := told[p.ID]; ok && status != p.Status().String() {
				f.T.Errorf("%s is %s, and was last told as %s", p.ID, p.Status(), status)
			}
			return true
		})
		from, to := date.Of(Begins), date.Of(f.Now)
		listed, payments := f.SumList(code, ledger.ListPayments, from, to)
		_, refunds := f.SumList(code, ledger.ListRefunds, from, to)
		_, bills := f.SumList(code, ledger.ListBill, from, to)
		if err != nil || listed != made || payments != want || bills != want || refunds[1] != want[1] {
			f.T.Errorf("%s: %d payments of %v; listed %d of %v, refunds %v, bills %v; %v", code, made, want, listed, payments,
				refunds, bills, err)
		}
	}
}

// WantOpenDays checks which days are open in Beijing.
func (f *Federation) WantOpenDays(want ...date.Date) {
	f.T.Helper()
	days, err := f.View(Beijing).ListOpenDays(Beijing, date.Of(f.Now))
	var got []date.Date
	for _, d := range days {
		got = append(got, d.Day)
	}
	if err != nil || !slices.Equal(got, want) {
		f.T.Fatalf("the open days are %v, want %v: %v", got, want, err)
	}
}

// CloseDayAtHome closes a day with Shanghai in Beijing alone.
func (f *Federation) CloseDayAtHome(day date.Date) {
	f.T.Helper()
	sum, err := f.View(Beijing).SumDay(Shanghai, day, "")
	if err != nil {
		f.T.Fatal(err)
	}
	f.Must(Beijing, &ledger.CloseDay{Closed: ledger.ClosedDay{A: Beijing, B: Shanghai, Day: day, Sum: sum}})
}

// ListObligations returns the kinds and IDs of all pages, and the number of pages.
func (f *Federation) ListObligations(at, peer federation.Region) ([]string, int) {
	f.T.Helper()
	var all []string
	for pages, after := 1, ""; ; pages++ {
		page, next, err := f.View(at).Obligations(peer, after, f.Now)
		if err != nil {
			f.T.Fatal(err)
		}
		for _, o := range page {
			all = append(all, o.Kind+" "+o.ID+" "+o.State)
		}
		if after = next; after == "" {
			return slices.Sorted(slices.Values(all)), pages
		}
	}
}
