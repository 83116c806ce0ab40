package payer

// This file handles the money of a continuing wallet that a terminated account has not taken back. It
// still belongs to the wallet, so it is no suspense item, and nobody can pay it out. Its return is retried until the
// account takes it, or until the wallet has ended. Only then does it become an item.

import (
	"math"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// largestAttempt has as many digits as a reference needs for the number of an attempt.
const largestAttempt = 9_999_999

// ApplyUnreturned keeps released money for its wallet, or else opens a suspense item.
func (x *Tx) ApplyUnreturned(now time.Time, c *ledger.KeepUnreturned) state.Outcome {
	if x.Format < ledger.FormatCorrections || !c.Returnable {
		return x.KeepUnreturned(now, c)
	}
	wallet, _, _ := ledger.ParseReserveRef(c.Ref)
	if h := x.Holds.Get(c.Ref); h != nil && h.IsDrawn() {
		wallet = h.GrantID
	}
	key, item := state.Key(state.KeyLife, ledger.PartUnreturned+c.Ref), c.Ref+ledger.ReleaseSuffix
	_, known := x.Get(key)
	if known || !x.isWalletOpen(wallet) || !adapters.ValidRef(ledger.FormatReturnRef(item, largestAttempt)) {
		return x.KeepUnreturned(now, c)
	}
	x.Set(key, nil)
	x.Set(ledger.KeptKey(wallet, item), nil)
	x.postponeReturn(&ledger.SuspenseReturn{Item: item, Amount: c.Amount, Asked: now, Wallet: wallet})
	return state.Outcome{}
}

func (x *Tx) isWalletOpen(id string) bool {
	g := x.Grants.Get(id)
	return g != nil && !x.isWalletClosed(x.Now, g)
}

// postponeReturn plans the next attempt. Its number grows with time, to skip the rejections that a restore has lost.
func (x *Tx) postponeReturn(r *ledger.SuspenseReturn) {
	age := x.Now.Sub(r.Asked)
	r.Attempt = max(r.Attempt+1, int(age/time.Minute))
	x.keepCall(ledger.SuspenseCallPrefix+r.Item, false)
	x.SetDeadline(state.DueSuspense, r.Item, &r.Due, x.Now.Add(min(max(age, time.Minute), coverRetry)))
	x.Store(state.KeyLife, ledger.PartReturned+r.Item, r)
}

// ApplyReturnAttempt applies the result of a return, whether it concerns a wallet's money or a suspense item.
func (x *Tx) ApplyReturnAttempt(now time.Time, c *ledger.SuspenseResult) state.Outcome {
	r := x.findSuspenseReturn(c.Item)
	if !r.IsPending() || r.Wallet == "" || !c.Done && r.Attempt != c.Attempt {
		return x.ApplySuspenseResult(now, c)
	}
	if !c.Done && x.isWalletOpen(r.Wallet) {
		x.postponeReturn(r)
		return state.Outcome{}
	}
	x.Delete(ledger.KeptKey(r.Wallet, r.Item))
	if !c.Done {
		x.OpenIrregular(r.Item, ledger.IrregularSuspense, string(x.Self), r.Amount)
	}
	return x.ApplySuspenseResult(now, c)
}

// beginLastReturns makes the last attempts for a wallet that has ended. An earlier call may still succeed, so only
// a rejection opens the item.
func (x *Tx) beginLastReturns(wallet string) {
	for _, item := range x.View().ListKept(wallet) {
		if r := x.findSuspenseReturn(item); r != nil {
			x.keepSuspenseReturn(r, x.Now.Add(refund.CallWait))
		}
	}
}

// OpenKeptItems leaves all such money to the operators after a restore, which may have lost its item and a payout.
func (x *Tx) OpenKeptItems() {
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyLife, ledger.PartKept), "", math.MaxInt) {
		_, item, _ := strings.Cut(key, " ")
		if r := x.findSuspenseReturn(item); r != nil {
			x.Delete(ledger.KeptKey(r.Wallet, item))
			x.OpenIrregular(item, ledger.IrregularSuspense, string(x.Self), r.Amount)
			r.Wallet = ""
			x.keepSuspenseReturn(r, time.Time{})
		}
	}
}
