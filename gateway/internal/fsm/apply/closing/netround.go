package closing

// This file confirms net rounds, and makes them payable when the last confirmation arrives.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// isAcceptable reports whether operators may make a round payable. A net round needs all confirmations, and lines that
// add up to this region's position, because those lines then count as cleared.
func isAcceptable(x *journal.Tx, r *ledger.Round) bool {
	p, sum := r.FindPosition(x.Self), ledger.SumPosition(x.Self, r.Lines)
	return p == nil || len(r.ListMissing()) == 0 && p.Payable == sum.Payable && p.Receivable == sum.Receivable
}

// admitUnpledged reports whether this region may confirm a round to which it is not pledged. If its pledge has lapsed,
// further days may have closed since then, and the organizer has already been charged for the wait.
func admitUnpledged(x *journal.Tx, now time.Time, r *ledger.Round) bool {
	if !x.ReplaysBefore(ledger.FormatCenter) {
		key := ledger.PartLapsed + string(r.Organizer)
		old := state.Load[ledger.Round](x.State, state.KeyClearing, key)
		outdated := func(l ledger.ClearingLine) bool { return isOutdated(x, l) }
		if old != nil && old.ID == r.ID && slices.Equal(old.Lines, r.Lines) && !slices.ContainsFunc(r.Lines, outdated) {
			x.Remove(state.KeyClearing, key)
			return true
		}
	}
	return r.Organizer != x.Self && areDue(x, r.Lines) && beginWait(x, now, r.Organizer)
}

// isOutdated reports whether a part of a line is no longer due. An adjustment has no days, so it must be unchanged.
func isOutdated(x *journal.Tx, l ledger.ClearingLine) bool {
	due, err := x.View().ListDue(x.Self, l.FindPeer(x.Self), l.Month, l.Month)
	x.Fail(err)
	return !slices.ContainsFunc(due, func(d ledger.ClearingLine) bool {
		return d == l || l.Days != 0 && d.Days != l.Days && d.Days&l.Days == l.Days
	})
}

// ConfirmRound records that this region confirms a net round.
func ConfirmRound(x *journal.Tx, now time.Time, c *ledger.ConfirmRound) state.Outcome {
	r := &c.Round
	if r.FindPosition(x.Self) == nil || len(r.Signatures) != len(r.Net.Positions) || len(r.ListMissing()) == 0 {
		return state.Refuse(code.InvalidRequest)
	}
	// Any party can hand in an unverified copy, so that copy must not keep this region from confirming the round.
	old := state.Load[ledger.RoundVerdict](x.State, state.KeyClearing, ledger.PartVerdict+r.ID)
	replaces := old != nil && old.Why == ledger.RoundUnverified
	if !replaces && state.Load[ledger.Round](x.State, state.KeyClearing, ledger.PartRound+r.ID) != nil {
		if old != nil && !old.Clears() {
			return state.Refuse(code.WrongState)
		}
		return state.Outcome{Replay: true}
	}
	// A party may have lost its pledge, or been released from it. An organizer without one has given the round up.
	pledge := state.Load[ledger.Round](x.State, state.KeyClearing, ledger.PartPledge)
	if pledge != nil && (pledge.ID != r.ID || !slices.Equal(pledge.Lines, r.Lines)) || findObjection(x, r) != "" ||
		pledge == nil && !admitUnpledged(x, now, r) {
		return state.Refuse(code.WrongState)
	}
	if replaces {
		x.Remove(state.KeyClearing, ledger.PartMarks+r.ID) // an unconfirmed round has none
		payer.ResolveAlarm(x, now, &ledger.ResolveAlarm{
			What: ledger.AlarmRoundUnverified, ID: r.ID, Reason: "the genuine round has arrived",
		})
	}
	endPledge(x, r.ID, r.Organizer)
	addWait(x, now, r.Organizer, waitMax/confirmedMax)
	for _, l := range r.Lines {
		addCleared(x, l)
	}
	x.Store(state.KeyClearing, ledger.PartRound+r.ID, r)
	x.Store(state.KeyClearing, ledger.PartVerdict+r.ID, &ledger.RoundVerdict{
		Why: ledger.RoundUnconfirmed, By: r.Organizer,
	})
	return state.Outcome{}
}

// AddConfirmations returns the round's id in the outcome if the round has just become payable.
func AddConfirmations(x *journal.Tx, now time.Time, c *ledger.AddConfirmations) state.Outcome {
	r := state.Load[ledger.Round](x.State, state.KeyClearing, ledger.PartRound+c.ID)
	if r == nil || r.Net == nil || c.First < 0 || c.First > len(r.Signatures)-len(c.Signatures) {
		return state.Refuse(code.InvalidRequest)
	}
	verdict := state.Load[ledger.RoundVerdict](x.State, state.KeyClearing, ledger.PartVerdict+r.ID)
	if verdict == nil || len(r.ListMissing()) == 0 {
		return state.Outcome{Replay: true}
	}
	for i, s := range c.Signatures {
		if len(r.Signatures[c.First+i].Value) == 0 {
			r.Signatures[c.First+i] = s
		}
	}
	x.Store(state.KeyClearing, ledger.PartRound+r.ID, r)
	if len(r.ListMissing()) > 0 {
		return state.Outcome{}
	}
	if verdict.Why != ledger.RoundUnconfirmed { // operators have rejected it, and other parties may be about to pay it
		return state.Outcome{Detail: stopRound(x, r, ledger.RoundVerdict{Why: ledger.RoundDropped, By: r.Organizer}).Detail}
	}
	x.Remove(state.KeyClearing, ledger.PartVerdict+r.ID)
	resolveStall(x, now, r, "all parties have now confirmed it", "")
	if verdict.Objector != "" { // its lines may be in another round by now
		disputed := ledger.RoundVerdict{Why: ledger.RoundDisputed, By: verdict.Objector}
		return state.Outcome{Detail: stopRound(x, r, disputed).Detail}
	}
	return state.Accept(r.ID)
}

// endStall follows the rejection of an unconfirmed round. Two of them use up the organizer's time for the month.
func endStall(x *journal.Tx, now time.Time, r *ledger.Round, operator string) {
	addWait(x, now, r.Organizer, waitMax/2)
	resolveStall(x, now, r, ledger.RoundRejected, operator)
}

// resolveStall resolves the alarm that names a missing party, and the one that names the organizer.
func resolveStall(x *journal.Tx, now time.Time, r *ledger.Round, reason, operator string) {
	for _, id := range []string{r.ID, r.ID + "/" + string(r.Organizer)} {
		payer.ResolveAlarm(x, now, &ledger.ResolveAlarm{What: ledger.AlarmRoundStalled, ID: id, Reason: reason, By: operator})
	}
}
