package approval

// This file summarizes what a directory changes about clearing, because that decides where the region's money goes.

import (
	"slices"
	"strings"

	"gongji/federation"
	"gongji/gateway/client/admin"
)

// describeClearingChanges names a new center or epoch, bank accounts and successors. old may be nil.
func describeClearingChanges(old, next *federation.Directory) []admin.Words {
	if old == nil {
		old = &federation.Directory{}
	}
	var changed, further, added, successors []admin.Words
	for _, m := range next.Members() {
		before, listed := old.Member(m.Code)
		if !listed {
			before = &federation.Member{}
		}
		switch was, is := before.BankAccount(), m.BankAccount(); was {
		case is:
		case federation.BankAccount{}:
			added = append(added, say("%s, %s", "%s：%s", m.Code, describeAccount(is)))
		default:
			changed = append(changed, say("%s from %s to %s", "%s 由 %s 改为 %s", m.Code, describeAccount(was),
				describeAccount(is)))
		}
		if was, is := before.FurtherAccounts(), m.FurtherAccounts(); !slices.Equal(was, is) {
			further = append(further, say("%s from %q to %q", "%s 由 %q 改为 %q", m.Code, was, is))
		}
		for _, alias := range m.Aliases {
			left, isSuccessor := strings.CutPrefix(alias, federation.SuccessorAlias(""))
			if isSuccessor && !slices.Contains(before.Aliases, alias) {
				successors = append(successors, say("%s takes over the debts and claims of %s", "%s 承继 %s 的债权债务", m.Code, left))
			}
		}
	}
	return slices.Concat(describeCenterChange(old, next),
		listLabeled(say("BANK ACCOUNT CHANGED", "银行账户变更"), changed),
		listLabeled(say("FURTHER BANK ACCOUNTS CHANGED", "其他银行账户变更"), further),
		listLabeled(say("SUCCESSOR", "承继方"), successors), listLabeled(say("New bank account", "新增银行账户"), added))
}

func describeAccount(a federation.BankAccount) admin.Words {
	if a == (federation.BankAccount{}) {
		return say("none", "无")
	}
	return say("%q (holder %q, bank %q)", "%q（户名 %q，开户行 %q）", a.Number, a.Holder, a.Bank)
}

func describeCenterChange(old, next *federation.Directory) []admin.Words {
	was, oldEpoch := old.Center()
	switch is, epoch := next.Center(); {
	case was == is && oldEpoch == epoch:
		return nil
	case epoch == 0:
		return []admin.Words{say("The CLEARING CENTER %s is removed.", "清算中心 %s 被移除。", was)}
	case oldEpoch == 0:
		return []admin.Words{say("%s becomes the CLEARING CENTER (epoch %d).", "%s 成为清算中心（第 %d 纪元）。", is, epoch)}
	case was == is:
		return []admin.Words{say("The CLEARING CENTER %s begins the NEW EPOCH %d.", "清算中心 %s 进入新的第 %d 纪元。", is, epoch)}
	default:
		return []admin.Words{say("The CLEARING CENTER CHANGES from %s to %s (epoch %d).", "清算中心由 %s 更换为 %s（第 %d 纪元）。",
			was, is, epoch)}
	}
}

// describeRootChange says whether a directory replaces the root keys, or returns to keys that were replaced.
func describeRootChange(old, next *federation.DirectoryData) []admin.Words {
	before, _ := old.RootChain() // a malformed chain counts as none
	switch after, _ := next.RootChain(); {
	case !after.Extends(before):
		return []admin.Words{say(
			"This directory LACKS THE CURRENT ROOT KEYS. Replaced keys may have signed it, so do not approve it.",
			"该目录不含当前的根密钥，可能由已被更换的根密钥签署。请勿批准。")}
	case len(after) > len(before):
		last := after[len(after)-1]
		return []admin.Words{say("The ROOT KEYS CHANGE: %d of %d must sign from now on.",
			"根密钥变更：此后须由 %[2]d 个根密钥中的 %[1]d 个签名。", last.Threshold, len(last.Keys))}
	}
	return nil
}
