package ledger_test

import (
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

func (f *fed) wantOpenDays(want ...date.Date) {
	f.t.Helper()
	days, err := f.view(beijing).ListOpenDays(beijing, date.Of(f.now))
	var got []date.Date
	for _, d := range days {
		got = append(got, d.Day)
	}
	if err != nil || !slices.Equal(got, want) {
		f.t.Fatalf("the open days are %v, want %v: %v", got, want, err)
	}
}

func (f *fed) closeDayAtHome(day date.Date) {
	f.t.Helper()
	sum, err := f.view(beijing).SumDay(shanghai, day, "")
	if err != nil {
		f.t.Fatal(err)
	}
	f.must(beijing, &ledger.CloseDay{Closed: ledger.ClosedDay{A: beijing, B: shanghai, Day: day, Sum: sum}})
}

// TestOpenDaysSurviveUpgrade: the index of open days has the days from before the upgrade, and no signed
// day. A peer's report has no effect while an older node would not see it.
func TestOpenDaysSurviveUpgrade(t *testing.T) {
	t.Parallel()
	f, _ := pairOf(t)
	f.must(beijing, &ledger.Upgrade{Format: ledger.FormatWallet})
	first := date.Of(f.now)
	for range 2 {
		f.confirms(f.pays(shanghai, f.mother, "2.00"), "2.00")
		f.flow()
		f.pass(24 * time.Hour)
	}
	f.closeDayAtHome(first)
	report := &ledger.AmendDays{Peer: shanghai, Reported: []ledger.ReportedDay{{Day: first - 1}, {Day: first}}}
	f.must(beijing, report)
	f.wantOpenDays(first + 1)
	f.upgrade()
	f.wantOpenDays(first + 1)
	f.must(beijing, report)
	f.wantOpenDays(first-1, first+1)
	f.closeDayAtHome(first + 1)
	f.wantOpenDays(first - 1)
}

// listObligations returns the kinds and IDs of all pages, and the number of pages.
func (f *fed) listObligations(at, peer federation.Region) ([]string, int) {
	f.t.Helper()
	var all []string
	for pages, after := 1, ""; ; pages++ {
		page, next, err := f.view(at).Obligations(peer, after, f.now)
		if err != nil {
			f.t.Fatal(err)
		}
		for _, o := range page {
			all = append(all, o.Kind+" "+o.ID+" "+o.State)
		}
		if after = next; after == "" {
			return slices.Sorted(slices.Values(all)), pages
		}
	}
}

// TestObligationsByPeer: after a restore, the list for one peer has all of its unfinished and paid items,
// just like the list that reads every payment. For an idle peer it has one empty page.
func TestObligationsByPeer(t *testing.T) {
	t.Parallel()
	f, _ := pairOf(t)
	f.upgrade()
	var p *ledger.PaymentRecord
	for range 120 {
		p = f.pays(shanghai, f.mother, "2.00")
		f.confirms(p, "2.00")
		f.flow()
	}
	f.refunds(p, "0.50")
	f.cut(beijing, shanghai)
	f.refunds(p, "0.25")
	for range 120 {
		f.pays(shanghai, f.mother, "1.00")
	}
	for at, peer := range map[federation.Region]federation.Region{beijing: shanghai, shanghai: beijing} {
		want, _ := f.listObligations(at, peer)
		restored := &ledger.LinkRecord{Recovery: &ledger.LinkRecovery{Auto: &ledger.AutoRecovery{Followed: 1}}}
		f.setLink(at, peer, restored)
		f.setLink(at, fuzhou, restored)
		if got, pages := f.listObligations(at, peer); !slices.Equal(got, want) || pages < 2 {
			t.Errorf("%s lists %d items in %d pages, want %d", at, len(got), pages, len(want))
		}
		if got, pages := f.listObligations(at, fuzhou); len(got) != 0 || pages != 1 {
			t.Errorf("%s lists %q in %d pages for an idle peer", at, got, pages)
		}
	}
}
