package ledger

// This file recognizes the payer of an unattributed hold by the masked number and name that this region had sent to the
// hold's origin. The Book has lost such a hold, so the account still contains the money. That money is a debt,
// which the payer cannot spend again. With any store, a payer may replace a lost wallet with a new request, which has
// another tag. The new wallet cannot pay what the lost one has spent.

import (
	"cmp"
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
func (v View) listDebts(in InForce, account string) ([]doubtfulHold, error) {
	if v.book == nil || !in.tracksDoubts() {
		return nil, nil
	}
	ids, err := v.listPayersHolds(account)
	holds, unread := v.readDoubtfulHolds(ids)
	isOver := func(h doubtfulHold) bool { return h.InCore || !h.doubt.Resolved.IsZero() }
	return slices.DeleteFunc(holds, isOver), cmp.Or(err, unread)
}

// deductLostUse returns a grant and its payer's facts without the money that unattributed holds may have spent.
func (v View) deductLostUse(in InForce, g *GrantRecord, f *Facts, failed *error) (*GrantRecord, *Facts) {
	if !in.tracksDoubts() {
		return g, f
	}
	rest, free := *g, *f
	if g.hasReserve() {
		used, err := v.sumReplacedUse(g)
		rest.Reserve.Left, *failed = g.Reserve.Left.Less(used), cmp.Or(*failed, err)
		return &rest, f
	}
	debts, err := v.listDebts(in, string(g.Payer))
	*failed = cmp.Or(*failed, err)
	free.Held += sumUsed(debts)
	return g, &free
}

// sumReplacedUse returns what was spent from the lost wallets that a wallet may replace. That money stays in the wallet,
// so an attribution to any grant ends the restriction.
//
// A wallet with its own walletDoubt withholds money for the holds that name no grant. Its request was also made before
// the restore, so it does not replace the wallet of an unknown payer.
func (v View) sumReplacedUse(g *GrantRecord) (money.Amount, error) {
	ids, err := v.listPayersHolds(string(g.Payer))
	_, withholds := v.State.Get(state.Key(state.KeyRecovery, walletDoubtKey(g.ID)))
	if !withholds {
		ids = slices.Concat(ids, v.listByClue(clueAccount, LaterPayer), v.listByClue(clueAccount, newWallets))
		slices.Sort(ids)
	}
	holds, unread := v.readDoubtfulHolds(slices.Compact(ids))
	var named, unnamed money.Amount
	for _, h := range holds {
		switch d := &h.doubt; {
		case !g.CreatedAt.After(h.Placed), !d.Resolved.IsZero() && g.CreatedAt.After(d.Resolved):
		case d.WalletHome != "" && d.WalletHome != g.BeneficiaryRegion:
		case h.GrantID != "":
			named += d.Counted.Named
		case !withholds:
			unnamed += d.Counted.Used
		}
	}
	if unnamed == 0 || err != nil || unread != nil {
		return named, cmp.Or(err, unread)
	}
	lost, err := v.hasLostWallet()
	if !lost {
		unnamed = 0
	}
	return named + unnamed, err
}

// hasLostWallet reports whether the core system has shown any wallet that has not been created again.
func (v View) hasLostWallet() (bool, error) {
	var lost bool
	var unread error
	err := state.Each(v.State, state.Key(state.KeyRecovery, partWallet), func(d *walletDoubt) bool {
		var g *GrantRecord
		g, unread = v.Grant(d.Cover.GrantID)
		lost = g == nil
		return !lost
	})
	return lost, cmp.Or(err, unread)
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

// refuseForDebts treats an account's debts as held money, which no entry of the region's office can take.
func (x *tx) refuseForDebts(e *Entry, account string) adapters.Reason {
	debts, err := x.view().listDebts(x.InForce, account)
	x.Fail(err)
	owed := sumUsed(debts)
	switch {
	case owed == 0:
	case e.Kind == EntryClose:
		return adapters.ReasonOpenHolds
	case e.Kind == EntrySpend || e.Kind == EntryCorrectDown:
		if a, _ := x.bookAccount(account); money.Amount(a.Balance-a.Held)-owed < e.Amount {
			return adapters.ReasonBalance
		}
	}
	return ""
}

// isOfAnotherPayer reports whether the masks show that a hold in the Book is not on the account of a grant's payer. The
// Book cannot undo a wrong attribution. A name may have changed before the masks were recovered.
func (x *tx) isOfAnotherPayer(h *HoldRecord, g *GrantRecord) bool {
	if x.Format < FormatRoutine || h.InCore || h.Payer == "" {
		return false
	}
	ids, err := x.view().listPayersHolds(string(g.Payer))
	x.Fail(err)
	p := x.persons.Get(string(g.Payer))
	return p != nil && p.MaskedNumber != h.Payer && !slices.Contains(ids, h.ID)
}
