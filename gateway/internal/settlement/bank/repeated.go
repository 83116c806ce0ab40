package bank

// This file recognizes a row that another export has shown differently. An entry's ID depends on the export's columns,
// so the same row can have several IDs.

import (
	"slices"
	"strings"

	"gongji/gateway/internal/fsm/ledger"
)

// trimPadding removes the zeros that stand for missing seconds, or for a missing time.
func trimPadding(clock string) string {
	if clock == "000000" {
		return ""
	}
	return strings.TrimSuffix(clock, "00")
}

// mayShareSerial reports whether two serials of one day can belong to one row. A row without the bank's serial has one
// that is built from its day, its time if that is exported, and its balance.
func mayShareSerial(x, y *ledger.BankEntry) bool {
	restX, builtX := strings.CutPrefix(x.Serial, x.Day.String()+"T")
	restY, builtY := strings.CutPrefix(y.Serial, y.Day.String()+"T")
	timeX, balanceX, _ := strings.Cut(restX, "/")
	timeY, balanceY, _ := strings.Cut(restY, "/")
	timeX, timeY = trimPadding(timeX), trimPadding(timeY)
	return x.Serial == y.Serial || builtX != builtY ||
		builtX && balanceX == balanceY && (strings.HasPrefix(timeX, timeY) || strings.HasPrefix(timeY, timeX))
}

// mayBeSameRow reports whether two entries differ only in what an export can leave out.
func mayBeSameRow(x, y *ledger.BankEntry) bool {
	if x.Amount != y.Amount || x.Day != y.Day || x.Incoming != y.Incoming || x.ID == y.ID || !mayShareSerial(x, y) {
		return false
	}
	if x.Remark != "" && y.Remark != "" {
		return x.Remark == y.Remark
	}
	return x.Account == "" || y.Account == "" || x.Account == y.Account || isAccount(x.Account, y.Account) ||
		isAccount(y.Account, x.Account)
}

// listOtherForms lists the entries of transfers that may be the same row as an entry. They count, or were returned.
func (b *Book) listOtherForms(e *ledger.BankEntry) []*ledger.BankEntry {
	var found []*ledger.BankEntry
	for _, t := range b.Transfers {
		for i := range t.Entries {
			if other := &t.Entries[i]; (!other.Void || other.Why == WhyReturned) && mayBeSameRow(e, other) {
				found = append(found, other)
			}
		}
	}
	return found
}

// isCounted reports whether a transfer may already have an entry's row in another form.
func (b *Book) isCounted(e *ledger.BankEntry) bool { return len(b.listOtherForms(e)) > 0 }

// checkSameColumns rejects a statement that lacks a stored entry, and has what may be the same row instead.
func (m *matching) checkSameColumns() error {
	for _, e := range m.c.Entries {
		forms := m.listOtherForms(&e)
		at := slices.IndexFunc(forms, func(old *ledger.BankEntry) bool { return m.seen[old.ID] == 0 })
		if row := m.seen[e.ID]; row != 0 && at >= 0 {
			return reject("Row %d: this looks like the earlier entry %s, but only one of the two exports has serial "+
				"numbers, times, accounts or remarks. Export the same columns as before, or a period after %s.",
				"第 %d 行：该笔疑似此前的流水 %s，但两次导出只有一次带流水号、时间、对方账号或附言。请导出与此前相同的列，或只导出 %s 之后的期间。",
				row, forms[at].Serial, e.Day)
		}
	}
	return nil
}

// checkUnchanged rejects a statement that lacks one of a transfer's entries, and has a similar one instead.
func (m *matching) checkUnchanged(t *ledger.OwnTransfer) error {
	for _, old := range t.Entries {
		for _, e := range t.Entries {
			switch {
			case m.seen[old.ID] != 0 || old.Void || e.Version != 0 || e.Incoming != old.Incoming:
			case e.Day == old.Day && e.Serial == old.Serial:
				return reject("Row %d: the entry %s has the amount %s, but an earlier statement had %s. Ask the bank for an "+
					"unchanged statement.", "第 %d 行：流水 %s 的金额为 %s，而此前对账单中为 %s。请向银行索取原始对账单。",
					m.seen[e.ID], e.Serial, e.Amount, old.Amount)
			case e.Amount == old.Amount && m.s.From <= old.Day && old.Day <= m.s.Until && hidesRepetition(t) &&
				(e.Serial == old.Serial || m.hasOneAccount()):
				return reject("Row %d: the statement lacks the earlier entry %s of %s, and this row has its amount. Export the "+
					"same date and serial columns as before, without a filter. If that entry is on another account, export a "+
					"period without its day.",
					"第 %d 行：对账单缺少此前的流水 %s（%s），而本行金额与之相同。请导出与此前相同的日期列和流水号列，且不要筛选。"+
						"如那笔流水属于另一账户，请导出不含该日的期间。",
					m.seen[e.ID], old.Serial, old.Day)
			}
		}
	}
	return nil
}

// hasOneAccount reports whether every stored entry must come from the statement's account.
func (m *matching) hasOneAccount() bool {
	var numbers []string
	for _, region := range m.listRegions(true) {
		numbers = append(numbers, m.accounts[region]...)
	}
	slices.Sort(numbers)
	return len(slices.Compact(numbers)) == 1
}

// hidesRepetition reports whether a row that counts twice would look like a further part of a transfer. Otherwise it
// shows as an excess, or can be a second attempt after a return.
func hidesRepetition(t *ledger.OwnTransfer) bool {
	sums := t.SumEntries()
	return sums.Returned == 0 && sums.Moved <= t.Amount
}
