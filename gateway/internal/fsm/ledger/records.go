package ledger

// This file defines the records of payments, holds, persons and links as they stand in the state. The other
// records_*.go files define the rest.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/support/record"
)

// PaymentRecord is a payment as its origin keeps it.
type PaymentRecord struct {
	payment.Payment
	Request     Request
	Beneficiary Person
	Persons     PersonBundle
	Credential  string
	Institution string
	InstKind    string
	Purpose     policy.Purpose
	VisitID     string
	VisitDate   date.Date
	Bill        payment.Bill
	Ticket      []byte
	Counted     money.Amount // what stands in the bill's record for this payment
	Due         time.Time    // the deadline that stands in the state
	Premium     string       // the PremiumRecord that it pays
	Refunds     int          // how many refunds it has
	// DecideWithin is how long the platform may think, by its request; a completion without its own has the same.
	DecideWithin time.Duration
	StateChanges []StateChange
	Listing      *Listing         `record:"rare"` // nil until the payment stands in its platform's lists
	Recovery     *PaymentRecovery `record:"rare"`
	InsuredYear  int              `record:"rare"` // of a premium; 0 if the home derives it from Created
	Causes       []DeclineCause   `record:"rare"` // at most one for each of the Declines
	Reversal     *Reversal        `record:"rare"` // nil unless the platform has reversed its request
	// Repaid is what operators have returned to the payers in another way. No refund can begin after that, because it
	// might return the same money again.
	Repaid money.Amount `record:"rare"`
}

// DeclineCause explains why a grant was declined with region_unreachable.
type DeclineCause struct {
	GrantID string
	Cause   code.Cause
}

// CauseOf returns the cause of a decline, or "" if none is known.
func (p *PaymentRecord) CauseOf(d payment.Decline) code.Cause {
	for _, c := range p.Causes {
		if c.GrantID == d.GrantID && d.Code == code.RegionUnreachable {
			return c.Cause
		}
	}
	return ""
}

// HoldRecord is a hold as the payer's home keeps it.
type HoldRecord struct {
	hold.Hold
	Account      string // person number of the payer
	Beneficiary  string // person number
	Purpose      policy.Purpose
	Institution  string
	VisitID      string
	Year         int // the benefit year that it counts in: of the stamp that checked it
	Payer        string
	PayerName    string
	CheckedAt    time.Time
	Counted      money.Amount // what stands in the records of use for this hold
	Open         money.Amount // what stands in the account's open holds for this hold (only with InCore)
	InCore       bool         // its account is kept by the core system
	Due          time.Time    // the deadline that stands in the state
	Verdict      *Verdict     // the decision of the rules; nil before it, or where there was nothing to decide
	Void         bool         // nothing came of its payment: it stands in no statement
	Posted       uint64       // a bit for each kind of movement in the statement, and one for each in the feed
	StateChanges []StateChange
	Unsecured    bool // the core outside knows no holds: the payer can spend what is held
	// Month is the calendar month that it counts in, as year*100 + month. It is 0 for a hold from before FormatWallet.
	Month int
	// DrawnYears has the benefit years of the wallet money that it still uses, newest first. It is empty if all of that
	// money is from the wallet's first year.
	DrawnYears []YearAmount
	// InstitutionName is the name that the visit region has sent. It is empty if that region sent none.
	InstitutionName string
	// QuotaYears has the benefit years of the top-ups that it was drawn from, newest first. What it uses counts in these
	// years, and any rest in Year. It is empty before FormatRoutine, and if all of the money is from Year.
	QuotaYears []YearAmount
	// UsedBill is what the grant had given to the same bill, according to the visit region. It is 0 before FormatResults.
	UsedBill money.Amount
}

// Walk implements record.Record.
func (h *HoldRecord) Walk(c *record.Coder) {
	walkHold(c, &h.Hold)
	record.Str(c, &h.Account)
	record.Str(c, &h.Beneficiary)
	record.Str(c, &h.Purpose)
	record.Str(c, &h.Institution)
	record.Str(c, &h.VisitID)
	record.Int(c, &h.Year)
	record.Str(c, &h.Payer)
	record.Str(c, &h.PayerName)
	c.Time(&h.CheckedAt)
	record.Int(c, &h.Counted)
	record.Int(c, &h.Open)
	c.Bool(&h.InCore)
	c.Time(&h.Due)
	record.Opt(c, &h.Verdict)
	record.Int(c, &h.Refunded)
	record.Int(c, &h.Refunding)
	c.Bool(&h.Void)
	c.U64(&h.Posted)
	record.List(c, &h.StateChanges)
	hasQuotaYears := len(h.QuotaYears) > 0 || h.UsedBill != 0 || c.IsReading()
	hasWalletFields := h.Month != 0 || len(h.DrawnYears) > 0 || h.InstitutionName != "" || hasQuotaYears
	if h.Unsecured || hasWalletFields {
		c.Bool(&h.Unsecured)
	}
	if hasWalletFields {
		record.Int(c, &h.Month)
		record.List(c, &h.DrawnYears)
	}
	if h.InstitutionName != "" || hasQuotaYears {
		record.Str(c, &h.InstitutionName)
	}
	if hasQuotaYears {
		record.List(c, &h.QuotaYears)
	}
	if h.UsedBill != 0 || c.IsReading() {
		record.Int(c, &h.UsedBill)
	}
}

