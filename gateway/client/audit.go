package client

import "time"

// The lines of GET /admin/v1/audit: newline-delimited JSON, one AuditLine each, a whole region at one
// applied index, for the check of the money invariants from outside. No person stands in it:
// accounts, grants and payments are named by their ids. Amounts are whole fen (1/100 yuan), times UTC.
//
// Lines come in this order: rules, accounts, grants, movements (per account, in the order of their
// numbers), holds, payments, bills, refunds, days with their entries, rounds and settlements, transfers,
// unidentified bank entries, balances, uncleared amounts, alarms, recoveries, and one end.
// Days are written as 2026-12-31, in Beijing time.

// AuditLine is one line; exactly one field is set.
type AuditLine struct {
	Rules    *AuditRules    `json:"rules,omitempty"`
	Account  *AuditAccount  `json:"account,omitempty"`
	Grant    *AuditGrant    `json:"grant,omitempty"`
	Movement *AuditMovement `json:"movement,omitempty"`
	Hold     *AuditHold     `json:"hold,omitempty"`
	Payment  *AuditPayment  `json:"payment,omitempty"`
	Bill     *AuditBill     `json:"bill,omitempty"`
	End      *AuditEnd      `json:"end,omitempty"`

	Refund    *AuditRefund    `json:"refund,omitempty"`
	Day       *AuditDay       `json:"day,omitempty"`
	DayEntry  *AuditDayEntry  `json:"day_entry,omitempty"`
	Round     *AuditRound     `json:"round,omitempty"`
	Uncleared *AuditUncleared `json:"uncleared,omitempty"`
	Alarm     *AuditAlarm     `json:"alarm,omitempty"`
	Recovery  *AuditRecovery  `json:"recovery,omitempty"`
	Inherited *AuditInherited `json:"inherited,omitempty"`

	Transfer     *AuditTransfer  `json:"transfer,omitempty"`
	Unidentified *AuditBankEntry `json:"unidentified,omitempty"`
	Balance      *AuditBalance   `json:"balance,omitempty"`
}

// AuditAccount is a personal account, as the gateway's record and the core system have it.
type AuditAccount struct {
	Region      string `json:"region"`
	Account     string `json:"account"` // the region's own person number
	Opening     int64  `json:"opening"` // when the account was made
	Credits     int64  `json:"credits"` // since: contributions less own spending, corrections and what a closing paid out
	Captured    int64  `json:"captured"`
	Refunded    int64  `json:"refunded"`
	Balance     int64  `json:"balance"` // of the core system; not lowered by holds
	Held        int64  `json:"held"`    // in open holds
	YearOpening int64  `json:"year_opening"`
	Year        int    `json:"year"` // that YearOpening belongs to

	// FormerOpening is the highest opening balance that was in force in the year of CorrectedAt, until then.
	FormerOpening int64     `json:"former_opening,omitempty"`
	CorrectedAt   time.Time `json:"corrected_at,omitzero"`
}

// AuditMovement is one change of one account.
type AuditMovement struct {
	Account string    `json:"account"`
	Seq     uint64    `json:"seq"` // 1, 2, 3, … of its account
	At      time.Time `json:"at"`
	Kind    string    `json:"kind"` // hold, capture, release, refund, credit, spend, correct_up, correct_down, payout
	Ref     string    `json:"ref"`
	Amount  int64     `json:"amount"`
	Balance int64     `json:"balance"` // after it
	Held    int64     `json:"held"`    // after it
}

// AuditHold is the home's record of one leg.
type AuditHold struct {
	ID          string `json:"id"`
	PaymentID   string `json:"payment_id"`
	Origin      string `json:"origin"` // region of the payment
	GrantID     string `json:"grant_id"`
	Account     string `json:"account"`
	State       string `json:"state"` // of the hold's state table
	Asked       int64  `json:"asked"`
	Amount      int64  `json:"amount"` // placed
	Take        int64  `json:"take"`   // decided to capture
	Captured    int64  `json:"captured"`
	Refunded    int64  `json:"refunded"`  // of what was captured, as the log has it
	Refunding   int64  `json:"refunding"` // what refunds under way may still give back
	Year        int    `json:"year"`      // business year that its limits were checked in
	Purpose     string `json:"purpose"`
	VisitRegion string `json:"visit_region"`
	VisitID     string `json:"visit_id"`
	LimitedBy   string `json:"limited_by,omitempty"`
	Code        string `json:"code,omitempty"` // why it was declined
	// Unattributed marks a hold that a recovery has rebuilt without its payer's account.
	Unattributed bool `json:"unattributed,omitempty"`
	// CarriedOver is the part that was drawn from top-ups of earlier years. It does not count in the quota of Year.
	CarriedOver int64 `json:"carried_over,omitempty"`
	// Excess is the part that the wallet lacked after a restore or a correction. It counts in the quota of Year, and a
	// refund returns it before CarriedOver.
	Excess int64 `json:"excess,omitempty"`

	Checked   bool      `json:"checked"`             // its limits were checked: it counts from CheckedAt
	CheckedAt time.Time `json:"checked_at,omitzero"` // stamp of that entry
	PlacedAt  time.Time `json:"placed_at,omitzero"`
	EndedAt   time.Time `json:"ended_at,omitzero"` // the core confirmed its end
	DecideBy  time.Time `json:"decide_by,omitzero"`

	CoreState    string `json:"core_state,omitempty"` // none, open, captured, released, refused
	CoreHeld     int64  `json:"core_held"`
	CoreCaptured int64  `json:"core_captured"`
	CoreRefunded int64  `json:"core_refunded"`

	Returns []AuditReturn `json:"returns,omitempty"` // its refunds
}

