package payer

// This file indexes the recovered holds whose payer is not known, and counts them against the limits of the accounts
// that they may belong to. withhold.go does the same for wallets.
//
// The payer of such a hold is recognized by the masked number and name that this region had sent to the hold's origin.
// The Book has lost the hold, so the account still contains its money. That money is a debt, which cannot be spent
// again.

import (
	"cmp"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// FindHoldDoubt returns an empty record for a hold that is not in doubt.
func FindHoldDoubt(x *journal.Tx, holdID string) *ledger.HoldDoubt {
	return cmp.Or(state.Load[ledger.HoldDoubt](x.State, state.KeyRecovery, ledger.PartDoubt+holdID), new(ledger.HoldDoubt))
}

// TrackDoubt updates the record of a hold that is or was unattributed. addClue may be nil.
func TrackDoubt(x *journal.Tx, h *ledger.HoldRecord, addClue func(*ledger.HoldDoubt)) {
	if !x.TracksDoubts() || !h.Checked {
		return
	}
	d := FindHoldDoubt(x, h.ID)
	for _, key := range d.ListKeys(h.ID) {
		x.Delete(key)
	}
	before, taken := d.Counted, h.Captured-h.Refunded
	for i := range d.Balances {
		d.Balances[i].Amount -= taken - d.Taken
	}
	d.GrantID, d.Taken = h.GrantID, taken
	if addClue != nil {
		addClue(d)
	}
	CountDoubt(x, h, d)
	if h.IsUnattributed() {
		x.Store(state.KeyRecovery, ledger.PartDoubt+h.ID, d)
		for _, key := range d.ListKeys(h.ID) {
			x.Set(key, nil)
		}
	} else {
		x.Remove(state.KeyRecovery, ledger.PartDoubt+h.ID)
	}
	if now := d.Counted; now != before {
		addToDoubts(x, ledger.DoubtSum{
			Used: now.Used - before.Used, Open: now.Open - before.Open, Named: now.Named - before.Named,
		})
	}
}

// addToDoubts follows a change in what a hold counts.
func addToDoubts(x *journal.Tx, by ledger.DoubtSum) {
	total := ReadDoubtTotal(x)
	total.Sum = ledger.DoubtSum{
		Used: total.Sum.Used + by.Used, Open: total.Sum.Open + by.Open, Named: total.Sum.Named + by.Named,
	}
	x.Store(state.KeyRecovery, ledger.PartDoubtTotal, total)
	if total.Sum == (ledger.DoubtSum{}) || by.Used != 0 && min(total.Sum.Used, total.Sum.Used-by.Used) <= total.GapMax {
		AdjustWallets(x)
	}
}

// CountDoubt sets what a hold counts now.
func CountDoubt(x *journal.Tx, h *ledger.HoldRecord, d *ledger.HoldDoubt) {
	d.Counted = ledger.DoubtSum{}
	if !h.IsUnattributed() {
		return
	}
	alarm := cmp.Or(x.FindAlarm(ledger.AlarmUnattributed, h.ID), new(ledger.AlarmRecord))
	d.Resolved, d.WasResolved = alarm.Resolved, d.WasResolved || !alarm.IsOpen()
	switch unnamed := h.InCore && h.GrantID == ""; {
	case (unnamed || isLostWithoutTag(x, h.GrantID)) && alarm.IsOpen():
		d.Counted = ledger.DoubtSum{Used: h.UsedAmount(), Open: h.UsedAmount()}
	case unnamed:
		d.Counted.Used = h.UsedAmount()
	case isLostWithoutTag(x, h.GrantID): // Operators have found that its grant was not created again.
	case isLostWallet(x, h.GrantID), d.WalletHome != "" && h.GrantID != "" && FindNamedGrant(x, h.GrantID) == nil:
		d.Counted.Named = h.UsedAmount()
	}
}

// ReadDoubtTotal returns the totals of all unattributed holds. It never returns nil.
func ReadDoubtTotal(x *journal.Tx) *ledger.DoubtTotal {
	return cmp.Or(state.Load[ledger.DoubtTotal](x.State, state.KeyRecovery, ledger.PartDoubtTotal), new(ledger.DoubtTotal))
}

// noteResolved follows an operator who has resolved the alarm of a hold without attributing it.
func noteResolved(x *journal.Tx, a *ledger.AlarmRecord) {
	if a.What != ledger.AlarmUnattributed || a.By == ledger.ByGateway {
		return
	}
	if h := x.Holds.Get(a.ID); h != nil {
		TrackDoubt(x, h, nil)
	}
}

// rememberBalance notes which unattributed holds fit an account's balance, before a new payment changes it.
func rememberBalance(x *journal.Tx, account string, f *ledger.Facts) {
	if !x.TracksDoubts() || f == nil {
		return
	}
	for _, id := range x.View().ListByClue(ledger.ClueBalance, f.Balance.String()) {
		if h := x.Holds.Get(id); h != nil {
			TrackDoubt(x, h, func(d *ledger.HoldDoubt) { d.AddAccounts(account) })
		}
	}
}

// usesWithDoubts is AddDoubtfulUse inside a command.
func usesWithDoubts(x *journal.Tx, h *ledger.HoldRecord, f *ledger.Facts) func(string) money.Amount {
	rememberBalance(x, h.Account, f)
	var failed error
	used := x.View().AddDoubtfulUse(x.InForce, h, f, func(key string) money.Amount { return AmountUsed(x, key) }, &failed)
	x.Fail(failed)
	return used
}

// FormerMasksKey is followed by the people who have had some masks. It is deleted when all peers have been compared.
func FormerMasksKey(masks string) []byte {
	return state.Key(state.KeyRecovery, ledger.PartSuspect+state.JoinKey("masks "+masks))
}

// RememberMasks is called before a person's name or number changes.
func RememberMasks(x *journal.Tx, no string) {
	if x.ReplaysBefore(ledger.FormatRoutine) || !x.TracksDoubts() && !x.History.InRecovery() {
		return
	}
	masks := x.View().DigestMasks(x.Persons.Get(no), ledger.PayerMasksBytes)
	if x.History.InRecovery() || len(x.History.Unsettled) > 0 {
		x.Set(append(FormerMasksKey(masks), state.JoinKey(no)...), nil)
	}
	for _, h := range ListHoldsByClue(x, ledger.ClueMasks, masks) {
		TrackDoubt(x, h, func(d *ledger.HoldDoubt) { d.AddAccounts(no) })
	}
}

// reserveDebts counts an account's debts as held before money is added to a wallet. It also counts them in the quota,
// whose use it returns.
//
// A new wallet is not limited by the debts that it may continue. That is any debt of a grant without a tag. If its own
// tag has debts, it was checked before the restore, and possibly before the other debts were made.
func reserveDebts(x *journal.Tx, a *adapters.Account, payer, newGrant string) func(string) money.Amount {
	debts, err := x.View().ListDebts(x.InForce, payer)
	x.Fail(err)
	if len(debts) == 0 || newGrant != "" && len(x.View().ListByClue(ledger.ClueGrant, ledger.GrantTagOf(newGrant))) > 0 {
		return func(key string) money.Amount { return AmountUsed(x, key) }
	}
	more := map[string]money.Amount{}
	for _, h := range debts {
		if newGrant == "" || !isLostWithoutTag(x, h.GrantID) {
			a.Held += h.UsedAmount().Fen()
			more[ledger.YearUseKey(payer, h.Year)] += h.UsedAmount()
		}
	}
	return func(key string) money.Amount { return AmountUsed(x, key) + more[key] }
}

// ReportPostedDebt asks operators to correct their entry by an amount, if they may have debited the payer of an
// unattributed hold. It adds to an alarm that is still open.
func ReportPostedDebt(x *journal.Tx, h *ledger.HoldRecord, amount money.Amount) {
	if amount <= 0 || !x.TracksDoubts() || h.InCore || !FindHoldDoubt(x, h.ID).WasResolved {
		return
	}
	key := ledger.AlarmKey(ledger.AlarmRecoveryIncomplete, h.ID)
	if a := state.Load[ledger.AlarmRecord](x.State, state.KeyAlarm, key); a != nil && a.IsOpen() {
		amount += a.Amount
	} else {
		x.Remove(state.KeyAlarm, key) // so that it opens with any amount
	}
	x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, h.ID, federation.Region(h.Origin), amount)
}
