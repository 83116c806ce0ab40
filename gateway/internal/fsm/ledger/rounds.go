package ledger

// This file reads the verdicts on clearing rounds, and sums a round's transfers and net positions.

import (
	"bytes"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/province"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// The verdicts on a round. A round without a verdict is payable. The words are part of the operators' API.
const (
	RoundDropped    = "dropped"    // this region was released from it before it arrived
	RoundOverlaps   = "overlaps"   // it clears days that another round has cleared
	RoundUnverified = "unverified" // a key that signed it is unknown or was not trusted at the time
	RoundDisputed   = "disputed"   // it was in force here when it turned out that not all parties count it
	RoundRejected   = "rejected"   // by two operators
	RoundAccepted   = "accepted"   // by two operators
	RoundAlone      = "alone"      // two operators closed out a removed pair without the peer's signature

	RoundUnconfirmed = "unconfirmed" // this region has confirmed a net round, and lacks other parties' confirmations
	RoundPending     = "pending"     // a settlement lacks the votes of a majority, or this region's own check
)

// IsPayable reports whether the round's transfers are to be paid.
func (d *RoundVerdict) IsPayable() bool {
	return d.Why == "" || d.Why == RoundAccepted || d.Why == RoundAlone
}

// Clears reports whether the round's days count as cleared. Those of a disputed or unconfirmed round do until operators
// reject it, because one of its transfers may already have been paid.
func (d *RoundVerdict) Clears() bool {
	return d.IsPayable() || d.Why == RoundDisputed || d.Why == RoundUnconfirmed
}

// TakesObjection reports whether a party's objection has to be kept until the round is complete. d may be nil.
func (d *RoundVerdict) TakesObjection(format int) bool {
	return !replaysBefore(format, FormatCenter) && d != nil && d.Why == RoundUnconfirmed && d.Objector == ""
}

// RoundVerdict reads the verdict on a round.
func (v View) RoundVerdict(id string) (RoundVerdict, error) {
	return state.Value[RoundVerdict](v.State, state.KeyClearing, PartVerdict+id)
}

// PartLapsed and an organizer name the last net round of that organizer that this region has signed and then stopped
// waiting for, under state.KeyClearing. No round's ID begins with a letter.
const PartLapsed = PartDropped + "n"

// LapsedPledge returns the round of PartLapsed, or the zero value.
func (v View) LapsedPledge(organizer federation.Region) (Round, error) {
	return state.Value[Round](v.State, state.KeyClearing, PartLapsed+string(organizer))
}

// JudgedRounds visits the stored rounds whose ids begin with prefix, each with its verdict.
func (v View) JudgedRounds(prefix string, visit func(*Round, RoundVerdict) error) error {
	var failed error
	err := state.Each(v.State, state.Key(state.KeyClearing, PartRound+prefix), func(r *Round) bool {
		var verdict RoundVerdict
		if verdict, failed = v.RoundVerdict(r.ID); failed == nil {
			failed = visit(r, verdict)
		}
		return failed == nil
	})
	if err != nil {
		return err
	}
	return failed
}

// VisitVerdict visits the rounds that have a verdict, without reading any other round.
func (v View) VisitVerdict(verdict RoundVerdict, visit func(*Round)) error {
	prefix, wanted := state.Key(state.KeyClearing, PartVerdict), record.Encode(&verdict)
	var ids []string
	v.State.Scan(prefix, state.PrefixEnd(prefix), func(key, value []byte) bool {
		if bytes.Equal(value, wanted) {
			ids = append(ids, string(key[len(prefix):]))
		}
		return true
	})
	for _, id := range ids {
		r, err := v.Round(id)
		if r == nil {
			return err
		}
		visit(r)
	}
	return nil
}

// Overlaps reports whether two rounds clear the same day of one of a region's pairs.
func (r *Round) Overlaps(other *Round, self federation.Region) bool {
	return r.ID != other.ID && slices.ContainsFunc(r.Lines, func(a ClearingLine) bool {
		return a.FindPeer(self) != "" && slices.ContainsFunc(other.Lines, func(b ClearingLine) bool {
			return a.A == b.A && a.B == b.B && a.Month == b.Month && a.Days&b.Days != 0
		})
	})
}

// SumTransfers returns what a region pays or receives in a round.
func (r *Round) SumTransfers(region federation.Region) money.Amount {
	var sum money.Amount
	for _, t := range r.Transfers {
		if t.From == region || t.To == region {
			sum += t.Amount
		}
	}
	return sum
}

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
