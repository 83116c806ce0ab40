package reconcile

// This file corrects the differences that need no operator: a message that was lost, and a movement that the two
// regions recorded on different sides of one midnight.

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// cutOffSlack is how far a movement may be from a midnight and still count on its other side. It covers the two
// regions' clocks and a slow core system.
const cutOffSlack = time.Hour

// mustFollow reports whether a region is the one to take over the other's day. That of the home counts, where the money
// moved, unless a closed day stands against it. Days that are further apart need two operators.
func mustFollow(region federation.Region, own, other ledger.MovementSide) bool {
	return nameDifference(own, other).Kind == Timing && !own.Fixed && (other.Fixed || own.Movement.Origin() == region) &&
		areAdjacent(own.Movement.Day, other.Movement.Day) && areAdjacent(own.Movement.Of, other.Movement.Of)
}

func areAdjacent(a, b date.Date) bool { return max(a-b, b-a) <= 1 }

// canHaveHappenedOn reports whether this region's own record of a movement allows a day. The record does not change
// when the movement is moved, so a peer cannot push a debt away one day at a time.
// The record must have a time within one hour of the day. After a link restart, the day on which a lost capture was
// repeated qualifies too.
func canHaveHappenedOn(s ledger.MovementTimes, day date.Date) bool {
	within := day >= date.Of(s.From.Add(-cutOffSlack)) && day <= date.Of(s.Ended.Add(cutOffSlack))
	return !s.Ended.IsZero() && areAdjacent(day, date.Of(s.Ended)) &&
		(within || !s.Repeated.IsZero() && day == date.Of(s.Repeated))
}

// mustRepeat reports whether the other side still waits for the end of a movement.
func mustRepeat(own, other ledger.MovementSide) bool {
	return own.Movement.Amount > 0 && other.Movement.Amount == 0 &&
		slices.Contains([]string{"requested", "placed", "capturing", "releasing"}, other.State)
}

// planMoves returns the moves that this region's own records support.
func (p *pair) planMoves(ctx context.Context, ours, theirs []ledger.MovementSide) ([]ledger.Amendment, error) {
	var moves []ledger.Amendment
	err := p.readState(ctx, func(v ledger.View) error {
		for i, own := range ours {
			if !mustFollow(p.Self, own, theirs[i]) {
				continue
			}
			move := ledger.Amendment{Old: own.Movement, New: theirs[i].Movement}
			times, err := v.FindTimes(p.peer, move.Old)
			captured, unread := v.FindTimes(p.peer, ledger.PairMovement{ID: move.Old.HoldID()})
			capture, unknown := v.FindMovement(p.peer, move.Old.HoldID())
			if err = errors.Join(err, unread, unknown); err != nil {
				return err
			}
			if capture == nil { // a successor's refund belongs to its own day
				captured = times
			}
			// A refund belongs to the day of its capture.
			if (move.New.Day == move.Old.Day || canHaveHappenedOn(times, move.New.Day)) &&
				(move.New.Of == move.Old.Of || canHaveHappenedOn(captured, move.New.Of)) {
				moves = append(moves, move)
			}
		}
		return nil
	})
	return moves, err
}

func (p *pair) healHere(ctx context.Context, ours, theirs []ledger.MovementSide) error {
	moves, err := p.planMoves(ctx, ours, theirs)
	if len(moves) > 0 && err == nil {
		err = p.moveMovements(ctx, moves)
	}
	repeat := &ledger.RepeatMovements{Peer: p.peer}
	for i, own := range ours {
		if mustRepeat(own, theirs[i]) {
			repeat.IDs = append(repeat.IDs, own.Movement.ID)
		}
	}
	if len(repeat.IDs) > 0 && err == nil {
		err = p.propose(ctx, repeat)
	}
	return err
}

// moveMovements audits that the moves were automatic. The ledger audits each of them.
func (p *pair) moveMovements(ctx context.Context, moves []ledger.Amendment) error {
	out, err := leader.Propose(ctx, p.Log, &ledger.AmendDays{Peer: p.peer, Amendments: moves})
	if err == nil && out.Code == "" { // it is refused if another run was faster, which the next round sees
		p.Audit("cut_off_corrected", slog.String("object", string(p.peer)), slog.Int("movements", len(moves)),
			slog.String("first", moves[0].Old.ID))
	}
	return err
}

// healBoth has both regions do their part, and reports whether there was any.
func (p *pair) healBoth(ctx context.Context, found []ledger.DayDifference) (bool, error) {
	var ours, theirs []ledger.MovementSide
	for _, d := range found {
		if mustFollow(p.Self, d.Here, d.There) || mustFollow(p.peer, d.There, d.Here) ||
			mustRepeat(d.Here, d.There) || mustRepeat(d.There, d.Here) {
			ours, theirs = append(ours, d.Here), append(theirs, d.There)
		}
	}
	for some := range slices.Chunk(ours, SidesMax) {
		_, err := p.askThere(ctx, &ledger.DayAsk{Sides: some, Heal: true})
		if err = errors.Join(err, p.healHere(ctx, some, theirs)); err != nil {
			return false, err
		}
		theirs = theirs[len(some):]
	}
	return len(ours) > 0, nil
}
