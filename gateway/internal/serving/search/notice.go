package search

// This file finds the notice that has reported a payment to its platform.

import (
	"time"

	"gongji/gateway/internal/fsm/ledger"
)

// findNotice returns the number of the notice that reported a payment's present status, or 0 if it is gone.
func findNotice(v ledger.View, p *ledger.PaymentRecord) (uint64, error) {
	at := ledger.LastChange(p.StateChanges, p.Created)
	if p.Held == 0 && p.State.Final() { // A decline is reported while its holds are still being released.
		if n, err := findNoticeAt(v, p, p.Decided()); n != 0 || err != nil {
			return n, err
		}
	}
	return findNoticeAt(v, p, at)
}

func findNoticeAt(v ledger.View, p *ledger.PaymentRecord, at time.Time) (uint64, error) {
	feed, err := v.NoticeFeed(p.Request.Platform)
	if err != nil {
		return 0, err
	}
	after, last := feed.Forgotten, feed.Last
	for after < last { // numbers grow with time
		middle := after + (last-after)/2
		page, failed := v.Notices(p.Request.Platform, middle, 1)
		if len(page) == 0 {
			return 0, failed
		}
		if page[0].At.Before(at) {
			after = middle + 1
		} else {
			last = middle
		}
	}
	page, err := v.Notices(p.Request.Platform, after, 4*ledger.PageMax) // one command may tell of many payments
	for _, n := range page {
		if n.ID == p.ID && n.Status == p.Status().String() {
			return n.Number, err
		}
	}
	return 0, err
}