// AuditReturn is the home's record of one refund of one leg.
type AuditReturn struct {
	RefundID string    `json:"refund_id"`
	Amount   int64     `json:"amount"`
	State    string    `json:"state"`              // requested, voiding, done, failed
	EndedAt  time.Time `json:"ended_at,omitzero"`  // what is done counts no more from here on
	Suspense bool      `json:"suspense,omitempty"` // it is done, and its money went to a suspense item
	Returned bool      `json:"returned,omitempty"` // operators have returned that item to the account
}

// Suspense returns the part of Refunded that went to suspense items, and not to the account.
func (h *AuditHold) Suspense() int64 {
	var sum int64
	for _, r := range h.Returns {
		if r.Suspense && !r.Returned {
			sum += r.Amount
		}
	}
	return sum
}

// ReturnedSuspense returns the part of Refunded that reached the account through suspense items. No wallet gets it.
func (h *AuditHold) ReturnedSuspense() int64 {
	var sum int64
	for _, r := range h.Returns {
		if r.Returned {
			sum += r.Amount
		}
	}
	return sum
}

// AuditPayment is the origin's record.
type AuditPayment struct {
	ID             string     `json:"id"`
	State          string     `json:"state"`
	Cause          string     `json:"cause,omitempty"` // why it is releasing or was released
	Amount         int64      `json:"amount"`
	SelfBorne      int64      `json:"self_borne"`
	OwnAccountPaid int64      `json:"own_account_paid"`
	Held           int64      `json:"held"`
	Confirmed      int64      `json:"confirmed"`
	Captured       int64      `json:"captured"`
	Refunded       int64      `json:"refunded"`
	BillKey        string     `json:"bill_key"` // equal for the payments of one bill
	Institution    string     `json:"institution"`
	VisitID        string     `json:"visit_id"`
	Created        time.Time  `json:"created"`
	DecideBy       time.Time  `json:"decide_by"`
	Legs           []AuditLeg `json:"legs"`
	Platform       string     `json:"platform,omitempty"`
	RequestID      string     `json:"request_id,omitempty"` // of the request that made it
	// RequestLost marks a payment that a recovery has rebuilt. It has no request and no bill until the platform retries.
	RequestLost bool `json:"request_lost,omitempty"`
}

// AuditLeg is the origin's record of one payer.
type AuditLeg struct {
	HoldID   string `json:"hold_id"`
	GrantID  string `json:"grant_id"`
	Region   string `json:"region"` // home of the payer
	State    string `json:"state"`
	Asked    int64  `json:"asked"`
	Amount   int64  `json:"amount"` // placed
	Share    int64  `json:"share"`  // of what was confirmed
	Captured int64  `json:"captured"`
	GivenUp  bool   `json:"given_up"` // not answered in time: released, whatever comes

	Refunded  int64 `json:"refunded"`
	Refunding int64 `json:"refunding"` // what refunds under way may still give back
}

// AuditRules is one version of the region's rules and from when it holds.
type AuditRules struct {
	AnnualShare string           `json:"annual_share"` // decimal, as 0.60
	Floor       int64            `json:"floor"`
	VisitLimits map[string]int64 `json:"visit_limits"` // by purpose
	From        time.Time        `json:"from"`
}

