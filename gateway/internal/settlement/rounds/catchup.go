package rounds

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
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

// A region waits this long for the organizer's decision. A line round that arrives later is not paid. A net round can
// still be confirmed if its lines are still due, so another organizer may take over soon.
const (
	pledgeMax    = 24 * time.Hour
	netPledgeMax = 30 * time.Minute
)

// CatchUp exchanges rounds and marks with all peers, ends a pledge to a round that has come to nothing, and collects
// the confirmations that rounds lack. If a net round becomes payable meanwhile, it asks the peers again, because their
// objections and their lines are considered only for a complete round.
func (c *Clearer) CatchUp(ctx context.Context) (Absent, error) {
	absent := Absent{}
	var compared []string
	for first := true; ; first = false {
		payable, err := ReadState(ctx, c, c.listPayableNetRounds)
		if err != nil || !first && slices.Equal(payable, compared) {
			return absent, err
		}
		failed, err := c.catchUp(ctx, true, func(peer federation.Region) bool { return absent[peer] == nil })
		if maps.Copy(absent, failed); err != nil {
			return absent, err
		}
		compared = payable
	}
}

func (c *Clearer) listPayableNetRounds(v ledger.View) ([]string, error) {
	var ids []string
	err := c.visitRounds(v, func(r *storedRound) {
		if r.Net != nil && r.verdict.IsPayable() {
			ids = append(ids, r.ID)
		}
	})
	return ids, err
}

// releasePledge ends the pledge to another region's round. The audit line shows who has kept this region waiting.
func (c *Clearer) releasePledge(ctx context.Context, id string, organizer federation.Region) error {
	out, err := leader.Propose(ctx, c.Log, &ledger.DropRound{ID: id, Organizer: organizer})
	switch {
	case err != nil || out.Replay:
	case out.Code != "":
		err = ErrBusy
	default:
		c.Audit("round_abandoned", slog.String("peer", string(organizer)), slog.String("round", id))
	}
	return err
}

// catchUp is CatchUp with the chosen peers, the organizer of the pledge, and the peers of recently settled items.
// Unless it is eager, it collects confirmations only in this region's turn.
func (c *Clearer) catchUp(ctx context.Context, eager bool, isChosen func(federation.Region) bool) (Absent, error) {
	pledge, err := ReadState(ctx, c, ledger.View.Pledge)
	settled, unread := c.ListSettled(ctx)
	if err = cmp.Or(err, unread); err != nil {
		return nil, err
	}
	peers := slices.DeleteFunc(c.listPeers(), func(p federation.Region) bool {
		return !isChosen(p) && p != pledge.Organizer && settled[p] == nil
	})
	absent, tells := Absent{}, make([]*ledger.ClearingTell, len(peers))
	absent.visitRegions(ctx, peers, func(ctx context.Context, peer federation.Region) error {
		tell, failed := c.Ask(ctx, peer, &ledger.ClearingAsk{Settled: settled[peer]})
		tells[slices.Index(peers, peer)] = tell
		return failed
	})
	if err = c.exchangeWithEach(ctx, peers, tells, absent); err != nil {
		return nil, err
	}
	at := slices.Index(peers, pledge.Organizer)
	over := at >= 0 && absent[pledge.Organizer] == nil && c.isGivenUp(&pledge, tells[at].Pledged)
	waited := c.Now().Sub(pledge.At)
	lapsed := waited > pledgeMax || pledge.Net != nil && waited > netPledgeMax
	switch {
	case pledge.Organizer == c.Self && pledge.Net != nil && !eager && waited < signWithin: // an operator's run is at work
	case pledge.Organizer == c.Self:
		err = c.dropRound(ctx, &pledge)
	case over || pledge.ID != "" && (lapsed || at < 0):
		err = c.releasePledge(ctx, pledge.ID, pledge.Organizer)
	}
	if err != nil || !c.isNetPeer(c.Self) {
		return absent, err
	}
	return absent, c.finishRounds(ctx, absent, eager)
}

