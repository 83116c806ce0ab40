package root

// This file compares what two versions of a directory say about clearing. It describes the changes to those who sign
// them, and rejects those that only editing a draft by hand can make.

import (
	"cmp"
	"maps"
	"slices"

	"gongji/federation"
)

// CheckClearing returns ErrDraft if after takes back an epoch or a successor, has lost its center, or has a new center,
// successor or bank account that is invalid. before is empty for version 1. A fault that before already has is
// accepted, so that it cannot prevent the revocation of a key.
func CheckClearing(before, after federation.DirectoryData) error {
	old, now := readRoles(&before), readRoles(&after)
	for _, epoch := range slices.Sorted(maps.Keys(old.centers)) {
		_, removed := findMember(&after, old.centers[epoch])
		isDropped := removed != nil && now.centers[epoch] == "" && epoch < now.epoch
		if now.centers[epoch] != old.centers[epoch] && !isDropped {
			return refuse("%s must stay listed as the clearing center of epoch %d; create a new draft, and name "+
				"another center with gateway directory alias CODE --center",
				"%s 必须保留为第 %d 纪元的清算中心；请重建草稿，并用 gateway directory alias CODE --center 指定另一个清算中心",
				old.centers[epoch], epoch)
		}
	}
	for _, epoch := range slices.Sorted(maps.Keys(now.centers)) {
		if old.centers[epoch] == "" && (epoch <= old.epoch || epoch > old.epoch+1 && now.centers[epoch-1] == "") {
			return checkNotClearingAlias(federation.CenterAlias(epoch))
		}
	}
	if now.epoch > old.epoch || now.epoch > 0 && checkCenter(&before, old.center()) == nil {
		if err := checkCenter(&after, now.center()); err != nil {
			return err
		}
	}
	return cmp.Or(checkSuccessors(&before, &after), checkBankAccounts(&before, &after))
}

func checkSuccessors(before, after *federation.DirectoryData) error {
	old, now := readRoles(before), readRoles(after)
	isClosed := func(d *federation.DirectoryData, code federation.Region) bool {
		m, removed := findMember(d, code)
		return removed != nil || m.State == federation.MemberClosed
	}
	for _, left := range slices.Sorted(maps.Keys(old.successors)) {
		if isClosed(before, left) && (now.successors[left] != old.successors[left] || !isClosed(after, left)) {
			return refuse("%s has left permanently, so it must stay closed with the successor %s; create a new draft",
				"%s 已永久退出，必须保持关闭，且承继方必须仍为 %s；请重建草稿", left, old.successors[left])
		}
	}
	for _, left := range slices.Sorted(maps.Keys(now.successors)) {
		if old.successors[left] == now.successors[left] {
			continue
		}
		last := left
		for i := 0; i < len(now.successors) && now.successors[last] != ""; i++ {
			last = now.successors[last]
		}
		if !isClosed(after, left) || now.successors[last] != "" { // the second is a cycle
			return checkNotClearingAlias(federation.SuccessorAlias(left))
		}
		if err := checkSuccessor(after, left, last); err != nil {
			return err
		}
	}
	return nil
}

func checkBankAccounts(before, after *federation.DirectoryData) error {
	listed := func(m *federation.Member) []string {
		others := func(alias string) bool { return !isBankAlias(m.Code, alias) }
		return append(slices.DeleteFunc(slices.Clone(m.Aliases), others), m.FurtherAccounts()...)
	}
	for _, m := range after.Members {
		now := listed(&m)
		if old, err := findMember(before, m.Code); len(now) == 0 || err == nil && slices.Equal(listed(old), now) {
			continue
		}
		if prefixes := federation.BankAliasPrefixes(m.Code); len(now) > len(prefixes[:])+len(m.FurtherAccounts()) {
			return checkNotClearingAlias(now[0])
		}
		if err := checkBankAccount(m.Code, m.BankAccount(), m.FurtherAccounts()...); err != nil {
			return err
		}
	}
	return nil
}

func clearingChanges(before, after *federation.DirectoryData) []Line {
	old, now := readRoles(before), readRoles(after)
	out := centerChanges(old, now)
	for _, left := range slices.Sorted(maps.Keys(old.successors)) {
		if now.successors[left] != old.successors[left] {
			out = append(out, line("%s is NO LONGER THE SUCCESSOR of %s", "%s 不再是 %s 的承继方", old.successors[left], left))
		}
	}
	for _, left := range slices.Sorted(maps.Keys(now.successors)) {
		if now.successors[left] != old.successors[left] {
			out = append(out, line("%s is the SUCCESSOR of %s and takes over its debts and claims. %[2]s can never be reopened",
				"%s 是 %s 的承继方，承继其债权债务。%[2]s 不能重新开通", now.successors[left], left))
		}
	}
	for _, m := range after.Members {
		var was federation.Member
		if listed, err := findMember(before, m.Code); err == nil {
			was = *listed
		}
		out = append(out, bankChanges(m.Code, was.BankAccount(), m.BankAccount())...)
		if from, to := was.FurtherAccounts(), m.FurtherAccounts(); !slices.Equal(from, to) {
			out = append(out, line("%s: FURTHER BANK ACCOUNTS CHANGED from %q to %q", "%s：其他银行账户由 %q 改为 %q", m.Code, from, to))
		}
	}
	for _, s := range listNewlyShared(before, after) {
		out = append(out, line("%s and %s SHARE THE BANK ACCOUNT %q", "%s 与 %s 共用银行账号 %q", s.first, s.second, s.number))
	}
	return out
}