// AuditGrant is what a grant allows; 0 is no limit.
type AuditGrant struct {
	ID         string    `json:"id"`
	PerPayment int64     `json:"per_payment"`
	Annual     int64     `json:"annual"`
	Status     string    `json:"status"`
	Since      time.Time `json:"since,omitzero"` // these limits are in force; holds checked before had others

	Payer string `json:"payer,omitempty"` // the account that pays

	// Of a virtual limit: what is left of it, held from the account under a reference of the grant's own.
	Account  string `json:"account,omitempty"`
	Reserve  int64  `json:"reserve,omitempty"`
	Reserved int64  `json:"reserved,omitempty"` // what the core system holds of it

	Monthly  int64 `json:"monthly,omitempty"`
	Wallet   bool  `json:"wallet,omitempty"`    // the grant has a virtual limit, which may be empty
	ToppedUp int64 `json:"topped_up,omitempty"` // the sum of the top-ups that are done
	// Overdrawn is what recovered payments have spent from top-ups that a restore has lost.
	Overdrawn int64 `json:"overdrawn,omitempty"`
	// Uncovered is what the wallet has left in addition to Reserve, without a backing hold. It includes money that is
	// withheld because unattributed holds may have spent it.
	Uncovered int64 `json:"uncovered,omitempty"`
	// Returned is the sum of the wallet's returns in the payer's statement, and of one that waits for a recovery. It is
	// nil if the wallet ended before statements had such rows, and in the audit of release 0.3.0 or older.
	Returned *int64    `json:"returned,omitempty"`
	EndedAt  time.Time `json:"ended_at,omitzero"` // of the wallet; later refunds go directly to the account

	Imported *AuditImported `json:"imported,omitempty"`
}

// AuditImported is what an old system had paid under a grant that was imported from it.
type AuditImported struct {
	At          time.Time `json:"at"`
	Month       int       `json:"month"` // of the used amounts, as year*100 + month
	UsedYear    int64     `json:"used_year"`
	UsedMonth   int64     `json:"used_month"`
	BenefitYear int       `json:"benefit_year"`
	QuotaUsed   int64     `json:"quota_used"` // without the wallet's remainder
	// Excess is what payments had taken beyond a corrected remainder. Money that enters the wallet later settles it.
	// After a correction, At is the time of that correction.
	Excess int64 `json:"excess,omitempty"`
}

// AuditBill is what the payments of one bill hold or took together.
type AuditBill struct {
	Key  string `json:"key"`
	Used int64  `json:"used"`
}

// AuditRefund is the origin's record of a refund.
type AuditRefund struct {
	ID        string `json:"id"`
	PaymentID string `json:"payment_id"`
	State     string `json:"state"` // requested, done, failed
	Amount    int64  `json:"amount"`
	Platform  string `json:"platform"`
	RequestID string `json:"request_id"`
}

// AuditInherited is a refund that a region has put into suspense as the successor of the payer's home.
type AuditInherited struct {
	RefundID  string    `json:"refund_id"`
	HoldID    string    `json:"hold_id"`
	PaymentID string    `json:"payment_id"`
	Origin    string    `json:"origin"`
	Home      string    `json:"home"` // the region that has left
	Amount    int64     `json:"amount"`
	At        time.Time `json:"at"`
	InDoubt   bool      `json:"in_doubt"` // the home may have executed the refund too
}

// AuditAlarm is a money alarm.
type AuditAlarm struct {
	What string `json:"what"`
	ID   string `json:"id"`
	Peer string `json:"peer,omitempty"`
	Open bool   `json:"open"` // false once an operator has resolved it
	// Cleared marks an alarm that the gateway has resolved itself, because its cause was over.
	Cleared bool `json:"cleared,omitempty"`
}

// AuditRecovery is the interval that a restore may have lost. Changes from that interval exist only if a peer or the
// core system knew them.
type AuditRecovery struct {
	LostFrom  time.Time `json:"lost_from"`  // the time of the last entry that was restored
	LostUntil time.Time `json:"lost_until"` // when the recovery began
}

// AuditEnd closes the lines; an audit without it was cut off.
type AuditEnd struct {
	Index  uint64    `json:"index"`  // applied, that all lines belong to
	Digest string    `json:"digest"` // of the state there
	Stamp  time.Time `json:"stamp"`  // of the last entry

	Accounts  int `json:"accounts"`
	Movements int `json:"movements"`
	Holds     int `json:"holds"`
	Payments  int `json:"payments"`

	// Complete is false if refunds, days, rounds or alarms are missing, because the region is still converting its data.
	Complete bool `json:"complete,omitempty"`
	// BalanceMonth is the month of the balances, as 2026-12. It is empty unless Complete is true.
	BalanceMonth string `json:"balance_month,omitempty"`
	// Allocations says that a payer has alarms for late receipts. It is true if Complete is.
	Allocations bool `json:"allocations,omitempty"`
}
