package closing_test

import (
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestOpenDaysSurviveUpgrade: the index of open days has the days from before the upgrade, and no signed
// day. A peer's report has no effect when it is replayed from before the upgrade.
func TestOpenDaysSurviveUpgrade(t *testing.T) {
	t.Parallel()
	f, _ := ledgertest.PairOf(ledgertest.AtFormat(t, ledger.FormatWallet))
	first := date.Of(f.Now)
	for range 2 {
		f.Confirms(f.Pays(shanghai, f.Mother, "2.00"), "2.00")
		f.Flow()
		f.Pass(24 * time.Hour)
	}
	f.CloseDayAtHome(first)
	report := &ledger.AmendDays{Peer: shanghai, Reported: []ledger.ReportedDay{{Day: first - 1}, {Day: first}}}
	f.Must(beijing, report)
	f.WantOpenDays(first + 1)
	f.Upgrade()
	f.WantOpenDays(first + 1)
	f.Must(beijing, report)
	f.WantOpenDays(first-1, first+1)
	f.CloseDayAtHome(first + 1)
	f.WantOpenDays(first - 1)
}

// TestObligationsByPeer: after a restore, the list for one peer has all of its unfinished and paid items,
// just like the list that reads every payment. For an idle peer it has one empty page.
func TestObligationsByPeer(t *testing.T) {
	t.Parallel()
	f, _ := ledgertest.PairOf(t)
	var p *ledger.PaymentRecord
	for range 120 {
		p = f.Pays(shanghai, f.Mother, "2.00")
		f.Confirms(p, "2.00")
		f.Flow()
	}
	f.Refunds(p, "0.50")
	f.Cut(beijing, shanghai)
	f.Refunds(p, "0.25")
	for range 120 {
		f.Pays(shanghai, f.Mother, "1.00")
	}
	for at, peer := range map[federation.Region]federation.Region{beijing: shanghai, shanghai: beijing} {
		want, _ := f.ListObligations(at, peer)
		restored := &ledger.LinkRecord{Recovery: &ledger.LinkRecovery{Auto: &ledger.AutoRecovery{Followed: 1}}}
		f.SetLink(at, peer, restored)
		f.SetLink(at, fuzhou, restored)
		if got, pages := f.ListObligations(at, peer); !slices.Equal(got, want) || pages < 2 {
			t.Errorf("%s lists %d items in %d pages, want %d", at, len(got), pages, len(want))
		}
		if got, pages := f.ListObligations(at, fuzhou); len(got) != 0 || pages != 1 {
			t.Errorf("%s lists %q in %d pages for an idle peer", at, got, pages)
		}
	}
}
