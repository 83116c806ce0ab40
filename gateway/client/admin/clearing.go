package admin

// This file has the monthly clearing. Amounts are yuan, and may be negative.

import "time"

// Clearing is a region's statement of a month, with what is left today.
type Clearing struct {
	Region      string             `json:"region"`
	Month       string             `json:"month"`
	Rounds      []ClearingRound    `json:"rounds,omitempty"`
	Uncleared   []ClearingRest     `json:"uncleared,omitempty"`
	Unconfirmed []ClearingTransfer `json:"unconfirmed,omitempty"` // this region's, of other months
	WaitsFor    string             `json:"waits_for,omitempty"`   // the organizer of a round that is being signed
	LeftOut     map[string]Words   `json:"left_out,omitempty"`    // of a run: by region, why
}

// ClearingRound is one netting. All its parties have the same, but for Pairs.
type ClearingRound struct {
	ID            string             `json:"id"`
	Organizer     string             `json:"organizer"`
	At            time.Time          `json:"at"`
	Positions     []ClearingPosition `json:"positions"`
	Total         ClearingSums       `json:"total"`
	Transfers     []ClearingTransfer `json:"transfers"`
	Amount        string             `json:"amount"`         // of all transfers
	Fewest        bool               `json:"fewest"`         // proven
	PairTransfers int                `json:"pair_transfers"` // if each pair settled its own net
	PairAmount    string             `json:"pair_amount"`
	Pairs         []ClearingPair     `json:"pairs,omitempty"`
	Proof         ClearingProof      `json:"proof,omitzero"`
}

// ClearingSums is what a region owes and is owed.
type ClearingSums struct {
	Payable    string `json:"payable"`
	Receivable string `json:"receivable"`
	Net        string `json:"net"` // receivable less payable
}

// ClearingPosition is one region over all its pairs.
type ClearingPosition struct {
	Region string       `json:"region"`
	Sums   ClearingSums `json:"sums"`
}

// ClearingPair is this region with one peer in one month: the sum of Days and Adjustment.
type ClearingPair struct {
	Peer       string        `json:"peer"`
	Month      string        `json:"month"`
	Sums       ClearingSums  `json:"sums"`
	Days       []ClearingDay `json:"days,omitempty"`
	Adjustment *ClearingSums `json:"adjustment,omitempty"` // only after restores
}

// ClearingDay is a closed day.
type ClearingDay struct {
	Day   string        `json:"day"`
	Sums  ClearingSums  `json:"sums"`
	Proof ClearingProof `json:"proof"`
}

// ClearingProof is a text with its SM2 signatures.
type ClearingProof struct {
	Text       string         `json:"text"`
	Signatures []DaySignature `json:"signatures"`
}

// The states of a transfer.
const (
	TransferDue       = "due"
	TransferPaid      = "paid"      // says the payer
	TransferConfirmed = "confirmed" // by the payee
)

// ClearingTransfer is money that one region sends to another.
type ClearingTransfer struct {
	Round    string       `json:"round"`
	From     string       `json:"from"`
	To       string       `json:"to"`
	Amount   string       `json:"amount"`
	State    string       `json:"state"`
	Paid     ClearingMark `json:"paid,omitzero"`
	Received ClearingMark `json:"received,omitzero"`
}

// ClearingMark is one side's word about a transfer.
type ClearingMark struct {
	Reference string        `json:"reference"`
	Proof     ClearingProof `json:"proof"`
}

// ClearingRest is what no round has cleared with a peer.
type ClearingRest struct {
	Peer     string       `json:"peer"`
	Sums     ClearingSums `json:"sums"` // of closed days, the present month's too
	Disputed []string     `json:"disputed,omitempty"`
	Open     []string     `json:"open,omitempty"` // past days with movements
}

// ClearingConfirmation says that this region has paid a transfer, or received it.
type ClearingConfirmation struct {
	Round     string `json:"round"`
	Peer      string `json:"peer"`
	Amount    string `json:"amount"`
	Reference string `json:"reference"` // the bank's
}
