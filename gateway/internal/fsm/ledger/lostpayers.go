package ledger

// This file recognizes the payer of an unattributed hold by the masked number and name that this region had sent to the
// hold's origin. debts.go and replacedwallets.go keep that payer from spending the hold's money again.

import (
	"cmp"
	"encoding/hex"
	"errors"
	"slices"
	"time"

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

// doubtfulHold is an unattributed hold with what is known about it.
type doubtfulHold struct {
	*HoldRecord

	doubt holdDoubt
}

func sumUsed(holds []doubtfulHold) money.Amount {
	var sum money.Amount
	for _, h := range holds {
		sum += h.UsedAmount()
	}
	return sum
}

func (v View) readDoubtfulHolds(ids []string) ([]doubtfulHold, error) {
	var list []doubtfulHold
	for _, id := range ids {
		h, err := v.Hold(id)
		d, unread := state.Value[holdDoubt](v.State, state.KeyRecovery, partDoubt+id)
		if err = errors.Join(err, unread); err != nil {
			return nil, err
		}
		if h != nil {
			list = append(list, doubtfulHold{h, d})
		}
	}
	return list, nil
}

// listPayersHolds lists the unattributed holds that have fitted a payer's balance, or that fit the payer's masks.
// Masks are not unique, so they do not count if another payer has both the masks and the balance.
func (v View) listPayersHolds(payer string) ([]string, error) {
	ids := v.listByClue(clueAccount, payer)
	if len(state.Keys(v.State, clueKey(clueMasks), "", 1)) == 0 {
		return ids, nil
	}
	var failed error
	masksOf := func(account string) string {
		p, err := v.Person(account)
		failed = cmp.Or(failed, err)
		return v.digestMasks(p, payerMasksBytes)
	}
	holds, err := v.readDoubtfulHolds(v.listByClue(clueMasks, masksOf(payer)))
	for _, h := range holds {
		fits := func(account string) bool { return masksOf(account) == h.doubt.Masks }
		if !h.InCore || !slices.ContainsFunc(h.doubt.Accounts, fits) {
			ids = appendOnce(ids, h.ID)
		}
	}
	return ids, cmp.Or(err, failed)
}

// formerMasksKey is followed by the people who have had some masks. It is deleted when all peers have been compared.
func formerMasksKey(masks string) []byte {
	return state.Key(state.KeyRecovery, partSuspect+state.JoinKey("masks "+masks))
}

// rememberMasks is called before a person's name or number changes.
func (x *tx) rememberMasks(no string) {
	if x.Format < FormatRoutine || !x.tracksDoubts() && !x.History.InRecovery() {
		return
	}
	masks := x.view().digestMasks(x.persons.Get(no), payerMasksBytes)
	if x.History.InRecovery() || len(x.History.Unsettled) > 0 {
		x.Set(append(formerMasksKey(masks), state.JoinKey(no)...), nil)
	}
	for _, h := range x.listHoldsByClue(clueMasks, masks) {
		x.trackDoubt(h, func(d *holdDoubt) { d.addAccounts(no) })
	}
}

// addMasks adds what a peer has returned about the payer of a hold.
func (x *tx) addMasks(d *holdDoubt, n *HoldNote) {
	d.Masks = x.view().digestMasks(&PersonRecord{MaskedNumber: n.Payer, MaskedName: n.PayerName}, payerMasksBytes)
	d.WalletHome = n.WalletHome
	for _, key := range state.Keys(x.Txn, formerMasksKey(d.Masks), "", DoubtAccountsMax) {
		d.addAccounts(x.currentPerson(lastPart(key[len(partSuspect):])))
	}
}

// deductLostUse returns a grant and its payer's facts without the money that unattributed holds may have spent.
func (v View) deductLostUse(now time.Time, in InForce, g *GrantRecord, f *Facts, failed *error) (*GrantRecord, *Facts) {
	if !in.tracksDoubts() {
		return g, f
	}
	debts, err := v.listDebts(in, string(g.Payer))
	*failed = cmp.Or(*failed, err)
	rest, free := *g, *f
	if !g.hasReserve() {
		free.Held += sumUsed(debts)
		return g, &free
	}
	used, err := v.sumReplacedUse(g)
	uncovered, unread := v.findUncoveredDebt(now, in, string(g.Payer), sumUsed(debts))
	rest.Reserve.Left, *failed = g.Reserve.Left.Less(max(used, uncovered)), cmp.Or(*failed, err, unread)
	return &rest, f
}

// isOfAnotherPayer reports whether the masks show that a hold in the Book is not on the account of a grant's payer. The
// Book cannot undo a wrong attribution. Only the number is compared, because a lost name may not be entered again.
func (x *tx) isOfAnotherPayer(h *HoldRecord, g *GrantRecord) bool {
	if x.Format < FormatRoutine || h.InCore || h.Payer == "" {
		return false
	}
	ids, err := x.view().listPayersHolds(string(g.Payer))
	x.Fail(err)
	p := x.persons.Get(string(g.Payer))
	return p != nil && p.MaskedNumber != h.Payer && !slices.Contains(ids, h.ID)
}
