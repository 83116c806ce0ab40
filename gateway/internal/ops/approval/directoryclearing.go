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
			added = append(added, say("%s：%s", "%s, %s", m.Code, describeAccount(is)))
		default:
			changed = append(changed, say("%s 由 %s 改为 %s", "%s from %s to %s", m.Code, describeAccount(was),
				describeAccount(is)))
		}
		if was, is := before.FurtherAccounts(), m.FurtherAccounts(); !slices.Equal(was, is) {
			further = append(further, say("%s 由 %q 改为 %q", "%s from %q to %q", m.Code, was, is))
		}
		for _, alias := range m.Aliases {
			left, isSuccessor := strings.CutPrefix(alias, federation.SuccessorAlias(""))
			if isSuccessor && !slices.Contains(before.Aliases, alias) {
				successors = append(successors, say("%s 承继 %s 的债权债务", "%s takes over the debts and claims of %s", m.Code, left))
			}
		}
	}
	return slices.Concat(describeCenterChange(old, next),
		listMissing(say("银行账户变更", "BANK ACCOUNT CHANGED"), changed, nil),
		listMissing(say("其他银行账户变更", "FURTHER BANK ACCOUNTS CHANGED"), further, nil),
		listMissing(say("承继方", "SUCCESSOR"), successors, nil), listMissing(say("新增银行账户", "New bank account"), added, nil))
}

func describeAccount(a federation.BankAccount) admin.Words {
	if a == (federation.BankAccount{}) {
		return say("无", "none")
	}
	return say("%q（户名 %q，开户行 %q）", "%q (holder %q, bank %q)", a.Number, a.Holder, a.Bank)
}

func describeCenterChange(old, next *federation.Directory) []admin.Words {
	was, oldEpoch := old.Center()
	switch is, epoch := next.Center(); {
	case was == is && oldEpoch == epoch:
		return nil
	case epoch == 0:
		return []admin.Words{say("清算中心 %s 被移除。", "The CLEARING CENTER %s is removed.", was)}
	case oldEpoch == 0:
		return []admin.Words{say("%s 成为清算中心（第 %d 纪元）。", "%s becomes the CLEARING CENTER (epoch %d).", is, epoch)}
	case was == is:
		return []admin.Words{say("清算中心 %s 进入新的第 %d 纪元。", "The CLEARING CENTER %s begins the NEW EPOCH %d.", is, epoch)}
	default:
		return []admin.Words{say("清算中心由 %s 更换为 %s（第 %d 纪元）。", "The CLEARING CENTER CHANGES from %s to %s (epoch %d).",
			was, is, epoch)}
	}
}

// describeRootChange says whether a directory replaces the root keys, or returns to keys that were replaced.
func describeRootChange(old, next *federation.DirectoryData) []admin.Words {
	before, _ := old.RootChain() // a malformed chain counts as none
	switch after, _ := next.RootChain(); {
	case !after.Extends(before):
		return []admin.Words{say("该目录不含当前的根密钥，可能由已被更换的根密钥签署。请勿批准。",
			"This directory LACKS THE CURRENT ROOT KEYS. Replaced keys may have signed it, so do not approve it.")}
	case len(after) > len(before):
		last := after[len(after)-1]
		return []admin.Words{say("根密钥变更：此后须由 %[2]d 个根密钥中的 %[1]d 个签名。",
			"The ROOT KEYS CHANGE: %d of %d must sign from now on.", last.Threshold, len(last.Keys))}
	}
	return nil
}
