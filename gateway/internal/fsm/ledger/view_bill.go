package ledger

// This file finds the payments of one bill, also after a restore.

import (
	"cmp"
	"slices"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/lists"
)

// BillClaimed is BillUsed with the shortfalls. The payer's region owes those, so no other payment may cover them.
func (v View) BillClaimed(institution, bill string) (money.Amount, error) {
	var err error
	isKnown := false
	sum := SumPaddings(bill, func(id string) *BillRecord {
		b, failed := v.readBill(institution, id)
		isKnown, err = isKnown || !b.IsEmpty(), cmp.Or(err, failed)
		return b
	})
	if err != nil || !isKnown { // Nearly every bill is new.
		return sum, err
	}
	found, err := v.Live().PaymentsOfBill(InForce{}, institution, bill)
	for _, p := range found {
		if p.State.Final() { // Until then, the bill's record has the confirmed amount.
			sum += p.ShortfallOfBill()
		}
	}
	return sum, err
}

// PaymentsOfBill returns the payments that use a part of a bill, including recovered ones that lack the bill's ID.
func (v View) PaymentsOfBill(f InForce, institution, bill string) ([]*PaymentRecord, error) {
	ids, err := v.listBillPayments(institution, bill)
	if err != nil {
		return nil, err
	}
	lost := v.ListLostOfBill(f, institution, bill)
	var found []*PaymentRecord
	for _, id := range lists.Distinct(append(ids, lost...)) {
		p, err := v.Payment(id)
		if err != nil {
			return nil, err
		}
		if p != nil && p.ReplayUsedAmount(f.ReplaysBefore(FormatResults))+p.ShortfallOfBill() > 0 &&
			(p.Institution == institution || slices.Contains(lost, id) && p.Recovery.Lost) {
			found = append(found, p)
		}
	}
	return found, nil
}

// LostBillKey lists a recovered payment under the tag of its bill.
func LostBillKey(parts ...string) []byte {
	return state.Key(state.KeyRecovery, PartLostBill+state.JoinKey(parts...))
}

// ListLostOfBill returns the IDs of the recovered payments that are listed under a bill's tag.
func (v View) ListLostOfBill(f InForce, institution, bill string) []string {
	if !f.TracksDoubts() {
		return nil
	}
	var ids []string
	whole := v.BillTag(&f.History, institution, bill)
	for _, tag := range AppendOnce([]string{whole}, ShortenBillTag(whole)) {
		for _, key := range state.Keys(v.State, LostBillKey(tag), "", PageMax) {
			ids = append(ids, LastPart(key[len(PartLostBill):]))
		}
	}
	return ids
}

// HasUnknownBill reports whether a recovered payment that names no bill still awaits its retry.
func (v View) HasUnknownBill() (bool, error) {
	for after := ""; ; {
		keys := state.Keys(v.State, state.Key(state.KeyRecovery, PartLost), after, PageMax)
		for _, after = range keys {
			p, err := v.Payment(LastPart(after[len(PartLost):]))
			if err != nil || p != nil && p.Recovery.Lost && !p.Recovery.BillKnown && p.UsedAmount()+p.Shortfall() > 0 {
				return err == nil, err
			}
		}
		if len(keys) < PageMax {
			return false, nil
		}
	}
}
