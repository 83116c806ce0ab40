package clearing

// This file organizes new rounds.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	workEvery   = 10 * time.Minute
	firstTurn   = 36 * time.Hour // into the month: a day after the last one's last day is overdue
	lastTurn    = 48 * time.Hour // before the month's deadline
	startTries  = 30
	signWithin  = 10 * time.Minute // of a round's date: the skew of clocks, and two steps
	turnLength  = 2 * workEvery
	askMax      = 16              // regions at once
	peerTimeout = 2 * time.Minute // for one step with one region
	attemptsMax = 3               // each without those who did not sign the one before
)

// Absent has the regions that were left out of a run, and why.
type Absent map[federation.Region]error

// visitRegions works with each region that is not absent. One that fails is absent from then on.
func (a Absent) visitRegions(
	ctx context.Context, regions []federation.Region, work func(context.Context, federation.Region) error,
) {
	var group errgroup.Group
	group.SetLimit(askMax)
	errs := make([]error, len(regions))
	for i, region := range regions {
		if a[region] == nil {
			group.Go(func() error {
				bounded, cancel := context.WithTimeout(ctx, peerTimeout)
				defer cancel()
				errs[i] = work(bounded, region)
				return nil
			})
		}
	}
	_ = group.Wait() // the errors are in errs
	for i, err := range errs {
		if err != nil {
			a[regions[i]] = err //nolint:gosec // there is one result for each region
		}
	}
}

// Run keeps up with the peers, clears in this region's turn and raises alarms whenever this node leads, until ctx ends.
func (c *Clearer) Run(ctx context.Context) error {
	return leader.Run(ctx, c.Log, func(ctx context.Context) error {
		if c.Overdue != nil {
			defer c.Overdue.Reset()
		}
		for i := 0; i < startTries && ctx.Err() == nil && c.RaiseAlarms(ctx) != nil; i++ {
			leader.Pause(ctx, time.Second) // a node that has just started may be raising the effects version
		}
		var swept date.Date
		for ctx.Err() == nil {
			// Regions that got in each other's way do not come again at the same moment.
			leader.Pause(ctx, workEvery+time.Duration(c.findRank())*time.Second)
			err := errors.Join(c.takeTurn(ctx, &swept), c.RaiseAlarms(ctx))
			if err != nil && ctx.Err() == nil && !errors.Is(err, ErrVersion) {
				c.Logger.LogAttrs(ctx, slog.LevelInfo, "failed to clear a month; retrying later",
					slog.String("error", err.Error()))
			}
		}
		return nil
	})
}

// findRank counts the peers whose turn comes earlier: those that reach more regions, then those with lower codes.
func (c *Clearer) findRank() int {
	peers, dir := c.listPeers(), c.Ledger.InForce().Directory
	return len(slices.DeleteFunc(peers, func(p federation.Region) bool {
		return cmp.Or(len(dir.Peers(c.Self))-len(dir.Peers(p)), cmp.Compare(p, c.Self)) > 0
	}))
}

// takeTurn organizes for a pair that the month's rounds have not had. Days that closed late wait until shortly before
// the month's deadline, so that they make few rounds. From then on each region also organizes once a day for others,
// because a pair that has left the directory can only be cleared by a common peer. swept is the day of that sweep.
func (c *Clearer) takeTurn(ctx context.Context, swept *date.Date) error {
	absent, err := c.CatchUp(ctx)
	month, now, wait := c.FindLastMonth(), c.Now(), time.Duration(c.findRank())*turnLength
	if err != nil || now.Before((ledger.FindMonthEnd(month) + 1).Start().Add(firstTurn+wait)) {
		return err
	}
	urgent := !now.Before(findDeadline(month).Add(wait - lastTurn))
	if urgent && *swept != date.Of(now.Add(-wait)) {
		*swept = date.Of(now.Add(-wait))
		return c.organizeRound(ctx, month, absent)
	}
	due, err := c.listDue(ctx, month)
	had, unread := readState(ctx, c, func(v ledger.View) (map[federation.Region]bool, error) {
		peers := map[federation.Region]bool{}
		return peers, v.JudgedRounds(formatMonth(month), func(r *ledger.Round, verdict ledger.RoundVerdict) error {
			for _, l := range r.Lines {
				peers[l.FindPeer(c.Self)] = peers[l.FindPeer(c.Self)] || verdict.Clears()
			}
			return nil
		})
	})
	if err = errors.Join(err, unread); err != nil {
		return err
	}
	for _, l := range due {
		peer := l.FindPeer(c.Self)
		if (urgent || !had[peer]) && absent[peer] == nil && slices.Contains(c.listPeers(), peer) {
			return c.organizeRound(ctx, month, absent)
		}
	}
	return nil
}

// ClearNow clears what is due up to the last month, whoever's turn it is.
func (c *Clearer) ClearNow(ctx context.Context) (Absent, error) {
	absent, err := c.CatchUp(ctx)
	if err != nil {
		return nil, err
	}
	return absent, c.organizeRound(ctx, c.FindLastMonth(), absent)
}

