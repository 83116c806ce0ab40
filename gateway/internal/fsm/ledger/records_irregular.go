package ledger

// This file has the record and the command of irregular items: legs that ended differently from their decision.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
)

// Irregular is a leg for which the payer's account gave less than was confirmed, or gave money that was not confirmed.
// It can also be a refund that a closed account did not take.
type Irregular struct {
	ID        string // of the hold, or the reference of the refund
	Kind      string
	Peer      federation.Region // the other region; this one for a payment within the region
	Day       date.Date
	Amount    money.Amount
	Refunded  money.Amount
	End       string // empty while it is open
	Ended     time.Time
	Reference string // of the bank transfer or the written decision
}

// SettleIrregular ends an irregular item or corrects its end, if it is still as the operators saw it. It changes no
// account.
type SettleIrregular struct {
	Item      Irregular
	End       string
	Reference string
	Operator  string
}