// isGivenUp reports whether an organizer that is pledged to current has given up a round. While a net round is fresh,
// current may be its next attempt.
func (c *Clearer) isGivenUp(r *ledger.Round, current string) bool {
	return current != r.ID && (current == "" || r.Net == nil || c.Now().Sub(r.At) > signWithin)
}

// exchangeWithEach takes one peer at a time, so that a round that all of them have is fetched only once.
func (c *Clearer) exchangeWithEach(
	ctx context.Context, peers []federation.Region, tells []*ledger.ClearingTell, absent Absent,
) error {
	rounds, err := ReadState(ctx, c, c.listRounds)
	restores := map[string]int{}
	for i := 0; i < len(peers) && err == nil; i++ {
		if tells[i] == nil {
			continue
		}
		differing := listDiffering(c.listHeads(rounds, peers[i]), tells[i])
		if len(differing) == 0 {
			continue
		}
		absent.visitRegions(ctx, peers[i:i+1], func(ctx context.Context, peer federation.Region) error {
			return c.exchangeRounds(ctx, peer, differing, restores)
		})
		rounds, err = ReadState(ctx, c, c.listRounds)
	}
	return err
}

// listHeads describes the rounds that this region shares with a peer. Only payable rounds are among the heads,
// because a peer would pay each of them.
func (c *Clearer) listHeads(rounds []*storedRound, peer federation.Region) *ledger.ClearingTell {
	tell, most := new(ledger.ClearingTell), headsMax
	if c.isNetPeer(peer) {
		most = netHeadsMax
	}
	for _, r := range rounds {
		if !r.hasParty(peer) {
			continue
		}
		head := r.makeHead()
		if r.Net != nil {
			head = c.makeNetHead(r, peer)
		}
		switch {
		case r.isOpposed():
			tell.Stopped = append(tell.Stopped, head)
		case r.isShared():
			tell.Heads = append(tell.Heads, head)
		case r.Net != nil:
			tell.Waiting = append(tell.Waiting, head)
		}
	}
	tell.Heads, tell.Stopped = cutPage(tell.Heads, 1, most), cutPage(tell.Stopped, 1, stoppedMax)
	tell.Waiting = cutPage(tell.Waiting, 1, waitingMax)
	return tell
}

// roundSide is what one region has of a round. The head has no id if it lacks the round.
type roundSide struct {
	head             ledger.RoundHead
	stopped, waiting bool
}

func (s roundSide) isPayable() bool { return s.head.ID != "" && !s.stopped && !s.waiting }

// listDiffering returns, by id, the rounds that two regions do not have alike.
func listDiffering(ours, theirs *ledger.ClearingTell) map[string][2]roundSide {
	rounds := map[string][2]roundSide{}
	for side, tell := range []*ledger.ClearingTell{ours, theirs} {
		for list, heads := range [][]ledger.RoundHead{tell.Heads, tell.Stopped, tell.Waiting} {
			for _, h := range heads {
				both := rounds[h.ID]
				both[side] = roundSide{h, list == 1, list == 2}
				rounds[h.ID] = both
			}
		}
	}
	maps.DeleteFunc(rounds, func(_ string, both [2]roundSide) bool { return both[0] == both[1] })
	return rounds
}

// exchangeRounds fails only if the peer is unavailable or behind. A round that one side refuses holds up no other.
func (c *Clearer) exchangeRounds(
	ctx context.Context, peer federation.Region, rounds map[string][2]roundSide, restores map[string]int,
) error {
	var behind error
	for _, id := range lists.Keys(rounds) {
		var err error
		if here, there := rounds[id][0], rounds[id][1]; cmp.Or(here, there).head.Pair != 0 {
			err = c.exchangeNetRound(ctx, peer, here, there, restores)
		} else {
			err = c.exchangeRound(ctx, peer, id, here, there)
		}
		refusal, refused := errors.AsType[Error](err)
		switch {
		case err == nil || refusal == ErrTransfer: // one side does not have the round, or does not pass it on
		case refusal == ErrBehind:
			behind = err
		case !refused || refusal == ErrSilent || refusal == ErrVersion:
			return err
		default:
			c.auditRefusal(peer, refusal, id)
		}
	}
	return behind
}

