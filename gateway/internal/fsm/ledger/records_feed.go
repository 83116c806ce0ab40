package ledger

// This file has the records of the supervision feed, which lists all movements of the region in the order of the log.

import (
	"time"

	"gongji/gateway/internal/domain/money"
)

// FeedLife is how long the feed keeps a movement.
const FeedLife = 90 * 24 * time.Hour

// The kinds of movement. The words are stored.
const (
	MovedHold         = "hold"
	MovedCapture      = "capture"
	MovedRelease      = "release"
	MovedRefund       = "refund"
	MovedTopUp        = "top_up"
	MovedWalletReturn = "wallet_return"
	MovedSuspense     = "suspense"      // a refund that went to a suspense item instead of the account
	MovedSuspensePaid = "suspense_paid" // the payout of such an item, or its return to the account
)

// FeedEntry is one movement. It cannot be derived, because no other key has the order of the log.
// It names no person, because readers take the details from the hold, payment or grant.
type FeedEntry struct {
	Number uint64
	At     time.Time
	Kind   string
	ID     string // of the hold, or of the grant for a movement of its wallet
	Amount money.Amount
	Visit  bool   // this region is the visit region, and another region keeps the account
	Part   string // ID of the refund or top-up, or the source of a wallet's return
}

// FeedHead counts the movements of the feed.
type FeedHead struct {
	Since   time.Time // when the region reached FormatWallet
	Numbers NoticeFeed
}
