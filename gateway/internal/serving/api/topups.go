package api

// This file handles the calls about top-ups, which add money to the wallet of a grant.

import (
	"context"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// TopUps has the calls about the money in a wallet, at the payer's home.
type TopUps interface {
	// CreateTopUp adds an amount above zero, and waits a short while for an external core system.
	CreateTopUp(ctx context.Context, key ledger.Request, grantID string, amount money.Amount) (client.TopUp, bool, error)
	// TopUp reads a top-up that CreateTopUp has made.
	TopUp(ctx context.Context, id string) (client.TopUp, error)
	TopUps(ctx context.Context, grantID string) (client.TopUpList, error)
}

func createTopUp(ctx context.Context, c *call) (answer, error) {
	var amount money.Amount
	return c.answerWrite(ctx, writeSteps{
		read:  func(o *object) { amount = o.positiveAmount("amount", required) },
		check: c.checkGrant,
		run: func(key ledger.Request, id string) (any, bool, error) {
			return c.Service.CreateTopUp(ctx, key, id, amount)
		},
		creates: true,
	})
}
