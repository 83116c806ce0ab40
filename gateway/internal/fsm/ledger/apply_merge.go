package ledger

// This file merges the second record that a person gets if their new identity number is used before its event.
// Only an external core system can give such a record money to spend, so no account of the Book is ever merged.

import (
	"bytes"
	"math"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
)

func (x *tx) mergePerson(from, to string) {
	x.Fail(x.End()) // scans do not see the changes in tables, here and in the next event
	x.mergePayer(from, to)
	x.mergeBeneficiary(from, to)
	x.Fail(x.End())
	for _, premium := range x.listRecentPremiums(from) {
		x.mergeAttempts(premium, to)
		x.mergeRegister(premium, withPerson(premium, to))
	}
	x.markFound(from)
}

// raiseQuotaExceeded reports what two records have used beyond one quota. A core system names no account, so nothing
// showed before the event that they share one.
func (x *tx) raiseQuotaExceeded(from, to string, f *Facts) {
	year, grants := x.BenefitYear(x.Now), x.grantIDsOf(state.KeyByPayer, from, 1)
	first, second := x.amountUsed(yearUseKey(to, year)), x.amountUsed(yearUseKey(from, year))
	rules, err := x.Rules.At(date.Of(x.Now))
	if err != nil || f == nil || len(grants) == 0 {
		return
	}
	quota := rules.Terms("").Share.Of(money.Amount(f.account().InYear(year).Opening))
	if excess := min(first, second, first+second-quota); excess > 0 {
		x.raiseMoneyAlarm(AlarmQuotaExceeded, grants[0], "", excess)
	}
}

// moveRows gives the rows under one prefix another, and returns the rest of their keys. They belong to no table.
func (x *tx) moveRows(from, to []byte) []string {
	keys := state.Keys(x.Txn, from, "", math.MaxInt)
	for i, key := range keys {
		old := state.Key(from[0], key)
		value, _ := x.Get(old)
		keys[i] = key[len(from)-1:]
		x.Set(append(bytes.Clone(to), keys[i]...), bytes.Clone(value))
		x.Delete(old)
	}
	return keys
}

func (x *tx) mergePayer(from, to string) {
	old, next, day := state.JoinKey(from), state.JoinKey(to), date.Of(x.Now)
	var g *GrantRecord
	for _, key := range x.moveRows(state.Key(state.KeyByPayer, old), state.Key(state.KeyByPayer, next)) {
		if g = x.grants.Get(lastPart(key)); g == nil {
			continue
		}
		x.pairs.Put(state.JoinKey(from, string(g.Beneficiary)), nil)
		if pair := state.JoinKey(to, string(g.Beneficiary)); !x.hasBlockingGrant(pair, day) {
			x.pairs.Put(pair, &pairRecord{GrantID: g.ID})
		}
		g.Payer = grant.PersonRef(to)
		x.grants.Put(g.ID, g)
	}
	if g == nil {
		return
	}
	if made := state.Load[topUpDay](x.Tx, state.KeyTopUp, topUpDayKey(from)); made != nil {
		x.countTopUp(g, made.Day, made.Count)
		x.Delete(state.Key(state.KeyTopUp, topUpDayKey(from)))
	}
	x.moveRows(state.Key(state.KeyFeed, partWalletRow+old), state.Key(state.KeyFeed, partWalletRow+next))
	x.moveRows(suspectAccountKey(from), suspectAccountKey(to))
	x.rememberMasks(from)
	for _, h := range x.listHoldsByClue(clueAccount, from) {
		x.trackDoubt(h, func(d *holdDoubt) { d.addAccounts(to) })
	}
	x.mergeHolds(from, to)
}

// mergeHolds moves the holds, and what is used of the account's limits. A hold that counts is in the statement, or
// waits for the core system.
func (x *tx) mergeHolds(from, to string) {
	ids := state.Keys(x.Txn, []byte{state.KeyCall}, "", math.MaxInt)
	statement := func(no string) []byte { return state.Key(state.KeyStatement, state.JoinKey(no)) }
	for _, key := range x.moveRows(statement(from), statement(to)) {
		ref, _ := parseMovementKey(key)
		ids = append(ids, ref.holdID)
	}
	for _, id := range ids {
		if h := x.holds.Get(id); h != nil && h.Account == from {
			h.Account = to
			x.holds.Put(id, h)
		}
	}
	for _, kind := range []string{useOpen, useYear, useVisit} {
		prefix := state.JoinKey(kind, from)
		for _, key := range state.Keys(x.Txn, state.Key(state.KeyLimitUse, prefix), "", math.MaxInt) {
			x.addUse(state.JoinKey(kind, to)+key[len(prefix):], x.amountUsed(key))
			x.uses.Put(key, nil)
		}
	}
}

