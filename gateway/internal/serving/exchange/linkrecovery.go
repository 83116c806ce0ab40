package exchange

// This file recovers a link after one of its two regions was restored from a backup. The link begins a new epoch, both
// regions compare the payments, holds and refunds that they share, and each writes down the differences for its
// operators. New holds are agreed only when both are done.

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// compareEvery is how often a leader looks at links that begin anew.
const compareEvery = time.Second

// comparesMax is how many links are compared at the same time.
const comparesMax = 16

// compareTurn is how long one comparison keeps its slot, so that peers with endless lists cannot block the others.
const compareTurn = time.Minute

// obligationsMax is how many things one query names.
const obligationsMax = 100

func recoveryOf(link *ledger.LinkRecord) *admin.LinkRecovery {
	r := link.Recovery
	if r == nil {
		return nil
	}
	return &admin.LinkRecovery{
		Since: r.Since, Restored: r.Restored, OldOutLast: r.OldOutLast, OldOutAcked: r.OldOutAcked,
		OldInApplied: r.OldInApplied, Compared: r.Compared, PeerCompared: r.PeerCompared, Differences: r.DifferenceCount,
		Accepted: r.Accepted, Ended: r.Ended,
	}
}

// NewEpoch is a number for a new epoch, made of the time. So it is higher than any that was used before, even if a
// restored state no longer knows them.
func (s *Exchange) NewEpoch() uint64 { return uint64(max(s.Now().UnixMicro(), 1)) } //nolint:gosec // above zero

// compareLinks continues the comparison of every restarted link. No comparison waits for another to end.
func (t *term) compareLinks(ctx context.Context) error {
	var work errgroup.Group
	var busy sync.Map
	work.SetLimit(comparesMax)
	for ticks := time.Tick(compareEvery); awaitTick(ctx, ticks); {
		for _, p := range t.allPeers() {
			if p.stopReason() == "" || t.s.isPending(p.region) {
				continue
			}
			if _, running := busy.LoadOrStore(p.region, true); running {
				continue
			}
			work.Go(func() error {
				defer busy.Delete(p.region)
				if err := t.compareLink(ctx, p.region); err != nil && ctx.Err() == nil {
					t.s.Logger.InfoContext(ctx, "failed to compare a restarted link with the peer; retrying",
						slog.String("peer", string(p.region)), slog.String("error", err.Error()))
				}
				return nil
			})
		}
	}
	return work.Wait()
}

// errOldEpoch: the peer's operators have not begun a new epoch with this region yet.
var errOldEpoch = errors.New("exchange: the peer is still using another epoch")

// errMessagesPending: what one side has sent is not applied by the other yet.
var errMessagesPending = errors.New("exchange: messages of the new epoch are still in transit")

// compareLink goes through the peer's list of what the two regions share, then through this region's own, and writes
// down the differences. It stops where an answer is missing, and goes on from there the next time.
func (t *term) compareLink(ctx context.Context, peer federation.Region) error {
	for began := time.Now(); ctx.Err() == nil && time.Since(began) < compareTurn; {
		link, err := t.s.readLink(peer)
		if err != nil || !link.IsRecovering() || link.NewEpoch != 0 {
			return err
		}
		done, err := t.comparePage(ctx, peer, &link)
		if err != nil || done {
			return err
		}
	}
	return nil
}

// comparePage compares one page, and reports whether there is nothing more to do now.
func (t *term) comparePage(ctx context.Context, peer federation.Region, link *ledger.LinkRecord) (bool, error) {
	r := link.Recovery
	c := &ledger.ReportDifferences{Peer: peer, Epoch: link.Out.Epoch, Compared: r.Compared}
	ask := &wirepb.LinkAsk{Numbers: linkNumbers(link), List: !r.Listed}
	var mine []ledger.Obligation
	next := ""
	if !r.Listed {
		ask.After = r.After
	} else if !r.Compared {
		var err error
		if mine, next, err = t.obligations(peer, r.After); err != nil {
			return false, err
		}
		ask.Named = obligationIDs(mine)
	}
	tell, err := t.askLink(ctx, peer, ask)
	if err != nil {
		return false, err
	}
	n := tell.GetNumbers()
	if n.GetInEpoch() != link.Out.Epoch || n.GetOutEpoch() != link.In.Epoch || !n.GetReuniting() && !n.GetCompared() {
		return false, errOldEpoch
	}
	c.PeerCompared = n.GetCompared()
	patient := t.s.Now().Sub(r.Since) < lateMessageWait
	if patient && !allApplied(link, n) {
		return false, errMessagesPending
	}
	switch {
	case !r.Listed:
		c.Differences, err = t.compareTheirs(peer, tell.GetThings())
		c.After, c.Listed = tell.GetNext(), tell.GetNext() == ""
	case !r.Compared:
		c.Differences = compareOurs(mine, tell.GetThings())
		c.After, c.Compared = next, next == ""
	case !c.PeerCompared:
		return true, nil // it is asked again
	}
	if err != nil {
		return false, err
	}
	if r.Auto != nil {
		c.Differences = slices.DeleteFunc(c.Differences, func(d ledger.Difference) bool { return d.IsExplained() })
	}
	if patient && len(c.Differences) > 0 {
		after, err := t.s.readLink(peer)
		if err != nil {
			return false, err
		}
		if !allApplied(&after, n) {
			return false, errMessagesPending
		}
	}
	return r.Compared, t.recordDifferences(ctx, c)
}

// lateMessageWait is how long a comparison waits until no message is on its way. After that it writes down late
// messages as differences too, which people can tell apart: a link that is never idle must not hide what was lost.
const lateMessageWait = 5 * time.Minute

