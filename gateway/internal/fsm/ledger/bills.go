package ledger

// This file keeps what each bill is used for, and the indexes of payments by bill and by visit.

import (
	"cmp"
	"slices"
	"time"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// billMark separates the keys of FormatHistory from the older ones, which begin with a small length.
const billMark = "\xff"

// billKey begins with the bill, so that a search by bill needs no institution.
func billKey(institution, bill string) string { return billMark + state.JoinKey(bill, institution) }

// oldBillKey is the key before FormatHistory.
func oldBillKey(institution, bill string) string { return state.JoinKey(institution, bill) }

// findBill returns an empty record for an unknown bill.
func (x *tx) findBill(institution, bill string) *billRecord {
	var b *billRecord
	if x.Layout != state.LayoutOld {
		b = x.bills.Get(billKey(institution, bill))
	}
	if b == nil && x.Layout != state.LayoutNew {
		b = x.bills.Get(oldBillKey(institution, bill))
	}
	if b == nil {
		return new(billRecord)
	}
	return b
}

func (x *tx) keepBill(institution, bill string, b *billRecord) {
	x.listPaddedBill(institution, bill, b != nil && b.Used > 0)
	switch x.Layout {
	case state.LayoutOld:
		x.bills.Put(oldBillKey(institution, bill), b)
	case state.LayoutMixed:
		x.bills.Put(oldBillKey(institution, bill), nil)
		x.bills.Put(billKey(institution, bill), b)
	case state.LayoutNew:
		x.bills.Put(billKey(institution, bill), b)
	}
}

// indexPayment makes a payment findable by its visit and its bill. The key by visit cannot be derived, because no other
// key of the origin names the visit.
func (x *tx) indexPayment(p *PaymentRecord, created time.Time) {
	entry := idWithTime(created, p.ID)
	x.Set(state.Key(state.KeyByVisit, state.JoinKey(p.VisitID, entry)), nil)
	if x.Format < FormatHistory || !x.nameInBill(p, entry) {
		x.Set(state.Key(state.KeyByBill, state.JoinKey(p.Bill.ID, entry)), nil)
	}
}

// nameInBill stores a payment in the record of its bill, and reports whether there was room. Nearly all bills have one
// payment. Further ones get their own keys, so that the record stays small however often a platform tries.
func (x *tx) nameInBill(p *PaymentRecord, entry string) bool {
	b := x.findBill(p.Institution, p.Bill.ID)
	if b.First != "" {
		return b.First == entry
	}
	b.First = entry
	x.keepBill(p.Institution, p.Bill.ID, b)
	return true
}

// BillUsed is what payments hold or have captured of a bill, with or without spaces around its ID.
func (v View) BillUsed(institution, bill string) (money.Amount, error) {
	var err error
	used := sumPaddings(bill, func(id string) *billRecord {
		b, failed := v.readBill(institution, id)
		err = cmp.Or(err, failed)
		return b
	})
	return used, err
}

// readBill returns an empty record for an unknown bill.
func (v View) readBill(institution, bill string) (*billRecord, error) {
	b, err := state.Read[billRecord](v.State, state.KeyBill, billKey(institution, bill))
	if b != nil {
		return b, err
	}
	old, failed := state.Value[billRecord](v.State, state.KeyBill, oldBillKey(institution, bill))
	return &old, cmp.Or(err, failed)
}

// Bills visits what each bill is used for. It includes unused bills, so that a check finds one that is wrongly zero.
func (v View) Bills(visit func(institution, bill string, used money.Amount) bool) error {
	var failed error
	lo := []byte{state.KeyBill}
	v.State.Scan(lo, state.PrefixEnd(lo), func(key, value []byte) bool {
		var b billRecord
		if failed = record.Decode(value, &b); failed != nil {
			return false
		}
		parts := state.SplitKey(key[1:])
		if len(key) > 1 && key[1] == billMark[0] {
			parts = state.SplitKey(key[2:])
			slices.Reverse(parts)
		}
		return len(parts) != 2 || visit(parts[0], parts[1], b.Used)
	})
	return failed
}

// listPaymentIDs lists the first payments of a visit or a bill from a position of cursorPosition, oldest first. The
// letter is state.KeyByVisit or state.KeyByBill.
func (v View) listPaymentIDs(letter byte, id, from string, limit int) ([]string, error) {
	prefix := state.Key(letter, state.JoinKey(id))
	var positions []string
	v.State.Scan(slices.Concat(prefix, []byte(from)), state.PrefixEnd(prefix), func(key, _ []byte) bool {
		positions = append(positions, string(key[len(prefix):]))
		return len(positions) < limit
	})
	var err error
	if letter == state.KeyByBill { // there is one record for each institution that has used this bill id
		err = state.Each(v.State, state.Key(state.KeyBill, billMark+state.JoinKey(id)), func(b *billRecord) bool {
			if position := state.JoinKey(b.First); b.First != "" && position >= from {
				positions = append(positions, position)
			}
			return true
		})
		slices.Sort(positions)
		positions = slices.Compact(positions) // a payment archive has a key for every payment
	}
	var ids []string
	for _, position := range positions[:min(len(positions), max(limit, 1))] {
		if parts := state.SplitKey([]byte(position)); len(parts) == 1 && len(parts[0]) > dateBytes {
			ids = append(ids, parts[0][dateBytes:])
		}
	}
	return ids, err
}
