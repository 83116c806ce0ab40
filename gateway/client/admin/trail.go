package admin

// This file has the trail from a payment to the bank, and the split of a month's claim. Amounts are yuan.

// Trail follows a payment's captures and refunds between this region and others, as this region knows them.
type Trail struct {
	Movements []TrailMovement `json:"movements"`
	Rounds    []TrailRound    `json:"rounds,omitempty"`
}

// TrailMovement is a capture or a refund in its business day.
type TrailMovement struct {
	ID       string `json:"id"` // of the hold; a refund adds a slash and its number
	Refund   bool   `json:"refund,omitempty"`
	Peer     string `json:"peer"`
	Amount   string `json:"amount"`
	Day      string `json:"day"`
	DayState string `json:"day_state"` // open, differing or closed. Both regions have signed a closed day.
	// Rounds names the round or settlement that has the day, and one that has its correction. It is empty while the
	// day waits.
	Rounds []string `json:"rounds,omitempty"`
	What   Words    `json:"what"`
}

// TrailRound is a round or settlement with this region's transfers that carry the payment. It has none if the net
// position is zero.
type TrailRound struct {
	ID         string             `json:"id"`
	Month      string             `json:"month"`
	Settlement int                `json:"settlement,omitempty"` // its number in the center's chain
	Why        string             `json:"why,omitempty"`        // as in ClearingRound
	Transfers  []ClearingTransfer `json:"transfers,omitempty"`
	What       Words              `json:"what"`
	Steps      []Words            `json:"steps"` // each transfer, followed by its bank entries
}

// Claim splits what a region is owed in a month's payable rounds and settlements.
type Claim struct {
	Region string     `json:"region"`
	Month  string     `json:"month"`
	Rounds []string   `json:"rounds,omitempty"`
	Rows   []ClaimRow `json:"rows,omitempty"`
	Total  ClaimRow   `json:"total"` // its Net is the region's gross receivable
}

// Why a part of a claim has no institution. More values may be added.
const (
	ClaimNoPayment   = "no_payment"   // the payment is deleted, or was lost in a restore
	ClaimNoMovements = "no_movements" // the cleared amount differs from the movements that this region has
	ClaimCorrection  = "correction"   // the approved difference between two versions of a day
	ClaimTooMany     = "too_many"     // the institutions beyond the limit of rows
)

// ClaimRow is the claim for one institution and purpose, or a part that has none for the reason Why.
type ClaimRow struct {
	Institution string `json:"institution,omitempty"`
	Name        string `json:"name,omitempty"`
	Purpose     string `json:"purpose,omitempty"`
	Why         string `json:"why,omitempty"`
	Peer        string `json:"peer,omitempty"` // only with Why
	Count       int    `json:"count"`          // of captures and refunds
	// Captured less Refunded is Net. A part without movements counts in the first if it is positive, else in the second.
	Captured string `json:"captured"`
	Refunded string `json:"refunded"`
	Net      string `json:"net"`
}
