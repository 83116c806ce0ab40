package ledger

// This file writes, reads and expires the supervision feed. Movements are numbered in the entry that makes them, so
// every node has the same order. After a restore the numbers jump above all that the lost log can have used. A cursor
// into the lost part is therefore always recognized.

import (
	"encoding/binary"
	"math"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/state"
)

// The parts of state.KeyFeed.
const (
	partFeedHead  = "h" // → FeedHead
	partFeedEntry = "n" // number → FeedEntry
	partWalletRow = "w" // account, key of a statement row → FeedEntry
)

func feedEntryKey(number uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte(partFeedEntry), number))
}

// IsOfWallet reports whether the entry's ID is that of a grant.
func (e *FeedEntry) IsOfWallet() bool { return e.Kind == MovedTopUp || e.Kind == MovedWalletReturn }

// expiry is when an entry is deleted. A rebuilt movement counts from the recovery, whose time its number shows.
func (e *FeedEntry) expiry() time.Time {
	written := time.UnixMilli(int64(e.Number / noticesPerMilli)) //nolint:gosec // the quotient has fewer than 63 bits
	if e.At.After(written) {
		written = e.At
	}
	return written.Add(FeedLife).UTC()
}

// skipLost makes the next number higher than all that were used before a recovery began.
func (f *NoticeFeed) skipLost(began time.Time) {
	if !began.IsZero() {
		f.SkipTo(uint64(max(began.UnixMilli(), 0)) * noticesPerMilli)
	}
}

func (x *tx) feedHead() *FeedHead {
	if head := x.feedHeads.Get(partFeedHead); head != nil {
		return head
	}
	return new(FeedHead)
}

// beginFeed is called when the data format changes.
func (x *tx) beginFeed() {
	if x.Format >= FormatWallet && x.feedHeads.Get(partFeedHead) == nil {
		x.feedHeads.Put(partFeedHead, &FeedHead{Since: x.Now})
	}
}

func (x *tx) appendToFeed(e FeedEntry) {
	if x.Format < FormatWallet || e.Amount <= 0 {
		return
	}
	head := x.feedHead()
	f := &head.Numbers
	if f.skipLost(x.History.Began); x.History.Stage == StageRestored {
		f.skipLost(x.Now)
	}
	f.Last++
	e.Number = f.Last
	x.Store(state.KeyFeed, feedEntryKey(e.Number), &e)
	if f.Due.IsZero() {
		x.SetDeadline(state.DueFeed, feedDeadline, &f.Due, e.expiry().Add(forgetNoticesLate))
	}
	x.feedHeads.Put(partFeedHead, head)
}

// postWalletMovement adds a top-up or a return to the feed and to the statements.
func (x *tx) postWalletMovement(g *GrantRecord, kind, part string, amount money.Amount) {
	e := FeedEntry{At: x.Now, Kind: kind, ID: g.ID, Part: part, Amount: amount}
	x.Store(state.KeyFeed, partWalletRow+state.JoinKey(string(g.Payer))+rowKey(e.At, part), &e)
	x.appendToFeed(e)
}

// feedLeg adds what a leg has moved since it was in the state before. The hold of a payer of this region adds its own
// movements.
func (x *tx) feedLeg(before, l *payment.Leg, at time.Time) {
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
		x.appendToFeed(FeedEntry{At: at, Kind: kind, ID: l.HoldID, Amount: amount, Visit: true})
	}
	add(MovedHold, l.Amount-before.Amount)
	add(MovedCapture, l.Captured-before.Captured)
	add(MovedRelease, released(l)-released(before))
	if x.Format >= FormatRoutine && !before.State.Final() { // A recovery has given it up, so its end will have no amount.
		add(MovedRelease, before.Amount-l.Amount)
	}
}

// forgetFeed deletes a page of old movements, and reports whether the deadline was still the feed's own.
func (x *tx) forgetFeed(now time.Time, item state.Deadline) bool {
	head := x.feedHead()
	f := &head.Numbers
	if !f.Due.Equal(item.At) {
		return false
	}
	page, err := readFeed(x.Txn, f.Forgotten, PageMax)
	x.Fail(err)
	var due time.Time
	if len(page) == PageMax {
		due = now.Add(time.Microsecond) // the next command continues
	}
	for _, e := range page {
		if end := e.expiry(); end.After(now) {
			due = end.Add(forgetNoticesLate)
			break
		}
		x.Delete(state.Key(state.KeyFeed, feedEntryKey(e.Number)))
		f.Forgotten = e.Number
	}
	x.SetDeadline(state.DueFeed, feedDeadline, &f.Due, due)
	x.feedHeads.Put(partFeedHead, head)
	return true
}

func readFeed(r consensus.Reader, after uint64, limit int) ([]*FeedEntry, error) {
	var page []*FeedEntry
	lo, hi := state.Key(state.KeyFeed, feedEntryKey(after+1)), state.Key(state.KeyFeed, feedEntryKey(math.MaxUint64))
	err := state.EachBetween(r, lo, hi, func(e *FeedEntry) bool {
		page = append(page, e)
		return len(page) < limit
	})
	return page, err
}

// FeedHead says which movements the feed has. It includes the numbers that the last recovery has skipped, even if
// nothing has moved since then.
func (v View) FeedHead() (FeedHead, error) {
	head, err := state.Value[FeedHead](v.State, state.KeyFeed, partFeedHead)
	if err != nil {
		return head, err
	}
	history, err := v.History()
	head.Numbers.skipLost(history.Began)
	return head, err
}

// Feed reads the first movements after a number.
func (v View) Feed(after uint64, limit int) ([]*FeedEntry, error) {
	return readFeed(v.State, after, limit)
}

// feedDeadline is the id of the feed's only deadline. The state cannot read a deadline with an empty id.
const feedDeadline = "feed"
