package rounds

// This file organizes line rounds, and has the steps that net rounds share with them.

import (
	"cmp"
	"context"
	"errors"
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
	signWithin  = 10 * time.Minute // of a round's date: the skew of clocks, and two steps
	askMax      = 16               // regions at once
	peerTimeout = 2 * time.Minute  // for one step with one region
	attemptsMax = 3                // each without those who did not sign the one before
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

// ClearNow clears what is due up to the last month, whoever's turn it is.
func (c *Clearer) ClearNow(ctx context.Context) (Absent, error) {
	absent, err := c.CatchUp(ctx)
	if err != nil {
		return nil, err
	}
	month := c.FindLastMonth()
	if !c.isNetPeer(c.Self) {
		err = c.organizeLineRound(ctx, month, absent)
		return absent, errors.Join(err, c.excuseClosed(ctx, absent))
	}
	others := maps.Clone(absent) // a region that is left out of one round can still take part in the other
	err = errors.Join(c.organizeNetRound(ctx, month, absent, false), c.organizeLineRound(ctx, month, others))
	maps.Copy(absent, others)
	return absent, errors.Join(err, c.excuseClosed(ctx, absent))
}

// excuseClosed takes the regions that have left out of absent, and the closed ones with which nothing is due. The
// statement still lists all their uncleared days.
func (c *Clearer) excuseClosed(ctx context.Context, absent Absent) error {
	in := c.Ledger.InForce()
	if !slices.ContainsFunc(slices.Collect(maps.Keys(absent)), in.IsClosed) {
		return nil
	}
	due, err := c.listDue(ctx, c.FindLastMonth())
	maps.DeleteFunc(absent, func(region federation.Region, _ error) bool {
		return in.HasLeft(region) || err == nil && in.IsClosed(region) && len(c.listLinesWith(due, region)) == 0
	})
	return err
}

// dropRound gives up a round of this region, unless another of its nodes has decided it meanwhile.
func (c *Clearer) dropRound(ctx context.Context, r *ledger.Round) error {
	out, err := leader.Propose(ctx, c.Log, &ledger.DropRound{ID: r.ID, Organizer: c.Self})
	if err == nil && !out.Replay {
		// A party that is not reached asks later.
		Absent{}.visitRegions(ctx, r.ListParties(), func(ctx context.Context, party federation.Region) error {
			_, failed := c.Ask(ctx, party, &ledger.ClearingAsk{Drop: r.ID})
			return failed
		})
	}
	return err
}

// organizeLineRound clears the lines of regions without an inbox. If this region knows of none, it asks nobody.
func (c *Clearer) organizeLineRound(ctx context.Context, month date.Date, absent Absent) error {
	if !slices.ContainsFunc(c.listPeers(), func(p federation.Region) bool { return !c.isNetPeer(p) }) {
		if due, err := c.listOffer(ctx, month, false); err != nil || len(due) == 0 {
			return err
		}
	}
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
		tell, err := c.Ask(ctx, region, &ledger.ClearingAsk{Offer: month})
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
	slices.SortFunc(lines, ledger.CompareLines)
	var taken []ledger.ClearingLine
	parties := []federation.Region{c.Self}
	isSame := func(a, b ledger.ClearingLine) bool { return ledger.CompareLines(a, b) == 0 }
	for _, l := range slices.CompactFunc(lines, isSame) {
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
	parties, before := r.ListParties(), len(absent)
	signatures := make([]ledger.DaySignature, len(parties))
	sign := func(ctx context.Context, party federation.Region) error {
		tell, err := c.Ask(ctx, party, &ledger.ClearingAsk{Sign: r})
		if err != nil {
			return err
		}
		if !c.isSignedBy(party, formatPledge(r, party), tell.Signature) {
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
