package people

// This file merges the second record that a person gets if their new identity number is used before its event.
// Only an external core system can give such a record money to spend, so no account of the Book is ever merged.

import (
	"bytes"
	"math"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func (x *Tx) mergePerson(from, to string) {
	x.Fail(x.End()) // scans do not see the changes in tables, here and in the next event
	x.mergePayer(from, to)
	x.mergeBeneficiary(from, to)
	x.Fail(x.End())
	x.MergePremiums(from, to)
	x.CopyPaidYears(from, to)
	x.MarkFound(from)
}

// raiseQuotaExceeded reports what two records have used beyond one quota. A core system names no account, so nothing
// showed before the event that they share one.
func (x *Tx) raiseQuotaExceeded(from, to string, f *ledger.Facts) {
	year, grants := x.BenefitYear(x.Now), x.GrantIDsOf(state.KeyByPayer, from, 1)
	first, second := x.AmountUsed(ledger.YearUseKey(to, year)), x.AmountUsed(ledger.YearUseKey(from, year))
	rules, err := x.Rules.At(date.Of(x.Now))
	if err != nil || f == nil || len(grants) == 0 {
		return
	}
	quota := rules.Terms("").Share.Of(money.Amount(f.Account().InYear(year).Opening))
	if excess := min(first, second, first+second-quota); excess > 0 {
		x.RaiseMoneyAlarm(ledger.AlarmQuotaExceeded, grants[0], "", excess)
	}
}

func (x *Tx) mergePayer(from, to string) {
	old, next, day := state.JoinKey(from), state.JoinKey(to), date.Of(x.Now)
	var g *ledger.GrantRecord
	for _, key := range x.MoveRows(state.Key(state.KeyByPayer, old), state.Key(state.KeyByPayer, next)) {
		if g = x.Grants.Get(ledger.LastPart(key)); g == nil {
			continue
		}
		x.Pairs.Put(state.JoinKey(from, string(g.Beneficiary)), nil)
		if pair := state.JoinKey(to, string(g.Beneficiary)); !x.HasBlockingGrant(pair, day) {
			x.Pairs.Put(pair, &ledger.PairRecord{GrantID: g.ID})
		}
		g.Payer = grant.PersonRef(to)
		x.Grants.Put(g.ID, g)
	}
	hasSpending := x.Format >= ledger.FormatTakeover && len(x.MoveRows(
		state.Key(state.KeyImport, ledger.PartSpending+old), state.Key(state.KeyImport, ledger.PartSpending+next))) > 0
	if g == nil {
		if hasSpending {
			x.mergeHolds(from, to)
		}
		return
	}
	if made := state.Load[ledger.TopUpDay](x.State, state.KeyTopUp, payer.TopUpDayKey(from)); made != nil {
		x.CountTopUp(g, made.Day, made.Count)
		x.Delete(state.Key(state.KeyTopUp, payer.TopUpDayKey(from)))
	}
	x.MoveRows(state.Key(state.KeyFeed, ledger.PartWalletRow+old), state.Key(state.KeyFeed, ledger.PartWalletRow+next))
	x.MoveRows(ledger.SuspectAccountKey(from), ledger.SuspectAccountKey(to))
	x.RememberMasks(from)
	for _, h := range x.ListHoldsByClue(ledger.ClueAccount, from) {
		x.TrackDoubt(h, func(d *ledger.HoldDoubt) { d.AddAccounts(to) })
	}
	x.mergeHolds(from, to)
}

// mergeHolds moves the holds, and what is used of the account's limits. A hold that counts is in the statement, or
// waits for the core system.
func (x *Tx) mergeHolds(from, to string) {
	ids := state.Keys(x.Txn, []byte{state.KeyCall}, "", math.MaxInt)
	statement := func(no string) []byte { return state.Key(state.KeyStatement, state.JoinKey(no)) }
	for _, key := range x.MoveRows(statement(from), statement(to)) {
		ref, _ := ledger.ParseMovementKey(key)
		ids = append(ids, ref.HoldID)
	}
	for _, id := range ids {
		if h := x.Holds.Get(id); h != nil && h.Account == from {
			h.Account = to
			x.Holds.Put(id, h)
		}
	}
	for _, kind := range []string{ledger.UseOpen, ledger.UseYear, ledger.UseVisit} {
		prefix := state.JoinKey(kind, from)
		for _, key := range state.Keys(x.Txn, state.Key(state.KeyLimitUse, prefix), "", math.MaxInt) {
			x.AddUse(state.JoinKey(kind, to)+key[len(prefix):], x.AmountUsed(key))
			x.Uses.Put(key, nil)
		}
	}
}

// FollowMerge moves a recalled hold that was in an archive when its payer was merged.
func (x *Tx) FollowMerge(anchor []byte) {
	if x.Format < ledger.FormatRoutine || anchor[0] != state.KeyHold {
		return
	}
	if h := x.Holds.Get(string(anchor[1:])); h != nil && x.Departure(h.Account).IsReplaced() {
		x.Fail(x.End())
		x.mergeHolds(h.Account, x.CurrentPerson(h.Account))
	}
}

func (x *Tx) mergeBeneficiary(from, to string) {
	for _, letter := range []byte{state.KeyIndex, state.KeyEndedIndex} {
		for _, id := range x.GrantIDsOf(letter, from, ledger.LifeGrantsMax) {
			rec := *x.IndexRecord(id)
			x.Index.Put(state.JoinKey(from, id), nil)
			x.EndedIndex.Put(state.JoinKey(from, id), nil)
			rec.Beneficiary = to
			x.Set(state.Key(state.KeyIndexID, id), []byte(to))
			x.KeepIndexRecord(&rec)
			if g := x.Grants.Get(id); g != nil {
				x.moveGrant(g, to)
				x.Grants.Put(id, g)
			}
		}
	}
	for _, p := range policy.PremiumPurposes() {
		for _, d := range x.FindMandateNotices(p, from) {
			x.MandateNotices.Put(ledger.MandateNoticeKey(p, from, d.GrantID), nil)
			x.MandateNotices.Put(ledger.MandateNoticeKey(p, to, d.GrantID), d)
		}
	}
	x.Delete(state.Key(state.KeyOrder, from))
}

// copyPremiumHolds lets a payer's region recognize a paid premium under the beneficiary's new number.
func (x *Tx) copyPremiumHolds(from, to string) {
	for _, premium := range x.ListRecentPremiums(from) {
		for _, id := range x.View().ListUnder(ledger.KeyPremiumHold, premium, ledger.PageMax) {
			home, _ := x.Get(ledger.RegisterKey(ledger.KeyPremiumHold, premium, id))
			x.Set(ledger.RegisterKey(ledger.KeyPremiumHold, ledger.WithPerson(premium, to), id), bytes.Clone(home))
			x.IndexPremium(ledger.WithPerson(premium, to))
		}
	}
}
