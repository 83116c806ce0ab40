package approval

// This file summarizes a correction of opening balances.

import (
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

func (r Reader) summarizeOpenings(c *ledger.CorrectOpenings) (*admin.ActSummary, error) {
	s := newSummary(say("correct opening balances", "更正年初余额"), say(
		"Annual quotas change immediately, and balances stay. Payments and top-ups that were made are not undone.",
		"年度额度立即变化，账户余额不变。已发生的支付和已追加的钱包额度不会撤回。"))
	var items []item
	var before, after money.Amount
	raised, lowered := newTotal("Opening balances that rise", "调增的年初余额"), newTotal("Opening balances that fall", "调减的年初余额")
	for _, o := range c.List {
		words := say("Year %d: ¥%s to ¥%s", "%d 年度：¥%s 改为 ¥%s", o.Year, o.Old, o.New)
		who, err := r.View.Person(o.Account)
		if err != nil {
			return nil, err
		}
		if who != nil && r.WithPersons {
			words = say("%s, %s %s", "%s，%s %s", words, who.MaskedName, who.MaskedNumber)
		}
		if o.New > o.Old {
			raised.add(o.New - o.Old)
		} else {
			lowered.add(o.Old - o.New)
		}
		before, after = before+o.Old, after+o.New
		items = append(items, item{max(o.New-o.Old, o.Old-o.New), words})
	}
	s.Heading = new(say("Items, largest change first", "明细，变动大的在前"))
	s.Facts = append(listTotals(raised, lowered),
		say("Total of the opening balances: ¥%s to ¥%s", "年初余额合计：¥%s 改为 ¥%s", before, after))
	return addItems(s, items), nil
}
