package ledger

// This file delays the ends of grants while operators enter lost life events again.
//
// A grant from after the backup may follow the withdrawal of a death, or a move back. The person is marked as departed
// until that event has been entered again. The mark makes the grant unusable, but must not end it yet.

import (
	"math"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/state"
)

// lostEventsWindow is how long after a recovery operators may still be entering lost events again.
const lostEventsWindow = 24 * time.Hour

// MayLackEvents reports whether operators may still be entering the life events that a restore has lost.
func (h History) MayLackEvents(now time.Time) bool {
	return h.InRecovery() || now.Before(h.Finished.Add(lostEventsWindow))
}

// awaitsLostEvents is true after the recovery only while a peer has not been read, because the events are rejected
// until such a recovery is finished. If that peer does not return, the daily check ends the grants.
func (x *tx) awaitsLostEvents() bool {
	h := &x.History
	return x.Format >= FormatRoutine && (h.InRecovery() || len(h.Pending) > 0) && h.MayLackEvents(x.Now)
}

// delaysEnd reports whether the end of a person's grant has to wait, and notes the person for endDelayedGrants.
func (x *tx) delaysEnd(no string, isAfterBackup bool) bool {
	if !isAfterBackup || !x.awaitsLostEvents() || x.departureEvent(no) == "" {
		return false
	}
	x.Set(state.Key(state.KeyRecovery, partDelayedEnd+no), nil)
	return true
}

func (x *tx) delaysPayerEnd(g *GrantRecord) bool {
	return g != nil && !g.Status.Final() && x.delaysEnd(string(g.Payer), g.CreatedAt.After(x.History.LostFrom))
}

func (x *tx) delaysBeneficiaryEnd(rec *IndexRecord) bool {
	backupEnd := x.History.LostFrom
	if rec.PayerRegion != string(x.Self) { // another clock has dated the grant
		backupEnd = x.History.EarliestLoss(x.Format)
	}
	return x.delaysEnd(rec.Beneficiary, rec.Entry.CreatedAt.After(backupEnd))
}

// endDelayedGrants ends the grants of the people who are still marked when no more lost events are expected.
func (x *tx) endDelayedGrants(now time.Time) {
	if x.Format < FormatRoutine || x.awaitsLostEvents() {
		return
	}
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyRecovery, partDelayedEnd), "", math.MaxInt) {
		x.Delete(state.Key(state.KeyRecovery, key))
		if no := key[len(partDelayedEnd):]; x.departureEvent(no) != "" {
			x.endGrantsOfDeparted(now, no)
			x.deliverLocal(now) // the queue stays short
		}
	}
}

// isDepartureRebuilt reports whether a recovery has marked a person of the Book whose move or death has not been
// entered again yet. The changes of status that came before that event can then still be entered again.
func (x *tx) isDepartureRebuilt(no string) bool {
	if x.Format < FormatRoutine || !x.History.MayLackEvents(x.Now) || x.departureEvent(no) == "" {
		return false
	}
	account, known := x.bookAccount(no)
	return known && account.Status != adapters.StatusTerminated
}
