package ledger

// This file has the commands and records that concern recovered holds whose grant is not known.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
)

// AttributionsMax is how many holds one approval can attribute. The approver sees all of them.
const AttributionsMax = 200

// AttributeHolds attributes several holds with one approval.
type AttributeHolds struct{ List []AttributeHold }

// RebuildNotes brings one page of what a source has stored about holds and refunds. It follows their Rebuild.
type RebuildNotes struct {
	Generation uint64
	Holds      []HoldNote
	Refunds    []RefundNote
	Wallets    []WalletNote
	Ends       []GrantEndNote
}

// GrantEndNote is a request of a beneficiary's home to end a grant. That home may send it at any time, so it needs no
// proof.
type GrantEndNote struct {
	Peer      federation.Region
	GrantID   string
	Renounced bool
	Event     string // if the beneficiary's insurance has ended
}

// WalletNote is what a core system shows about a wallet's backing holds in the lost interval.
type WalletNote struct {
	GrantID string
	Settled bool        // no backing hold was about to replace others
	Placed  []CoverHold // since the backup; each may have been a top-up
	// Unreleased has the holds of a lost wallet that the core system has failed to release.
	Unreleased []CoverHold
}

// HoldNote is what a core system, or this region's response to a peer, shows about the payer and the bill of a hold.
type HoldNote struct {
	ID      string
	GrantID string // empty unless the core system stores notes
	Bill    string // the tag of the bill, for a payment of this region
	// Balances are the balances that the hold's account may have now, according to the core system's entries.
	Balances []LastBalance
	Accounts []string // the payers who have one of those balances, or AnyPayer or LaterPayer
	// Payer and PayerName are the masks that this region has sent to the hold's origin.
	Payer, PayerName string
	WalletHome       string // the beneficiary's home, if its ticket shows that the grant may be a wallet
}

// LastBalance is the balance of an account after its last entry.
type LastBalance struct{ Amount money.Amount }

// RefundNote is the tag of the request that made a refund of this region.
type RefundNote struct{ ID, Tag string }

// HoldDoubt is what is known about an unattributed hold.
type HoldDoubt struct {
	Counted  DoubtSum
	GrantID  string       // that a source has named
	Patient  string       // the person number that a retry has shown
	Taken    money.Amount // from the account so far; Balances follow it
	Balances []LastBalance
	Accounts []string // that were seen with one of the Balances, or with the Masks
	Masks    string   // a digest of the payer's masks, if a peer has returned them
	// WalletHome is as in HoldNote.
	WalletHome string
	Resolved   time.Time // when operators resolved the hold's alarm; zero while it is open
	// WasResolved stays set if a capture opens the alarm again.
	WasResolved bool
}

// DoubtSum is what unattributed holds use.
type DoubtSum struct {
	Used money.Amount // by those whose grant is not known, or is lost and has no tag
	Open money.Amount // the part of Used whose alarms operators have not resolved
	// Named is used by those whose wallet is lost and has a tag. It concerns only a wallet that replaces that one.
	Named money.Amount
}

// DoubtTotal adds up all holdDoubts.
type DoubtTotal struct {
	Sum DoubtSum
	// GapMax is the largest gap of a wallet. Above it, a change of the sum affects no wallet.
	GapMax money.Amount
}

// WalletDoubt describes a wallet whose backing holds changed in the lost interval.
type WalletDoubt struct {
	Cover CoverFacts // as the core system has shown it
	Drawn money.Amount
	Fresh bool // Gap does not reflect Cover yet
	// Gap is what the wallet would have according to the known holds, less what the core system held for it. It is
	// negative if top-ups were lost.
	Gap      money.Amount
	Withheld money.Amount // taken out of the wallet
	Years    []YearAmount // of Withheld, as in HoldRecord.DrawnYears
	Settled  bool         // as in WalletNote
	Placed   []CoverHold  // as in WalletNote, without those that a top-up has repeated
	Since    time.Time    // the start of the first lost interval that Gap covers
}
