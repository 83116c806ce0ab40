package ledger

// This file reads the top-ups of wallets.

import (
	"slices"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

// TopUpKey is the key of a TopUp under state.KeyTopUp.
func TopUpKey(id string) string { return "t" + id }

// TopUpListKey begins the keys that list a grant's top-ups.
func TopUpListKey(grantID string) string { return "g" + state.JoinKey(grantID) }

// FirstTopUp presents the limit with which a grant was made as a top-up. It has a record only if it had to wait
// for an external core system.
func (g *GrantRecord) FirstTopUp(amount money.Amount) *TopUp {
	return &TopUp{
		ID: "t" + g.ID[1:], GrantID: g.ID, Request: g.Request, Amount: amount, Status: TopUpDone, Year: g.Reserve.Year,
		Created: g.CreatedAt, Ended: g.CreatedAt,
	}
}

// TopUp reads a top-up that MakeTopUp has made. It returns nil if there is none.
func (v View) TopUp(id string) (*TopUp, error) {
	return state.Read[TopUp](v.State, state.KeyTopUp, TopUpKey(id))
}

// TopUps reads the top-ups of a grant, oldest first. Those that are done add up to the grant's limit.
func (v View) TopUps(g *GrantRecord) ([]*TopUp, error) {
	var ids []string
	lo := state.Key(state.KeyTopUp, TopUpListKey(g.ID))
	v.State.Scan(lo, state.PrefixEnd(lo), func(_, id []byte) bool {
		ids = append(ids, string(id))
		return true
	})
	list, first := make([]*TopUp, 0, len(ids)+1), g.Terms.Limit
	for _, id := range ids {
		t, err := v.TopUp(id)
		if err != nil {
			return nil, err
		}
		if t == nil {
			continue
		}
		if list = append(list, t); t.Status == TopUpDone {
			first -= t.Amount
		}
	}
	if first > 0 {
		list = slices.Insert(list, 0, g.FirstTopUp(first))
	}
	return list, nil
}

// SumWalletReturns adds up the returns of a wallet that its payer's statement shows, or will show after a release.
func (v View) SumWalletReturns(g *GrantRecord) (money.Amount, error) {
	cover, err := state.Value[Cover](v.State, state.KeyCover, g.ID)
	if err != nil {
		return 0, err
	}
	sum := cover.Returning
	rows := state.Key(state.KeyFeed, PartWalletRow+state.JoinKey(string(g.Payer)))
	err = state.Each(v.State, rows, func(e *FeedEntry) bool {
		if e.ID == g.ID && e.Kind == MovedWalletReturn {
			sum += e.Amount
		}
		return true
	})
	return sum, err
}

// TopUpsMax is how many top-ups one wallet can have. Their list then still fits into one response.
const TopUpsMax = 2500

// AmountToHold is the part of the top-up that the account has to hold.
func (t *TopUp) AmountToHold() money.Amount { return t.Amount - t.Settled }
