package machine

// This file converts the keys of the formats before FormatHistory. One cursor passes through the old keys in their
// order. Every reader accepts both layouts, and every writer already uses the new one, so the state is complete after
// each page.

import (
	"gongji/federation"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// oldKeys is a range of keys, and the conversion of one of them. The key is handed over without its letter.
type oldKeys struct {
	lo, hi  string
	convert func(x *journal.Tx, key string)
}

func keysUnder(letter byte, part string, convert func(*journal.Tx, string)) oldKeys {
	prefix := state.Key(letter, part)
	return oldKeys{string(prefix), string(state.PrefixEnd(prefix)), convert}
}

// listOldKeys lists the ranges in ascending order.
func listOldKeys() []oldKeys {
	return []oldKeys{
		keysUnder(state.KeyPairMovement, "", convertMovement),
		keysUnder(state.KeyPairDay, ledger.PartSum, (*journal.Tx).FoldSum),
		keysUnder(state.KeyDayList, string(ledger.ListPayments), convertDayEntry),
		{string(state.KeyBill), string(state.KeyBill) + ledger.BillMark, convertBill},
		{string(state.KeyDeadline), state.OpenDeadlines, (*journal.Tx).ConvertDeadline},
		keysUnder(state.KeyByBill, "", convertBillIndex),
	}
}

// convertKeys looks at no more than PageMax keys, and reports whether none is left.
func convertKeys(x *journal.Tx) bool {
	if x.Layout != state.LayoutMixed {
		return true
	}
	x.Fail(x.End()) // the scans must see what this command has changed, perhaps still in the old layout
	f, err := state.Value[ledger.FormatRecord](x.Txn, state.KeyMeta, ledger.MetaKeys)
	x.Fail(err)
	left := ledger.PageMax
	for _, old := range listOldKeys() {
		old.lo = max(old.lo, f.After+"\x00")
		left -= convertRange(x, old, left, &f)
	}
	f.Done = left > 0
	if f.Done {
		x.Layout, f.After = state.LayoutNew, ""
	}
	x.Store(state.KeyMeta, ledger.MetaKeys, &f)
	return f.Done
}

// convertRange converts up to limit keys, moves the cursor past them, and returns their number.
func convertRange(x *journal.Tx, old oldKeys, limit int, f *ledger.FormatRecord) int {
	var keys []string
	if old.lo < old.hi && limit > 0 {
		x.Scan([]byte(old.lo), []byte(old.hi), func(key, _ []byte) bool {
			keys = append(keys, string(key))
			return len(keys) < limit
		})
	}
	for _, key := range keys {
		old.convert(x, key[1:])
		f.After = key
	}
	return len(keys)
}

// convertMovement deletes a key only if the movement is really found without it.
func convertMovement(x *journal.Tx, key string) {
	m := state.Load[ledger.PairMovement](x.State, state.KeyPairMovement, key)
	cut := len(key) - len(x.Self)
	if m == nil || cut < 0 {
		return
	}
	m.ID = key[:cut]
	if !m.IsFoundByID() {
		return
	}
	if _, has := x.Get(state.Key(state.KeyPairDay, x.View().KeyInDay(federation.Region(key[cut:]), m.Day, m.ID))); has {
		x.Remove(state.KeyPairMovement, key)
	}
}

func convertDayEntry(x *journal.Tx, key string) {
	if e := state.Load[ledger.DayEntry](x.State, state.KeyDayList, key); e != nil &&
		ledger.IsListedByID(x.Self, e.ID, e.At) {
		x.Remove(state.KeyDayList, key)
	}
}

func convertBill(x *journal.Tx, key string) {
	if parts := state.SplitKey([]byte(key)); len(parts) == 2 {
		visit.KeepBill(x, parts[0], parts[1], visit.FindBill(x, parts[0], parts[1]))
	}
}

func convertBillIndex(x *journal.Tx, key string) {
	parts := state.SplitKey([]byte(key))
	if len(parts) != 2 || len(parts[1]) <= ledger.DateBytes {
		return
	}
	p := x.Payments.Get(parts[1][ledger.DateBytes:])
	if p != nil && p.Bill.ID == parts[0] && visit.NameInBill(x, p, parts[1]) {
		x.Remove(state.KeyByBill, key)
	}
}
