package federation

// This file reads what the directory says about clearing. Every release rejects a directory with an unknown field, so
// these facts are stored as aliases, which older releases accept and ignore.

import (
	"iter"
	"strconv"
	"strings"
)

const (
	centerPrefix    = "clearing:center:"
	successorPrefix = "successor:"
	bankPrefix      = "bank:"
)

// isClearingFact reports whether an alias states a center, a successor or a bank account, and so names no region.
func isClearingFact(alias string) bool {
	return strings.HasPrefix(alias, centerPrefix) || strings.HasPrefix(alias, successorPrefix) ||
		strings.HasPrefix(alias, bankPrefix)
}

// CenterAlias is the alias of the member that is the clearing center in an epoch. Epochs count from 1, and the aliases
// of earlier epochs stay in the directory.
func CenterAlias(epoch int) string { return centerPrefix + strconv.Itoa(epoch) }

// ParseCenterAlias returns the epoch of a CenterAlias, or 0 for any other alias.
func ParseCenterAlias(alias string) int {
	number, isCenter := strings.CutPrefix(alias, centerPrefix)
	if epoch, err := strconv.Atoi(number); isCenter && err == nil && epoch > 0 && alias == CenterAlias(epoch) {
		return epoch
	}
	return 0
}

// Center returns the clearing center and its epoch, which is the highest one. The epoch is 0 if there is no center.
func (d *Directory) Center() (Region, int) {
	return d.CenterOf(d.centerEpoch), d.centerEpoch
}

// CenterOf returns the member that was named as the clearing center for an epoch, or nothing.
func (d *Directory) CenterOf(epoch int) Region {
	if epoch < 1 {
		return ""
	}
	return d.aliases[CenterAlias(epoch)]
}

// SuccessorAlias is the alias of the member that takes over the debts and claims of a region that has left.
func SuccessorAlias(left Region) string { return successorPrefix + string(left) }

// Successor returns the member that acts for a region in clearing. That is the region itself, unless it is closed or
// removed and has a successor. A successor may have left in turn.
func (d *Directory) Successor(r Region) Region {
	for next := range d.Successors(r) {
		r = next
	}
	return r
}

// Successors yields the regions that have acted for a region in turn, and last the one that does so now.
func (d *Directory) Successors(left Region) iter.Seq[Region] {
	return func(yield func(Region) bool) {
		r := left
		for range MembersMax {
			next, named := d.aliases[SuccessorAlias(r)]
			if m, listed := d.Member(r); !named || listed && m.State != MemberClosed || !yield(next) {
				return
			}
			r = next
		}
	}
}

// HasLeft reports whether a successor acts for a region.
func (d *Directory) HasLeft(r Region) bool { return d.Successor(r) != r }

// BankAccount is the account in which a member collects its clearing transfers. It may also pay from it.
type BankAccount struct {
	Number string
	Holder string // 户名
	Bank   string // 开户行
}

// BankAliasPrefixes returns the beginnings of the aliases with the number, the holder and the bank of a member's
// account. They contain its code, because two members cannot have the same alias.
func BankAliasPrefixes(r Region) [3]string {
	prefix := bankPrefix + string(r)
	return [3]string{prefix + ":n:", prefix + ":h:", prefix + ":b:"}
}

// BankAccount returns the member's account. Its number is empty if the directory lists none.
func (m Member) BankAccount() BankAccount {
	var parts [3]string
	for i, prefix := range BankAliasPrefixes(m.Code) {
		for _, alias := range m.Aliases {
			if text, found := strings.CutPrefix(alias, prefix); found {
				parts[i] = text
			}
		}
	}
	return BankAccount{Number: parts[0], Holder: parts[1], Bank: parts[2]}
}

// FurtherAccountPrefix returns the beginning of the aliases with a member's other account numbers. A member may pay
// from these accounts, but payment lists never name them.
func FurtherAccountPrefix(r Region) string { return bankPrefix + string(r) + ":f:" }

// FurtherAccounts returns the numbers of the member's accounts besides its BankAccount.
func (m Member) FurtherAccounts() []string {
	var numbers []string
	for _, alias := range m.Aliases {
		if number, found := strings.CutPrefix(alias, FurtherAccountPrefix(m.Code)); found {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// BankAccountNumbers returns the number of the member's BankAccount, if it has one, and then its FurtherAccounts.
func (m Member) BankAccountNumbers() []string {
	return append(strings.Fields(m.BankAccount().Number), m.FurtherAccounts()...)
}
