package ledger

// This file has the records and commands of net rounds, which list positions instead of lines.

import (
	"gongji/federation"
	"gongji/gateway/internal/domain/money"
)

// ClearingPosition is the sum of one party's lines in a round.
type ClearingPosition struct {
	Region                        federation.Region
	Payable, Receivable           money.Amount // gross, with all other parties
	LocalPayable, LocalReceivable money.Amount // the part with regions of the same province
	Digest                        [32]byte     // of the lines
	Agent                         bool         // the transfers of its province go through this region
}

// NetRound is the part of a round that replaces the lines of the other parties.
type NetRound struct {
	Positions []ClearingPosition // in the order of the region codes
	// Apart has the pairs and months, without days and amounts, that are left out because their regions disagree.
	// Everything else that is due between two parties is in the round.
	Apart []ClearingLine
	// PairTransfers and PairAmount are what the pairs would transfer without netting, according to the organizer.
	PairTransfers int
	PairAmount    money.Amount
}

// ConfirmRound binds this region to a net round permanently. The round's lines count as cleared from then on, and its
// transfers become payable when all parties have confirmed it.
type ConfirmRound struct{ Round Round }

// AddConfirmations adds verified signatures to a net round that this region has confirmed. Empty ones are skipped.
type AddConfirmations struct {
	ID         string
	First      int // the position of the party whose signature comes first
	Signatures []DaySignature
}
