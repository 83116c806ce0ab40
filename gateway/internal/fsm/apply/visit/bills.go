package visit

// This file keeps what each bill is used for, and the indexes of payments by bill and by visit.

import (
	"slices"
	"strings"
	"time"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// FindBill returns an empty record for an unknown bill.
func (x *Tx) FindBill(institution, bill string) *ledger.BillRecord {
	var b *ledger.BillRecord
	if x.Layout != state.LayoutOld {
		b = x.Bills.Get(ledger.BillKey(institution, bill))
	}
	if b == nil && x.Layout != state.LayoutNew {
		b = x.Bills.Get(ledger.OldBillKey(institution, bill))
	}
	if b == nil {
		return new(ledger.BillRecord)
	}
	return b
}

// KeepBill stores what a bill is used for under the key of the current layout. A nil record deletes it.
func (x *Tx) KeepBill(institution, bill string, b *ledger.BillRecord) {
	x.ListPaddedBill(institution, bill, b != nil && b.Used > 0)
	switch x.Layout {
	case state.LayoutOld:
		x.Bills.Put(ledger.OldBillKey(institution, bill), b)
	case state.LayoutMixed:
		x.Bills.Put(ledger.OldBillKey(institution, bill), nil)
		x.Bills.Put(ledger.BillKey(institution, bill), b)
	case state.LayoutNew:
		x.Bills.Put(ledger.BillKey(institution, bill), b)
	}
}

// indexPayment makes a payment findable by its visit and its bill. The key by visit cannot be derived, because no other
// key of the origin names the visit.
func (x *Tx) indexPayment(p *ledger.PaymentRecord, created time.Time) {
	entry := ledger.IDWithTime(created, p.ID)
	x.Set(state.Key(state.KeyByVisit, state.JoinKey(p.VisitID, entry)), nil)
	if x.Format < ledger.FormatHistory || !x.NameInBill(p, entry) {
		x.Set(state.Key(state.KeyByBill, state.JoinKey(p.Bill.ID, entry)), nil)
	}
}

// NameInBill stores a payment in the record of its bill, and reports whether there was room. Nearly all bills have one
// payment. Further ones get their own keys, so that the record stays small however often a platform tries.
func (x *Tx) NameInBill(p *ledger.PaymentRecord, entry string) bool {
	b := x.FindBill(p.Institution, p.Bill.ID)
	if b.First != "" {
		return b.First == entry
	}
	b.First = entry
	x.KeepBill(p.Institution, p.Bill.ID, b)
	return true
}

// sumBill returns what the payments in the state hold or have captured of a bill.
func (x *Tx) sumBill(institution, bill string) money.Amount {
	if x.Format < ledger.FormatRoutine {
		return x.FindBill(institution, bill).Used
	}
	return ledger.SumPaddings(bill, func(id string) *ledger.BillRecord { return x.FindBill(institution, id) })
}

// ListPaddedBill keeps a padded ID in the record of the trimmed one while it is used.
func (x *Tx) ListPaddedBill(institution, bill string, used bool) {
	trimmed := strings.TrimSpace(bill)
	if x.Format < ledger.FormatRoutine || bill == trimmed {
		return
	}
	plain := x.FindBill(institution, trimmed)
	plain.Padded = slices.DeleteFunc(slices.Clone(plain.Padded), func(id string) bool { return id == bill })
	if used {
		plain.Padded = append(plain.Padded, bill)
	}
	if plain.IsEmpty() {
		plain = nil
	}
	x.KeepBill(institution, trimmed, plain)
}

// sumArchivedShares leaves out the payments that are in the state, because the bill's record counts them.
func (x *Tx) sumArchivedShares(shares []ledger.BillShare) money.Amount {
	var sum money.Amount
	if x.Format < ledger.FormatHistory {
		return 0
	}
	for _, s := range slices.DeleteFunc(shares, func(s ledger.BillShare) bool {
		return x.Payments.Get(s.PaymentID) != nil
	}) {
		sum += s.Used
	}
	return sum
}