// sharedAccount is a bank account that two members list.
type sharedAccount struct {
	first, second federation.Region
	number        string
}

// listNewlyShared pairs each member that has gained an account with one other member that lists it.
func listNewlyShared(before, after *federation.DirectoryData) []sharedAccount {
	had, has := listAccountOwners(before), listAccountOwners(after)
	var out []sharedAccount
	for _, number := range slices.Sorted(maps.Keys(has)) {
		owners := has[number]
		first := owners[max(0, slices.IndexFunc(owners, func(code federation.Region) bool {
			return slices.Contains(had[number], code)
		}))]
		for _, code := range owners {
			if code != first && !slices.Contains(had[number], code) {
				out = append(out, sharedAccount{first, code, number})
			}
		}
	}
	return out
}

func listAccountOwners(d *federation.DirectoryData) map[string][]federation.Region {
	owners := map[string][]federation.Region{}
	for _, m := range d.Members {
		for _, number := range m.BankAccountNumbers() {
			owners[number] = append(owners[number], m.Code)
		}
	}
	return owners
}

// KeepAccountsApart changes a draft. Unless mayShare is set, it returns ErrDraft if a member has gained another
// member's bank account. The caller must then discard the draft.
func KeepAccountsApart(d *federation.DirectoryData, mayShare bool, change func() error) error {
	before := cloneData(*d)
	if err := change(); err != nil || mayShare {
		return err
	}
	if shared := listNewlyShared(&before, d); len(shared) > 0 {
		return refuse("%s and %s would have the same bank account %q; have it corrected, or add --shared-account if "+
			"both regions confirm that they share it",
			"%s 与 %s 的银行账号同为 %q；请更正，如两地均确认共用该账户，请加 --shared-account",
			shared[0].first, shared[0].second, shared[0].number)
	}
	return nil
}

func centerChanges(old, now roles) []Line {
	var out []Line
	for _, epoch := range slices.Sorted(maps.Keys(old.centers)) {
		if now.centers[epoch] != old.centers[epoch] {
			out = append(out, line("%s is no longer listed as the clearing center of epoch %d",
				"%s 不再列为第 %d 纪元的清算中心", old.centers[epoch], epoch))
		}
	}
	for _, epoch := range slices.Sorted(maps.Keys(now.centers)) {
		switch code := now.centers[epoch]; {
		case code == old.centers[epoch]:
		case epoch < now.epoch:
			out = append(out, line("%s was the clearing center of epoch %d", "%s 是第 %d 纪元的原清算中心", code, epoch))
		case old.epoch == 0 || old.epoch >= epoch:
			out = append(out, line("%s is the CLEARING CENTER (epoch %d), which calculates what every member pays",
				"%s 是清算中心（第 %d 纪元），由其计算各成员的应收应付", code, epoch))
		case code == old.center():
			out = append(out, line("%s stays the CLEARING CENTER in the NEW EPOCH %d, as it must after a restore",
				"%s 继续担任清算中心，进入新的第 %d 纪元（从备份恢复后须如此）", code, epoch))
		default:
			out = append(out, line("the CLEARING CENTER CHANGES from %s to %s (epoch %d)",
				"清算中心由 %s 更换为 %s（第 %d 纪元）", old.center(), code, epoch))
		}
	}
	return out
}

func bankChanges(code federation.Region, was, is federation.BankAccount) []Line {
	switch none := (federation.BankAccount{}); {
	case was == is:
		return nil
	case was == none:
		return []Line{line("%s: BANK ACCOUNT %q, holder %q, bank %q", "%s：银行账号 %q，户名 %q，开户行 %q",
			code, is.Number, is.Holder, is.Bank)}
	case is == none:
		return []Line{line("%s: BANK ACCOUNT %q is REMOVED", "%s：银行账号 %q 被移除", code, was.Number)}
	}
	return []Line{line("%s: BANK ACCOUNT CHANGED from %q (holder %q, bank %q) to %q (holder %q, bank %q). Confirm this "+
		"with the member before you sign",
		"%s：银行账户变更，原账号 %q（户名 %q，开户行 %q），新账号 %q（户名 %q，开户行 %q）。签名前请向该成员核实",
		code, was.Number, was.Holder, was.Bank, is.Number, is.Holder, is.Bank)}
}
