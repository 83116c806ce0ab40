package ledger

// This file makes IDs count as one if they differ only in the spaces around them, which a CHAR column adds (R-11,
// A payment keeps its IDs as the platform sent them.

import (
	"slices"
	"strings"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

// paddingsMax limits the paddings of one bill. With a further one, the bill counts as fully paid.
const paddingsMax = 16

// SumPaddings adds up what is used of a bill under all its IDs.
func SumPaddings(bill string, find func(id string) *BillRecord) money.Amount {
	trimmed := strings.TrimSpace(bill)
	plain := find(trimmed)
	used := plain.Used
	for _, id := range plain.Padded {
		used += find(id).Used
	}
	switch {
	case bill == trimmed || slices.Contains(plain.Padded, bill):
		return used
	case len(plain.Padded) >= paddingsMax:
		return money.Max
	}
	return used + find(bill).Used // An earlier format may have stored it without listing it.
}

// TrimBillTerm returns the term of a bill's trimmed ID, given a key or a term of the index by bill. It returns nil for
// any other key. The index of payment archives lists a page under both terms, so one lookup finds every padding.
func TrimBillTerm(key []byte) []byte {
	if len(key) == 0 || key[0] != state.KeyByBill {
		return nil
	}
	parts := state.SplitKey(key[1:])
	if len(parts) == 0 {
		return nil
	}
	return state.KeyOf(state.KeyByBill, strings.TrimSpace(parts[0]))
}

// listBillPayments lists the payments of a bill in the state and in the archives, with any spaces around its ID.
func (v View) listBillPayments(institution, bill string) ([]string, error) {
	trimmed := strings.TrimSpace(bill)
	plain, err := v.Live().readBill(institution, trimmed)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, padded := range AppendOnce(append([]string{trimmed}, plain.Padded...), bill) {
		some, err := v.Live().listPaymentIDs(state.KeyByBill, padded, "", HistoryMax)
		if err != nil {
			return nil, err
		}
		ids = append(ids, some...)
	}
	if merged, ok := v.State.(MergedState); ok {
		for _, key := range merged.ListBillKeys(state.KeyOf(state.KeyByBill, bill), HistoryMax) {
			if parts := state.SplitKey(key[1:]); len(parts) == 2 && len(parts[1]) > DateBytes {
				ids = append(ids, parts[1][DateBytes:])
			}
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

// TrimVisit sets the ID under which a new hold counts toward the limit of its visit. A visit that began in an earlier
// format continues under its padded ID.
func (f InForce) TrimVisit(h *HoldRecord, used func(key string) money.Amount) {
	trimmed := strings.TrimSpace(h.VisitID)
	if !f.ReplaysBefore(FormatRoutine) && trimmed != h.VisitID && used(VisitUseKey(h.Account, h.Origin, h.VisitID)) == 0 {
		h.VisitID = trimmed
	}
}

// TrimID returns an ID as the format in force compares it.
func (f InForce) TrimID(id string) string {
	if f.ReplaysBefore(FormatRoutine) {
		return id
	}
	return strings.TrimSpace(id)
}
