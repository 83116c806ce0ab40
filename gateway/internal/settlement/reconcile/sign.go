package reconcile

// This file closes a day: both regions compute the hash chain of its movements and sign the same text.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	// chainPage is how many movements are hashed for one query, which must be answered within seconds.
	chainPage = 20_000
	chainRate = 10 * chainPage // movements a second, which also limits the queries to the peer
	chainsMax = 4 * federation.MembersMax
)

// Chains remembers how far the hash chains of days are computed. The zero value is ready, and safe for concurrent use.
type Chains struct {
	mu   sync.Mutex
	days map[pairDay]ledger.DayChain
}

type pairDay struct {
	peer federation.Region
	day  date.Date
}

func (c *Chains) load(key pairDay) ledger.DayChain {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.days[key]
}

// store makes room by forgetting the same peer's chains, so that one peer cannot undo the work done for the others.
func (c *Chains) store(key pairDay, chain ledger.DayChain) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.days == nil {
		c.days = map[pairDay]ledger.DayChain{}
	}
	if len(c.days) >= chainsMax {
		maps.DeleteFunc(c.days, func(other pairDay, _ ledger.DayChain) bool { return other.peer == key.peer })
	}
	c.days[key] = chain
}

// extendChain hashes the next page of a day. It returns ErrHashing while pages are left.
func (p *pair) extendChain(ctx context.Context, day date.Date) (ledger.DayChain, error) {
	key := pairDay{p.peer, day}
	chain := p.Chains.load(key)
	err := p.readState(ctx, func(v ledger.View) error {
		var failed error
		chain, failed = v.ExtendChain(p.Sealer.Hash, p.peer, day, chain, chainPage)
		return failed
	})
	if err != nil {
		return chain, err
	}
	if p.Chains.store(key, chain); !chain.Done {
		return chain, ErrHashing
	}
	return chain, nil
}

// compareChains has both regions hash a day. It reports whether they sign it for the center, or returns ErrDigest.
func (p *pair) compareChains(ctx context.Context, day date.Date) (bool, error) {
	head, err := p.compareHead(ctx, nil)
	if err != nil {
		return false, err
	}
	job := p.beginJob()
	defer job.End()
	for job.Rate = chainRate; ctx.Err() == nil; {
		ours, err := p.extendChain(ctx, day)
		if err != nil && !errors.Is(err, ErrHashing) {
			return false, err
		}
		theirs, failed := p.askThere(ctx, &ledger.DayAsk{Day: day, Chain: true, Head: head})
		switch {
		case failed != nil && !errors.Is(failed, ErrHashing):
			return false, failed
		case failed == nil && len(theirs.Chain) == 0:
			return false, ErrDowngrade
		case failed != nil || err != nil:
			_ = job.Yield(ctx, chainPage) // The loop checks the context.
		case !bytes.Equal(theirs.Chain, ours.Digest[:]):
			return false, ErrDigest
		default:
			return p.chooseRoute(ctx, day, theirs)
		}
	}
	return false, ctx.Err()
}

// CloseDay compares a day that is over, and closes it in both regions unless it returns differences.
func (r *Reconciler) CloseDay(
	ctx context.Context, peer federation.Region, day date.Date,
) ([]ledger.DayDifference, error) {
	if day >= date.Of(r.Now()) {
		return nil, ErrNotOver
	}
	if found, err := r.CompareDay(ctx, peer, day); err != nil || len(found) > 0 {
		return found, err
	}
	ctx, cancel := context.WithTimeout(ctx, runMax)
	defer cancel()
	p := &pair{Reconciler: r, peer: peer}
	viaCenter, err := p.compareChains(ctx, day)
	if errors.Is(err, ErrDigest) {
		return p.findHidden(ctx, day)
	}
	if err != nil {
		return nil, err
	}
	closing, err := p.signDay(ctx, day, viaCenter)
	if err == nil && viaCenter {
		err = p.bindRoute(ctx, day)
	}
	if err != nil {
		return nil, err
	}
	tell, err := p.askThere(ctx, &ledger.DayAsk{Day: day, Close: &closing.Closed})
	if err != nil {
		return nil, err
	}
	return nil, p.keepClosed(ctx, closing, tell.Signature)
}

// findHidden compares every movement of a day whose sums agree and whose chains do not.
func (p *pair) findHidden(ctx context.Context, day date.Date) ([]ledger.DayDifference, error) {
	found, err := CompareAll(ctx, day, p.askHere, p.askThere)
	if err != nil || len(found) == 0 {
		return nil, cmp.Or(err, error(ErrDigest))
	}
	return found, p.keepReport(ctx, p.peer, day, found)
}

func (p *pair) answerChain(ctx context.Context, ask *ledger.DayAsk) (*ledger.DayTell, error) {
	chain, err := p.extendChain(ctx, ask.Day)
	if err != nil {
		return nil, err
	}
	r, err := p.readRoute(ctx, ask.Day)
	head, failed := p.compareHead(ctx, ask.Head)
	return &ledger.DayTell{Chain: chain.Digest[:], ViaCenter: r.bound || r.offered, Head: head}, cmp.Or(err, failed)
}

func (p *pair) answerClose(ctx context.Context, day date.Date, theirs *ledger.ClosedDay) (*ledger.DayTell, error) {
	if len(theirs.Chain) == 0 {
		return nil, ErrDowngrade
	}
	if theirs.ViaCenter {
		if r, err := p.readRoute(ctx, day); err != nil || !r.bound && !r.ready {
			return nil, cmp.Or(err, error(ErrChanged))
		}
	}
	closing, err := p.signDay(ctx, day, theirs.ViaCenter)
	if err != nil {
		return nil, err
	}
	if closing.Closed.Sum != theirs.Sum || !bytes.Equal(closing.Closed.Chain, theirs.Chain) {
		return nil, ErrChanged
	}
	tell := &ledger.DayTell{Signature: *closing.Closed.SignatureOf(p.Self)}
	return tell, p.keepClosed(ctx, closing, *theirs.SignatureOf(p.peer))
}

// signDay signs the day as this region has it: never what a peer hands in.
func (p *pair) signDay(ctx context.Context, day date.Date, viaCenter bool) (*ledger.CloseDay, error) {
	if !day.Valid() || day >= date.Of(p.Now()) {
		return nil, ErrNotOver
	}
	chain, err := p.extendChain(ctx, day)
	if err != nil {
		return nil, err
	}
	c := &ledger.CloseDay{Revision: &chain.Revision, Closed: ledger.ClosedDay{
		A: min(p.Self, p.peer), B: max(p.Self, p.peer), Day: day, Sum: chain.Sum, Chain: chain.Digest[:],
		ViaCenter: viaCenter,
	}}
	return c, c.Closed.Sign(p.Self, p.Sealer, p.Now())
}

func (p *pair) keepClosed(ctx context.Context, c *ledger.CloseDay, theirs ledger.DaySignature) error {
	*c.Closed.SignatureOf(p.peer) = theirs
	if c.Closed.Verify(p.Ledger.InForce().Directory, p.Sealer) != nil {
		return ErrSignature
	}
	out, err := leader.Propose(ctx, p.Log, c)
	if err != nil || out.Replay {
		return err
	}
	if out.Code != "" {
		return ErrChanged
	}
	p.Audit("day_closed", slog.String("peer", string(p.peer)), slog.String("day", c.Closed.Day.String()))
	return nil
}
