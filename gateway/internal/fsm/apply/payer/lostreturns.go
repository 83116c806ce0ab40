package payer

// This file repeats the returns of expired wallets whose money a recovered hold has spent from the Book.

import (
	"cmp"
	"math"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// repeatLostReturns ends the payer's other wallets that had expired before a recovered hold, and returns their sum. It
// postpones a wallet whose beneficiary's region may still report a later last day.
func repeatLostReturns(x *journal.Tx, h *ledger.HoldRecord) money.Amount {
	var freed money.Amount
	for _, id := range OpenGrantsOfPayer(x, h.Account) {
		switch g := x.Grants.Get(id); {
		case id == h.GrantID || !g.IsDue(h.Placed) || !g.IsDue(x.Now):
		case x.History.InRecovery() && g.BeneficiaryRegion != string(x.Self) && IsGrantPending(x, id):
			x.Set(state.Key(state.KeyRecovery, postponedKey(h)), []byte(h.ID))
		default:
			freed += g.Reserve.Left
			ExpireGrant(x, x.Now, state.Deadline{At: g.Reserve.Due, ID: id})
		}
	}
	return freed
}

func postponedKey(h *ledger.HoldRecord) string {
	return ledger.PartPostponed + state.JoinKey(h.Account) + ledger.IDWithTime(h.Placed, h.ID)
}

// FindFirstPostponed returns the key of an account's oldest postponed hold, or "".
func FindFirstPostponed(x *journal.Tx, account string) string {
	return cmp.Or(x.ListKeys(state.Key(state.KeyRecovery, ledger.PartPostponed+state.JoinKey(account)), 1)...)
}

// postponeBehindEarlier makes a hold wait if an earlier one of its account does. It may have spent that one's refund.
func postponeBehindEarlier(x *journal.Tx, h *ledger.HoldRecord) bool {
	first := FindFirstPostponed(x, h.Account)
	waits := first != "" && first < postponedKey(h)
	if waits {
		x.Set(state.Key(state.KeyRecovery, postponedKey(h)), []byte(h.ID))
	}
	return waits
}

// BookPostponedHolds retries the postponed holds of each account, oldest first.
func BookPostponedHolds(x *journal.Tx) {
	for _, key := range x.ListKeys(state.Key(state.KeyRecovery, ledger.PartPostponed), math.MaxInt) {
		id, _ := x.Get(state.Key(state.KeyRecovery, key))
		x.Remove(state.KeyRecovery, key)
		if h := x.Holds.Get(string(id)); h != nil && h.IsUnattributed() {
			AttributeAndStore(x, h, h.GrantID)
			x.DeliverLocal(x.Now) // The queue stays short.
		}
	}
}
