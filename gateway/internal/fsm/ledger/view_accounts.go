package ledger

// This file checks at the start that a node has the region's accounts where they are.

import (
	"strings"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/state"
	"gongji/internal/bilingual"
)

// ErrOtherAccounts means that a node looks for the region's accounts in a core system outside, and they are in the
// region's own Book, or the other way round. A node that went on could neither capture nor release what is held.
var ErrOtherAccounts = bilingual.Errorf("the configuration does not match where the region's accounts are stored",
	"本统筹区账户的存放位置与配置不符")

// CheckAccounts returns ErrOtherAccounts, with what an operator has to do, if the accounts are not where this node has
// them. The first grant tells: with a Book its payer has an account there. That nothing is held does not help, since a
// node that starts applies the last entries of the log again, also those about holds that are over.
func (v View) CheckAccounts() error {
	var first *GrantRecord
	err := v.Grants(func(g *GrantRecord) bool {
		first = g
		return false
	})
	if err != nil || first == nil {
		return err
	}
	payer, err := v.Person(string(first.Payer))
	switch {
	case err != nil || payer == nil || payer.InBook == (v.book != nil):
		return err
	case payer.InBook:
		return bilingual.Errorf(
			"%w: they are in the embedded account store, so set adapter.kind back to embedded on all nodes",
			"账户在内置账簿中，请将所有节点的 adapter.kind 改回 embedded", ErrOtherAccounts)
	}
	return bilingual.Errorf(
		"%w: they are in an external core system, so restore the previous value of adapter.kind on all nodes",
		"账户在外部核心系统中，请将所有节点的 adapter.kind 改回原值", ErrOtherAccounts)
}

// PaddedEntry precedes an entry's number without its leading zeros, in the key of a copy of the entry.
const PaddedEntry = "\x00"

// TrimZeros returns a number of digits without its leading zeros, as a spreadsheet changes it, and else nothing.
func TrimZeros(number string) string {
	if strings.Trim(number, "0123456789") != "" {
		return ""
	}
	return strings.TrimLeft(number, "0")
}

// RepeatResult is the answer to an entry whose number is already in the book.
func (r *EntryRecord) RepeatResult(e *Entry, person string) state.Part {
	if r.Kind != e.Kind || r.Person != person || r.Amount != e.Amount || r.Corrects != e.Corrects {
		return state.Part{Refused: string(adapters.ReasonConflict)}
	}
	return state.Part{Replay: true, Moved: r.Moved.Fen()}
}

// periodMark separates the reason of an entry from the period that its file gives.
const periodMark = "所属期:"

// JoinReason returns the reason of an entry together with its period, which may be empty.
func JoinReason(reason, period string) string {
	if period == "" {
		return reason
	}
	return strings.TrimSpace(reason + " " + periodMark + period)
}

// IsReusedBy reports whether an entry with this record's number has another reason or period, as happens when voucher
// numbers restart each month. An entry that omits either is a repeat, and so is one that only adds the period.
func (r *EntryRecord) IsReusedBy(e *Entry) bool {
	reason, period, _ := strings.Cut(r.Reason, periodMark)
	newReason, newPeriod, _ := strings.Cut(e.Reason, periodMark)
	reason, newReason = strings.Trim(reason, " "), strings.Trim(newReason, " ")
	return newReason != "" && newReason != reason || period != "" && newPeriod != "" && newPeriod != period
}

// Entry finds what the office has entered under a number.
func (v View) Entry(number string) (*EntryRecord, error) {
	return state.Read[EntryRecord](v.State, state.KeyEntry, number)
}
