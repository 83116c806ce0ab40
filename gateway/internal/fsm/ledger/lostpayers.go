package ledger

// This file counts what unattributed holds may have taken from an account or a wallet.

import (
	"cmp"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

// PayerMasksBytes is the length of the digest of a payer's masked number and name.
const PayerMasksBytes = 8

// DigestMasks returns "" for an unknown person.
func (v View) DigestMasks(p *PersonRecord, size int) string {
	if p == nil {
		return ""
	}
	sum := v.hash([]byte(state.JoinKey(p.MaskedNumber, p.MaskedName)))
	return hex.EncodeToString(sum[:size])
}

// DoubtfulHold is an unattributed hold with what is known about it.
type DoubtfulHold struct {
	*HoldRecord

	doubt HoldDoubt
}

// SumUsed adds up what the holds have held or captured.
func SumUsed(holds []DoubtfulHold) money.Amount {
	var sum money.Amount
	for _, h := range holds {
		sum += h.UsedAmount()
	}
	return sum
}

func (v View) readDoubtfulHolds(ids []string) ([]DoubtfulHold, error) {
	var list []DoubtfulHold
	for _, id := range ids {
		h, err := v.Hold(id)
		d, unread := state.Value[HoldDoubt](v.State, state.KeyRecovery, PartDoubt+id)
		if err = errors.Join(err, unread); err != nil {
			return nil, err
		}
		if h != nil {
			list = append(list, DoubtfulHold{h, d})
		}
	}
	return list, nil
}

// ListPayersHolds lists the unattributed holds that have fitted a payer's balance, or that fit the payer's masks.
// Masks are not unique, so they do not count if another payer has both the masks and the balance.
func (v View) ListPayersHolds(payer string) ([]string, error) {
	ids := v.ListByClue(ClueAccount, payer)
	if len(state.Keys(v.State, clueKey(ClueMasks), "", 1)) == 0 {
		return ids, nil
	}
	var failed error
	masksOf := func(account string) string {
		p, err := v.Person(account)
		failed = cmp.Or(failed, err)
		return v.DigestMasks(p, PayerMasksBytes)
	}
	holds, err := v.readDoubtfulHolds(v.ListByClue(ClueMasks, masksOf(payer)))
	for _, h := range holds {
		fits := func(account string) bool { return masksOf(account) == h.doubt.Masks }
		if !h.InCore || !slices.ContainsFunc(h.doubt.Accounts, fits) {
			ids = AppendOnce(ids, h.ID)
		}
	}
	return ids, cmp.Or(err, failed)
}

// DeductLostUse returns a grant and its payer's facts without the money that unattributed holds may have spent.
func (v View) DeductLostUse(now time.Time, in InForce, g *GrantRecord, f *Facts, failed *error) (*GrantRecord, *Facts) {
	if !in.TracksDoubts() {
		return g, f
	}
	debts, err := v.ListDebts(in, string(g.Payer))
	*failed = cmp.Or(*failed, err)
	rest, free := *g, *f
	if !g.HasReserve() {
		free.Held += SumUsed(debts)
		return g, &free
	}
	used, err := v.sumReplacedUse(g)
	uncovered, unread := v.findUncoveredDebt(now, in, string(g.Payer), SumUsed(debts))
	rest.Reserve.Left, *failed = g.Reserve.Left.Less(max(used, uncovered)), cmp.Or(*failed, err, unread)
	return &rest, f
}

// ListDebts lists the holds that an account in the Book still has to pay. Operators end a debt by attributing the hold,
// or by resolving its alarm.
func (v View) ListDebts(in InForce, account string) ([]DoubtfulHold, error) {
	if v.book == nil || !in.TracksDoubts() {
		return nil, nil
	}
	ids, err := v.ListPayersHolds(account)
	holds, unread := v.readDoubtfulHolds(ids)
	isOver := func(h DoubtfulHold) bool { return h.InCore || !h.doubt.Resolved.IsZero() }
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

// sumReplacedUse returns what was spent from the lost wallets that a wallet may replace. That money stays in the
// wallet, so an attribution to any grant ends the restriction.
//
// A wallet with its own WalletDoubt existed in a lost interval. It withholds money for that interval's holds that name
// no grant, and it does not replace a wallet that an unknown payer has lost in that interval.
func (v View) sumReplacedUse(g *GrantRecord) (money.Amount, error) {
	own, err := v.ListPayersHolds(string(g.Payer))
	ids := slices.Clone(own)
	for _, anybody := range []string{AnyPayer, LaterPayer, newWallets} {
		ids = append(ids, v.ListByClue(ClueAccount, anybody)...)
	}
	if len(ids) == 0 {
		return 0, err
	}
	slices.Sort(ids)
	holds, unread := v.readDoubtfulHolds(slices.Compact(ids))
	wallet, failed := state.Read[WalletDoubt](v.State, state.KeyRecovery, WalletDoubtKey(g.ID))
	if err = errors.Join(err, unread, failed); err != nil {
		return 0, err
	}
	var named, unnamed money.Amount
	for _, h := range holds {
		isEarlier := wallet == nil || h.Placed.Before(wallet.Since)
		switch {
		case !h.mayBeReplacedBy(g):
		case h.GrantID != "" && (isEarlier || slices.Contains(own, h.ID)):
			named += h.doubt.Counted.Named
		case h.GrantID == "" && isEarlier:
			unnamed += h.doubt.Counted.Used
		}
	}
	if unnamed == 0 {
		return named, nil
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
	err := state.Each(v.State, state.Key(state.KeyRecovery, PartWallet), func(d *WalletDoubt) bool {
		var g *GrantRecord
		g, unread = v.Grant(d.Cover.GrantID)
		lost = g == nil
		return !lost
	})
	return lost, cmp.Or(err, unread)
}

// mayBeReplacedBy reports whether a wallet's time and beneficiary fit a replacement of the wallet that paid the hold.
func (h DoubtfulHold) mayBeReplacedBy(g *GrantRecord) bool {
	d := &h.doubt
	return g.CreatedAt.After(h.Placed) && (d.Resolved.IsZero() || !g.CreatedAt.After(d.Resolved)) &&
		(d.WalletHome == "" || d.WalletHome == g.BeneficiaryRegion)
}

// WalletDoubtKey is the same for a lost wallet and the one that its request makes again.
func WalletDoubtKey(grantID string) string { return PartWallet + GrantTagOf(grantID) }

// Withheld returns what a wallet cannot spend because unattributed holds may have spent it.
func (v View) Withheld(grantID string) (money.Amount, error) {
	d, err := state.Value[WalletDoubt](v.State, state.KeyRecovery, WalletDoubtKey(grantID))
	return d.Withheld, err
}

// ProvenLeft is the least that the wallet had at the end. Its newest hold may have been about to replace others.
func (d *WalletDoubt) ProvenLeft() money.Amount {
	open := d.Cover.Open
	sum := (&Cover{Holds: open}).SumHolds()
	if len(open) == 0 || d.Settled {
		return sum
	}
	newest := open[len(open)-1].Amount
	return max(newest, sum-newest)
}
