package service

// This file adds money to wallets and reads their history.

import (
	"cmp"
	"context"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

// CreateTopUp adds an amount to the wallet of a grant that this region keeps. It waits a short while for an external
// core system, and returns a top-up that is still requested if that system is slower.
func (s *Service) CreateTopUp(
	ctx context.Context, key ledger.Request, grantID string, amount money.Amount,
) (client.TopUp, bool, error) {
	c := &ledger.MakeTopUp{Request: key, TopUpID: s.Vault.ID("t-" + string(s.Self)), GrantID: grantID, Amount: amount}
	home, err := s.prepareTopUp(ctx, c)
	if err != nil {
		return s.replayTopUp(ctx, key, err)
	}
	o, err := s.propose(ctx, c)
	if err != nil {
		return client.TopUp{}, false, err
	}
	if !o.Replay && s.awaitTopUp(ctx, grantID, o.ID) {
		s.awaitNotice(ctx, home)
	}
	t, err := s.TopUp(ctx, o.ID)
	return t, o.Replay, err
}

// replayTopUp returns the top-up that an earlier attempt of a request has made, whatever has happened since. If there
// is none, it returns the refusal.
func (s *Service) replayTopUp(ctx context.Context, key ledger.Request, refusal error) (client.TopUp, bool, error) {
	earlier, err := s.FindRequest(ctx, key)
	if err != nil || earlier == nil {
		return client.TopUp{}, false, cmp.Or(err, refusal)
	}
	t, err := s.TopUp(ctx, earlier.ID)
	return t, true, err
}

// prepareTopUp makes the checks that need no log entry, and adds what an external core system says about the payer.
// It returns the beneficiary's home.
func (s *Service) prepareTopUp(ctx context.Context, c *ledger.MakeTopUp) (string, error) {
	if err := s.checkGrantHome(c.GrantID); err != nil {
		return "", err
	}
	g, err := read(ctx, s, func(v ledger.View) (*ledger.GrantRecord, error) { return orNotFound(v.Grant(c.GrantID)) })
	if err != nil {
		return "", err
	}
	if err = g.CheckTopUp(c.Amount, s.Now()); err != nil {
		return "", err
	}
	if err = s.checkMayBegin(federation.Region(g.BeneficiaryRegion)); err != nil {
		return "", err
	}
	if c.PayerFacts, err = s.Exchange.PayerFacts(ctx, g.ID); err != nil {
		return "", s.queryError(err, s.Self)
	}
	return g.BeneficiaryRegion, nil
}

// awaitTopUp waits a short while until a top-up is no longer requested and a partial hold is released. It reports
// whether the top-up is done.
func (s *Service) awaitTopUp(ctx context.Context, grantID, id string) bool {
	wait, cancel := context.WithTimeout(ctx, noticeWait)
	defer cancel()
	done := false
	_ = s.Exchange.WaitForChange(wait, grantID, func() (bool, error) {
		return leader.ReadOwnState(s.Log, s.Ledger, func(v ledger.View) (bool, error) {
			t, err := v.TopUp(id)
			if t == nil || t.Status == ledger.TopUpRequested {
				return false, err
			}
			done = t.Status == ledger.TopUpDone
			c, err := v.Cover(grantID)
			return done || c == nil || c.Drawn == 0, err
		})
	})
	return done
}

// TopUp reads a top-up by its own ID.
func (s *Service) TopUp(ctx context.Context, id string) (client.TopUp, error) {
	t, err := read(ctx, s, func(v ledger.View) (*ledger.TopUp, error) { return orNotFound(v.TopUp(id)) })
	if err != nil {
		return client.TopUp{}, err
	}
	return clientTopUp(t), nil
}

// TopUps lists the top-ups of a grant that this region keeps, oldest first.
func (s *Service) TopUps(ctx context.Context, grantID string) (client.TopUpList, error) {
	if err := s.checkGrantHome(grantID); err != nil {
		return client.TopUpList{}, err
	}
	return read(ctx, s, func(v ledger.View) (client.TopUpList, error) {
		out := client.TopUpList{TopUps: []client.TopUp{}}
		g, err := orNotFound(v.Grant(grantID))
		if err != nil {
			return out, err
		}
		list, err := v.TopUps(g)
		out.TopUps = lists.Map(list, clientTopUp)
		return out, err
	})
}

func clientTopUp(t *ledger.TopUp) client.TopUp {
	return client.TopUp{
		TopUpID: t.ID, GrantID: t.GrantID, RequestID: t.Request, Status: t.Status, Code: string(t.Code),
		Amount: t.Amount.String(), Created: client.FormatTime(t.Created),
	}
}

// walletText shows the sum of a wallet, even if it is zero. A grant without a wallet has no sum.
func walletText(funding string, sum money.Amount) string {
	if funding != client.FundingVirtualLimit {
		return ""
	}
	return sum.String()
}
