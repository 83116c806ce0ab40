package exchange

// This file returns the wallets whose last day has passed. Millions of wallets can have the same one.

import (
	"context"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

const (
	outagePageWait = 5 * time.Minute    // between two pages while the core system responds to none of their calls
	payerWaitMax   = 2 * time.Second    // for which a request waits until its payer's wallets are returned
	backlogMax     = ledger.PageMax / 2 // unacknowledged messages to one peer, above which a job waits
)

// endWallets ends all wallets that are due. An ended wallet loses its deadline, so the next leader finds the rest.
func (t *term) endWallets(ctx context.Context) error {
	job := leader.BeginJob(t.s.Log, "return of expired wallets", "退回到期钱包")
	defer job.End()
	defer t.ending.Store(false)
	for after := new(state.Deadline); t.s.Ledger.InForce().MayEndWallets(); {
		page, err := leader.ReadOwnState(t.s.Log, t.s.Ledger, func(v ledger.View) ([]string, error) {
			return state.ListWalletEnds(v.State, after, t.s.Now(), min(2*t.s.CoreCalls, ledger.PageMax))
		})
		if err != nil || len(page) == 0 || t.propose(ctx, &ledger.EndWallets{Grants: page}) != nil {
			return err
		}
		if t.s.awaitEnds(ctx, page); job.Yield(ctx, len(page)) != nil {
			break
		}
	}
	return nil
}

// awaitEnds waits for the calls and messages of grants that have just ended. It gives up on locked accounts and slow
// peers after the time of one call, because the ledger retries those.
func (s *Exchange) awaitEnds(ctx context.Context, grants []string) {
	for began, most := time.Now(), 0; ctx.Err() == nil; {
		calls, congested := 0, false
		_ = s.readOwnState(func(v ledger.View) error { // The next page reports a damaged state.
			for _, id := range grants {
				if c, _ := v.Cover(id); c != nil && c.Call != 0 {
					calls++
				}
				congested = congested || calls == 0 && s.isPeerBehind(v, id)
			}
			return nil
		})
		most = max(most, calls)
		waited, isOutage := time.Since(began), calls == most && calls > failingMax
		if calls == 0 && !congested || waited > s.Timing.CoreCall && !isOutage || waited > outagePageWait {
			return
		}
		leader.Pause(ctx, 5*time.Millisecond+waited/8)
	}
}

// isPeerBehind reports whether the other region of a grant is reachable, and has many messages to catch up on.
func (s *Exchange) isPeerBehind(v ledger.View, grantID string) bool {
	peer := ledger.RegionOfID(grantID)
	if g, _ := v.Grant(grantID); g != nil {
		peer = federation.Region(g.BeneficiaryRegion)
	}
	link, _ := v.Link(peer)
	return link.Out.Waiting() > backlogMax && s.IsReachable(peer)
}

// FindPayer is like FindInsured, but the account no longer holds money for wallets whose last day has passed.
func (s *Exchange) FindPayer(ctx context.Context, who person.Person) (InsuredPerson, error) {
	i, err := s.FindInsured(ctx, who)
	if err == nil && i.No != "" && s.endWalletsOf(ctx, i.No) {
		return s.FindInsured(ctx, who)
	}
	return i, err
}

// endWalletsOf returns a payer's due wallets before their turn. It reports whether the account may have just changed.
// After a failure, the money still counts as held.
func (s *Exchange) endWalletsOf(ctx context.Context, payer string) bool {
	c, now := new(ledger.EndWallets), s.Now()
	grants, _ := leader.ReadOwnState(s.Log, s.Ledger, func(v ledger.View) ([]*ledger.GrantRecord, error) {
		return v.GrantsOfPayer(payer, ledger.HistoryMax)
	})
	for _, g := range grants {
		if g.IsDue(now) || g.HasReserve() && g.Cause == grant.CauseValidity && now.Sub(g.ChangedAt) < s.Timing.CoreCall {
			c.Grants = append(c.Grants, g.ID)
		}
	}
	if len(c.Grants) == 0 || !s.Ledger.InForce().MayEndWallets() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, payerWaitMax)
	defer cancel()
	_, _ = leader.Propose(ctx, s.Log, c)
	s.awaitEnds(ctx, c.Grants)
	return true
}
