package ledger

// This file reads what each bill is used for, and the indexes of payments by bill and by visit.

import (
	"cmp"
	"slices"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// BillDays is how far back a bill's visit may lie: as long as request ids are kept.
const BillDays = RequestDays

// BillMark separates the keys of FormatHistory from the older ones, which begin with a small length.
const BillMark = "\xff"

// BillKey begins with the bill, so that a search by bill needs no institution.
func BillKey(institution, bill string) string { return BillMark + state.JoinKey(bill, institution) }

// OldBillKey is the key before FormatHistory.
func OldBillKey(institution, bill string) string { return state.JoinKey(institution, bill) }

// BillUsed is what payments hold or have captured of a bill, with or without spaces around its ID.
func (v View) BillUsed(institution, bill string) (money.Amount, error) {
	var err error
	used := SumPaddings(bill, func(id string) *BillRecord {
		b, failed := v.readBill(institution, id)
		err = cmp.Or(err, failed)
		return b
	})
	return used, err
}

// readBill returns an empty record for an unknown bill.
func (v View) readBill(institution, bill string) (*BillRecord, error) {
	b, err := state.Read[BillRecord](v.State, state.KeyBill, BillKey(institution, bill))
	if b != nil {
		return b, err
	}
	old, failed := state.Value[BillRecord](v.State, state.KeyBill, OldBillKey(institution, bill))
	return &old, cmp.Or(err, failed)
}

// Bills visits what each bill is used for. It includes unused bills, so that a check finds one that is wrongly zero.
func (v View) Bills(visit func(institution, bill string, used money.Amount) bool) error {
	var failed error
	lo := []byte{state.KeyBill}
	v.State.Scan(lo, state.PrefixEnd(lo), func(key, value []byte) bool {
		var b BillRecord
		if failed = record.Decode(value, &b); failed != nil {
			return false
		}
		parts := state.SplitKey(key[1:])
		if len(key) > 1 && key[1] == BillMark[0] {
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
	prefix := state.KeyOf(letter, id)
	var positions []string
	v.State.Scan(slices.Concat(prefix, []byte(from)), state.PrefixEnd(prefix), func(key, _ []byte) bool {
		positions = append(positions, string(key[len(prefix):]))
		return len(positions) < limit
	})
	var err error
	if letter == state.KeyByBill { // there is one record for each institution that has used this bill id
		err = state.Each(v.State, state.Key(state.KeyBill, BillMark+state.JoinKey(id)), func(b *BillRecord) bool {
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
		if parts := state.SplitKey([]byte(position)); len(parts) == 1 && len(parts[0]) > DateBytes {
			ids = append(ids, parts[0][DateBytes:])
		}
	}
	return ids, err
}
