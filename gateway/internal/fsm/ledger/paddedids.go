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

// sumPaddings adds up what is used of a bill under all its IDs.
func sumPaddings(bill string, find func(id string) *billRecord) money.Amount {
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

// sumBill returns what the payments in the state hold or have captured of a bill.
func (x *tx) sumBill(institution, bill string) money.Amount {
	if x.Format < FormatRoutine {
		return x.findBill(institution, bill).Used
	}
	return sumPaddings(bill, func(id string) *billRecord { return x.findBill(institution, id) })
}

// listPaddedBill keeps a padded ID in the record of the trimmed one while it is used.
func (x *tx) listPaddedBill(institution, bill string, used bool) {
	trimmed := strings.TrimSpace(bill)
	if x.Format < FormatRoutine || bill == trimmed {
		return
	}
	plain := x.findBill(institution, trimmed)
	plain.Padded = slices.DeleteFunc(slices.Clone(plain.Padded), func(id string) bool { return id == bill })
	if used {
		plain.Padded = append(plain.Padded, bill)
	}
	if plain.isEmpty() {
		plain = nil
	}
	x.keepBill(institution, trimmed, plain)
}

// bothSidesMax limits the spaces of an archived bill ID that is padded on both sides. Each ID costs an index lookup.
const bothSidesMax = 4

// listArchivedPaddings lists the IDs under which an archive may have a bill. Archives are sealed, and index an ID as it
// was sent. No archived ID is longer than the highest one.
func (v View) listArchivedPaddings(institution, bill string) []string {
	stored, _ := v.State.Get(state.Key(state.KeyPaymentArchive, partBill+institution))
	highest, trimmed := string(stored), strings.TrimSpace(bill)
	ids, room := appendOnce([]string{bill}, trimmed), len(highest)-len(trimmed)
	if bill > highest && bill == strings.Replace(highest, strings.TrimSpace(highest), trimmed, 1) &&
		len(bill) == len(highest) {
		room = 0 // An institution that always pads in the same way has sent a new number.
	}
	for spaces := 1; spaces <= room; spaces++ {
		for left := range spaces + 1 {
			if left == 0 || left == spaces || spaces <= bothSidesMax {
				ids = appendOnce(ids, strings.Repeat(" ", left)+trimmed+strings.Repeat(" ", spaces-left))
			}
		}
	}
	return slices.DeleteFunc(ids, func(id string) bool { return !v.MayBeArchivedBill(institution, id) })
}

// trimVisit sets the ID under which a new hold counts toward the limit of its visit. A visit that began in an earlier
// format continues under its padded ID.
func (f InForce) trimVisit(h *HoldRecord, used func(key string) money.Amount) {
	trimmed := strings.TrimSpace(h.VisitID)
	if f.Format >= FormatRoutine && trimmed != h.VisitID && used(visitUseKey(h.Account, h.Origin, h.VisitID)) == 0 {
		h.VisitID = trimmed
	}
}

// trimID returns an ID as the format in force compares it.
func (f InForce) trimID(id string) string {
	if f.Format < FormatRoutine {
		return id
	}
	return strings.TrimSpace(id)
}
