package closing

// This file stores payment lists, bank entries and the marks that follow from them. Package bank decides what an entry
// means. Here, a command is only rejected if something that it has read has changed.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// formerAccountsMax is how many earlier bank accounts of each member are still recognized in statements.
const formerAccountsMax = 8

func refuseChangedBank() state.Outcome {
	return state.Outcome{
		Code: code.WrongState, Detail: "A transfer or a bank entry has been recorded or changed in the meantime, so " +
			"nothing was changed. See gateway clearing show, and repeat the command if it is still needed.",
		DetailZH: "相关划款或银行流水已被登记或有变动，本次未作任何更改。请查看 gateway clearing show，如仍有需要请重新执行。",
	}
}

// listAccounts leaves out the further accounts as long as a node may not know them.
func listAccounts(x *journal.Tx, m *federation.Member) []string {
	return slices.DeleteFunc(m.BankAccountNumbers(), func(number string) bool {
		return x.ReplaysBefore(ledger.FormatCorrections) && number != m.BankAccount().Number
	})
}

// KeepFormerAccounts remembers each bank account that the next directory replaces.
func KeepFormerAccounts(x *journal.Tx, old, next *federation.Directory) {
	if old == nil || x.ReplaysBefore(ledger.FormatCenter) {
		return
	}
	for _, m := range old.Members() {
		gone := listAccounts(x, &m)
		if now, listed := next.Member(m.Code); listed {
			gone = slices.DeleteFunc(gone, func(number string) bool { return slices.Contains(listAccounts(x, now), number) })
		}
		if len(gone) == 0 {
			continue
		}
		numbers, err := x.View().FormerAccounts(m.Code)
		x.Fail(err)
		numbers = append(numbers, gone...)
		numbers = numbers[max(len(numbers)-formerAccountsMax, 0):]
		x.Store(state.KeyBank, ledger.PartFormer+string(m.Code), &ledger.FormerAccounts{Numbers: numbers})
	}
}

// AwaitFirstList notes that this region has had rounds before the upgrade that brings payment lists.
func AwaitFirstList(x *journal.Tx) {
	if len(x.ListKeys(state.Key(state.KeyClearing, ledger.PartRound), 1)) > 0 {
		x.Store(state.KeyBank, ledger.PartListsBegan, new(ledger.ListsBegan))
	}
}

func hasStaleInstruction(x *journal.Tx, all []ledger.Instruction) bool {
	return slices.ContainsFunc(all, func(next ledger.Instruction) bool {
		old, err := state.Value[ledger.Instruction](x.Txn, state.KeyBank, ledger.PartInstruction+next.Transfer)
		x.Fail(err)
		return !old.At.Equal(next.At)
	})
}

func hasStaleTransfer(x *journal.Tx, all []ledger.BankTransfer) bool {
	return slices.ContainsFunc(all, func(t ledger.BankTransfer) bool {
		old, err := state.Value[ledger.BankTransfer](x.Txn, state.KeyBank, ledger.PartBankTransfer+t.Reference)
		x.Fail(err)
		return old.Version != t.Version
	})
}

func storeTransfers(x *journal.Tx, all []ledger.BankTransfer) {
	for _, t := range all {
		t.Version++
		x.Store(state.KeyBank, ledger.PartBankTransfer+t.Reference, &t)
	}
}

// Instruct lets only one of two concurrent payment lists have a transfer.
func Instruct(x *journal.Tx, now time.Time, c *ledger.Instruct) state.Outcome {
	if hasStaleInstruction(x, c.Instructions) || hasStaleTransfer(x, c.Transfers) {
		return refuseChangedBank()
	}
	storeTransfers(x, c.Transfers)
	for _, next := range c.Instructions {
		next.At = now
		x.Store(state.KeyBank, ledger.PartInstruction+next.Transfer, &next)
		x.Store(state.KeyBank, ledger.PartPayee+string(next.Payee), &next)
	}
	began, err := x.View().ListsBegan()
	x.Fail(err)
	if began != nil && began.At.IsZero() {
		x.Store(state.KeyBank, ledger.PartListsBegan, &ledger.ListsBegan{At: now})
	}
	return state.Outcome{}
}