// allApplied reports whether each side has applied all that the other has sent in the new epochs. Then no difference is
// due to a message on its way.
func allApplied(link *ledger.LinkRecord, peer *wirepb.LinkNumbers) bool {
	return peer.GetInApplied() == link.Out.Last && peer.GetOutLast() == link.In.Applied
}

// recordDifferences writes the differences of a page into the log and audits each.
func (t *term) recordDifferences(ctx context.Context, c *ledger.ReportDifferences) error {
	if err := t.propose(ctx, c); err != nil {
		return err
	}
	for i := range c.Differences {
		d := &c.Differences[i]
		t.s.Audit("difference", slog.String("peer", string(c.Peer)), slog.String("kind", d.Kind), slog.String("id", d.ID),
			slog.String("here", d.Here), slog.String("there", d.There))
	}
	return nil
}

func (t *term) obligations(peer federation.Region, after string) ([]ledger.Obligation, string, error) {
	var out []ledger.Obligation
	var next string
	err := t.s.readOwnState(func(v ledger.View) error {
		var err error
		out, next, err = v.Obligations(peer, after, t.s.Now())
		return err
	})
	return out, next, err
}

func obligationIDs(list []ledger.Obligation) []*wirepb.LinkThing {
	var out []*wirepb.LinkThing
	for _, x := range list {
		out = append(out, &wirepb.LinkThing{Kind: x.Kind, Id: x.ID})
	}
	return out
}

func (t *term) askLink(ctx context.Context, peer federation.Region, ask *wirepb.LinkAsk) (*wirepb.LinkTell, error) {
	a, err := t.s.Ask(ctx, peer, &wirepb.Body{Kind: &wirepb.Body_LinkAsk{LinkAsk: ask}}, person.Person{})
	if err != nil {
		return nil, err
	}
	if a.Body.GetLinkTell() == nil {
		return nil, errNotQuery
	}
	return a.Body.GetLinkTell(), nil
}

// compareTheirs compares a page of the peer's list with this region's state.
func (t *term) compareTheirs(peer federation.Region, list []*wirepb.LinkThing) ([]ledger.Difference, error) {
	var out []ledger.Difference
	err := t.s.readOwnState(func(v ledger.View) error {
		for _, x := range list {
			there := obligationOf(x)
			here, err := v.Counterpart(peer, there)
			if err != nil {
				return err
			}
			if d := ledger.CompareObligations(here, &there); d != nil && d.Kind != "" {
				out = append(out, *d)
			}
		}
		return nil
	})
	return out, err
}

// compareOurs compares a page of this region's list with what the peer knows of it. The two sides have different kinds
// of the same thing: a hold here is a leg there.
func compareOurs(mine []ledger.Obligation, theirs []*wirepb.LinkThing) []ledger.Difference {
	known := map[string]ledger.Obligation{}
	for _, x := range theirs {
		known[x.GetId()+" "+x.GetKind()] = obligationOf(x)
	}
	var out []ledger.Difference
	for i := range mine {
		var there *ledger.Obligation
		for _, kind := range []string{
			ledger.ObligationHold, ledger.ObligationLeg, ledger.ObligationReturn,
			ledger.ObligationRefundLeg,
		} {
			if x, ok := known[mine[i].ID+" "+kind]; ok && kind != mine[i].Kind {
				there = &x
			}
		}
		if d := ledger.CompareObligations(&mine[i], there); d != nil {
			out = append(out, *d)
		}
	}
	return out
}

// obligationOf reads an entry of a peer's list. An id that is too long for a key is cut, and so matches nothing.
func obligationOf(x *wirepb.LinkThing) ledger.Obligation {
	const most = 160
	id, state := x.GetId(), x.GetState()
	return ledger.Obligation{
		Kind: x.GetKind(), ID: id[:min(len(id), most)], State: state[:min(len(state), most)],
		Amount: money.Amount(x.GetAmount()),
	}
}

func linkNumbers(link *ledger.LinkRecord) *wirepb.LinkNumbers {
	n := &wirepb.LinkNumbers{
		OutEpoch: link.Out.Epoch, InEpoch: link.In.Epoch, Reuniting: link.IsRecovering(),
		OutLast: link.Out.Last, InApplied: link.In.Applied,
	}
	if r := link.Recovery; r != nil {
		n.OldOutLast, n.OldOutAcked, n.OldInApplied, n.Compared = r.OldOutLast, r.OldOutAcked, r.OldInApplied, r.Compared
	}
	return n
}

// describeLink answers a peer's query about the link, with nothing but what this region shares with that peer.
func (t *term) describeLink(from federation.Region, ask *wirepb.LinkAsk) (*wirepb.LinkTell, error) {
	tell := &wirepb.LinkTell{}
	err := t.s.readOwnState(func(v ledger.View) error {
		link, err := v.Link(from)
		if err != nil {
			return err
		}
		tell.Numbers = linkNumbers(&link)
		switch {
		case t.s.isPending(from):
			tell.Numbers.InEpoch = 0 // the peer waits with its comparison until this region has rebuilt its records
			return nil
		case link.Recovery == nil:
			return nil // nothing is compared on a link without a restore
		}
		var list []ledger.Obligation
		if ask.GetList() {
			if list, tell.Next, err = v.Obligations(from, ask.GetAfter(), t.s.Now()); err != nil {
				return err
			}
		}
		for _, x := range ask.GetNamed()[:min(len(ask.GetNamed()), obligationsMax+100)] {
			there := obligationOf(x)
			here, err := v.Counterpart(from, there)
			if err != nil {
				return err
			}
			if here != nil {
				list = append(list, *here)
			}
		}
		for _, x := range list {
			tell.Things = append(tell.Things, &wirepb.LinkThing{
				Kind: x.Kind, Id: x.ID, State: x.State, Amount: x.Amount.Fen(),
			})
		}
		return nil
	})
	return tell, err
}