func (c *Clearer) auditRefusal(peer federation.Region, why Error, id string) {
	c.Audit("round_refused", slog.String("peer", string(peer)), slog.String("reason", string(why)),
		slog.String("round", id))
}

func (c *Clearer) exchangeRound(ctx context.Context, peer federation.Region, id string, here, there roundSide) error {
	var err error
	switch {
	case here.head.ID == "":
		err = c.copyRound(ctx, id, peer, c.Self)
	case there.head.ID == "" && !here.stopped:
		err = c.copyRound(ctx, id, c.Self, peer)
	case there.head.ID == "":
		return nil
	case here.stopped && !there.stopped && c.isNetPeer(peer): // that peer may not ask for a long time
		_, err = c.Ask(ctx, peer, &ledger.ClearingAsk{Stop: &ledger.RoundHead{ID: id}})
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
	tell, err := c.Ask(ctx, from, &ledger.ClearingAsk{Fetch: id})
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
	tell, err := c.Ask(ctx, to, &ledger.ClearingAsk{Keep: r})
	if err == nil && len(tell.Stopped) > 0 && tell.Stopped[0].ID == r.ID {
		return c.disputeRound(ctx, to, r.ID)
	}
	return err
}

// disputeRound stops the payment of a round that another party will not pay, since its transfers are netted over all.
func (c *Clearer) disputeRound(ctx context.Context, by federation.Region, id string) error {
	r, err := c.readRound(ctx, by, id)
	if err != nil || r.verdict.Why != "" && !r.verdict.TakesObjection(c.Ledger.InForce().Format) {
		return err
	}
	verdict := ledger.RoundVerdict{Why: ledger.RoundDisputed, By: by}
	return c.Propose(ctx, &ledger.JudgeRound{Round: *r.Round, Verdict: verdict})
}

func (c *Clearer) exchangeMarks(ctx context.Context, peer federation.Region, id string) error {
	ours, err := c.readRound(ctx, peer, id)
	if err != nil {
		return err
	}
	tell, err := c.Ask(ctx, peer, &ledger.ClearingAsk{Marks: &ledger.MarkTransfers{ID: id, Marks: ours.marks}})
	if err == nil {
		_, err = c.mergeMarks(ctx, peer, &ledger.MarkTransfers{ID: id, Marks: tell.Marks})
	}
	return err
}

// mergeMarks stores the marks that are new and genuine, and returns the round with all its marks. A round that lacks
// confirmations takes none, because a false mark would keep operators from rejecting it.
func (c *Clearer) mergeMarks(
	ctx context.Context, from federation.Region, theirs *ledger.MarkTransfers,
) (*storedRound, error) {
	r, err := c.readRound(ctx, from, theirs.ID)
	if err != nil || len(r.ListMissing()) > 0 {
		return nil, cmp.Or(err, error(ErrTransfer))
	}
	fresh := slices.DeleteFunc(theirs.Marks[:min(len(theirs.Marks), 2*len(r.Transfers))],
		func(m ledger.TransferMark) bool { return ledger.FindMark(r.marks, m.Transfer, m.Received) != nil })
	fresh, err = ReadState(ctx, c, func(v ledger.View) ([]ledger.TransferMark, error) {
		return c.listGenuine(v, from, r.Round, fresh)
	})
	if len(fresh) == 0 || err != nil {
		return r, err
	}
	if err = c.Propose(ctx, &ledger.MarkTransfers{ID: r.ID, Marks: fresh}); err != nil {
		return nil, err
	}
	return c.readRound(ctx, from, r.ID)
}