func isBankCurrent(x *journal.Tx, c *ledger.BookBank) bool {
	changedEntry := func(e ledger.BankEntry) bool {
		old, err := state.Value[ledger.BankEntry](x.Txn, state.KeyBank, ledger.PartBankEntry+e.ID)
		x.Fail(err)
		return old.Version != e.Version
	}
	return !slices.ContainsFunc(c.Entries, changedEntry) && !hasStaleTransfer(x, c.Transfers) &&
		!slices.ContainsFunc(c.Marks, func(m ledger.BankMark) bool { return isSerialTaken(x, c, &m) }) &&
		!hasStaleInstruction(x, c.Instructions)
}

// isSerialTaken reports whether a mark would use the serial with which another transfer is confirmed. The entries of
// one batch can share a serial, so that is allowed if both transfers have entries.
func isSerialTaken(x *journal.Tx, c *ledger.BookBank, m *ledger.BankMark) bool {
	hasEntries := func(reference string) bool {
		stored, err := state.Value[ledger.BankTransfer](x.Txn, state.KeyBank, ledger.PartBankTransfer+reference)
		x.Fail(err)
		return slices.ContainsFunc(append(slices.Clone(c.Transfers), stored), func(t ledger.BankTransfer) bool {
			return t.Reference == reference && len(t.Entries) > 0
		})
	}
	other := state.Load[ledger.BankMark](x.State, state.KeyBank, ledger.PartSerial+ledger.SideKey(m.Received)+m.Serial)
	if m.Reversed || other == nil || other.Transfer == m.Transfer || hasEntries(m.Transfer) && hasEntries(other.Transfer) {
		return false
	}
	current, err := x.View().BankMark(other.Transfer, m.Received)
	x.Fail(err)
	return current.Stands() && current.Serial == m.Serial
}

// BookBank applies a matched statement or the operators' decisions.
func BookBank(x *journal.Tx, now time.Time, c *ledger.BookBank) state.Outcome {
	if !isBankCurrent(x, c) {
		return refuseChangedBank()
	}
	for _, e := range c.Entries {
		e.Version++
		x.Store(state.KeyBank, ledger.PartBankEntry+e.ID, &e)
		open := state.Key(state.KeyBank, ledger.PartUnidentified+e.ID)
		if e.SumOpen() > 0 {
			x.Set(open, nil)
		} else {
			x.Delete(open)
		}
	}
	storeTransfers(x, c.Transfers)
	for _, next := range c.Instructions {
		next.At = now
		x.Store(state.KeyBank, ledger.PartInstruction+next.Transfer, &next)
	}
	for _, m := range c.Marks {
		storeBankMark(x, &m)
		if !m.Reversed {
			x.Store(state.KeyBank, ledger.PartSerial+ledger.SideKey(m.Received)+m.Serial, &m)
		}
	}
	for i := range c.Rounds {
		MarkTransfers(x, now, &c.Rounds[i])
	}
	for i := range c.Alarms {
		x.RaiseFoundAlarm(now, &c.Alarms[i])
	}
	for _, check := range c.Checks {
		x.Store(state.KeyBank, ledger.PartBankCheck+check.Transfer, &check)
	}
	return state.Outcome{}
}

func storeBankMark(x *journal.Tx, m *ledger.BankMark) {
	old, err := x.View().BankMark(m.Transfer, m.Received)
	x.Fail(err)
	if old == nil || old.Revision < m.Revision {
		x.Store(state.KeyBank, ledger.PartBankMark+m.Transfer+ledger.SideKey(m.Received), m)
	}
}

// KeepBankMarks keeps the newest mark of each side.
func KeepBankMarks(x *journal.Tx, _ time.Time, c *ledger.KeepBankMarks) state.Outcome {
	for i := range c.Marks {
		storeBankMark(x, &c.Marks[i])
	}
	return state.Outcome{}
}
