package recovery

// This file finds the payers whose balances fit the holds without a note or of a lost wallet, before a contribution
// changes a balance.

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// The limits of the search, for which the whole region waits.
const (
	accountCallsMax  = 8
	accountSearchMax = 2 * time.Minute
)

func (c *coreReading) findAccounts(ctx context.Context, balances map[string][]ledger.LastBalance) error {
	lost := map[string]bool{}
	for _, ref := range c.orphans {
		grantID, _, _ := ledger.ParseReserveRef(ref)
		lost[grantID] = true
	}
	wanted := make(map[money.Amount][]*ledger.HoldNote)
	for i, n := range c.found.holdNotes {
		for _, b := range n.Balances {
			if n.GrantID == "" || lost[n.GrantID] {
				wanted[b.Amount] = append(wanted[b.Amount], &c.found.holdNotes[i])
			}
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	var mu sync.Mutex
	err := c.visitBalances(ctx, func(payer string, balance money.Amount) {
		mu.Lock()
		defer mu.Unlock()
		for _, n := range wanted[balance] {
			n.Accounts = append(n.Accounts, payer)
			slices.Sort(n.Accounts)
			n.Accounts = n.Accounts[:min(len(n.Accounts), ledger.DoubtAccountsMax+1)]
		}
	})
	c.markUnknownPayers(balances)
	if err != nil && ctx.Err() == nil {
		c.Logger.WarnContext(ctx, "the recovery could not look up all payers; attribute the unattributed holds soon")
	}
	return ctx.Err()
}

// markUnknownPayers handles the holds whose balances fit too many payers, or only the payer of a lost wallet.
// If no account fits and the hold's account had a wallet that was lost, the hold counts only against grants that were
// created after it.
func (c *coreReading) markUnknownPayers(balances map[string][]ledger.LastBalance) {
	ofLostWallet := map[ledger.LastBalance]bool{}
	for _, ref := range c.orphans {
		for _, b := range balances[ref] {
			ofLostWallet[b] = true
		}
	}
	for i, n := range c.found.holdNotes {
		switch {
		case len(n.Accounts) > ledger.DoubtAccountsMax:
			c.found.holdNotes[i].Accounts = []string{ledger.AnyPayer}
		case len(n.Accounts) == 0 &&
			slices.ContainsFunc(n.Balances, func(b ledger.LastBalance) bool { return ofLostWallet[b] }):
			c.found.holdNotes[i].Accounts = []string{ledger.LaterPayer}
		}
	}
}

// visitBalances calls visit concurrently. A payer whose look-up fails does not stop the others.
func (c *coreReading) visitBalances(ctx context.Context, visit func(payer string, balance money.Amount)) error {
	ctx, cancel := context.WithTimeout(ctx, accountSearchMax)
	defer cancel()
	var calls errgroup.Group
	calls.SetLimit(accountCallsMax)
	for last := ""; ; {
		p, err := leader.ReadOwnState(c.Log, c.Ledger, func(v ledger.View) (*ledger.PersonRecord, error) {
			last = v.NextPayer(last)
			return v.Person(last)
		})
		if err != nil || last == "" || ctx.Err() != nil {
			return errors.Join(err, calls.Wait(), ctx.Err())
		}
		if payer := last; p != nil {
			calls.Go(func() error {
				return c.callCore(ctx, func(ctx context.Context) error {
					f, failed := c.FindAccount(ctx, p.Sealed)
					if failed == nil && f.Known {
						visit(payer, f.Balance)
					}
					return failed
				})
			})
		}
	}
}
