package ledger

// This file has the keys of the supervision feed, and reads it.

import (
	"encoding/binary"
	"math"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/state"
)

// The parts of state.KeyFeed.
const (
	PartFeedHead  = "h" // → FeedHead
	partFeedEntry = "n" // number → FeedEntry
	PartWalletRow = "w" // account, key of a statement row → FeedEntry
)

// FeedEntryKey is the key of a FeedEntry under state.KeyFeed.
func FeedEntryKey(number uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte(partFeedEntry), number))
}

// IsOfWallet reports whether the entry's ID is that of a grant.
func (e *FeedEntry) IsOfWallet() bool { return e.Kind == MovedTopUp || e.Kind == MovedWalletReturn }

// Expiry is when an entry is deleted. A rebuilt movement counts from the recovery, whose time its number shows.
func (e *FeedEntry) Expiry() time.Time {
	written := time.UnixMilli(int64(e.Number / noticesPerMilli)) //nolint:gosec // the quotient has fewer than 63 bits
	if e.At.After(written) {
		written = e.At
	}
	return written.Add(FeedLife).UTC()
}

// SkipLost makes the next number higher than all that were used before a recovery began.
func (f *NoticeFeed) SkipLost(began time.Time) {
	if !began.IsZero() {
		f.SkipTo(uint64(max(began.UnixMilli(), 0)) * noticesPerMilli)
	}
}

// ReadFeed returns at most limit entries of the feed that follow a number.
func ReadFeed(r consensus.Reader, after uint64, limit int) ([]*FeedEntry, error) {
	lo, hi := state.Key(state.KeyFeed, FeedEntryKey(after+1)), state.Key(state.KeyFeed, FeedEntryKey(math.MaxUint64))
	return state.Page[FeedEntry](r, lo, hi, limit)
}

// FeedHead says which movements the feed has. It includes the numbers that the last recovery has skipped, even if
// nothing has moved since then.
func (v View) FeedHead() (FeedHead, error) {
	head, err := state.Value[FeedHead](v.State, state.KeyFeed, PartFeedHead)
	if err != nil {
		return head, err
	}
	history, err := v.History()
	head.Numbers.SkipLost(history.Began)
	return head, err
}

// Feed reads the first movements after a number.
func (v View) Feed(after uint64, limit int) ([]*FeedEntry, error) {
	return ReadFeed(v.State, after, limit)
}
