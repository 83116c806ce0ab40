package clearing

// This file passes rounds and confirmations between the parties, and tells them which rounds must not be paid.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
)

// pledgeMax is how long a region waits for the organizer's decision. If the round arrives later, it is not paid.
const pledgeMax = 24 * time.Hour

// CatchUp exchanges rounds and marks with all peers, and ends a pledge to a round that has come to nothing.
func (c *Clearer) CatchUp(ctx context.Context) (Absent, error) {
	pledge, err := readState(ctx, c, ledger.View.Pledge)
	settled, unread := c.listSettled(ctx)
	if err = cmp.Or(err, unread); err != nil {
		return nil, err
	}
	absent, over := Absent{}, false
	absent.visitRegions(ctx, c.listPeers(), func(ctx context.Context, peer federation.Region) error {
		tell, failed := c.askRegion(ctx, peer, &ledger.ClearingAsk{Settled: settled[peer]})
		if failed == nil {
			failed = c.exchangeRounds(ctx, peer, tell)
		}
		if failed == nil && peer == pledge.Organizer {
			over = tell.Pledged != pledge.ID
		}
		return failed
	})
	lapsed := c.keepsVerdicts() && c.Now().Sub(pledge.At) > pledgeMax
	switch {
	case pledge.Organizer == c.Self:
		err = c.dropRound(ctx, &pledge)
	case over || pledge.ID != "" && (lapsed || !slices.Contains(c.listPeers(), pledge.Organizer)):
		err = c.propose(ctx, &ledger.DropRound{ID: pledge.ID, Organizer: pledge.Organizer})
	}
	return absent, err
}

// listHeads describes the rounds that this region shares with a peer. Only payable rounds are among the heads,
// because a peer of release 0.2.0 would pay any round that it is given.
func (c *Clearer) listHeads(ctx context.Context, peer federation.Region) (*ledger.ClearingTell, error) {
	return readState(ctx, c, func(v ledger.View) (*ledger.ClearingTell, error) {
		tell := new(ledger.ClearingTell)
		err := c.visitRounds(v, func(r *storedRound) {
			if !slices.Contains(r.ListParties(), peer) {
				return
			}
			if r.isStopped() && len(tell.Stopped) < stoppedMax {
				tell.Stopped = append(tell.Stopped, r.makeHead())
			} else if r.isShared() && len(tell.Heads) < headsMax {
				tell.Heads = append(tell.Heads, r.makeHead())
			}
		})
		return tell, err
	})
}

// roundSide is what one region has of a round. The head has no id if it lacks the round.
type roundSide struct {
	head    ledger.RoundHead
	stopped bool
}

// exchangeRounds fails only if the peer is unavailable. A round that one side refuses holds up no other round.
func (c *Clearer) exchangeRounds(ctx context.Context, peer federation.Region, theirs *ledger.ClearingTell) error {
	ours, err := c.listHeads(ctx, peer)
	if err != nil {
		return err
	}
	rounds := map[string][2]roundSide{}
	for side, tell := range []*ledger.ClearingTell{ours, theirs} {
		for i, h := range slices.Concat(tell.Heads, tell.Stopped) {
			both := rounds[h.ID]
			both[side] = roundSide{h, i >= len(tell.Heads)}
			rounds[h.ID] = both
		}
	}
	for _, id := range slices.Sorted(maps.Keys(rounds)) {
		err = c.exchangeRound(ctx, peer, id, rounds[id][0], rounds[id][1])
		refusal, refused := errors.AsType[Error](err)
		switch {
		case err == nil || refusal == ErrTransfer: // one side does not have the round, or does not pass it on
		case !refused || refusal == ErrSilent || refusal == ErrVersion:
			return err
		default:
			c.Audit("round_refused", slog.String("peer", string(peer)), slog.String("reason", string(refusal)),
				slog.String("round", id))
		}
	}
	return nil
}

func (c *Clearer) exchangeRound(ctx context.Context, peer federation.Region, id string, here, there roundSide) error {
	var err error
	switch {
	case here.head.ID == "" && (!there.stopped || c.keepsVerdicts()):
		err = c.copyRound(ctx, id, peer, c.Self)
	case there.head.ID == "" && !here.stopped:
		err = c.copyRound(ctx, id, c.Self, peer)
	case here.head.ID == "" || there.head.ID == "":
		return nil
	}
	if err == nil && there.stopped && !here.stopped {
		err = c.disputeRound(ctx, peer, id)
	}
	if err == nil && here.head != there.head {
		err = c.exchangeMarks(ctx, peer, id)
	}
	return err
}

func (c *Clearer) copyRound(ctx context.Context, id string, from, to federation.Region) error {
	tell, err := c.askRegion(ctx, from, &ledger.ClearingAsk{Fetch: id})
	switch {
	case err != nil:
		return err
	case tell.Round == nil || tell.Round.ID != id:
		return ErrForm
	case to == c.Self:
		_, err = c.keepRound(ctx, from, tell.Round)
		return err
	}
	return c.handOver(ctx, to, tell.Round)
}

// handOver gives a round to another party, which may respond that it will not pay it.
func (c *Clearer) handOver(ctx context.Context, to federation.Region, r *ledger.Round) error {
	tell, err := c.askRegion(ctx, to, &ledger.ClearingAsk{Keep: r})
	if err == nil && len(tell.Stopped) > 0 && tell.Stopped[0].ID == r.ID {
		return c.disputeRound(ctx, to, r.ID)
	}
	return err
}

// disputeRound stops the payment of a round that another party will not pay, since its transfers are netted over all.
func (c *Clearer) disputeRound(ctx context.Context, by federation.Region, id string) error {
	r, err := c.readRound(ctx, by, id)
	if err != nil || r.verdict.Why != "" || !c.keepsVerdicts() {
		return err
	}
	verdict := ledger.RoundVerdict{Why: ledger.RoundDisputed, By: by}
	return c.propose(ctx, &ledger.JudgeRound{Round: *r.Round, Verdict: verdict})
}

func (c *Clearer) exchangeMarks(ctx context.Context, peer federation.Region, id string) error {
	ours, err := c.readRound(ctx, peer, id)
	if err != nil {
		return err
	}
	tell, err := c.askRegion(ctx, peer, &ledger.ClearingAsk{Marks: &ledger.MarkTransfers{ID: id, Marks: ours.marks}})
	if err == nil {
		_, err = c.mergeMarks(ctx, peer, &ledger.MarkTransfers{ID: id, Marks: tell.Marks})
	}
	return err
}

// mergeMarks stores the marks that are new and genuine, and returns those that were here before.
func (c *Clearer) mergeMarks(
	ctx context.Context, from federation.Region, theirs *ledger.MarkTransfers,
) ([]ledger.TransferMark, error) {
	r, err := c.readRound(ctx, from, theirs.ID)
	if err != nil {
		return nil, err
	}
	fresh := slices.DeleteFunc(theirs.Marks[:min(len(theirs.Marks), 2*len(r.Transfers))],
		func(m ledger.TransferMark) bool { return ledger.FindMark(r.marks, m.Transfer, m.Received) != nil })
	fresh, err = readState(ctx, c, func(v ledger.View) ([]ledger.TransferMark, error) {
		return c.listGenuine(v, from, r.Round, fresh)
	})
	if len(fresh) > 0 && err == nil {
		err = c.propose(ctx, &ledger.MarkTransfers{ID: r.ID, Marks: fresh})
	}
	return r.marks, err
}
