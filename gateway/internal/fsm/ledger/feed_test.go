package ledger_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
)

// TestFeedBeginsAndExpires: the feed has only the movements since the upgrade, and deletes them after FeedLife.
func TestFeedBeginsAndExpires(t *testing.T) {
	t.Parallel()
	f, _ := pairOf(t)
	f.confirms(f.pays(beijing, f.mother, "1.00"), "1.00")
	open := f.pays(beijing, f.mother, "2.00")
	f.pass(time.Second)
	f.upgrade()
	f.confirms(open, "2.00")
	f.pass(ledger.FeedLife - time.Hour)
	page, err := f.view(beijing).Feed(0, 10)
	if err != nil || len(page) != 1 || page[0].Kind != ledger.MovedCapture || page[0].Amount != 2_00 {
		t.Fatalf("%+v, %v", page, err)
	}
	f.pass(2 * time.Hour)
	page, _ = f.view(beijing).Feed(0, 10)
	if head, err := f.view(beijing).FeedHead(); err != nil || len(page) > 0 || head.Numbers.Forgotten != 1 {
		t.Errorf("%+v has %+v, %v", head, page, err)
	}
}
