package payer

// This file returns a suspense item to an account that is open again. The money goes to the account and
// not to a wallet. Limits and clearing do not change, because they have counted it since the item was opened.

import (
	"cmp"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func findSuspenseReturn(x *journal.Tx, item string) *ledger.SuspenseReturn {
	return state.Load[ledger.SuspenseReturn](x.State, state.KeyLife, ledger.PartReturned+item)
}

// returnSuspense credits the Book, or begins the call to the core system. The item stays open until that has responded.
func returnSuspense(x *journal.Tx, i *ledger.Irregular, reference string) state.Outcome {
	r := &ledger.SuspenseReturn{Item: i.ID, Attempt: 1, Amount: i.Amount, Reference: reference, Asked: x.Now}
	if earlier := findSuspenseReturn(x, i.ID); earlier != nil {
		r.Attempt += earlier.Attempt
	}
	owner, _, err := x.View().SuspenseOwner(i)
	x.Fail(err)
	h, book, ref := x.Holds.Get(i.HoldID()), x.Config.Book, ledger.FormatReturnRef(i.ID, r.Attempt)
	inCore := book == nil && (strings.HasSuffix(i.ID, ledger.ReleaseSuffix) || h != nil && h.InCore)
	inBook := book != nil && h != nil && !h.InCore && owner != ""
	account := adapters.Account{}
	if inBook {
		account, _ = x.BookAccount(owner)
	}
	switch lack := findLack(x, i.HoldID()); {
	case lack != nil && lack.Amount > 0:
		return journal.RefuseState("The core system has lost this payment's debit, so it cannot take a refund. See "+
			"gateway payment stuck.", "核心系统丢失了该支付的扣款，因此无法入账退费。请查看 gateway payment stuck。")
	case x.Departure(owner) != nil || account.Status == adapters.StatusTerminated:
		return journal.RefuseState(
			"The account is closed, or a move or death is on record. Correct that, or pay the item out.",
			"账户仍为注销状态，或已登记转出、死亡。请先更正，或清退该款项。")
	case inCore && adapters.ValidRef(ref+"/v"):
		keepSuspenseReturn(x, r, x.Now.Add(refund.CallWait))
	case inBook && BookRefusal(x, book.Refund(x, x.Now, ref, h.ID, i.Amount.Fen())) == "":
		completeSuspenseReturn(x, r)
	default:
		return journal.RefuseState("This region cannot credit the account that has paid. Pay the item out instead.",
			"本统筹区无法向原付款账户入账，请改为清退该款项。")
	}
	return state.Accept(i.ID)
}

// keepSuspenseReturn stores an attempt. Unless retryAt is zero, the leader calls the core system.
func keepSuspenseReturn(x *journal.Tx, r *ledger.SuspenseReturn, retryAt time.Time) {
	keepCall(x, ledger.SuspenseCallPrefix+r.Item, !retryAt.IsZero())
	x.SetDeadline(state.DueSuspense, r.Item, &r.Due, retryAt)
	x.Store(state.KeyLife, ledger.PartReturned+r.Item, r)
}

// RetrySuspenseReturn repeats a call, and reports whether the deadline was still the attempt's own.
func RetrySuspenseReturn(x *journal.Tx, now time.Time, item state.Deadline) bool {
	r := findSuspenseReturn(x, item.ID)
	if r == nil || !r.Due.Equal(item.At) {
		return false
	}
	keepSuspenseReturn(x, r, now.Add(min(max(now.Sub(r.Asked), refund.CallWait), refund.CallMax)))
	return true
}

// ApplySuspenseResult ends an attempt. A success counts even if a restore has lost its attempt or its item.
func ApplySuspenseResult(x *journal.Tx, _ time.Time, c *ledger.SuspenseResult) state.Outcome {
	r := cmp.Or(findSuspenseReturn(x, c.Item), &ledger.SuspenseReturn{Item: c.Item})
	switch {
	case c.Done && !r.Done:
		r.Attempt, r.Amount = c.Attempt, c.Amount
		completeSuspenseReturn(x, r)
	case r.IsPending() && r.Attempt == c.Attempt:
		keepSuspenseReturn(x, r, time.Time{})
	}
	return state.Outcome{}
}

func completeSuspenseReturn(x *journal.Tx, r *ledger.SuspenseReturn) {
	r.Done = true
	if !x.ReplaysBefore(ledger.FormatBills) {
		r.Ended = x.Now.Unix()
	}
	keepSuspenseReturn(x, r, time.Time{})
	if ref, isRelease := strings.CutSuffix(r.Item, ledger.ReleaseSuffix); isRelease && x.Config.Book == nil {
		MarkWrite(x, ledger.CoreMark{Returned: ref})
	}
	if !endIfReturned(x, r.Item) {
		return
	}
	m := ledger.PairMovement{ID: r.Item}
	if back := x.Returns.Get(ledger.ReturnKey(m.HoldID(), m.RefundID())); back != nil {
		back.Credited = true
		x.Returns.Put(back.Key(), back)
		if h := x.Holds.Get(back.HoldID); h != nil && h.InCore {
			markRefund(x, h, back, ledger.FormatReturnRef(r.Item, r.Attempt))
		}
	}
}

// endIfReturned ends an open item whose money is on the account, and reports whether it has.
func endIfReturned(x *journal.Tx, item string) bool {
	r := findSuspenseReturn(x, item)
	i := state.Load[ledger.Irregular](x.State, state.KeyClearing, ledger.PartUnsettled+item)
	if r == nil || !r.Done || i == nil || i.Amount != r.Amount {
		return false
	}
	endSuspense(x, x.Now, i, ledger.EndReturned, r.Reference)
	return true
}
