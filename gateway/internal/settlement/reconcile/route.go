package reconcile

// This file decides whether the clearing center or a round clears a day. The signed text names the center only if both
// regions offer it, so a pair with an older directory or an agent that is not ready stays with the rounds (R-39).

import (
	"cmp"
	"context"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/center"
)

// route is where this region stands with one day.
type route struct {
	bound   bool // it has signed the day for the center, or the center has it
	ready   bool // it can use the center with this peer
	offered bool // it is ready, and no round can have the day yet
}

func (p *pair) readRoute(ctx context.Context, day date.Date) (route, error) {
	in := p.Ledger.InForce()
	if !day.Valid() {
		return route{}, nil
	}
	return leader.ReadState(ctx, p.Log, p.Ledger, func(v ledger.View) (route, error) {
		d, err := v.PairDay(p.peer, day)
		membership, unread := v.Membership()
		taken, failed := v.FindRoundDays(p.Self, p.peer, ledger.FindMonth(day))
		r := route{bound: d.ViaCenter, ready: membership.IsReady(in, p.peer)}
		r.offered = r.ready && d.Closed == nil && taken&ledger.DepositID{Day: day}.Bit() == 0
		return r, cmp.Or(err, unread, failed)
	})
}

// chooseRoute takes the peer's response about a day whose chains agree, and reports whether the center clears it.
func (p *pair) chooseRoute(ctx context.Context, day date.Date, theirs *ledger.DayTell) (bool, error) {
	r, err := p.readRoute(ctx, day)
	if err == nil && theirs.Head != nil {
		_, err = p.compareHead(ctx, theirs.Head)
	}
	return r.bound || r.offered && theirs.ViaCenter, err
}

// bindRoute runs before this region's signature for the center leaves it. Otherwise the peer could keep that signature,
// close the day for a round, and deposit it later.
func (p *pair) bindRoute(ctx context.Context, day date.Date) error {
	return p.propose(ctx, &ledger.RouteDay{Peer: p.peer, Day: day})
}

// compareHead lets peers notice that the center has shown them different settlements.
func (p *pair) compareHead(ctx context.Context, theirs *ledger.SignedHead) (*ledger.SignedHead, error) {
	m := &center.Member{Self: p.Self, Log: p.Log, Ledger: p.Ledger, Sealer: p.Sealer, Now: p.Now}
	return m.CompareHead(ctx, theirs)
}