func walkHold(c *record.Coder, h *hold.Hold) {
	record.Str(c, &h.ID)
	record.Str(c, &h.PaymentID)
	record.Str(c, &h.Origin)
	record.Str(c, &h.GrantID)
	record.Int(c, &h.State)
	record.Int(c, &h.Asked)
	record.Int(c, &h.Amount)
	record.Int(c, &h.Take)
	record.Int(c, &h.Captured)
	record.Str(c, &h.LimitedBy)
	record.Str(c, &h.Code)
	record.Str(c, &h.Act)
	c.Time(&h.DecideBy)
	c.Time(&h.Placed)
	c.Time(&h.Ended)
	c.Bool(&h.Checked)
	record.Strs(c, &h.Forced)
	c.Bool(&h.ByForce)
	record.Int(c, &h.Wait)
	c.Time(&h.WakeAt)
}

// UseRecord is what is used of one limit: open holds of an account, an account's or grant's year, an account's visit.
type UseRecord struct{ Used money.Amount }

// BillRecord is what the payments of one bill take of it.
type BillRecord struct {
	Used money.Amount
	// First is the IDWithTime of one of its payments, which has no key under state.KeyByBill.
	First string
	// Padded lists the used bills whose IDs are this one with spaces around it, from FormatRoutine on.
	Padded []string
}

// IsEmpty reports whether the record has nothing that must be stored.
func (b *BillRecord) IsEmpty() bool { return b.Used == 0 && b.First == "" && len(b.Padded) == 0 }

// Walk implements record.Record. A record without First keeps the bytes that it had before FormatHistory.
func (b *BillRecord) Walk(c *record.Coder) {
	record.Int(c, &b.Used)
	if b.First != "" || len(b.Padded) > 0 || c.IsReading() {
		record.Str(c, &b.First)
	}
	if len(b.Padded) > 0 || c.IsReading() {
		record.Strs(c, &b.Padded)
	}
}

// Kinds of what a request has made or changed. The words stand in the state.
const (
	RequestResultPayment = "payment"
	RequestResultGrant   = "grant"
	RequestResultOrder   = "order"

	RequestResultMandate  = "mandate"  // one that was made
	RequestResultMandates = "mandates" // of the grant whose mandates were ended
	RequestResultRefund   = "refund"

	RequestResultAddresses = "addresses" // for notices
	RequestResultClosed    = "closed"    // nothing: the ID was closed before it had a payment
)

// RequestRecord remembers a platform's request.
type RequestRecord struct {
	Digest [32]byte
	Result string // what it made or changed
	ID     string
	At     time.Time
	// Resolved is Request.Resolved.
	Resolved *ResolvedDigest `record:"rare"`
	// Closing is nil unless the request has a final result other than "paid".
	Closing *Closing `record:"rare"`
}

// PersonRecord is a person that the region knows by number.
type PersonRecord struct {
	Name          [32]byte // token of number and name
	Sealed        []byte
	MaskedNumber  string
	MaskedName    string
	Region        string
	InBook        bool           // has an account in the region's Book
	Renumbered    *Renumbering   `record:"rare"`
	FormerOpening *FormerOpening `record:"rare"`
}

// TokenRecord names the person of a token.
type TokenRecord struct{ Person string }

// PairRecord names the grant between two persons that is neither revoked nor ended.
type PairRecord struct{ GrantID string }

// LinkRecord is the state of the link with one peer: both directions. NextOffset is a position in the peer's pair
// topic, which releases until 0.6.0 read.
type LinkRecord struct {
	Out        federation.Out
	In         federation.In
	NextOffset int64
	Protocol   uint16
	NewEpoch   uint64 // with which the peer has restarted the link; set until ResumeLink
	// AckForked is the epoch of Out in which the peer acknowledged other content than was sent. Its acks in that epoch do
	// not count any more.
	AckForked uint64
	// Recovery is the link's recovery after a restart; it stays when that is over.
	Recovery *LinkRecovery
}

// Differs reports whether the two sides have different histories of what this region sent.
func (l *LinkRecord) Differs() bool { return l.AckForked != 0 && l.AckForked == l.Out.Epoch }

// OutMessage waits in the outbox until its receiver's log has it, and is evidence from then on. Its persons are sealed.
type OutMessage struct {
	Chain   [federation.HashSize]byte
	Body    []byte
	Persons *PersonBundle
	At      time.Time
}

// Receipt is a peer's signed acknowledgement that its log has everything up to a number of this region's, with this
// content. It stands under the number that it acks. Header and Signature are empty where the parcel that brought the
// ack had messages too and is kept as Evidence, which Epoch and First identify.
type Receipt struct {
	At           time.Time
	From         uint64 // the first number that it is new for
	Header       []byte
	Signature    []byte
	Epoch, First uint64
	Forked       bool // it acknowledges other content than was sent: proof that the two sides differ
}

// Evidence is what a peer signed, kept as it came: the parcel with the messages that were applied from it.
type Evidence struct {
	At     time.Time
	Parcel Parcel
}

// HasForeignLeg reports whether a payer of another region was asked.
func (p *PaymentRecord) HasForeignLeg() bool {
	for _, leg := range p.Legs {
		if leg.Region != string(RegionOfID(p.ID)) {
			return true
		}
	}
	return false
}
