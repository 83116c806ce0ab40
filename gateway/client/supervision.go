package client

// This file has the JSON and the call of the supervision feed.

import "context"

// The sides from which a region sees a movement.
const (
	SideHome  = "home"  // the region keeps the payer's account
	SideVisit = "visit" // the payment was made in the region, and another region keeps the account
	SideLocal = "local" // both
)

// Movement is one movement of money in the supervision feed.
type Movement struct {
	Number uint64 `json:"number"` // rises by one, and jumps after a restore
	Time   string `json:"time"`   // FormatTime
	// Kind is hold, capture, release, refund, top_up, wallet_return, suspense or suspense_paid. More may be added.
	Kind        string       `json:"kind"`
	Side        string       `json:"side"`
	Amount      string       `json:"amount"`
	GrantID     string       `json:"grant_id,omitempty"`
	PaymentID   string       `json:"payment_id,omitempty"`
	HoldID      string       `json:"hold_id,omitempty"`
	RefundID    string       `json:"refund_id,omitempty"`
	TopUpID     string       `json:"top_up_id,omitempty"`
	PayerRegion string       `json:"payer_region"`
	Payer       MaskedPerson `json:"payer,omitzero"` // persons can be unknown after a restore
	Beneficiary MaskedPerson `json:"beneficiary,omitzero"`
	VisitRegion string       `json:"visit_region,omitempty"`
	Institution string       `json:"institution,omitempty"` // its code
	Purpose     string       `json:"purpose,omitempty"`
}

// FeedRestore is a place at which a restore has cut the feed.
type FeedRestore struct {
	LastNumber uint64 `json:"last_number"` // of the last movement that the restore has kept
	Cursor     string `json:"cursor"`      // continues after that movement
}

// MovementList is one page of the supervision feed, oldest first.
type MovementList struct {
	Region     string        `json:"region"`
	Since      string        `json:"since"` // when the feed began (FormatTime)
	Movements  []Movement    `json:"movements"`
	NextCursor string        `json:"next_cursor"` // also at the end, for the next poll
	More       bool          `json:"more"`
	Restores   []FeedRestore `json:"restores,omitempty"`
}

// Movements returns the movements after a cursor, or the oldest ones for an empty cursor. The limit is 1 to 1000, or 0
// for 100. The key needs the role supervision. The error has the code expired if movements after the cursor have been
// deleted, and wrong_state if a restore has lost the cursor's place.
func (c *Client) Movements(ctx context.Context, cursor string, limit int) (MovementList, error) {
	return askFor[MovementList](ctx, c, withQuery("/v1/supervision/movements", limit, map[string]string{"cursor": cursor}))
}
