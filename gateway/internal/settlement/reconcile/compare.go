package reconcile

// This file finds and names the differences of a day. Both sides are asked the same questions.

import (
	"context"
	"errors"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

// Bounds that let each answer go into one message.
const (
	rangesMax = 16      // of one query
	listFrom  = 16      // a range with no more movements is listed, not split
	listMax   = 32      // movements of one range: today's may have grown since it was counted
	splitMax  = 100_000 // movements to read, after which a query takes no further range
	SidesMax  = 128     // movements that one query names
	parts     = len(ledger.PlaceDigits)
)

// FoundMax ends a comparison: so many differences have a common cause.
const FoundMax = 10_000

// The kinds of differences.
const (
	MissingHere  = "missing_here"
	MissingThere = "missing_there"
	Amount       = "amount"
	State        = "state"
	Timing       = "timing"
	Refund       = "refund"
)

// Side answers questions about one region's days with the other.
type Side func(ctx context.Context, ask *ledger.DayAsk) (*ledger.DayTell, error)

// Describe answers what a question reads, with nothing but what is shared with that peer.
func Describe(
	v ledger.View, hash federation.Hash, peer federation.Region, ask *ledger.DayAsk,
) (*ledger.DayTell, error) {
	ranges := slices.Concat(ask.Split, ask.List)
	if len(ranges) > rangesMax || len(ask.Sides) > SidesMax ||
		slices.ContainsFunc(ranges, func(r string) bool { return len(r) >= ledger.PlaceLength }) {
		return nil, ErrForm
	}
	tell := new(ledger.DayTell)
	var err error
	for _, within := range ask.Split {
		digests, failed := v.SplitRange(hash, peer, ask.Day, within)
		tell.Digests, err = append(tell.Digests, digests...), errors.Join(err, failed)
	}
	for _, within := range ask.List {
		most := len(tell.Movements) + listMax
		err = errors.Join(err, v.PairMovements(peer, ask.Day, within, func(m ledger.PairMovement) bool {
			tell.Movements = append(tell.Movements, m)
			return len(tell.Movements) < most
		}))
	}
	for _, there := range ask.Sides {
		side, failed := v.FindSide(peer, there.Movement)
		tell.Sides, err = append(tell.Sides, side), errors.Join(err, failed)
	}
	return tell, err
}

type comparison struct {
	day         date.Date
	here, there Side
	split, list []string       // ranges that differ; split is a stack, so that it stays short
	counts      map[string]int // of the ranges in split whose movements have to be read
	suspects    map[string]bool
	all         bool // equal sums are not believed
}

// Compare returns the differences of a day by their ids, at most FoundMax.
func Compare(ctx context.Context, day date.Date, here, there Side) ([]ledger.DayDifference, error) {
	return (&comparison{day: day, here: here, there: there}).findDifferences(ctx)
}

// CompareAll is Compare that reads every movement, and so also finds differences whose hashes cancel out.
func CompareAll(ctx context.Context, day date.Date, here, there Side) ([]ledger.DayDifference, error) {
	return (&comparison{day: day, here: here, there: there, all: true}).findDifferences(ctx)
}

func (c *comparison) findDifferences(ctx context.Context) ([]ledger.DayDifference, error) {
	c.split, c.counts, c.suspects = []string{""}, map[string]int{}, map[string]bool{}
	for len(c.split)+len(c.list) > 0 && len(c.suspects) < FoundMax {
		if err := c.narrowRanges(ctx); err != nil {
			return nil, err
		}
	}
	var found []ledger.DayDifference
	for ids := range slices.Chunk(lists.Keys(c.suspects), SidesMax) {
		named, err := nameMovements(ctx, ids, c.here, c.there)
		if err != nil {
			return nil, err
		}
		// What was on its way while the ranges were read agrees by now.
		found = append(found, slices.DeleteFunc(named, func(d ledger.DayDifference) bool { return d.Kind == "" })...)
	}
	return found[:min(len(found), FoundMax)], nil
}

func (c *comparison) popRanges(stack *[]string) []string {
	rest := len(*stack)
	for read := 0; rest > 0 && len(*stack)-rest < rangesMax && read < splitMax; rest-- {
		read += c.counts[(*stack)[rest-1]]
		delete(c.counts, (*stack)[rest-1])
	}
	top := slices.Clone((*stack)[rest:])
	*stack = (*stack)[:rest]
	return top
}

// narrowRanges puts one question to both sides.
func (c *comparison) narrowRanges(ctx context.Context) error {
	ask := &ledger.DayAsk{Day: c.day}
	if len(c.list) >= rangesMax || len(c.split) == 0 {
		ask.List = c.popRanges(&c.list)
	} else {
		ask.Split = c.popRanges(&c.split)
	}
	ours, err := c.here(ctx, ask)
	if err != nil {
		return err
	}
	theirs, err := c.there(ctx, ask)
	if err != nil {
		return err
	}
	if len(theirs.Digests) != len(ours.Digests) {
		return ErrForm
	}
	for i, our := range ours.Digests {
		switch within := ask.Split[i/parts] + string(ledger.PlaceDigits[i%parts]); {
		case our == theirs.Digests[i] && (!c.all || our.Count == 0):
		case max(our.Count, theirs.Digests[i].Count) <= listFrom || len(within) == ledger.PlaceLength-1:
			c.list = append(c.list, within)
		default:
			c.split = append(c.split, within)
			if len(within) >= ledger.SummedLength {
				c.counts[within] = min(max(our.Count, theirs.Digests[i].Count), splitMax)
			}
		}
	}
	for _, m := range slices.Concat(ours.Movements, theirs.Movements) {
		if !slices.Contains(ours.Movements, m) || !slices.Contains(theirs.Movements, m) {
			c.suspects[m.ID] = true
		}
	}
	return nil
}

// nameMovements sets side by side what both know of movements. This side is asked twice, since whether it is fixed
// depends on the other's day.
func nameMovements(ctx context.Context, ids []string, here, there Side) ([]ledger.DayDifference, error) {
	last := make([]ledger.MovementSide, len(ids))
	for i, id := range ids {
		last[i].Movement.ID = id
	}
	var before []ledger.MovementSide
	for _, side := range []Side{here, there, here} {
		tell, err := side(ctx, &ledger.DayAsk{Sides: last})
		if err != nil {
			return nil, err
		}
		if !slices.EqualFunc(tell.Sides, ids, func(s ledger.MovementSide, id string) bool { return s.Movement.ID == id }) {
			return nil, ErrForm
		}
		before, last = last, tell.Sides
	}
	named := make([]ledger.DayDifference, len(ids))
	for i := range named {
		named[i] = nameDifference(last[i], before[i])
	}
	return named, nil
}

// nameDifference leaves the kind empty if both agree.
func nameDifference(here, there ledger.MovementSide) ledger.DayDifference {
	d := ledger.DayDifference{Here: here, There: there}
	switch ours, theirs := here.Movement, there.Movement; {
	case ours == theirs || ours.Amount == 0 && theirs.Amount == 0:
	case ours.Amount == theirs.Amount:
		d.Kind = Timing
	case ours.IsRefund():
		d.Kind = Refund
	case ours.Amount != 0 && theirs.Amount != 0:
		d.Kind = Amount
	case ours.Amount == 0 && here.State == "":
		d.Kind = MissingHere
	case theirs.Amount == 0 && there.State == "":
		d.Kind = MissingThere
	default:
		d.Kind = State
	}
	return d
}
