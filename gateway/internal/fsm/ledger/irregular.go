package ledger

// This file reads irregular items: shortfalls, claims, captures for cancelled payments, and money in suspense.

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/internal/fsm/state"
)

// The kinds of irregular items, and their ends. The words are part of the operators' API.
const (
	IrregularShortfall = "shortfall"         // the home could not take what the platform had confirmed
	IrregularClaim     = "claim"             // the home's operators had released the hold by force
	IrregularCancelled = "cancelled_capture" // the home's core system took money that was to be released

	EndRefunded   = "refunded"
	EndPaid       = "paid" // through the bank, outside the clearing rounds
	EndWrittenOff = "written_off"
	EndReturned   = "returned" // a suspense item, to its account
)

// The parts of state.KeyClearing that hold irregular items.
const (
	PartIrregular = "i" // day, hold → Irregular
	PartUnsettled = "o" // hold → Irregular, while it is open
)

// Irregulars visits the irregular items of the days that begin with prefix, such as a month or one day, in order.
func (v View) Irregulars(prefix string, visit func(*Irregular) bool) error {
	return state.Each(v.State, state.Key(state.KeyClearing, PartIrregular+prefix), visit)
}

// OpenIrregulars visits the irregular items that have not ended.
func (v View) OpenIrregulars(visit func(*Irregular) bool) error {
	return state.Each(v.State, state.Key(state.KeyClearing, PartUnsettled), visit)
}

// OpenIrregular reads a hold's irregular item. It returns nil if there is none, or if it has ended.
func (v View) OpenIrregular(holdID string) (*Irregular, error) {
	return state.Read[Irregular](v.State, state.KeyClearing, PartUnsettled+holdID)
}

// IrregularSuspense is the kind of a suspense item. Its ID is the reference of the return, and only the payer's region
// has it.
const IrregularSuspense = "suspense"

// SuspenseOwner returns the person number of the payer to whom a suspense item is owed, and when its hold or wallet
// began. Both are empty if a restore has lost them. A successor knows only the time.
func (v View) SuspenseOwner(i *Irregular) (string, time.Time, error) {
	h, err := v.Hold(i.HoldID())
	if h != nil {
		return h.Account, h.Placed, nil
	}
	g, failed := v.Grant(i.HoldID())
	if g == nil {
		if r, unread := v.FindInherited(i); r != nil || unread != nil {
			return "", IDTime(i.HoldID()), errors.Join(err, failed, unread)
		}
		return "", time.Time{}, errors.Join(err, failed)
	}
	return string(g.Payer), g.CreatedAt, err
}

// HoldID returns the hold that the item is about.
func (i *Irregular) HoldID() string { return (&PairMovement{ID: i.ID}).HoldID() }

// IsInSuspense reports whether a movement is a refund whose money this region has put into suspense.
func (v View) IsInSuspense(m PairMovement) (bool, error) {
	if !m.IsRefund() {
		return false, nil
	}
	r, err := v.Return(ReturnKey(m.HoldID(), m.RefundID()))
	return r != nil && r.InSuspense(), err
}

// MayBePaidOut reports whether a restore may have lost the payout of an open suspense item. No peer and no core system
// knows of payouts, and a lost refund can be requested again under another id. The doubt therefore covers every item
// whose hold is older than a restore.
func (v View) MayBePaidOut(i *Irregular) (bool, error) {
	_, began, err := v.SuspenseOwner(i)
	if err != nil {
		return false, err
	}
	history, err := state.Value[History](v.State, state.KeyMeta, MetaHistory)
	if err != nil || history.InRecovery() {
		return true, err
	}
	doubtful := false
	err = v.LostIntervals(func(l *LostInterval) bool {
		doubtful = !began.After(l.Until)
		return !doubtful
	})
	return doubtful, err
}

// The parts of the names of suspense items and their returns.
const (
	ReleaseSuffix      = "/r" // ends the ID of an item that comes from a hold and not from a refund
	SuspenseCallPrefix = "s-" // precedes the item's ID among the calls to the core system
	attemptSeparator   = "/b"
)

// SuspenseReturn reads the latest attempt to return an item, or nil.
func (v View) SuspenseReturn(item string) (*SuspenseReturn, error) {
	return state.Read[SuspenseReturn](v.State, state.KeyLife, PartReturned+item)
}

// IsPending reports whether the core system may still credit the account. The receiver may be nil.
func (r *SuspenseReturn) IsPending() bool { return r != nil && !r.Due.IsZero() }

// FormatReturnRef returns the core system's reference for an attempt to return a suspense item.
func FormatReturnRef(item string, attempt int) string {
	return item + attemptSeparator + strconv.Itoa(attempt)
}

// ParseReturnRef reverses FormatReturnRef. Any other reference is returned unchanged, with the attempt 0.
func ParseReturnRef(ref string) (string, int) {
	item, number, _ := strings.Cut(ref, attemptSeparator)
	if attempt, err := strconv.Atoi(number); err == nil && attempt > 0 {
		return item, attempt
	}
	return ref, 0
}

// IsSuspenseReturn reports whether an entry of the core system is a return that operators have approved.
func (v View) IsSuspenseReturn(m PairMovement) (bool, error) {
	item, attempt := ParseReturnRef(m.ID)
	if attempt == 0 {
		return false, nil
	}
	r, err := v.SuspenseReturn(item)
	return r != nil && (r.Done || r.IsPending()) && r.Attempt == attempt && r.Amount == m.Amount, err
}