// dropRound gives up a round of this region, unless another of its nodes has decided it meanwhile.
func (c *Clearer) dropRound(ctx context.Context, r *ledger.Round) error {
	out, err := leader.Propose(ctx, c.Log, &ledger.DropRound{ID: r.ID, Organizer: c.Self})
	if err == nil && !out.Replay {
		// A party that is not reached asks later.
		Absent{}.visitRegions(ctx, r.ListParties(), func(ctx context.Context, party federation.Region) error {
			_, failed := c.askRegion(ctx, party, &ledger.ClearingAsk{Drop: r.ID})
			return failed
		})
	}
	return err
}

func (c *Clearer) organizeRound(ctx context.Context, month date.Date, absent Absent) error {
	for range attemptsMax {
		// The time is signed, and records keep only microseconds of it.
		r := &ledger.Round{Month: month, Organizer: c.Self, At: c.Now().Truncate(time.Microsecond)}
		lines, unmatched := c.collectLines(ctx, month, absent)
		if r.Lines = c.limitLines(lines); absent[c.Self] != nil || len(r.Lines) == 0 {
			maps.Copy(absent, unmatched)
			return absent[c.Self]
		}
		r.Transfers, r.Fewest = PlanTransfers(r.Lines)
		r.ID = c.nameRound(r)
		if c.collectSignatures(ctx, r, absent) {
			maps.Copy(absent, unmatched)
			return c.decideRound(ctx, r)
		}
		if err := cmp.Or(c.dropRound(ctx, r), absent[c.Self]); err != nil {
			return err
		}
	}
	return ErrBusy
}

// decideRound puts a round in force whose signatures this region has just collected. A party that is not reached
// fetches it later.
func (c *Clearer) decideRound(ctx context.Context, r *ledger.Round) error {
	_, err := c.storeRound(ctx, &ledger.KeepRound{Round: *r, Decides: true})
	if err == nil {
		Absent{}.visitRegions(ctx, r.ListParties(), func(ctx context.Context, party federation.Region) error {
			return c.handOver(ctx, party, r)
		})
	}
	return err
}

// collectLines returns the lines that both their regions offer, and the peers that differ from this region.
func (c *Clearer) collectLines(ctx context.Context, month date.Date, absent Absent) ([]ledger.ClearingLine, Absent) {
	var mu sync.Mutex
	offers := map[ledger.ClearingLine][2]bool{}
	absent.visitRegions(ctx, append(c.listPeers(), c.Self), func(ctx context.Context, region federation.Region) error {
		tell, err := c.askRegion(ctx, region, &ledger.ClearingAsk{Offer: month})
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		for _, l := range tell.Lines {
			if isLineUpTo(l, month) && l.FindPeer(region) != "" {
				offers[l] = [2]bool{offers[l][0] || l.A == region, offers[l][1] || l.B == region}
			}
		}
		return nil
	})
	var lines []ledger.ClearingLine
	unmatched := Absent{}
	for l, by := range offers {
		if by[0] && by[1] {
			lines = append(lines, l)
		} else if peer := l.FindPeer(c.Self); peer != "" && absent[peer] == nil {
			if unmatched[peer] = ErrDiffers; !slices.Contains(c.listPeers(), peer) {
				unmatched[peer] = ErrRemoved
			}
		}
	}
	return lines, unmatched
}

// limitLines sorts the lines and takes what fits into a round. The others stay due.
func (c *Clearer) limitLines(lines []ledger.ClearingLine) []ledger.ClearingLine {
	slices.SortFunc(lines, compareLines)
	var taken []ledger.ClearingLine
	parties := []federation.Region{c.Self}
	for _, l := range slices.CompactFunc(lines, func(a, b ledger.ClearingLine) bool { return compareLines(a, b) == 0 }) {
		fresh := slices.DeleteFunc([]federation.Region{l.A, l.B}, func(r federation.Region) bool {
			return slices.Contains(parties, r)
		})
		if len(parties)+len(fresh) <= partiesMax && len(taken) < linesMax {
			taken, parties = append(taken, l), append(parties, fresh...)
		}
	}
	return taken
}

// collectSignatures reports whether all have signed. This region pledges first, since the parties take a round that
// its organizer does not know for dropped.
func (c *Clearer) collectSignatures(ctx context.Context, r *ledger.Round, absent Absent) bool {
	parties, text, before := r.ListParties(), formatRound(r), len(absent)
	signatures := make([]ledger.DaySignature, len(parties))
	sign := func(ctx context.Context, party federation.Region) error {
		tell, err := c.askRegion(ctx, party, &ledger.ClearingAsk{Sign: r})
		if err != nil {
			return err
		}
		if !c.isSignedBy(party, text, tell.Signature) {
			return ErrSignature
		}
		signatures[slices.Index(parties, party)] = tell.Signature
		return nil
	}
	if absent.visitRegions(ctx, []federation.Region{c.Self}, sign); len(absent) == before {
		others := slices.DeleteFunc(slices.Clone(parties), func(p federation.Region) bool { return p == c.Self })
		absent.visitRegions(ctx, others, sign)
	}
	r.Signatures = signatures
	return len(absent) == before
}
