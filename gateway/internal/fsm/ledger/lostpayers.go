package ledger

// This file recognizes the payer of an unattributed hold by the masked number and name that this region had sent to the
// hold's origin. The Book has lost such a hold, so the account still contains the money. That money is a debt,
// which the payer cannot spend again.

import (
	"encoding/hex"
	"errors"
	"slices"

	"gongji/adapters"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

const payerMasksBytes = 8

// digestMasks returns "" for an unknown person.
func (v View) digestMasks(p *PersonRecord, size int) string {
	if p == nil {
		return ""
	}
	sum := v.hash([]byte(state.JoinKey(p.MaskedNumber, p.MaskedName)))
	return hex.EncodeToString(sum[:size])
}

// listPayersHolds lists the unattributed holds that fit a payer's masks, or that have fitted the payer's balance.
func (v View) listPayersHolds(payer string) ([]string, error) {
	ids := v.listByClue(clueAccount, payer)
	if len(state.Keys(v.State, clueKey(clueMasks), "", 1)) == 0 {
		return ids, nil
	}
	p, err := v.Person(payer)
	ids = append(ids, v.listByClue(clueMasks, v.digestMasks(p, payerMasksBytes))...)
	slices.Sort(ids)
	return slices.Compact(ids), err
}

// rememberMasks is called before a person's name or number changes.
func (x *tx) rememberMasks(no string) {
	if !x.tracksDoubts() {
		return
	}
	for _, h := range x.listHoldsByClue(clueMasks, x.view().digestMasks(x.persons.Get(no), payerMasksBytes)) {
		x.trackDoubt(h, func(d *holdDoubt) { d.addAccounts(no) })
	}
}

// listDebts lists the holds that an account in the Book still has to pay. Operators end a debt by attributing the hold,
// or by resolving its alarm.
func (v View) listDebts(in InForce, account string) ([]*HoldRecord, error) {
	if v.book == nil || !in.tracksDoubts() {
		return nil, nil
	}
	ids, err := v.listPayersHolds(account)
	var debts []*HoldRecord
	for _, id := range ids {
		h, unread := v.Hold(id)
		alarm, failed := v.Alarm(AlarmUnattributed, id)
		if err = errors.Join(err, unread, failed); h != nil && !h.InCore && (alarm == nil || alarm.IsOpen()) {
			debts = append(debts, h)
		}
	}
	return debts, err
}

// addDebts counts an account's debts as held.
func (v View) addDebts(in InForce, account string, f *Facts) error {
	debts, err := v.listDebts(in, account)
	for _, h := range debts {
		f.Held += h.UsedAmount()
	}
	return err
}

// reserveDebts is addDebts for the money of a wallet. It also counts the debts in the quota, whose use it returns.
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
