package rounds

// This file clears on request, and has the organizer's steps with all parties of a round.

import (
	"context"
	"errors"
	"maps"
	"slices"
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
	if c.isNetPeer(c.Self) {
		err = c.organizeNetRound(ctx, month, absent, false)
	}
	return absent, errors.Join(err, c.addRemoved(ctx, month, absent), c.excuseClosed(ctx, absent))
}

// addRemoved adds the former peers with which something is due to absent. Only a close-out can clear their days.
func (c *Clearer) addRemoved(ctx context.Context, month date.Date, absent Absent) error {
	due, err := c.listOffer(ctx, month, false)
	for i := range due {
		if peer := due[i].FindPeer(c.Self); !slices.Contains(c.listPeers(), peer) {
			absent[peer] = ErrRemoved
		}
	}
	return err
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
