package ledger

// This file has the records and commands about a core system that has lost confirmed movements.

import (
	"time"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

const (
	// MetaCoreLoss is the key of the CoreLoss under state.KeyMeta.
	MetaCoreLoss = "coreloss"
	// InterruptedRepair is a reference that no core system has. As CoreLoss.Lacks, it keeps a region stopped whose
	// repair could not be finished.
	InterruptedRepair = "interrupted-repair"
	// RepairsMax is how many repairs the state remembers.
	RepairsMax = 64
	// IrregularCoreLoss is the kind of an irregular item for a capture or refunds that a repair could not repeat. Only
	// the payer's region has it. Amount is the missing capture, and Refunded is the sum of the missing refunds.
	IrregularCoreLoss = "core_lacks"
	// CaptureSuffix follows a hold's ID in the reference of its capture, and in the ID of such an item.
	CaptureSuffix = "/c"
)

// CoreLoss is what the region knows about losses of its core system. It is empty before FormatBills.
type CoreLoss struct { //nolint:recvcheck // InForce returns it by value, and only the generated Walk changes it
	Revision uint64 // counts the changes of this record
	// Lacks is what the leader has not found. It stops all calls until the core system has it again, a repair begins, or
	// operators accept the loss with new_core.
	Lacks CoreMark
	// Changed is the latest time at which the region may have changed its core system, so that older holds can be
	// missing although nothing was lost. The upgrade to FormatBills counts, because nothing is known about the time
	// before it.
	Changed  time.Time
	Accepted time.Time    // the last use of new_core
	Repairs  []CoreRepair // oldest first
	// IsRecovering means that a recovery has continued in spite of Lacks, because a repair can follow it. It lasts
	// until that repair has ended.
	IsRecovering bool `record:"rare"`
}

// CoreRepair is one approved run of gateway core repair.
type CoreRepair struct {
	Since time.Time // nothing older is repeated
	Began time.Time
	Ended time.Time // zero while it runs
}

// LastRepair returns the zero value if there has been none.
func (l CoreLoss) LastRepair() CoreRepair {
	if len(l.Repairs) == 0 {
		return CoreRepair{}
	}
	return l.Repairs[len(l.Repairs)-1]
}

// LastDecision returns when operators last began a repair, or accepted a loss.
func (l CoreLoss) LastDecision() time.Time { return Latest(l.LastRepair().Began, l.Accepted) }

// IsRepairing reports whether a repair is running.
func (l CoreLoss) IsRepairing() bool { return len(l.Repairs) > 0 && l.LastRepair().Ended.IsZero() }

// LeavesToRepair reports whether a repair that has not begun yet will repeat the movements that a recovery records.
func (l CoreLoss) LeavesToRepair() bool { return l.IsRecovering && !l.IsRepairing() }

// LastExcuse returns the time before which a movement can be missing from the core system although nothing is lost.
func (l CoreLoss) LastExcuse() time.Time { return Latest(l.Changed, l.Accepted) }

// CoreLack reads the open or ended item of the kind IrregularCoreLoss of a hold, or nil.
func (v View) CoreLack(holdID string) (*Irregular, error) {
	return state.Read[Irregular](v.State, state.KeyLife, PartCoreLack+holdID)
}

// RepairCore begins a repair. The fields after Decided only tell the approvers what the comparison has found.
type RepairCore struct {
	Since   time.Time
	Decided time.Time // CoreLoss.LastDecision at the time of the comparison

	Holds, Captures, Releases, Refunds, Premiums, Wallets LostSum
	// Unrepeatable counts the holds that get an alarm whatever their accounts have. Older is when the oldest of those
	// that lack a movement from before Since was placed, or zero.
	Unrepeatable LostSum
	Older        time.Time
	Examples     []LostMovement
	// IsAcrossYears means that a benefit year has begun in the period, so that opening balances may be wrong.
	IsAcrossYears bool
}

// LostSum counts movements of one kind.
type LostSum struct {
	Count  int
	Amount money.Amount
}

// Add counts a movement, unless its amount is zero.
func (s *LostSum) Add(amount money.Amount) {
	if amount > 0 {
		s.Count++
		s.Amount += amount
	}
}

// LostMovement names a hold that the core system lacks, or has in an earlier state.
type LostMovement struct {
	Ref    string
	Amount money.Amount
	At     time.Time
}

// ReportRepair is the result of one page of a repair. It counts only while the same repair runs.
type ReportRepair struct {
	Revision uint64
	Gaps     []CoreGap // one for each hold or premium that differed, also if it no longer does
	Covers   []CoverFacts
	Closed   []string // the keys of repeated refunds that a closed account has rejected
	Newest   CoreMark // becomes the mark when the repair is done
	Done     bool
}

// CoreGap is the difference between the log and the core system for one hold or premium.
type CoreGap struct { //nolint:recvcheck // Only the generated Walk changes it.
	Ref     string
	Hold    money.Amount // of an open hold, that is not held
	Capture money.Amount // that is not debited
	Release money.Amount // that is still held
	Refunds money.Amount // that are not credited
	// Other is a contradiction, the money of a suspense item whose release is lost, or a premium.
	Other money.Amount
}

// IsEmpty reports whether the two agree.
func (g CoreGap) IsEmpty() bool { return g == CoreGap{Ref: g.Ref} }

// Amount returns by how much the account is wrong. A missing refund cancels out a missing capture.
func (g CoreGap) Amount() money.Amount {
	return max(g.Capture-g.Refunds, g.Refunds-g.Capture) + g.Hold + g.Release + g.Other
}
