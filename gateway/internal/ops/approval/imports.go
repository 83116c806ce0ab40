package approval

// This file summarizes changes of the rules, and imports of people and institutions.

import (
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/fsm/ledger"
)

func warnOfRules() admin.Words {
	return say("The rules can be changed again, but the payments made under them until then remain valid.",
		"规则之后可以再次变更，但此前按其完成的支付不会撤销。")
}

// summarizeRules lists the differences from the version that would otherwise be in force on the first day.
func (r Reader) summarizeRules(c *ledger.SetRules) (*admin.ActSummary, error) {
	next, err := policy.DecodeRules(c.Rules)
	if err != nil {
		return nil, err
	}
	s := newSummary(say("apply rules that take effect on %s", "启用自 %s 起施行的规则", next.EffectiveFrom), warnOfRules())
	old, none := r.InForce.Rules.At(next.EffectiveFrom)
	if none != nil {
		addFact(s, "There is no version to compare it with, so read the whole document in the request.",
			"没有可比较的版本，请阅读请求中的全文。")
		return s, nil //nolint:nilerr // The region has no rules for that day.
	}
	changes, err := rulebook.Diff(old.WithoutInterimShare(), next.WithoutInterimShare())
	var removed, changed, added []rulebook.Change
	for _, change := range changes {
		switch {
		case change.To == "":
			removed = append(removed, change)
		case change.From == "":
			added = append(added, change)
		default:
			changed = append(changed, change)
		}
	}
	addFact(s, "Compared with the version of %s, values removed (-): %d, changed (~): %d, added (+): %d",
		"与自 %s 起施行的版本相比，删除（-）%d 项，变更（~）%d 项，新增（+）%d 项", old.EffectiveFrom, len(removed), len(changed), len(added))
	changes = slices.Concat(removed, changed, added)
	for _, change := range changes[:min(len(changes), itemsMax)] {
		addFact(s, "%s", "%s", change)
	}
	if more := len(changes) - itemsMax; more > 0 {
		addFact(s, "There are %d more, so read the whole document.", "另有 %d 项，请阅读请求中的全文。", more)
	}
	return s, err
}

func summarizeWithdrawal(c *ledger.WithdrawRules) *admin.ActSummary {
	return newSummary(say("withdraw the rules that take effect on %s", "撤回自 %s 起施行的规则", c.From), warnOfRules(),
		say("The version before it stays in force.", "此前的版本继续有效。"))
}

func summarizeList(c *ledger.ApproveImport) *admin.ActSummary {
	var s *admin.ActSummary
	if c.List.Kind == ledger.ListPeople {
		s = summarizePeople(c)
	} else {
		s = summarizeInstitutions(c)
	}
	s.Facts = append(s.Facts, say("Digest of the list: %s. The same command prints it for your own copy of the file.",
		"名单摘要：%s。用您自己取得的文件执行同一命令，应得到同一摘要。", c.List.Digest), remindOfSecondRun())
	return s
}

func remindOfSecondRun() admin.Words {
	return say("The approval imports nothing. An operator must run the same command again within seven days.",
		"批准本身不导入任何内容。操作员须在七天内再次执行同一命令。")
}

func summarizePeople(c *ledger.ApproveImport) *admin.ActSummary {
	t := c.SumParts()
	s := newSummary(say("import insured people (count %d, balances ¥%s)", "导入参保人（%d 人，余额合计 ¥%s）", t.Rows, t.Balance),
		say("The balances of new accounts can pay immediately, and payments are not undone. First compare the totals with "+
			"those of the source system.", "新账户的余额立即可用于支付，已完成的支付不会撤销。请先与原系统的控制总数核对。"),
		say("In the file, largest balance: ¥%s, opening balances: ¥%s", "文件中最大余额 ¥%s，年初余额合计 ¥%s", t.Largest, t.Opening),
		say("Existing accounts keep their balances, and get the file's scheme and status.",
			"已有账户的余额保持不变，险种和参保状态按文件更新。"))
	s.Count, s.Sum = t.Rows, t.Balance.String()
	if len(c.List.People) == 0 {
		return s
	}
	var sum ledger.PeopleChanges
	for _, part := range c.List.People {
		sum.Stopped += part.Stopped
		sum.Resumed += part.Resumed
		sum.Restated += part.Restated
		sum.Added += part.Added
		sum.Balance += part.Balance
	}
	s.Sum = money.Amount(sum.Balance).String()
	s.Title = say("import insured people (new accounts: %d, with ¥%s, insurance stops: %d)",
		"导入参保人（新开 %d 个账户，余额合计 ¥%s；暂停或终止参保 %d 人）", sum.Added, s.Sum, sum.Stopped)
	if sum.Stopped > 0 {
		s.Irreversible = say("The insurance of %d people stops, so their grants stop paying and may end permanently. %s",
			"%d 人暂停或终止参保，其授权停止支付，并可能永久终止。%s", sum.Stopped, s.Irreversible)
	}
	s.Facts = slices.Insert(s.Facts, 0,
		say("People who are insured again: %d, other changes of the scheme: %d", "恢复参保 %d 人，其他险种变更 %d 人",
			sum.Resumed, sum.Restated),
		say("In the file, people: %d, balances: ¥%s", "文件共 %d 人，余额合计 ¥%s", t.Rows, t.Balance))
	return s
}

func summarizeInstitutions(c *ledger.ApproveImport) *admin.ActSummary {
	l := c.List
	s := newSummary(say("change the table of institutions (removed %d, changed %d, added %d)",
		"更改定点机构表（删除 %d，变更 %d，新增 %d）", l.Removed, l.Changed, l.Added),
		say("An institution can be removed later, but the payments made to it until then remain valid.",
			"机构之后可以删除，但此前向其完成的支付不会撤销。"))
	s.Heading = new(say("Removals (-), changes (→) and additions (+), each by code", "依次为删除（-）、变更（→）和新增（+），各按代码排序"))
	for _, change := range c.Changes {
		s.Items = append(s.Items, say("%s: %s", "%s：%s", change.Reference, change.Values))
	}
	s.Count = l.Added + l.Changed + l.Removed
	if more := s.Count - len(s.Items); more > 0 {
		addFact(s, "%d further changes are not listed.", "另有 %d 项变更未列出。", more)
	}
	return s
}
