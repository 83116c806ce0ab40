package ledger

// This file keeps the money of an unattributed hold in the Book from being spent again. The Book has lost such a
// hold, so the account still contains its money. That money is a debt.

import (
	"cmp"
	"slices"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

// listDebts lists the holds that an account in the Book still has to pay. Operators end a debt by attributing the hold,
// or by resolving its alarm.
func (v View) listDebts(in InForce, account string) ([]doubtfulHold, error) {
	if v.book == nil || !in.tracksDoubts() {
		return nil, nil
	}
	ids, err := v.listPayersHolds(account)
	holds, unread := v.readDoubtfulHolds(ids)
	isOver := func(h doubtfulHold) bool { return h.InCore || !h.doubt.Resolved.IsZero() }
	return slices.DeleteFunc(holds, isOver), cmp.Or(err, unread)
}

// findUncoveredDebt returns the part of an account's debts that only its wallets can cover. A wallet may have taken
// that money before the debt was known, or the restore may have lost the wallet's end.
func (v View) findUncoveredDebt(now time.Time, in InForce, account string, owed money.Amount) (money.Amount, error) {
	if owed == 0 {
		return 0, nil
	}
	f, _, err := v.Account(account)
	free := f.Balance.Less(f.Held)
	if rules, missing := in.Rules.At(date.Of(now)); missing == nil {
		free = free.Less(rules.RetainedFloor)
	}
	return owed.Less(free), err
}

// reserveDebts counts an account's debts as held before money is added to a wallet. It also counts them in the quota,
// whose use it returns.
//
// A new wallet is not limited by the debts that it may continue. That is any debt of a grant without a tag. If its own
// tag has debts, it was checked before the restore, and possibly before the other debts were made.
func (x *tx) reserveDebts(a *adapters.Account, payer, newGrant string) func(string) money.Amount {
	debts, err := x.view().listDebts(x.InForce, payer)
	x.Fail(err)
	if len(debts) == 0 || newGrant != "" && len(x.view().listByClue(clueGrant, grantTagOf(newGrant))) > 0 {
		return x.amountUsed
	}
	more := map[string]money.Amount{}
	for _, h := range debts {
		if newGrant == "" || !x.isLostWithoutTag(h.GrantID) {
			a.Held += h.UsedAmount().Fen()
			more[yearUseKey(payer, h.Year)] += h.UsedAmount()
		}
	}
	return func(key string) money.Amount { return x.amountUsed(key) + more[key] }
}

// refuseForDebts treats an account's debts as held money, which no entry of the region's office can take. A closure
// also waits for the debts that a pending peer may show. Other entries do not, because they record money that is gone.
func (x *tx) refuseForDebts(e *Entry, account string) adapters.Reason {
	debts, err := x.view().listDebts(x.InForce, account)
	x.Fail(err)
	switch owed := sumUsed(debts); {
	case e.Kind == EntryClose && (owed > 0 || x.tracksDoubts() && x.mayHaveSpent(account)):
		return adapters.ReasonOpenHolds
	case (e.Kind == EntrySpend || e.Kind == EntryCorrectDown) && owed > 0:
		if a, _ := x.bookAccount(account); money.Amount(a.Balance-a.Held)-owed < e.Amount {
			return adapters.ReasonBalance
		}
	}
	return ""
}

// reportPostedDebt asks operators to correct their entry by an amount, if they may have debited the payer of an
// unattributed hold. It adds to an alarm that is still open.
func (x *tx) reportPostedDebt(h *HoldRecord, amount money.Amount) {
	if amount <= 0 || !x.tracksDoubts() || h.InCore || !x.findHoldDoubt(h.ID).WasResolved {
		return
	}
	key := alarmKey(AlarmRecoveryIncomplete, h.ID)
	if a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, key); a != nil && a.IsOpen() {
		amount += a.Amount
	} else {
		x.Delete(state.Key(state.KeyAlarm, key)) // so that it opens with any amount
	}
	x.raiseMoneyAlarm(AlarmRecoveryIncomplete, h.ID, federation.Region(h.Origin), amount)
}
