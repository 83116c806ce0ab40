package journal_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestFeedBeginsAndExpires: the feed has only the movements since the upgrade, and deletes them after FeedLife.
func TestFeedBeginsAndExpires(t *testing.T) {
	t.Parallel()
	f, _ := ledgertest.PairOf(ledgertest.AtFormat(t, ledger.FormatFirst))
	f.Confirms(f.Pays(beijing, f.Mother, "1.00"), "1.00")
	open := f.Pays(beijing, f.Mother, "2.00")
	f.Pass(time.Second)
	f.Upgrade()
	f.Confirms(open, "2.00")
	f.Pass(ledger.FeedLife - time.Hour)
	page, err := f.View(beijing).Feed(0, 10)
	if err != nil || len(page) != 1 || page[0].Kind != ledger.MovedCapture || page[0].Amount != 2_00 {
		t.Fatalf("%+v, %v", page, err)
	}
	f.Pass(2 * time.Hour)
	page, _ = f.View(beijing).Feed(0, 10)
	if head, err := f.View(beijing).FeedHead(); err != nil || len(page) > 0 || head.Numbers.Forgotten != 1 {
		t.Errorf("%+v has %+v, %v", head, page, err)
	}
}
