package payer

// This file repeats the returns of expired wallets whose money a recovered hold has spent from the Book.

import (
	"math"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// repeatLostReturns ends the payer's other wallets that had expired before a recovered hold, and returns their sum. It
// postpones a wallet whose beneficiary's region may still report a later last day.
func (x *Tx) repeatLostReturns(h *ledger.HoldRecord) money.Amount {
	var freed money.Amount
	for _, id := range x.OpenGrantsOfPayer(h.Account) {
		switch g := x.Grants.Get(id); {
		case id == h.GrantID || !g.IsDue(h.Placed) || !g.IsDue(x.Now):
		case x.History.InRecovery() && g.BeneficiaryRegion != string(x.Self) && x.IsGrantPending(id):
			x.Set(state.Key(state.KeyRecovery, ledger.PartPostponed+h.GrantID), nil)
		default:
			freed += g.Reserve.Left
			x.ExpireGrant(x.Now, state.Deadline{At: g.Reserve.Due, ID: id})
		}
	}
	return freed
}

// BookPostponedHolds retries the holds that need the money of a postponed wallet.
func (x *Tx) BookPostponedHolds() {
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyRecovery, ledger.PartPostponed), "", math.MaxInt) {
		x.Delete(state.Key(state.KeyRecovery, key))
		if g := x.Grants.Get(key[len(ledger.PartPostponed):]); g != nil {
			x.BookNamedHolds(g)
			x.DeliverLocal(x.Now) // The queue stays short.
		}
	}
}
