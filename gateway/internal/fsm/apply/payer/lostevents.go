package payer

// This file delays the ends of grants while operators enter lost life events again.
//
// A grant from after the backup may follow the withdrawal of a death, or a move back. The person is marked as departed
// until that event has been entered again. The mark makes the grant unusable, but must not end it yet.

import (
	"gongji/adapters"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// AwaitsLostEvents is true after the recovery only while a peer has not been read, because the events are rejected
// until such a recovery is finished. If that peer does not return, the daily check ends the grants.
func AwaitsLostEvents(x *journal.Tx) bool {
	h := &x.History
	return !x.ReplaysBefore(ledger.FormatRoutine) && (h.InRecovery() || len(h.Pending) > 0) && h.MayLackEvents(x.Now)
}

// delaysEnd reports whether the end of a person's grant has to wait, and notes the person for endDelayedGrants.
func delaysEnd(x *journal.Tx, no string, isAfterBackup bool) bool {
	if !isAfterBackup || !AwaitsLostEvents(x) || DepartureEvent(x, no) == "" {
		return false
	}
	x.Set(state.Key(state.KeyRecovery, ledger.PartDelayedEnd+no), nil)
	return true
}

func delaysPayerEnd(x *journal.Tx, g *ledger.GrantRecord) bool {
	return g != nil && !g.Status.Final() && delaysEnd(x, string(g.Payer), g.CreatedAt.After(x.History.LostFrom))
}

func delaysBeneficiaryEnd(x *journal.Tx, rec *ledger.IndexRecord) bool {
	backupEnd := x.History.LostFrom
	if rec.PayerRegion != string(x.Self) { // another clock has dated the grant
		backupEnd = x.History.EarliestLoss(x.Format)
	}
	// A grant with a rank has no known time, unless the backup says when it was imported.
	isUndated := !x.ReplaysBefore(ledger.FormatTakeover) && rec.Entry.Rank() > 0
	if !x.ReplaysBefore(ledger.FormatResults) && rec.Imported != 0 && rec.Imported <= x.History.LostFrom.UnixMicro() {
		isUndated = false
	}
	return delaysEnd(x, rec.Beneficiary, rec.Entry.CreatedAt.After(backupEnd) || isUndated)
}

// isDepartureRebuilt reports whether a recovery has marked a person of the Book whose move or death has not been
// entered again yet. The changes of status that came before that event can then still be entered again.
func isDepartureRebuilt(x *journal.Tx, no string) bool {
	if x.ReplaysBefore(ledger.FormatRoutine) || !x.History.MayLackEvents(x.Now) || DepartureEvent(x, no) == "" {
		return false
	}
	account, known := x.BookAccount(no)
	return known && account.Status != adapters.StatusTerminated
}
