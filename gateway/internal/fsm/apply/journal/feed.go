package journal

// This file writes and expires the supervision feed. Movements are numbered in the entry that makes them, so every node
// has the same order. After a restore the numbers jump above all that the lost log can have used. A cursor into the
// lost part is therefore always recognized.

import (
	"time"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func (x *Tx) feedHead() *ledger.FeedHead {
	if head := x.FeedHeads.Get(ledger.PartFeedHead); head != nil {
		return head
	}
	return new(ledger.FeedHead)
}

// BeginFeed is called when the data format changes.
func (x *Tx) BeginFeed() {
	if !x.ReplaysBefore(ledger.FormatWallet) && x.FeedHeads.Get(ledger.PartFeedHead) == nil {
		x.FeedHeads.Put(ledger.PartFeedHead, &ledger.FeedHead{Since: x.Now})
	}
}

// AppendToFeed gives a movement the next number of the feed. It ignores a movement without money.
func (x *Tx) AppendToFeed(e ledger.FeedEntry) {
	if x.ReplaysBefore(ledger.FormatWallet) || e.Amount <= 0 {
		return
	}
	head := x.feedHead()
	f := &head.Numbers
	f.SkipLost(x.History.Began)
	if x.History.Stage == ledger.StageRestored {
		f.SkipLost(x.Now)
	}
	f.Last++
	e.Number = f.Last
	x.Store(state.KeyFeed, ledger.FeedEntryKey(e.Number), &e)
	if f.Due.IsZero() {
		x.SetDeadline(state.DueFeed, feedDeadline, &f.Due, e.Expiry().Add(forgetNoticesLate))
	}
	x.FeedHeads.Put(ledger.PartFeedHead, head)
}

// postWalletMovement adds a top-up or a return to the feed and to the statements.
func (x *Tx) postWalletMovement(g *ledger.GrantRecord, kind, part string, amount money.Amount) {
	e := ledger.FeedEntry{At: x.Now, Kind: kind, ID: g.ID, Part: part, Amount: amount}
	x.Store(state.KeyFeed, ledger.PartWalletRow+state.JoinKey(string(g.Payer))+ledger.RowKey(e.At, part), &e)
	x.AppendToFeed(e)
}

// FeedLeg adds what a leg has moved since it was in the state before. The hold of a payer of this region adds its own
// movements.
func (x *Tx) FeedLeg(before, l *payment.Leg, at time.Time) {
	if l.Region == string(x.Self) {
		return
	}
	released := func(l *payment.Leg) money.Amount {
		if !l.State.Final() {
			return 0
		}
		return l.Amount.Less(l.Captured)
	}
	add := func(kind string, amount money.Amount) {
		x.AppendToFeed(ledger.FeedEntry{At: at, Kind: kind, ID: l.HoldID, Amount: amount, Visit: true})
	}
	add(ledger.MovedHold, l.Amount-before.Amount)
	add(ledger.MovedCapture, l.Captured-before.Captured)
	add(ledger.MovedRelease, released(l)-released(before))
	// A recovery has given it up, so its end will have no amount.
	if !x.ReplaysBefore(ledger.FormatRoutine) && !before.State.Final() {
		add(ledger.MovedRelease, before.Amount-l.Amount)
	}
}

// ForgetFeed deletes a page of old movements, and reports whether the deadline was still the feed's own.
func (x *Tx) ForgetFeed(now time.Time, item state.Deadline) bool {
	head := x.feedHead()
	f := &head.Numbers
	if !f.Due.Equal(item.At) {
		return false
	}
	page, err := ledger.ReadFeed(x.Txn, f.Forgotten, ledger.PageMax)
	x.Fail(err)
	var due time.Time
	if len(page) == ledger.PageMax {
		due = now.Add(time.Microsecond) // the next command continues
	}
	for _, e := range page {
		if end := e.Expiry(); end.After(now) {
			due = end.Add(forgetNoticesLate)
			break
		}
		x.Remove(state.KeyFeed, ledger.FeedEntryKey(e.Number))
		f.Forgotten = e.Number
	}
	x.SetDeadline(state.DueFeed, feedDeadline, &f.Due, due)
	x.FeedHeads.Put(ledger.PartFeedHead, head)
	return true
}

// feedDeadline is the id of the feed's only deadline. The state cannot read a deadline with an empty id.
const feedDeadline = "feed"
