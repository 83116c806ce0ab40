package admin

// This file has the monthly clearing. Amounts are yuan, and may be negative.

import "time"

// Clearing is a region's statement of a month, with what is left today.
type Clearing struct {
	Region      string             `json:"region"`
	Month       string             `json:"month"`
	Rounds      []ClearingRound    `json:"rounds,omitempty"`     // to be paid
	DoNotPay    []ClearingRound    `json:"do_not_pay,omitempty"` // of any month
	Uncleared   []ClearingRest     `json:"uncleared,omitempty"`
	Unconfirmed []ClearingTransfer `json:"unconfirmed,omitempty"` // this region's, of other months
	WaitsFor    string             `json:"waits_for,omitempty"`   // the organizer of a round that is being signed
	LeftOut     map[string]Words   `json:"left_out,omitempty"`    // of a run: by region, why
	// Irregular has all open items, and those of the month that have ended. MoreIrregular says that the list was cut.
	Irregular     []Irregular `json:"irregular,omitempty"`
	MoreIrregular bool        `json:"more_irregular,omitempty"`

	Center string `json:"center,omitempty"` // the clearing center that the directory names
	// ClearedLater has the days of this month that are in the rounds or settlements of later months.
	ClearedLater []ClearingPair    `json:"cleared_later,omitempty"`
	Disputes     []ClearingDispute `json:"disputes,omitempty"` // of this month, or with an open alarm
	Balances     []ClearingBalance `json:"balances,omitempty"`
	Unidentified []BankEntry       `json:"unidentified,omitempty"` // the open entries
	// OtherBusiness has the newest entries since the start of this month that operators have taken out.
	OtherBusiness []BankEntry `json:"other_business,omitempty"`
	// Returnable lists, by the ID of an open entry, the 20 most similar payments that it can return. Each is a debited
	// order or a received transfer, with the amount that has moved.
	Returnable map[string][]BankShare `json:"returnable,omitempty"`
	// NextStep is dispute, overordered, decide, instruct, copied, possibly_paid, differs, held, short, match,
	// do_not_pay, wait_for_payee, wait_for_clearing or none. More values may be added.
	NextStep string `json:"next_step,omitempty"`
}

// ClearingRound is one netting: a round, or a settlement of the center, which is then its Organizer. All its parties
// have the same, but for Pairs, PeerProvinces and Lines. A settlement lists only this region's Transfers.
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
	// Why is dropped, overlaps, unverified, unconfirmed, pending, disputed or rejected for a round that must not be paid,
	// and accepted or alone for one that operators have made payable. More values may be added.
	Why     string `json:"why,omitempty"`
	By      string `json:"by,omitempty"` // the region that handed the round in, or disputes it
	Cleared bool   `json:"cleared"`      // its days count as cleared

	Provinces     []ClearingProvince `json:"provinces,omitempty"`      // each province with all other provinces
	PeerProvinces []ClearingProvince `json:"peer_provinces,omitempty"` // this region with the regions of each province
	Missing       []string           `json:"missing,omitempty"`        // parties whose confirmations this region lacks
	// Text is the net round whose digest is in Proof. Lines is the text behind the digest in this region's position.
	Text  string `json:"text,omitempty"`
	Lines string `json:"lines,omitempty"`

	Settlement    int `json:"settlement,omitempty"` // its number in the center's chain
	TransferCount int `json:"transfer_count"`       // of all parties
}

// ClearingProvince has the gross amounts of a province, which is named by the first two digits of its region codes.
type ClearingProvince struct {
	Province string       `json:"province"`
	Sums     ClearingSums `json:"sums"`
	Within   string       `json:"within,omitempty"` // what its regions owe each other, which is not in Sums
	Agent    string       `json:"agent,omitempty"`  // the region through which its transfers go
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
	Round      string        `json:"round,omitempty"`      // in ClearedLater
}

// ClearingDay is a closed day.
type ClearingDay struct {
	Day   string        `json:"day"`
	Sums  ClearingSums  `json:"sums"`
	Proof ClearingProof `json:"proof"`
	// Receipt is the center's, if this region has one.
	Receipt ClearingProof `json:"receipt,omitzero"`
}

// ClearingProof is a text with its SM2 signatures.
type ClearingProof struct {
	Text       string         `json:"text"`
	Signatures []DaySignature `json:"signatures"`
}

// The states of a transfer.
const (
	TransferWaiting   = "waiting" // the payer is an agent or the center, and has not received the money yet
	TransferDue       = "due"
	TransferPaid      = "paid"      // says the payer
	TransferConfirmed = "confirmed" // by the payee
	TransferStopped   = "do_not_pay"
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

	// The remaining fields are set for this region's own transfers.
	Reference string `json:"reference,omitempty"` // for the bank's remark field
	Peer      string `json:"peer,omitempty"`      // the other side, or its successor
	Incoming  bool   `json:"incoming,omitempty"`
	Available string `json:"available,omitempty"` // the part of a waiting transfer that can be paid
	// Instructed is the time of the last payment list that had it, and InstructedAmount is the sum on all lists.
	Instructed       time.Time   `json:"instructed,omitzero"`
	InstructedAmount string      `json:"instructed_amount,omitempty"`
	PossiblyPaid     bool        `json:"possibly_paid,omitempty"` // it has an assumed order
	Settled          string      `json:"settled,omitempty"`       // by bank entries, or else by a confirmation
	Issue            string      `json:"issue,omitempty"`         // partial, double, returned, overordered, or a new value
	Entries          []BankEntry `json:"entries,omitempty"`
	Orders           []BankOrder `json:"orders,omitempty"`
	Listable         string      `json:"listable,omitempty"` // what the next payment list will order
	Copied           bool        `json:"copied,omitempty"`   // it has been on a copy, or may have been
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
	Open     []string     `json:"open,omitempty"`    // past days with movements
	OpenSums ClearingSums `json:"open_sums"`         // of the disputed and open days, as this region has them
	Late     []string     `json:"late,omitempty"`    // months that were not cleared in time
	Removed  bool         `json:"removed,omitempty"` // the directory no longer lists the pair
}

// ClearingConfirmation says that this region has paid a transfer, or received it.
type ClearingConfirmation struct {
	Round     string `json:"round"`
	Peer      string `json:"peer"`
	Amount    string `json:"amount"`
	Reference string `json:"reference"` // the bank's
}

// ClearingChoice names the round that operators accept or reject, or the removed peer that they close out.
type ClearingChoice struct {
	Round string `json:"round,omitempty"`
	Peer  string `json:"peer,omitempty"`
}

// Irregular is a leg whose money moved differently from what the platform decided, or a suspense item: a refund
// that the closed account of one of this region's payers did not take.
type Irregular struct {
	ID        string    `json:"id"` // of the hold; a suspense item adds a slash and the number of the refund
	PaymentID string    `json:"payment_id"`
	Kind      string    `json:"kind"` // shortfall, claim, cancelled_capture, suspense or core_lacks
	Peer      string    `json:"peer"`
	Origin    string    `json:"origin"` // the region of the visit
	Day       string    `json:"day"`
	Amount    string    `json:"amount"`
	Refunded  string    `json:"refunded"`
	State     string    `json:"state"` // open, refunded, paid, written_off or returned
	Ended     time.Time `json:"ended,omitzero"`
	Reference string    `json:"reference,omitempty"`
}

// Settlement ends an Irregular as paid, written_off or returned.
type Settlement struct {
	ID        string `json:"id"`
	As        string `json:"as"`
	Reference string `json:"reference"` // of the bank transfer or the written decision
}