// followMerge moves a recalled hold that was in an archive when its payer was merged.
func (x *tx) followMerge(anchor []byte) {
	if x.Format < FormatRoutine || anchor[0] != state.KeyHold {
		return
	}
	if h := x.holds.Get(string(anchor[1:])); h != nil && x.departure(h.Account).IsReplaced() {
		x.Fail(x.End())
		x.mergeHolds(h.Account, x.currentPerson(h.Account))
	}
}

func (x *tx) mergeBeneficiary(from, to string) {
	for _, letter := range []byte{state.KeyIndex, state.KeyEndedIndex} {
		for _, id := range x.grantIDsOf(letter, from, lifeGrantsMax) {
			rec := *x.indexRecord(id)
			x.index.Put(state.JoinKey(from, id), nil)
			x.endedIndex.Put(state.JoinKey(from, id), nil)
			rec.Beneficiary = to
			x.Set(state.Key(state.KeyIndexID, id), []byte(to))
			x.keepIndexRecord(&rec)
			if g := x.grants.Get(id); g != nil {
				x.moveGrant(g, to)
				x.grants.Put(id, g)
			}
		}
	}
	for _, p := range policy.PremiumPurposes() {
		for _, d := range x.findMandateNotices(p, from) {
			x.mandateNotices.Put(mandateNoticeKey(p, from, d.GrantID), nil)
			x.mandateNotices.Put(mandateNoticeKey(p, to, d.GrantID), d)
		}
	}
	x.Delete(state.Key(state.KeyOrder, from))
}

// mergeRegister raises premium_twice if both records have a payment.
func (x *tx) mergeRegister(from, to string) {
	for _, id := range x.view().listUnder(keyPremiumUse, from, PageMax) {
		x.Delete(registerKey(keyPremiumOf, id))
		x.addPremiumUse(to, id)
	}
	for _, kind := range []string{keyPremiumUse, keyRefundedCore} { // the first has the doubts as its values
		x.moveRows(registerKey(kind, from), registerKey(kind, to))
	}
}

// hasMoney reports whether the premium is paid by a mandate, or its payment is under way. The receiver may be nil.
func (p *PremiumRecord) hasMoney() bool {
	return p != nil && (p.State == StatePaid || p.State.IsOpen() && p.State != StateAsking)
}

// mergeAttempts gives a person the premium of their second record, unless their own has money. The other one stays
// under the replaced number, where it finishes its payment and begins no more.
func (x *tx) mergeAttempts(premium, to string) {
	second, first := x.premiums.Get(premium), x.premiums.Get(withPerson(premium, to))
	if second == nil {
		return
	}
	if !first.hasMoney() {
		x.premiums.Put(premium, nil)
		x.setPremiumPerson(first, second.Person)
		if first != nil {
			second.Attempt += first.Attempt // no request id is used again
		}
		x.setPremiumPerson(second, to)
		first, second = second, first
	}
	for _, rec := range []*PremiumRecord{first, second} {
		switch {
		case rec == nil:
		case rec == second && !rec.hasMoney():
			x.endPremium(x.Now, rec, StateSkipped, code.GrantNotActive)
		case rec.State == StateAsking, rec.State == StatePaying:
			x.askLeader(x.Now, rec)
		case !rec.State.IsOpen():
			x.sendPremiumResults(x.Now, rec)
		}
	}
}

func (x *tx) setPremiumPerson(rec *PremiumRecord, no string) {
	if rec == nil {
		return
	}
	x.SetDeadline(state.DuePremium, rec.Key(), &rec.Due, time.Time{})
	rec.Person = no
	x.premiums.Put(rec.Key(), rec)
	if p := x.payments.Get(rec.PaymentID); p != nil {
		p.Premium = rec.Key()
		x.payments.Put(p.ID, p)
	}
}

// copyPremiumHolds lets a payer's region recognize a paid premium under the beneficiary's new number.
func (x *tx) copyPremiumHolds(from, to string) {
	for _, premium := range x.listRecentPremiums(from) {
		for _, id := range x.view().listUnder(keyPremiumHold, premium, PageMax) {
			home, _ := x.Get(registerKey(keyPremiumHold, premium, id))
			x.Set(registerKey(keyPremiumHold, withPerson(premium, to), id), bytes.Clone(home))
			x.indexPremium(withPerson(premium, to))
		}
	}
}
