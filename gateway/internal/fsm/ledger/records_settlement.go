package ledger

// This file has the records and commands with which a member keeps its deposits and the center's settlements.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
)

// SettlementHead is one link of the center's chain. Its transfers follow from its positions and routes.
type SettlementHead struct {
	Number    int       // from 1
	Month     date.Date // the last one of which it may have days
	Previous  [32]byte
	Center    federation.Region
	Epoch     int // in which it was closed
	CutOff    time.Time
	Positions []ClearingPosition // in the order of the region codes
	Routes    []SettlementRoute  // in the same order, for the regions that do not pay the center directly
	// PairTransfers and PairAmount are what the pairs would transfer without netting, according to the center.
	PairTransfers int
	PairAmount    money.Amount
}

// SettlementRoute names a region's agent, or the successor that takes over its position.
type SettlementRoute struct {
	Region, Via federation.Region
	Left        bool
}

// SignedHead is a center's signature of a settlement's digest. A later center signs the last settlement again.
type SignedHead struct {
	Number int
	Month  date.Date
	Digest [32]byte
	Center federation.Region
	Epoch  int
	By     DaySignature
}

// Vote is a member's signed statement that it has stored a settlement.
type Vote struct {
	Region federation.Region
	By     DaySignature
}

// Certificate has the votes of a majority. It makes a settlement and all earlier ones final.
type Certificate struct {
	Number int
	Digest [32]byte
	Epoch  int
	Votes  []Vote // in the order of the region codes
}

// Settlement is a head with what this region has found out about its own extract.
type Settlement struct {
	Head     SettlementHead
	Digest   [32]byte
	Lines    []ClearingLine // this region's, or those of its receipts while Matched is false
	Matched  bool           // Lines has the digest of this region's position
	Checked  bool
	Fault    string // what the check has found
	Accepted bool   // by two operators, despite the fault
	// Verified lists the regions that have left and whose own transfers this region has checked, as their successor.
	Verified []federation.Region
}

// Membership says how far this region has followed the center.
type Membership struct {
	Epoch     int // this region votes in no older one
	Token     int64
	Ready     bool              // a majority and this region's agent can take part, so new days go to the center
	Agent     federation.Region // for which Ready holds
	Recovery  time.Time         // History.Began when this region last had the center's whole chain
	Last      int               // the number of the last stored settlement
	Certified int               // the number of the last final one
}

// OwnDeposit is the version of a day that the center settles, as far as this region knows.
type OwnDeposit struct {
	Deposit Deposit
	Receipt DepositReceipt
}

// WaitingDays has the deposits of one pair and month that are in no final settlement, as bits of ClearingLine.Days.
type WaitingDays struct {
	Peer     federation.Region
	Month    date.Date
	Days     uint64
	Receipts uint64 // those that need not be sent again in Epoch
	Epoch    int
}

// SignedText is a text with one region's signature.
type SignedText struct {
	Text   string
	Region federation.Region
	By     DaySignature
}

// Dispute is what this region holds against a center. Its ID is that of its alarm.
type Dispute struct {
	ID     string
	Month  date.Date
	Fault  string
	Center federation.Region
	Peer   federation.Region // of the first day that is concerned, if there is one
	Day    date.Date
	Proofs []SignedText
}

// RouteDay binds this region to the center for one day, before it hands out a signature that says so.
type RouteDay struct {
	Peer federation.Region
	Day  date.Date
}

// JoinEpoch promises to follow one start of an epoch and no older epoch.
type JoinEpoch struct {
	Epoch int
	Token int64
	// Synced says that this region has the center's whole chain. Ready and Agent count only with it.
	Synced bool
	Ready  bool
	Agent  federation.Region
}

// KeepDeposits stores verified deposits and receipts. With Operator, it has one correction that two operators approved.
type KeepDeposits struct {
	Deposits []OwnDeposit
	Operator string
	// Inherited has open days between two regions that have left, which this region keeps as the successor of one.
	Inherited []Deposit
}

// KeepHead stores a verified settlement that follows the stored ones, or replaces those that are not final.
type KeepHead struct {
	Head   SettlementHead
	Signed SignedHead
	Epoch  int  // of the signature on the chain's last head
	Last   bool // this is that head
	Forced bool // a certificate or a majority's reports stand behind the chain
}

// Certify stores a verified certificate.
type Certify struct{ Certificate Certificate }

// CheckSettlement stores the result of comparing this region's extract with its own days.
type CheckSettlement struct {
	Number   int
	Digest   [32]byte
	Lines    []ClearingLine
	Matched  bool
	Dispute  *Dispute // nil if the extract is right
	Verified []federation.Region
}

// AcceptSettlement makes this region's transfers of a disputed settlement payable.
type AcceptSettlement struct {
	ID       string
	Number   int
	Fault    string // as the operators saw it
	Operator string
}

// KeepDispute stores the proof that the center has shown two histories, and raises its alarm.
type KeepDispute struct{ Dispute Dispute }
