package ledger

// This file has the commands and records of notices to platforms.

import (
	"time"

	"gongji/gateway/internal/domain/money"
)

// Bounds of notices.
const (
	NoticeLife   = 7 * 24 * time.Hour // a notice is kept so long, whether it was taken or not
	AddressesMax = 4                  // that one platform registers
	AllowedMax   = 16                 // beginnings of addresses that are allowed for one platform
)

// What a notice is about.
const (
	NoticePayment = "payment"
	NoticeRefund  = "refund"
	NoticeGrant   = "grant"
	NoticeMandate = "mandate"
	NoticePremium = "premium"
	// NoticeRecovery says that the region was restored. Changes between LostFrom and At may be lost.
	NoticeRecovery = "recovery"
)

// PlatformNotice is one change that a platform is told of. It names no person.
type PlatformNotice struct {
	Number    uint64 // 1, 2, 3, … of its platform
	At        time.Time
	Kind      string
	ID        string // of the payment, refund or grant; of the mandate also for a premium
	Status    string
	Code      string // why a refund or premium has failed or waits, or a grant has ended
	PaymentID string
	GrantID   string
	RequestID string
	BillID    string
	Amount    money.Amount  // held while a payment is held; else captured, refunded or paid so far
	Year      int           // that a premium insures
	Lost      *LostInterval `record:"rare"`
}

// NoticeFeed counts the notices of one platform.
type NoticeFeed struct {
	Forgotten uint64 // number of the last one that is deleted
	Last      uint64
	Due       time.Time // the deadline that stands in the state
	// Skipped has one range for each recovery. The slice is replaced and never changed.
	Skipped []SkippedNumbers `record:"rare"`
}

// SkippedNumbers are the numbers above After, up to Last, that no notice has.
type SkippedNumbers struct{ After, Last uint64 }

// Subscription says where the notices of one platform may go, and where they do.
type Subscription struct {
	Allowed   []string // by the region's officers: each address, and those below it
	Receivers []Receiver
	Kinds     []string `record:"rare"` // the optional kinds that the platform has enabled
}

// Receiver is one address of a platform, and how far it has come.
type Receiver struct {
	URL string
	// Begun is when it was registered, or an operator had it tried again. A Delivery that began before does not count.
	Begun      time.Time
	Taken      uint64 // number of the last notice that it has taken
	Missed     uint64 // how many were deleted before it took them
	Failure    string // why it does not take the next ones
	FailsSince time.Time
	Before     uint64 // notices up to this number are from before its time: they count as taken, and were never sent
}

// AllowAddress lets a platform register an address, and those below it. With Withdraw it takes that back, and removes
// the addresses that were registered by it.
type AllowAddress struct {
	Platform string
	URL      string
	Withdraw bool
}

// SetAddresses replaces the addresses of the request's platform. A new one gets the notices from now on.
type SetAddresses struct {
	Request Request
	URLs    []string
}

// SetNoticeKinds replaces the optional kinds of notice that are written for the request's platform.
type SetNoticeKinds struct {
	Request Request
	Kinds   []string
}

// Delivery says that a receiver has taken the notices from First to Last, or why it has not.
type Delivery struct {
	Platform    string
	URL         string
	Begun       time.Time // the Receiver's
	First, Last uint64
	Failure     string
}

// RetryNotices has a platform's receivers called at once.
type RetryNotices struct {
	Platform string
	URL      string // empty: all
	From     uint64 // they get the notices from this number on again; 0: those that they have not taken
}

// LostInterval is the time from which a restored region may lack changes.
type LostInterval struct{ From, Until time.Time }
