package embedded

import (
	"time"

	"gongji/adapters"
)

// Refund gives amount back from a captured hold; see adapters.Book.
func (b *Book) Refund(t adapters.Txn, at time.Time, ref, holdRef string, amount int64) error {
	if !adapters.ValidRef(ref, holdRef) || !adapters.ValidAmount(amount) {
		return refuse(adapters.ReasonInvalid)
	}
	s := b.takeScratch()
	defer b.spare.Put(s)
	if v, ok := t.Get(recordKey(b, s, keyRefund, ref)); ok {
		return answerRefund(v, holdRef, amount)
	}
	h, err := b.getHold(s, t, holdRef)
	if err != nil {
		return err
	}
	reason := refundRefusal(&h, amount)
	var a account
	if reason == "" {
		var exists bool
		if a, exists, err = getAccount(b, s, t, h.account); err != nil {
			return err
		}
		if !exists {
			return corruptError("hold", "its account does not exist")
		}
		a.enterYear(t, at)
		reason = creditRefusal(&a, amount)
	}
	f := refund{reason: reason, amount: amount}
	t.Set(recordKey(b, s, keyRefund, ref), appendRefund(s.value[:0], &f, holdRef))
	if reason != "" {
		return refuse(reason)
	}
	a.Balance += amount
	b.addMovement(s, t, &a, adapters.Movement{At: at, Kind: adapters.KindRefund, Amount: amount, Ref: ref})
	b.putAccount(s, t, &a)
	h.Refunded += amount
	b.putHold(s, t, holdRef, &h)
	return nil
}

// answerRefund is what a Refund gets whose reference is known.
func answerRefund(v []byte, holdRef string, amount int64) error {
	f, err := decodeRefund(v)
	switch {
	case err != nil:
		return err
	case string(f.hold) != holdRef || f.amount != amount:
		return refuse(adapters.ReasonConflict)
	case f.reason != "":
		return refuse(f.reason)
	}
	return nil
}

// refundRefusal says why a hold gives nothing back.
func refundRefusal(h *hold, amount int64) adapters.Reason {
	switch {
	case h.State == adapters.HoldNone || h.State == adapters.HoldRefused:
		return adapters.ReasonNotHeld
	case h.State == adapters.HoldReleased:
		return adapters.ReasonReleased
	case amount > h.Captured-h.Refunded: // an open hold has captured nothing yet
		return adapters.ReasonAbove
	}
	return ""
}

// creditRefusal says why an account takes nothing. A refund cannot lift a balance
// above AmountMax, since it gives back what was once taken from it.
func creditRefusal(a *account, amount int64) adapters.Reason {
	if a.Status == adapters.StatusTerminated || amount > adapters.AmountMax-a.Balance {
		return adapters.ReasonClosed
	}
	return ""
}
