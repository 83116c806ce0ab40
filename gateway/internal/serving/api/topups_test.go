package api_test

import (
	"context"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// The tests of package simtest call top-ups through this API with a real service.

func (f *fakeService) CreateTopUp(
	ctx context.Context, _ ledger.Request, _ string, _ money.Amount,
) (client.TopUp, bool, error) {
	t, err := f.TopUp(ctx, "t-110000-1")
	return t, false, err
}

func (f *fakeService) TopUp(_ context.Context, id string) (client.TopUp, error) {
	return client.TopUp{
		TopUpID: id, GrantID: "g-110000-1", RequestID: "top-up-1", Status: client.TopUpDone, Amount: "200.00",
		Created: "2026-11-05T10:00:00.000+08:00",
	}, nil
}

func (f *fakeService) TopUps(ctx context.Context, _ string) (client.TopUpList, error) {
	t, err := f.TopUp(ctx, "t-110000-1")
	return client.TopUpList{TopUps: []client.TopUp{t}}, err
}
