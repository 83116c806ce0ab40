package ledger

// This file confirms net rounds, and makes them payable when the last confirmation arrives.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/province"
	"gongji/gateway/internal/fsm/state"
)

// SumPosition sums a region's side of lines. It leaves the digest empty.
func SumPosition(region federation.Region, lines []ClearingLine) ClearingPosition {
	p := ClearingPosition{Region: region}
	for _, l := range lines {
		payable, receivable := l.AToB, l.BToA
		if l.B == region {
			payable, receivable = receivable, payable
		} else if l.A != region {
			continue
		}
		p.Payable, p.Receivable = p.Payable+payable, p.Receivable+receivable
		if province.Of(string(l.A)) == province.Of(string(l.B)) {
			p.LocalPayable, p.LocalReceivable = p.LocalPayable+payable, p.LocalReceivable+receivable
		}
	}
	return p
}

// FindPosition returns a party's position in a net round. It returns nil for any other region or round.
func (r *Round) FindPosition(party federation.Region) *ClearingPosition {
	for i := 0; r.Net != nil && i < len(r.Net.Positions); i++ {
		if r.Net.Positions[i].Region == party {
			return &r.Net.Positions[i]
		}
	}
	return nil
}

// ListMissing lists the parties of a net round whose confirmations this region does not have.
func (r *Round) ListMissing() []federation.Region {
	var missing []federation.Region
	for i := 0; r.Net != nil && i < len(r.Net.Positions); i++ {
		if i >= len(r.Signatures) || len(r.Signatures[i].Value) == 0 {
			missing = append(missing, r.Net.Positions[i].Region)
		}
	}
	return missing
}

// Narrows reports whether a net round is a later attempt of the same run as old. It then takes over the pledge, so that
// no other organizer can come between two attempts. It keeps the date, so it does not extend the wait.
func (r *Round) Narrows(old *Round) bool {
	return r.Net != nil && old.Net != nil && r.Organizer == old.Organizer && r.At.Equal(old.At) &&
		len(r.Net.Positions) < len(old.Net.Positions)
}

// isAcceptable reports whether operators may make a round payable. A net round needs all confirmations, and lines that
// add up to this region's position, because those lines then count as cleared.
func (x *tx) isAcceptable(r *Round) bool {
	p, sum := r.FindPosition(x.Self), SumPosition(x.Self, r.Lines)
	return p == nil || len(r.ListMissing()) == 0 && p.Payable == sum.Payable && p.Receivable == sum.Receivable
}

func (x *tx) confirmRound(now time.Time, c *ConfirmRound) state.Outcome {
	r := &c.Round
	if r.FindPosition(x.Self) == nil || len(r.Signatures) != len(r.Net.Positions) || len(r.ListMissing()) == 0 {
		return state.Refuse(code.InvalidRequest)
	}
	// Any party can hand in an unverified copy, so that copy must not keep this region from confirming the round.
	old := state.Load[RoundVerdict](x.Tx, state.KeyClearing, partVerdict+r.ID)
	replaces := old != nil && old.Why == RoundUnverified
	if !replaces && state.Load[Round](x.Tx, state.KeyClearing, partRound+r.ID) != nil {
		if old != nil && !old.Clears() {
			return state.Refuse(code.WrongState)
		}
		return state.Outcome{Replay: true}
	}
	// A party may have lost its pledge, or been released from it. An organizer without one has given the round up.
	pledge := state.Load[Round](x.Tx, state.KeyClearing, partPledge)
	if pledge != nil && (pledge.ID != r.ID || !slices.Equal(pledge.Lines, r.Lines)) || x.findObjection(r) != "" ||
		pledge == nil && (r.Organizer == x.Self || !x.areDue(r.Lines) || !x.beginWait(now, r.Organizer)) {
		return state.Refuse(code.WrongState)
	}
	if replaces {
		x.Delete(state.Key(state.KeyClearing, partMarks+r.ID)) // an unconfirmed round has none
		x.resolveAlarm(now, &ResolveAlarm{What: AlarmRoundUnverified, ID: r.ID, Reason: "the genuine round has arrived"})
	}
	x.endPledge(r.ID, r.Organizer)
	x.addWait(now, r.Organizer, waitMax/confirmedMax)
	for _, l := range r.Lines {
		x.addCleared(l)
	}
	x.Store(state.KeyClearing, partRound+r.ID, r)
	x.Store(state.KeyClearing, partVerdict+r.ID, &RoundVerdict{Why: RoundUnconfirmed, By: r.Organizer})
	return state.Outcome{}
}

// addConfirmations returns the round's id in the outcome if the round has just become payable.
func (x *tx) addConfirmations(now time.Time, c *AddConfirmations) state.Outcome {
	r := state.Load[Round](x.Tx, state.KeyClearing, partRound+c.ID)
	if r == nil || r.Net == nil || c.First < 0 || c.First > len(r.Signatures)-len(c.Signatures) {
		return state.Refuse(code.InvalidRequest)
	}
	verdict := state.Load[RoundVerdict](x.Tx, state.KeyClearing, partVerdict+r.ID)
	if verdict == nil || len(r.ListMissing()) == 0 {
		return state.Outcome{Replay: true}
	}
	for i, s := range c.Signatures {
		if len(r.Signatures[c.First+i].Value) == 0 {
			r.Signatures[c.First+i] = s
		}
	}
	x.Store(state.KeyClearing, partRound+r.ID, r)
	if len(r.ListMissing()) > 0 {
		return state.Outcome{}
	}
	if verdict.Why != RoundUnconfirmed { // operators have rejected it, and other parties may be about to pay it
		return state.Outcome{Detail: x.stopRound(r, RoundVerdict{Why: RoundDropped, By: r.Organizer}).Detail}
	}
	x.Delete(state.Key(state.KeyClearing, partVerdict+r.ID))
	x.resolveStall(now, r, "all parties have now confirmed it", "")
	return state.Outcome{ID: r.ID}
}

// endStall follows the rejection of an unconfirmed round. Two of them use up the organizer's time for the month.
func (x *tx) endStall(now time.Time, r *Round, operator string) {
	x.addWait(now, r.Organizer, waitMax/2)
	x.resolveStall(now, r, RoundRejected, operator)
}

// resolveStall resolves the alarm that names a missing party, and the one that names the organizer.
func (x *tx) resolveStall(now time.Time, r *Round, reason, operator string) {
	for _, id := range []string{r.ID, r.ID + "/" + string(r.Organizer)} {
		x.resolveAlarm(now, &ResolveAlarm{What: AlarmRoundStalled, ID: id, Reason: reason, By: operator})
	}
}
