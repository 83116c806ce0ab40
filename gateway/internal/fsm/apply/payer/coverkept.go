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
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// largestAttempt has as many digits as a reference needs for the number of an attempt.
const largestAttempt = 9_999_999

// ApplyUnreturned keeps released money for its wallet, or else opens a suspense item.
func ApplyUnreturned(x *journal.Tx, now time.Time, c *ledger.KeepUnreturned) state.Outcome {
	if x.ReplaysBefore(ledger.FormatCorrections) || !c.Returnable {
		return KeepUnreturned(x, now, c)
	}
	wallet, _, _ := ledger.ParseReserveRef(c.Ref)
	if h := x.Holds.Get(c.Ref); h != nil && h.IsDrawn() {
		wallet = h.GrantID
	}
	key, item := state.Key(state.KeyLife, ledger.PartUnreturned+c.Ref), c.Ref+ledger.ReleaseSuffix
	_, known := x.Get(key)
	if known || !isWalletOpen(x, wallet) || !adapters.ValidRef(ledger.FormatReturnRef(item, largestAttempt)) {
		return KeepUnreturned(x, now, c)
	}
	x.Set(key, nil)
	x.Set(ledger.KeptKey(wallet, item), nil)
	postponeReturn(x, &ledger.SuspenseReturn{Item: item, Amount: c.Amount, Asked: now, Wallet: wallet})
	return state.Outcome{}
}

func isWalletOpen(x *journal.Tx, id string) bool {
	g := x.Grants.Get(id)
	return g != nil && !isWalletClosed(x, x.Now, g)
}

// postponeReturn plans the next attempt. Its number grows with time, to skip the rejections that a restore has lost.
func postponeReturn(x *journal.Tx, r *ledger.SuspenseReturn) {
	age := x.Now.Sub(r.Asked)
	r.Attempt = max(r.Attempt+1, int(age/time.Minute))
	keepCall(x, ledger.SuspenseCallPrefix+r.Item, false)
	x.SetDeadline(state.DueSuspense, r.Item, &r.Due, x.Now.Add(min(max(age, time.Minute), coverRetry)))
	x.Store(state.KeyLife, ledger.PartReturned+r.Item, r)
}

// ApplyReturnAttempt applies the result of a return, whether it concerns a wallet's money or a suspense item.
func ApplyReturnAttempt(x *journal.Tx, now time.Time, c *ledger.SuspenseResult) state.Outcome {
	r := findSuspenseReturn(x, c.Item)
	if !r.IsPending() || r.Wallet == "" || !c.Done && r.Attempt != c.Attempt {
		return ApplySuspenseResult(x, now, c)
	}
	if !c.Done && isWalletOpen(x, r.Wallet) {
		postponeReturn(x, r)
		return state.Outcome{}
	}
	x.Delete(ledger.KeptKey(r.Wallet, r.Item))
	if !c.Done {
		x.OpenIrregular(r.Item, ledger.IrregularSuspense, string(x.Self), r.Amount)
	}
	return ApplySuspenseResult(x, now, c)
}

// beginLastReturns makes the last attempts for a wallet that has ended. An earlier call may still succeed, so only
// a rejection opens the item.
func beginLastReturns(x *journal.Tx, wallet string) {
	for _, item := range x.View().ListKept(wallet) {
		if r := findSuspenseReturn(x, item); r != nil {
			keepSuspenseReturn(x, r, x.Now.Add(refund.CallWait))
		}
	}
}

// OpenKeptItems leaves all such money to the operators after a restore, which may have lost its item and a payout.
func OpenKeptItems(x *journal.Tx) {
	for _, key := range x.ListKeys(state.Key(state.KeyLife, ledger.PartKept), math.MaxInt) {
		_, item, _ := strings.Cut(key, " ")
		if r := findSuspenseReturn(x, item); r != nil {
			x.Delete(ledger.KeptKey(r.Wallet, item))
			x.OpenIrregular(item, ledger.IrregularSuspense, string(x.Self), r.Amount)
			r.Wallet = ""
			keepSuspenseReturn(x, r, time.Time{})
		}
	}
}
